/** Limits for the memory that a peer can make this speaker use. Memberlist 0.7 has the same ones. */

const mib = 1024 * 1024;

/** For an encrypted frame, the user state, and a user message of a stream (ML-120). */
export const maxFrameBytes = 20 * mib;
/** For decompressed data, and so also for a stream without compression (ML-121). */
export const maxStreamBytes = 40 * mib;
/** For the members of a received table (ML-122). */
export const maxPushPullNodes = 1_048_576;
/** For the metadata of a member (ML-123). */
export const maxMetaBytes = 512;

/**
 * For the decompressed contents of a datagram. A MetalLB speaker compresses at most one datagram's worth of data. But
 * 64 KiB of LZW could become the 40 MiB of ML-121, and delay the answers to probes (ML-144).
 */
export const maxPacketBytes = mib;
/** For the messages and problems of one datagram. A MetalLB speaker sends at most the 255 parts of one compound. */
export const maxPacketParts = 4096;
/** For compounds and compressed contents inside each other (ML-29). MetalLB speakers nest two. */
export const maxPacketNesting = 8;
