/** eBPF in the kernel: maps, programs, and the responder for ARP and NDP. */
export { BpfError } from "./bpf-call.ts";
export { MapFullError } from "./bpf-map.ts";
export {
  defaultHeartbeatLimitMs,
  KernelResponder,
  type AnsweringLink,
  type InterfaceError,
  type KernelResponderOptions,
} from "./kernel-responder.ts";
