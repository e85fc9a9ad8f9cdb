import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { ethertypeArp, ethertypeIpv6 } from "../../src/protocols/layer2/index.ts";
import {
  arpRequestFilter,
  arpSightingFilter,
  neighborSolicitationFilter,
  PacketSocket,
} from "../../src/platform/linux/index.ts";
import { enterPrivateNetwork, whyNoNamespaces } from "../support/index.ts";
import { PrivateWire, stayOnOneProcessor } from "../support/private-wire.ts";

const requestHex =
  "ffffffffffff02000000000108060001080006040001020000000001c0a80132000000000000c0a801f0";
const solicitation =
  "3333ff00024002000000000186dd60000000002" +
  "03afffe80000000000000021122fffe334455ff0200000000000000000001ff000240" +
  "8700ab6900000000fd0000010000000000000000000002400101001122334455";
const frameCount = 1000;

describe("packet socket", { skip: whyNoNamespaces("taskset"), timeout: 120_000 }, () => {
  let wire: PrivateWire;

  before(async () => {
    enterPrivateNetwork();
    stayOnOneProcessor();
    wire = await PrivateWire.lay("ps0", "52:54:00:12:34:56");
  });
  after(() => wire?.close());

  it("however fast frames follow each other, others have their turn after 256 of them", async () => {
    let received = 0;
    const ofFirstTurn = await new Promise<number>((resolve) => {
      const socket = new PacketSocket({
        interfaceIndex: wire.near.index,
        etherType: ethertypeArp,
        filter: arpRequestFilter,
        onFrame: () => {
          if (received === 0) {
            setImmediate(() => {
              socket.close();
              resolve(received);
            });
          }
          // The next frame arrives before this one is handled.
          if (++received < frameCount) wire.send(requestHex);
        },
        onFailure: assert.fail,
      });
      wire.send(requestHex);
    });
    assert.equal(ofFirstTurn, 256);
  });

  for (const { name, etherType, filter, frame } of [
    { name: "ARP", etherType: ethertypeArp, filter: arpRequestFilter, frame: requestHex },
    {
      name: "NDP",
      etherType: ethertypeIpv6,
      filter: neighborSolicitationFilter,
      frame: solicitation,
    },
  ]) {
    it(`L2-208: ${name} frames that are lost to a full receive buffer are reported with their number`, async () => {
      let received = 0;
      let lost = 0;
      await new Promise<void>((resolve) => {
        const endWhenAllAreKnown = () => {
          if (received + lost < frameCount) return;
          socket.close();
          resolve();
        };
        const socket = new PacketSocket({
          interfaceIndex: wire.near.index,
          etherType,
          filter,
          onFrame: () => {
            received++;
            setImmediate(endWhenAllAreKnown);
          },
          onLost: (frames) => {
            lost += frames;
            setImmediate(endWhenAllAreKnown);
          },
          onFailure: assert.fail,
        });
        // The socket is not read meanwhile.
        for (let sent = 0; sent < frameCount; sent++) wire.send(frame);
      });
      assert.ok(lost > 0);
      assert.equal(received + lost, frameCount);
    });
  }

  it("RFC 5227 section 2.4: of ordinary requests the kernel lets only those from watched addresses through", async () => {
    const request = (senderIp: string, targetIp = "c0a80101"): string =>
      `ffffffffffff02000000000108060001080006040001020000000001${senderIp}000000000000${targetIp}`;
    const reply = requestHex.replace("06040001", "06040002");
    const watched = ["c0a801f0", "c0a801ff", "0a000001"];
    const passed = [
      reply,
      request("c0a80132", "c0a80132"),
      request("00000000"),
      ...watched.map((sender) => request(sender)),
    ];
    const stopped = ["c0a80132", "c0a801ef", "c0a80200", "0a000002", "ffffffff"].map((sender) =>
      request(sender),
    );
    const numberOf = (text: string): number => Number.parseInt(text, 16);
    const filter = arpSightingFilter([
      { first: numberOf("0a000001"), last: numberOf("0a000001") },
      { first: numberOf("c0a801f0"), last: numberOf("c0a801ff") },
    ]);
    const heard = await new Promise<string[]>((resolve) => {
      const frames: string[] = [];
      const socket = new PacketSocket({
        interfaceIndex: wire.near.index,
        etherType: ethertypeArp,
        filter,
        onFrame: ({ bytes }) => {
          frames.push(Buffer.from(bytes).subarray(0, 42).toString("hex"));
          if (frames.length < passed.length) return;
          socket.close();
          resolve(frames);
        },
        onFailure: assert.fail,
      });
      for (const frame of [...stopped, ...passed]) wire.send(frame);
    });
    assert.deepEqual(heard, passed);
  });
});
