import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type TestPacket } from "../../../test/support/running-table.ts";
import { portKey } from "./detour-rules.ts";
import { addressElement } from "./forwarding-rules.ts";
import { blockPorts } from "./port-blocks.ts";
import { type BlockNode } from "./reply-rules.ts";
import { accepted, families, ip, tableRig } from "../../../test/support/forwarding-table.ts";

for (const setting of families) {
  const { family } = setting;
  const { service, nodes, sentTo, segment, datagram, open } = tableRig(setting);

  describe(`replies of egress, IPv${family}`, () => {
    const blocks = [
      { block: 0, address: undefined, isAlive: false },
      { block: 1, address: ip(nodes.picked), isAlive: true },
      { block: 2, address: ip(nodes.second), isAlive: false },
    ];
    const synAck = { flags: ["SYN", "ACK"], state: "invalid" } as const;
    const inBlock = (block: number, packet: Partial<TestPacket>, end = 0) => ({
      ...packet,
      destinationPort: blockPorts(block, packet.protocol === "UDP" ? "UDP" : "TCP")[end]!,
    });

    function openEgress(known: readonly BlockNode[] | undefined) {
      const rig = open({}, known);
      rig.wanted.setElement("egress", addressElement(ip(service)));
      return rig;
    }

    it("EGR-14: go straight to the node that has their port", () => {
      const { arrive } = openEgress(blocks);
      for (const packet of [
        synAck,
        segment,
        datagram,
        { flags: ["RST"], state: "invalid" } as const,
      ])
        for (const end of [0, 1])
          assert.deepEqual(arrive(inBlock(1, packet, end)), sentTo("picked", 208));
      for (const packet of [synAck, datagram])
        assert.deepEqual(arrive(inBlock(0, packet, 1)), accepted);
      for (const packet of [{}, { ...datagram, from: "cni0" }, { ...datagram, ttl: 208 }])
        assert.deepEqual(arrive(inBlock(1, packet)), accepted);
    });

    it("EGR-14: the node that gets a segment and does not know it looks for its connection", () => {
      assert.deepEqual(
        openEgress(blocks).arrive(inBlock(0, { ...segment, ttl: 208 })),
        sentTo("first", 143),
      );
    });

    it("EGR-14: datagrams go on to a silent node, and its segments end in a reset", () => {
      const { arrive } = openEgress(blocks);
      assert.deepEqual(arrive(inBlock(2, datagram)), sentTo("second", 208));
      assert.deepEqual(arrive(inBlock(2, segment)), sentTo("first", 143));
    });

    it("EGR-14: clients still reach a Service's port that lies in a block", () => {
      const { wanted, arrive } = openEgress(blocks);
      for (const protocol of ["TCP", "UDP"] as const)
        wanted.setElement("open-ports", {
          key: portKey({ ip: ip(service), protocol, port: blockPorts(1, protocol)[0] }),
        });
      assert.deepEqual(arrive(inBlock(1, segment)), sentTo("first", 143));
      assert.deepEqual(arrive(inBlock(1, synAck)), sentTo("picked", 208));
      assert.deepEqual(arrive(inBlock(1, datagram)), sentTo("next", 144));
      assert.deepEqual(arrive(inBlock(1, { ...datagram, ttl: 140 })), accepted);
      assert.deepEqual(arrive({ ...datagram, destinationPort: 20_000 }), accepted);
    });

    it("EGR-14: go round if their port has no known node, without a limit only beside older speakers", () => {
      const rounds = (known: readonly BlockNode[] | undefined, packet: Partial<TestPacket>) => {
        const { arrive } = openEgress(known);
        return Array.from({ length: 120 }, () => arrive(packet)).filter(
          ({ copy }) => copy?.ttl === 144,
        ).length;
      };
      for (const packet of [inBlock(3, synAck), inBlock(3, datagram)])
        assert.deepEqual([rounds(blocks, packet), rounds(undefined, packet)], [100, 120]);
      assert.equal(rounds(undefined, { ...datagram, destinationPort: 16_384 }), 120);
      assert.deepEqual(
        openEgress(blocks).arrive(inBlock(1, { ...synAck, ttl: 143 })),
        sentTo("next", 142),
      );
    });
  });
}
