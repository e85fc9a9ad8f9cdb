/** The ARP and NDP traffic of a speaker. */
import { counter, gauge, type MetricsOf } from "../../platform/metrics/index.ts";

export const layer2Metrics = {
  requestsReceived: counter(
    "metallb_layer2_requests_received",
    "ARP requests and neighbour solicitations for the address",
    ["ip"],
  ),
  responsesSent: counter("metallb_layer2_responses_sent", "Answers sent", ["ip"]),
  gratuitousSent: counter(
    "metallb_layer2_gratuitous_sent",
    "Gratuitous ARP and unsolicited neighbour advertisements sent",
    ["ip"],
  ),
  // MetalLB does not have the following metrics.
  dropped: counter(
    "metallb_speaker_layer2_dropped_total",
    "ARP and NDP frames that got no answer",
    ["protocol", "reason"],
  ),
  gratuitousErrors: counter(
    "metallb_speaker_layer2_gratuitous_errors_total",
    "Gratuitous ARP and unsolicited neighbour advertisements that the kernel did not send",
    ["protocol"],
  ),
  responders: gauge(
    "metallb_speaker_layer2_responders",
    "Interfaces on which ARP or NDP is answered",
    ["protocol"],
  ),
  modeInUse: gauge(
    "metallb_speaker_layer2_responder_info",
    "1 for the mode in which ARP and NDP are answered: kernel (and packet sockets behind it) or packet",
    ["mode", "way", "reason"],
  ),
  passedOn: counter(
    "metallb_speaker_layer2_kernel_passed_total",
    "ARP frames and solicitations that the kernel left to user space, which answers or drops them",
    ["reason"],
  ),
  kernelErrors: counter(
    "metallb_speaker_layer2_kernel_errors_total",
    "What the kernel could not take over: no-room (an address), interface, gave-up (all)",
    ["kind"],
  ),
};

export type Layer2Metrics = MetricsOf<typeof layer2Metrics>;
