/** eBPF: an assembler, and the program that answers ARP and NDP in the kernel. */
export { type KernelDropReason } from "./drop-reasons.ts";
export {
  addressKey,
  addressValue,
  answersOf,
  dropsOf,
  heartbeatValue,
  interfaceSlots,
  interfaceKey,
  interfaceValue,
  type KernelInterface,
  mapShapes,
  type MapShape,
  type MapUse,
} from "./map-layout.ts";
export { responderProgram } from "./responder-program.ts";
