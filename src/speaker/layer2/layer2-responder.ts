/** Chooses at the start what answers ARP and NDP: the kernel together with packet sockets, or packet sockets alone. */

import { BpfError, KernelResponder } from "../../platform/bpf/index.ts";

/** Values of `--layer2-responder`. */
export const responderChoices: readonly string[] = ["auto", "kernel", "packet"];

/** The part of the responder in the kernel that the speaker uses. */
export type KernelTable = Pick<
  KernelResponder,
  | "setInterfaces"
  | "announce"
  | "withdraw"
  | "answers"
  | "forgetAnswers"
  | "drops"
  | "beat"
  | "close"
>;

/** Which responder is in use, and why. `/status` shows these fields. */
export interface ResponderInUse {
  readonly mode: "kernel" | "packet";
  /** One word, for a metric's label: `forced`, `possible`, `log-level`, `gave-up`, or the code of an error. */
  readonly reason: string;
  /** A sentence for the log and `/status`. */
  readonly explanation: string;
}

export interface Layer2Responder extends ResponderInUse {
  /** Present if the kernel answers; the receiver closes it. */
  readonly kernel?: KernelTable;
}

export interface ResponderChoice {
  /** One of `responderChoices`. */
  readonly choice: string;
  /** Each request is to be logged, which the kernel cannot do. */
  readonly logsRequests: boolean;
  /** Throws if the kernel or the capabilities do not allow it; default: a responder in this machine's kernel. */
  readonly openKernel?: () => KernelTable;
}

/** The default. */
export const packetSocketsAlone: Layer2Responder = {
  mode: "packet",
  reason: "forced",
  explanation: "packet sockets answer",
};

/** Throws if the flag demands the kernel and the kernel cannot answer. The error names the flag and the fix. */
export function chooseResponder({
  choice,
  logsRequests,
  openKernel = () => KernelResponder.open(),
}: ResponderChoice): Layer2Responder {
  if (choice === "packet") {
    return { ...packetSocketsAlone, explanation: "--layer2-responder=packet asks for it" };
  }
  if (choice !== "kernel" && logsRequests) {
    const explanation =
      "the log level asks for a line for each request, and of those that the kernel answers there is none; " +
      "--layer2-responder=kernel goes without the lines";
    return { mode: "packet", reason: "log-level", explanation };
  }
  try {
    const kernel = openKernel();
    return { mode: "kernel", kernel, ...reasonForKernel(choice, logsRequests) };
  } catch (error) {
    const { message } = error as Error;
    if (choice === "kernel") {
      const fix = "fix that, or let --layer2-responder=auto fall back to packet sockets";
      throw new Error(`--layer2-responder=kernel: ${message}; ${fix}`, { cause: error });
    }
    const reason = error instanceof BpfError ? error.code : "error";
    return { mode: "packet", reason, explanation: message };
  }
}

function reasonForKernel(choice: string, logsRequests: boolean) {
  if (choice !== "kernel") {
    const explanation = "the kernel (Linux 6.6 or later) and the capabilities allow it";
    return { reason: "possible", explanation };
  }
  const unlogged = logsRequests ? "; requests that the kernel answers are not logged" : "";
  const explanation = `--layer2-responder=kernel asks for it${unlogged}`;
  return { reason: "forced", explanation };
}
