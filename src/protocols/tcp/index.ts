/** The TCP segments that the speaker makes itself, for port checks and for the trial of forwarding. */
export * from "./tcp-packet.ts";
