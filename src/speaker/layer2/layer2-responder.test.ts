import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { BpfError } from "../../platform/bpf/index.ts";
import { FakeKernel } from "../../../test/support/fake-announcer-sockets.ts";
import { chooseResponder } from "./layer2-responder.ts";

const kernel = new FakeKernel();
const refusal = new BpfError("make the BPF map l2_interfaces", "EPERM");
const openKernel = () => kernel;
const refuse = () => {
  throw refusal;
};
const mustNotOpen = () => assert.fail("the kernel was asked");
const choose = (choice: string, open: () => FakeKernel, logsRequests = false) =>
  chooseResponder({ choice, logsRequests, openKernel: open });

describe("the choice of the layer 2 responder", () => {
  it("auto: the kernel if it can", () => {
    const { mode, reason, explanation, kernel: opened } = choose("auto", openKernel);
    assert.deepEqual([mode, reason, opened], ["kernel", "possible", kernel]);
    assert.match(explanation, /Linux 6\.6/);
  });

  it("L2-163 auto: packet sockets if the kernel cannot, with the error's code and fix", () => {
    const { mode, reason, explanation, kernel: opened } = choose("auto", refuse);
    assert.deepEqual([mode, reason, opened], ["packet", "EPERM", undefined]);
    assert.match(explanation, /CAP_BPF and CAP_NET_ADMIN.*capabilities\.add/);
  });

  it("auto: packet sockets if each request is to be logged, and says how to avoid that", () => {
    const { mode, reason, explanation } = choose("auto", mustNotOpen, true);
    assert.deepEqual([mode, reason], ["packet", "log-level"]);
    assert.match(explanation, /--layer2-responder=kernel/);
  });

  it("packet: packet sockets, and the kernel is not asked", () => {
    const { mode, reason } = choose("packet", mustNotOpen);
    assert.deepEqual([mode, reason], ["packet", "forced"]);
  });

  it("kernel: the kernel, also if requests are to be logged, and says that they are not", () => {
    assert.doesNotMatch(choose("kernel", openKernel).explanation, /not logged/);
    const { mode, reason, explanation } = choose("kernel", openKernel, true);
    assert.deepEqual([mode, reason], ["kernel", "forced"]);
    assert.match(explanation, /not logged/);
  });

  it("L2-163 kernel: an error with the flag, the cause and both fixes if the kernel cannot", () => {
    assert.throws(() => choose("kernel", refuse), {
      message:
        /^--layer2-responder=kernel: cannot make the BPF map l2_interfaces: EPERM: .*capabilities\.add.*; fix that, or let --layer2-responder=auto/,
      cause: refusal,
    });
  });
});
