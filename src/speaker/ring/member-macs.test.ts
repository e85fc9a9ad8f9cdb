import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { planInterfaces } from "../../protocols/layer2/index.ts";
import { silentLogger } from "../../platform/process/index.ts";
import { encodeSpeakerMeta, decodeSpeakerMeta } from "../../protocols/ring/index.ts";
import { link } from "../../../test/support/fake-announcer-sockets.ts";
import { LinkReport } from "./link-report.ts";
import { interfaceMacs, interfacesText, macsText, macField, memberMacs } from "./member-macs.ts";

const mac = (last: number): string => `02:00:00:00:00:${last.toString(16).padStart(2, "0")}`;

describe("MAC addresses that members publish", () => {
  const ringOf = (texts: Readonly<Record<string, string>>) => ({
    electable: () => Object.keys(texts).values(),
    speakerMeta: (name: string) =>
      decodeSpeakerMeta(encodeSpeakerMeta(200, new Map([[macField, texts[name] ?? ""]]))),
  });

  it("are parsed as they were published, at most eight", () => {
    const all = Array.from({ length: 12 }, (_, index) => mac(index));
    const text = macsText([...all.slice(0, 2), ...all]);
    assert.equal(text.length, 103);
    const read = memberMacs(ringOf({ a: text, b: macsText([mac(20), mac(0)]) }));
    const expected = [...all.slice(0, 8).map((mac) => [mac, "a"]), [mac(20), "b"]];
    assert.deepEqual([...read], expected);
  });

  it("L2-231: are found by the name of their interface, also if VLANs share one", () => {
    const own = { eth0: mac(1), "eth0.7": mac(1), eth1: mac(2) };
    const interfaces = Object.entries(own).map(([name, mac]) => ({ name, mac }));
    const macs = macsText(Object.values(own));
    const wait = `${interfacesText([...interfaces, { name: "a b", mac: mac(1) }], macs)},x:7,y`;
    const fields = new Map(Object.entries({ mac: macs, wait }));
    assert.deepEqual(Object.fromEntries(interfaceMacs(fields)), own);
  });

  it("that are invalid are ignored", () => {
    const read = memberMacs(ringOf({ a: "x,020000000001,02000000000g,", b: "" }));
    assert.deepEqual([...read], [[mac(1), "a"]]);
  });

  it("are published once, after what the interfaces can answer, and again when they change", () => {
    const said: string[] = [];
    const report = new LinkReport({
      reportsLinks: true,
      blinkMs: 0,
      logger: silentLogger,
      onAbility: () => said.push("l2"),
      onMacs: (text) => said.push(text),
    });
    const own = { addresses: ["fe80::1", "192.168.1.1"], subnets: ["192.168.1.0/24"] };
    const take = (...indexes: number[]): void => {
      const links = indexes.map((index) => link(index, own));
      report.setInterfaces(planInterfaces(links, /^eth2$/));
    };
    take(1, 2);
    take(1, 2);
    assert.deepEqual(said, ["l2", "525400000001"]);
    take(1, 3);
    assert.equal(said.at(-1), "525400000001,525400000003");
    report.close();
  });
});
