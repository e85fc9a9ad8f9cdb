/** eBPF in the kernel: maps, programs, and the responder for ARP and NDP. */
export { BpfError } from "./bpf-call.ts";
export { MapFullError } from "./bpf-map.ts";
export {
  HEARTBEAT_LIMIT_MS,
  KernelResponder,
  type AnsweringLink,
  type InterfaceTrouble,
  type KernelResponderOptions,
} from "./kernel-responder.ts";
