// flannel-node runs, on one node, Flannel's VXLAN backend with its iptables rules and kube-router's controller of
// NetworkPolicies. Both are used as Go libraries, which is how k3s has them. This version of kube-router has
// known security flaws, so the program is only for the lab.
//
//	NODE_NAME=node1 flannel-node KUBECONFIG NET_CONF_JSON INTERFACE
package main

import (
	"context"
	"log"
	"os"
	"sync"

	"github.com/cloudnativelabs/kube-router/v2/pkg/controllers/netpol"
	"github.com/cloudnativelabs/kube-router/v2/pkg/healthcheck"
	"github.com/cloudnativelabs/kube-router/v2/pkg/options"
	"github.com/flannel-io/flannel/pkg/backend"
	_ "github.com/flannel-io/flannel/pkg/backend/vxlan"
	"github.com/flannel-io/flannel/pkg/ipmatch"
	"github.com/flannel-io/flannel/pkg/subnet/kube"
	"github.com/flannel-io/flannel/pkg/trafficmngr/iptables"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func policies(ctx context.Context, kubeconfig string, wg *sync.WaitGroup) {
	client := must(kubernetes.NewForConfig(must(clientcmd.BuildConfigFromFlags("", kubeconfig))))
	all := informers.NewSharedInformerFactory(client, 0)
	pods, spaces := all.Core().V1().Pods().Informer(), all.Core().V1().Namespaces().Informer()
	rules := all.Networking().V1().NetworkPolicies().Informer()
	all.Start(ctx.Done())
	all.WaitForCacheSync(ctx.Done())

	settings := options.NewKubeRouterConfig()
	// For IPv6 this version writes rules that ip6tables refuses.
	settings.RunFirewall, settings.EnableIPv4 = true, true
	settings.ClusterIPCIDRs = []string{"10.96.0.0/16"}
	settings.HostnameOverride = os.Getenv("NODE_NAME")
	tables, sets, err := netpol.NewIPTablesHandlers(settings)
	check(err)
	c := must(netpol.NewNetworkPolicyController(client, settings, pods, rules, spaces, &sync.Mutex{}, tables, sets))
	must(pods.AddEventHandler(c.PodEventHandler))
	must(spaces.AddEventHandler(c.NamespaceEventHandler))
	must(rules.AddEventHandler(c.NetworkPolicyEventHandler))
	beats := make(chan *healthcheck.ControllerHeartbeat)
	go func() {
		for range beats {
		}
	}()
	wg.Add(1)
	go c.Run(beats, ctx.Done(), wg)
}

func main() {
	ctx, wg, kubeconfig := context.Background(), &sync.WaitGroup{}, os.Args[1]
	subnets := must(kube.NewSubnetManager(ctx, "", kubeconfig, "flannel.alpha.coreos.com", os.Args[2], true))
	conf := must(subnets.GetNetworkConfig(ctx))
	nic := must(ipmatch.LookupExtIface(os.Args[3], "", "", must(ipmatch.GetIPFamily(conf.EnableIPv4, conf.EnableIPv6)), ipmatch.PublicIPOpts{}))
	network := must(must(backend.NewManager(ctx, subnets, nic).GetBackend(conf.BackendType)).RegisterNetwork(ctx, wg, conf))

	lease, traffic := network.Lease(), &iptables.IPTablesManager{}
	check(traffic.Init(ctx))
	check(traffic.SetupAndEnsureMasqRules(ctx, conf.Network, lease.Subnet, conf.Network, conf.IPv6Network, lease.IPv6Subnet, conf.IPv6Network, lease, 60, false))
	traffic.SetupAndEnsureForwardRules(ctx, conf.Network, conf.IPv6Network, 60)
	check(subnets.CompleteLease(ctx, lease, wg))
	log.Printf("subnet %s, MTU %d", lease.Subnet, network.MTU())

	policies(ctx, kubeconfig, wg)
	network.Run(ctx)
}
