/**
 * The steps that answer neighbour solicitations (RFC 4861) of the usual form: with one option, the client's MAC
 * address, and sent to the target or its solicited-node group. All others are passed on to the speaker.
 */
import {
  findAddress,
  findInterface,
  passWithoutHeartbeat,
  ownLinkLocal,
  ownMac,
  type ResponderProgramOptions,
  sendAnswer,
} from "./answer-steps.ts";
import {
  addressOf,
  answer,
  copy,
  ETHERNET,
  jumpIfDifferent,
  jumpIfSame,
  passTagged,
  MAC_BYTES,
  packet,
  loadFrame,
  received,
} from "./frame-steps.ts";
import {
  add,
  and,
  at,
  call,
  jump,
  jumpIf,
  label,
  load,
  type Memory,
  move,
  or,
  r0,
  r1,
  r2,
  r3,
  r4,
  r5,
  shiftRight,
  type Step,
  store,
  xor,
} from "./instruction.ts";
import { ETH_P_IPV6, HELPER, PACKET, wire16 } from "./kernel-interface.ts";

/** Offsets in a frame with an IPv6 header, and a solicitation or advertisement with one option. */
const IPV6 = {
  version: 14,
  payloadBytes: 18,
  nextHeader: 20,
  hopLimit: 21,
  source: 22,
  destination: 38,
} as const;
const ICMP = {
  type: 54,
  code: 55,
  checksum: 56,
  flags: 58,
  target: 62,
  option: 78,
  optionMac: 80,
  end: 86,
} as const;
const IPV6_BYTES = 16;
const ICMPV6 = 58;
/** A packet that passed a router has a lower hop limit, and does not come from a neighbour (RFC 4861 section 7.1.1). */
const HOP_LIMIT = 255;
const SOLICITATION = 135;
const ADVERTISEMENT = 136;
/** Type and length (in units of 8 bytes) of the two link-layer address options. */
const SOURCE_LINK_LAYER = 0x0101;
const TARGET_LINK_LAYER = 0x0201;
/** The answer to a solicitation, not from a router, and without override (L2-121). */
const FLAG_SOLICITED = 0x4000;
const MESSAGE_BYTES = ICMP.end - ICMP.type;
/** The checksum covers the addresses and the message, which are adjacent, and these two numbers (L2-123). */
const PSEUDO_HEADER_SUM = wire16(MESSAGE_BYTES) + wire16(ICMPV6);

export function answerSolicitation(options: ResponderProgramOptions): Step[] {
  return [
    ...passUnlessSolicitation(),
    ...loadFrame(ICMP.end, "unusual-solicitation"),
    ...checkShape(),
    ...passTagged(),
    ...findInterface(options),
    ...checkSource(),
    ...checkDestination(),
    ...findAddress(options.maps.ipv6, received(ICMP.target)),
    ...sumOf(received(IPV6.source)),
    jumpIf(r0, "!=", 0xffff, "checksum"),
    ...passWithoutHeartbeat(options),
    ...writeAdvertisement(),
    ...sendAnswer(ICMP.end),
  ];
}

/**
 * All IPv6 packets of the node come here, so the check has to be fast. It reads the packet directly, and copies it only
 * if its header is not contiguous in memory.
 */
function passUnlessSolicitation(): Step[] {
  const checks = (header: (offset: number) => Memory): Step[] => [
    load(r1, 8, header(IPV6.nextHeader)),
    jumpIf(r1, "!=", ICMPV6, "pass"),
    load(r1, 8, header(ICMP.type)),
    jumpIf(r1, "!=", SOLICITATION, "pass"),
  ];
  return [
    load(r3, 32, at(packet, PACKET.data)),
    load(r4, 32, at(packet, PACKET.dataEnd)),
    move(r5, r3),
    add(r5, ICMP.code),
    jumpIf(r5, ">", r4, "in-pieces"),
    ...checks((offset) => at(r3, offset)),
    jump("solicitation"),
    label("in-pieces"),
    ...loadFrame(ICMP.code, "pass"),
    ...checks(received),
    label("solicitation"),
  ];
}

function checkShape(): Step[] {
  return [
    load(r1, 16, received(ETHERNET.etherType)),
    jumpIf(r1, "!=", wire16(ETH_P_IPV6), "pass"),
    load(r1, 8, received(IPV6.version)),
    and(r1, 0xf0),
    jumpIf(r1, "!=", 0x60, "unusual-solicitation"),
    load(r1, 16, received(IPV6.payloadBytes)),
    jumpIf(r1, "!=", wire16(MESSAGE_BYTES), "unusual-solicitation"),
    load(r1, 8, received(IPV6.hopLimit)),
    jumpIf(r1, "!=", HOP_LIMIT, "hop-limit"),
    load(r1, 8, received(ICMP.code)),
    jumpIf(r1, "!=", 0, "unusual-solicitation"),
    load(r1, 16, received(ICMP.option)),
    jumpIf(r1, "!=", wire16(SOURCE_LINK_LAYER), "unusual-solicitation"),
  ];
}

/**
 * The solicitation must come from another station (L2-113) with a unicast address. One from `::` must not have a MAC
 * address.
 */
function checkSource(): Step[] {
  return [
    // Without a link-local address the interface answers no solicitations (L2-81, L2-110).
    load(r1, 8, ownLinkLocal),
    jumpIf(r1, "==", 0, "interface-not-matched"),
    ...jumpIfSame(received(ETHERNET.source), ownMac, {
      bytes: MAC_BYTES,
      to: "own-frame",
      elsewhere: "solicitation-of-another",
    }),
    ...jumpIfSame(received(IPV6.source), ownLinkLocal, {
      bytes: IPV6_BYTES,
      to: "own-frame",
      elsewhere: "solicitation-from-another",
    }),
    load(r1, 8, received(IPV6.source)),
    jumpIf(r1, "==", 0xff, "unusual-solicitation"),
    load(r1, 64, received(IPV6.source)),
    load(r2, 64, received(IPV6.source + 8)),
    or(r1, r2),
    jumpIf(r1, "==", 0, "unusual-solicitation"),
  ];
}

/**
 * The solicitation must be sent to the group ff02::1:ffXX:XXXX of the target, or to the target itself at this
 * interface's MAC address (L2-120).
 */
function checkDestination(): Step[] {
  const toTarget = { bytes: IPV6_BYTES, to: "to-group" };
  const unusual = "unusual-solicitation";
  return [
    ...jumpIfDifferent(received(IPV6.destination), received(ICMP.target), toTarget),
    ...jumpIfDifferent(received(ETHERNET.destination), ownMac, { bytes: MAC_BYTES, to: unusual }),
    jump("to-us"),
    label("to-group"),
    load(r1, 64, received(IPV6.destination)),
    jumpIf(r1, "!=", wire16(0xff02), unusual),
    load(r1, 32, received(IPV6.destination + 8)),
    jumpIf(r1, "!=", 0x0100_0000, unusual),
    load(r1, 32, received(IPV6.destination + 12)),
    load(r2, 32, received(ICMP.target + 12)),
    or(r2, 0xff),
    jumpIf(r1, "!=", r2, unusual),
    // The group's MAC address is 33:33 and the group's last four bytes (RFC 2464 section 7).
    load(r1, 32, received(ETHERNET.destination + 2)),
    jumpIf(r1, "!=", r2, unusual),
    load(r1, 16, received(ETHERNET.destination)),
    jumpIf(r1, "!=", 0x3333, unusual),
    label("to-us"),
  ];
}

function writeAdvertisement(): Step[] {
  return [
    // The answer goes to the MAC address in the option (L2-122).
    ...copy(received(ICMP.optionMac), answer(ETHERNET.destination), MAC_BYTES),
    ...copy(ownMac, answer(ETHERNET.source), MAC_BYTES),
    store(16, answer(ETHERNET.etherType), wire16(ETH_P_IPV6)),
    store(32, answer(IPV6.version), 0x60),
    store(16, answer(IPV6.payloadBytes), wire16(MESSAGE_BYTES)),
    store(8, answer(IPV6.nextHeader), ICMPV6),
    store(8, answer(IPV6.hopLimit), HOP_LIMIT),
    ...copy(ownLinkLocal, answer(IPV6.source), IPV6_BYTES),
    ...copy(received(IPV6.source), answer(IPV6.destination), IPV6_BYTES),
    store(8, answer(ICMP.type), ADVERTISEMENT),
    store(8, answer(ICMP.code), 0),
    store(16, answer(ICMP.checksum), 0),
    store(16, answer(ICMP.flags), wire16(FLAG_SOLICITED)),
    store(16, answer(ICMP.flags + 2), 0),
    ...copy(received(ICMP.target), answer(ICMP.target), IPV6_BYTES),
    store(16, answer(ICMP.option), wire16(TARGET_LINK_LAYER)),
    ...copy(ownMac, answer(ICMP.optionMac), MAC_BYTES),
    ...sumOf(answer(IPV6.source)),
    xor(r0, 0xffff),
    store(16, answer(ICMP.checksum), r0),
  ];
}

/**
 * The ones' complement sum over the addresses, the message and the pseudo header. It leaves 16 bits in network byte
 * order in r0.
 */
function sumOf(addresses: Memory): Step[] {
  const fold = [move(r1, r0), shiftRight(r1, 16), and(r0, 0xffff), add(r0, r1)];
  return [
    move(r1, 0),
    move(r2, 0),
    ...addressOf(r3, addresses),
    move(r4, ICMP.end - IPV6.source),
    move(r5, PSEUDO_HEADER_SUM),
    call(HELPER.checksumDifference),
    ...fold,
    ...fold,
  ];
}
