/** Ping: which addresses this node answers for, and the table that keeps their requests from the kernel. */
export { PingedAddresses, pingTableWith } from "./ping-plan.ts";
