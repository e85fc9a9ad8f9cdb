// BGP sessions of MetalLB's native mode, by default one. Each line on the input is a number of /32 prefixes that all peers
// are to have.
package main

import (
	"bufio"
	"encoding/binary"
	"flag"
	"fmt"
	"net"
	"os"
	"strconv"
	"time"

	"github.com/go-kit/log"
	"go.universe.tf/metallb/internal/bgp"
	"go.universe.tf/metallb/internal/bgp/native"
)

func main() {
	peer := flag.String("peer", "", "address of the router")
	peers := flag.Int("peers", 1, "number of routers, at consecutive addresses")
	flag.Parse()
	hold, keepalive := 90*time.Second, 30*time.Second
	logger := log.NewLogfmtLogger(os.Stderr)
	manager := native.NewSessionManager(logger)
	address := binary.BigEndian.Uint32(net.ParseIP(*peer).To4())
	sessions := make([]bgp.Session, *peers)
	for i := range sessions {
		router := binary.BigEndian.AppendUint32(nil, address+uint32(i))
		session, err := manager.NewSession(logger, bgp.SessionParameters{
			PeerAddress:   net.IP(router).String(),
			PeerPort:      179,
			MyASN:         64512,
			PeerASN:       64513,
			HoldTime:      &hold,
			KeepAliveTime: &keepalive,
			CurrentNode:   "n1",
			SessionName:   fmt.Sprint("tor", i),
		})
		if err != nil {
			fail(err)
		}
		sessions[i] = session
	}
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		count, err := strconv.Atoi(lines.Text())
		if err != nil {
			fail(err)
		}
		all := routes(count)
		for _, session := range sessions {
			if err := session.Set(all...); err != nil {
				fail(err)
			}
		}
	}
}

func routes(count int) []*bgp.Advertisement {
	all := make([]*bgp.Advertisement, count)
	for i := range all {
		address := net.IPv4(198, 18+byte(i>>16), byte(i>>8), byte(i)).To4()
		all[i] = &bgp.Advertisement{Prefix: &net.IPNet{IP: address, Mask: net.CIDRMask(32, 32)}}
	}
	return all
}

func fail(err error) {
	fmt.Fprintln(os.Stderr, err)
	os.Exit(1)
}
