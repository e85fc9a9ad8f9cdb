/** The TCP segments that the speaker makes itself, for port checks, and to try forwarding. */
export * from "./tcp-packet.ts";
