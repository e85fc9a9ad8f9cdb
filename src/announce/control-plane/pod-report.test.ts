import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { NetworkInterface } from "../../protocols/layer2/index.ts";
import { decodeSpeakerMeta, encodeSpeakerMeta } from "../../protocols/ring/speaker-meta.ts";
import { macsOf } from "./placement.ts";
import { formatReport, parseReport, type PodReport, reportField } from "./pod-report.ts";

const links = Array.from(
  { length: 10 },
  (_, at) =>
    ({
      name: `eth${at}`,
      isUp: true,
      mac: `02:00:00:00:00:0${at}`,
    }) as NetworkInterface,
);
const six = "2001:db80:1111:2222:3333:4444:5555:666";

/** Only an owner makes an offer, and only another member misses one. */
const longest = (name: string): PodReport => ({
  state: "unready",
  term: 999_999_999,
  faults: [
    "unsteady",
    "blind",
    "unnamed",
    "expired",
    "issuer",
    "port",
    "doubted",
    "address",
    "foreign",
  ],
  macs: macsOf(links[0]!, links),
  addresses: [`${six}1`, `${six}2`, "192.168.100.100"],
  key: "0123abcd",
  issuer: "4567cdef",
  misses: undefined,
  offer: name,
  keeps: 999_999_999,
  passesTo: name,
});

describe("the report of a control plane pod", () => {
  it("CP-11: it arrives by gossip as it was sent, also with the longest or an odd host name", () => {
    for (const report of ["n".repeat(64), "a b,key=c&d+e:%ü"].map(longest)) {
      const meta = encodeSpeakerMeta(10_000, new Map([[reportField, formatReport(report)]]));
      const read = parseReport(decodeSpeakerMeta(meta)?.fields.get(reportField) ?? "");
      assert.deepEqual(read, {
        ...report,
        macs: report.macs.slice(0, Math.max(4, read.macs.length)),
      });
    }
  });

  it("CP-11: earlier releases find state and term first, and are told from a pod without faults", () => {
    const text = formatReport({ state: "ready", term: 3, faults: [], macs: [], addresses: [] });
    assert.match(text, /^ready,3,/);
    assert.deepEqual(
      [text, "ready,3"].map((each) => parseReport(each).faults),
      [[], undefined],
    );
  });

  it("CP-20: what anybody sends yields only known values", () => {
    const { state, term, faults, macs, addresses, keeps } = parseReport(
      "constructor,1e9,faults=__proto__+port+later,macs=%+x,addresses=example.org,keeps=-1,=,%",
    );
    assert.deepEqual(
      [state, term, faults, macs, addresses, keeps],
      ["cut-off", undefined, ["port"], [], [], undefined],
    );
  });
});
