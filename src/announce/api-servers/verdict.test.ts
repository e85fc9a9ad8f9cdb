import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { serverCauses } from "../../model/features/index.ts";
import { opinionOf, serverVerdictOf } from "./index.ts";

/** The servers are a to c, and the first is the speaker's own. A capital one fails. `listed` are ready in its slice. */
function opinion(servers: string, { isBlind = false, listed = "abc" } = {}): string {
  return opinionOf({
    isBlind,
    servers: servers.split("").map((letter, at) => {
      const address = letter.toLowerCase();
      return { address, isOwn: at === 0, cause: letter === address ? undefined : "etcd" };
    }),
    services: [{ key: "api", listed: new Set(listed), certificates: new Map() }],
  });
}

/** The servers in the slice, and those in the election. */
function kept(...opinions: string[]): string {
  const { inSlice, inElection } = serverVerdictOf("api", opinions)!;
  return [inSlice, inElection]
    .map((causeOf) => ["a", "b", "c"].filter((name) => !causeOf(name)).join(""))
    .join(" ");
}

describe("the verdict on the API servers", () => {
  it("CP-5: leaves a server out by its own speaker or by most others", () => {
    assert.equal(kept(opinion("Abc"), opinion("bac"), opinion("cab")), "bc bc");
    assert.equal(kept(opinion("abc"), opinion("bAc"), opinion("cAb")), "bc bc");
    assert.equal(kept(opinion("abc"), opinion("bAC"), opinion("cab")), "abc abc");
  });

  it("CP-5: never leaves all out", () => {
    assert.equal(kept(opinion("aB"), opinion("bA")), "ab ab");
    assert.equal(kept(opinion("Ab"), opinion("Ba")), "ab ab");
  });

  it("CP-5: counts a blind speaker only if all are blind", () => {
    const blind = { isBlind: true };
    assert.equal(kept(opinion("aB", blind), opinion("bA")), "b b");
    assert.equal(kept(opinion("Ab", blind), opinion("bA", blind), ""), "b b");
    assert.equal(serverVerdictOf("api", ["", ""]), undefined);
  });

  it("CP-5: elects no node whose server is unknown to a speaker, or not yet in its own slice", () => {
    assert.equal(kept(opinion("ab"), opinion("bac"), opinion("cab")), "abc ab");
    assert.equal(kept(opinion("ab", { listed: "b" }), opinion("ba")), "ab b");
    assert.equal(kept(opinion("ab", { listed: "" }), opinion("ba")), "ab ab");
  });

  it("CP-5: has a letter for each cause, and takes an unknown one for a failure", () => {
    const letters = Object.values(serverCauses).map(({ letter }) => letter);
    assert.equal(new Set(letters).size, letters.length);
    assert.equal(kept(opinion("ab").replace("-", "Z")), "b b");
  });

  it("CP-5: an opinion leaves room for other features, however many Services there are", () => {
    const servers = ["a", "b"].map((address) => ({ address, isOwn: false, cause: undefined }));
    const certificates = new Map([
      ["a", undefined],
      ["b", "lacks-address"],
    ] as const);
    const services = Array.from({ length: 99 }, (_, at) => ({
      key: `s${at}`,
      listed: new Set("a"),
      certificates,
    }));
    const text = opinionOf({ servers, isBlind: false, services });
    assert.match(text, /^[!-~]{190,200}$/);
    assert.deepEqual(
      ["s0", "other"].map((key) => serverVerdictOf(key, [text])!.inSlice("b")),
      ["lacks-address", undefined],
    );
  });
});
