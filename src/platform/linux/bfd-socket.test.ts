import assert from "node:assert/strict";
import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { after, before, describe, it } from "node:test";
import { type IpAddress, parseAddress } from "../../protocols/ip/index.ts";
import { BfdListener, type BfdSource } from "./bfd-socket.ts";

for (const [family, own, other] of [
  [4, "127.0.0.1", "192.0.2.1"],
  [6, "::1", "2001:db8::1"],
] as const) {
  describe(`a BFD listener for IPv${family}`, () => {
    const heard: string[] = [];
    let listener: BfdListener;
    let sender: Socket;
    let port = 0;
    let news = Promise.withResolvers<void>();

    before(async () => {
      const type = family === 4 ? "udp4" : "udp6";
      // A port that is free now.
      const probe = createSocket(type).bind(0, own);
      await once(probe, "listening");
      ({ port } = probe.address());
      await new Promise<void>((resolve) => void probe.close(resolve));
      const onPacket = (bytes: Uint8Array, from: string): void => {
        heard.push(`${from} ${Buffer.from(bytes).toString()}`);
        news.resolve();
      };
      listener = new BfdListener({ family, port, onPacket });
      sender = createSocket(type).bind(0, own);
      await once(sender, "listening");
    });
    after(() => {
      sender.close();
      listener.close();
    });

    const source = (address: string, minHops: number): BfdSource => {
      return { address: parseAddress(address) as IpAddress, minHops };
    };
    const send = async (hops: number): Promise<void> => {
      sender.setTTL(hops);
      await new Promise((resolve) => {
        sender.send(`${hops}`, port, own, resolve);
      });
    };

    it("BFD-8: hears a peer whose packets came over few enough routers, and nobody else", async () => {
      await send(255);
      listener.setSources([source(other, 1)]);
      await send(255);
      listener.setSources([source(other, 1), source(own, 250)]);
      await send(249);
      await send(250);
      await news.promise;
      assert.deepEqual(heard, [`${own} 250`]);
    });

    it("hears everybody with enough hops where the peers are too many for a filter", async () => {
      news = Promise.withResolvers();
      heard.length = 0;
      listener.setSources(Array.from({ length: 1000 }, () => source(other, 200)));
      await send(199);
      await send(200);
      await news.promise;
      assert.deepEqual(heard, [`${own} 200`]);
    });
  });
}
