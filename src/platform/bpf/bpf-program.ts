/** Loads a program into the kernel and attaches it to interfaces at tc ingress (TCX, Linux 6.6). */

import { bpfCommand, BpfAttributes, BpfError } from "./bpf-call.ts";
import { OwnedDescriptor } from "../linux/index.ts";

const schedCls = 3;
const TCX_INGRESS = 46;
/** The verifier writes the reason at the end of its log. */
const logBytes = 1 << 18;
const logLinesShown = 12;
const maxLoadTries = 100;
/** An interface index that does not exist. A kernel with TCX answers with ENODEV. */
const noInterface = 0x7fff_ffff;

export type BpfProgram = OwnedDescriptor;

/** A program that is attached to one interface. */
export interface TcxLink {
  /** False if the interface was removed, or if the program was detached. */
  isAttached(): boolean;
  close(): void;
}

/**
 * Loads a program for tc ingress. `name` has at most 15 bytes. Throws `BpfError`; if the verifier refused the program,
 * the error has the end of its log.
 */
export function loadProgram(instructions: Uint8Array, name: string): BpfProgram {
  const attempt = `load the BPF program ${name}`;
  const load = new BpfAttributes(72)
    .number(0, schedCls)
    .number(4, instructions.length / 8)
    .pointer(8, instructions)
    .pointer(16, Buffer.from("Apache-2.0\0"))
    .text(48, name);
  let result = runAgain(load);
  if (result === "EPERM") throw new BpfError(attempt, result);
  if (typeof result === "string") {
    const log = Buffer.alloc(logBytes);
    load.number(24, 1).number(28, logBytes).pointer(32, log);
    result = runAgain(load);
    if (typeof result === "string") throw new BpfError(attempt, result, endOfLog(log));
  }
  return new OwnedDescriptor(result);
}

/**
 * The verifier stops with EAGAIN if a signal arrives, for example because a child process ended. The next attempt
 * works.
 */
function runAgain(load: BpfAttributes): number | string {
  let result: number | string = "EAGAIN";
  for (let tries = 0; result === "EAGAIN" && tries < maxLoadTries; tries++) {
    result = load.run(bpfCommand.programLoad);
  }
  return result;
}

function endOfLog(log: Buffer): string | undefined {
  const text = log.toString("latin1").replace(/\0.*$/s, "").trim();
  if (text === "") return undefined;
  return `the kernel's verifier says:\n${text.split("\n").slice(-logLinesShown).join("\n")}`;
}

/** Throws `BpfError` if the kernel does not have TCX. */
export function mustHaveTcx(program: BpfProgram): void {
  const result = linkCreation(program, noInterface).run(bpfCommand.linkCreate);
  if (result === "ENODEV") return;
  const attempt = "attach BPF programs to network interfaces";
  if (result !== "EINVAL") throw new BpfError(attempt, String(result));
  throw new BpfError(attempt, result, "TCX is needed, which Linux has since version 6.6");
}

/**
 * Attaches the program after the existing ones, so that they receive every packet. The link is a descriptor, so the
 * kernel detaches the program when this process ends for any reason. Throws `BpfError`.
 */
export function attachToIngress(
  program: BpfProgram,
  { index, name }: { index: number; name: string },
): TcxLink {
  const attempt = `attach the BPF program to the interface ${name} (index ${index})`;
  const descriptor = new OwnedDescriptor(
    linkCreation(program, index).call(bpfCommand.linkCreate, attempt),
  );
  const link = Buffer.alloc(64);
  const query = new BpfAttributes(16).number(0, descriptor.fd).pointer(8, link);
  return {
    isAttached: () => {
      query.number(4, link.length).call(bpfCommand.objectInfo, "ask about a BPF link");
      return link.readUInt32LE(16) === index;
    },
    close: () => descriptor.close(),
  };
}

function linkCreation(program: BpfProgram, interfaceIndex: number): BpfAttributes {
  return new BpfAttributes(64)
    .number(0, program.fd)
    .number(4, interfaceIndex)
    .number(8, TCX_INGRESS);
}
