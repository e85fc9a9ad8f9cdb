/** The metrics of both programs, with the names that MetalLB's dashboards and alerts use. */

import { expositionContentType, Metric, type MetricOptions } from "./metric.ts";
import { processMetrics } from "./process-metrics.ts";

/** The contents of `/metrics`. */
export class Metrics {
  readonly #metrics: Metric[] = processMetrics();
  readonly #refreshers: (() => void)[] = [];

  /** Calls `refresh` before each scrape, for values that are stored elsewhere. */
  onScrape(refresh: () => void): void {
    this.#refreshers.push(refresh);
  }

  /** The exposition text and its content type. */
  expose(): { text: string; contentType: string } {
    for (const refresh of this.#refreshers) refresh();
    const text = this.#metrics.map((metric) => metric.expose()).join("");
    return { text, contentType: expositionContentType };
  }

  /** The declared metrics without their values. */
  describe(): readonly MetricOptions[] {
    return this.#metrics.map(({ options }) => options);
  }

  /**
   * The number of processed objects and the state of the configuration. Both programs have these metrics from the
   * start, with the value 0.
   */
  client(): ClientMetrics {
    return {
      updates: this.#counter("metallb_k8s_client_updates_total", "Objects processed"),
      updateErrors: this.#counter(
        "metallb_k8s_client_update_errors_total",
        "Objects whose processing failed",
      ),
      configLoaded: this.#gauge(
        "metallb_k8s_client_config_loaded_bool",
        "1 once a configuration was accepted",
      ),
      configStale: this.#gauge(
        "metallb_k8s_client_config_stale_bool",
        "1 while an older configuration is in use, because the latest is invalid or missing",
      ),
    };
  }

  /**
   * The usage of pools by the label `pool`, read at each scrape. The series of a pool are removed with it (MET-11). The
   * numbers by family are those of v0.16 (MET-16).
   */
  allocator(readUsage: () => Iterable<PoolUsageRow>, showsFamilies: boolean): void {
    const labelNames = ["pool"];
    // MetalLB declares this metric and never sets it, so it has no series (6.5).
    const unset = "metallb_allocator_services_allocated_total";
    this.#gauge(unset, "Services that hold an address", labelNames);
    const perPool = (name: string, help: string, value: (row: PoolUsageRow) => bigint): void => {
      const collect = (metric: Metric): void => {
        metric.reset();
        for (const row of readUsage()) metric.set(value(row), { pool: row.pool });
      };
      this.#add({ type: "gauge", name, help, labelNames, collect });
    };
    perPool(
      "metallb_allocator_addresses_total",
      "Usable addresses of the pool",
      (row) => row.capacity,
    );
    perPool(
      "metallb_allocator_addresses_in_use_total",
      "Addresses of the pool that services hold",
      (row) => row.inUse,
    );
    if (!showsFamilies) return;
    const all = "metallb_allocator_";
    const [usable, held] = ["Usable addresses of the pool", "Addresses of the pool in use"];
    perPool(`${all}ipv4_addresses_total`, `${usable}, IPv4`, (row) => row.capacityV4);
    perPool(`${all}ipv4_addresses_in_use_total`, `${held}, IPv4`, (row) => row.inUseV4);
    perPool(`${all}ipv6_addresses_total`, `${usable}, IPv6`, (row) => row.capacityV6);
    perPool(`${all}ipv6_addresses_in_use_total`, `${held}, IPv6`, (row) => row.inUseV6);
  }

  unannounced(): Metric {
    return this.#gauge(
      "metallb_speaker_unannounced",
      "1 while no node may announce the address; one speaker of the ring has it",
      ["service", "ip", "reason"],
    );
  }

  /** Announcements, and the ARP and NDP traffic of a speaker. */
  speaker(): SpeakerMetrics {
    return {
      announced: this.#gauge(
        "metallb_speaker_announced",
        "1 while this node announces the address",
        ["service", "protocol", "node", "ip"],
      ),
      requestsReceived: this.#counter(
        "metallb_layer2_requests_received",
        "ARP requests and neighbour solicitations for the address",
        ["ip"],
      ),
      responsesSent: this.#counter("metallb_layer2_responses_sent", "Answers sent", ["ip"]),
      gratuitousSent: this.#counter(
        "metallb_layer2_gratuitous_sent",
        "Gratuitous ARP and unsolicited neighbour advertisements sent",
        ["ip"],
      ),
      // MetalLB does not have the following metrics.
      dropped: this.#counter(
        "metallb_speaker_layer2_dropped_total",
        "ARP and NDP frames that got no answer",
        ["protocol", "reason"],
      ),
      responders: this.#gauge(
        "metallb_speaker_layer2_responders",
        "Interfaces on which ARP or NDP is answered",
        ["protocol"],
      ),
      wayInUse: this.#gauge(
        "metallb_speaker_layer2_responder_info",
        "1 for the way in which ARP and NDP are answered: kernel (and packet sockets behind it) or packet",
        ["way", "reason"],
      ),
      passedOn: this.#counter(
        "metallb_speaker_layer2_kernel_passed_total",
        "ARP frames and solicitations that the kernel left to user space, which answers or drops them",
        ["reason"],
      ),
      kernelErrors: this.#counter(
        "metallb_speaker_layer2_kernel_troubles_total",
        "What the kernel could not take over: no-room (an address), interface, gave-up (all)",
        ["kind"],
      ),
    };
  }

  /** BGP sessions by the label `peer`, which has the address and port of the router (BGP-101..BGP-104). */
  bgp(): BgpMetrics {
    const gauge = (name: string, help: string): Metric =>
      this.#gauge(`metallb_bgp_${name}`, help, ["peer"]);
    return {
      sessionUp: gauge("session_up", "1 while the BGP session is established"),
      updates: this.#counter("metallb_bgp_updates_total", "UPDATE messages sent", ["peer"]),
      announcedPrefixes: gauge("announced_prefixes_total", "Prefixes that the peer was sent"),
      pendingPrefixes: gauge("pending_prefixes_total", "Prefixes that the peer is to have"),
      messages: this.#countersOf("metallb_bgp_", bgpMessages),
      bfdSessionUp: this.#gauge("metallb_bfd_session_up", "1 while the BFD session is up", [
        "peer",
        "vrf",
      ]),
      bfdCounts: this.#countersOf("metallb_bfd_", bfdCounts),
    };
  }

  /** The results of wire checks. MetalLB has none of these metrics. */
  wire(): WireMetrics {
    const all = "metallb_speaker_wire_";
    return {
      seen: this.#gauge(
        `${all}addresses`,
        "Addresses of other nodes that this one checks, by result: yes (the owner answers), nobody, wrong, two, unknown",
        ["seen"],
      ),
      failing: this.#gauge(
        `${all}trouble`,
        "1 for a checked address with a problem: nobody, wrong, two",
        ["ip", "seen"],
      ),
      requests: this.#counter(`${all}questions_total`, "Questions sent on each interface", [
        "protocol",
      ]),
      conflicts: this.#gauge(
        `${all}conflicts`,
        "Other machines that answer for the address or claim it; no series: none",
        ["ip"],
      ),
      claims: this.#counter(
        `${all}claims_total`,
        "Frames of other machines about an address that this node announces",
        ["kind"],
      ),
      dropped: this.#counter(
        `${all}dropped_total`,
        "Frames that were not inspected, because there were too many",
        ["reason"],
      ),
    };
  }

  /** The results of port checks. MetalLB has none of these metrics. */
  ports(): PortMetrics {
    return {
      results: this.#gauge(
        "metallb_speaker_ports",
        "Ports of Services that this speaker checks, by the reason of the condition Reached",
        ["reason"],
      ),
      unreached: this.#gauge(
        "metallb_speaker_port_unreached",
        "1 for a checked port that clients do not reach; at most a thousand series",
        ["service", "port", "reason"],
      ),
      connections: this.#counter(
        "metallb_speaker_port_checks_total",
        "Connections of port checks, by outcome: answered, reset, unreachable, prohibited, silent",
        ["outcome"],
      ),
    };
  }

  /** The results of the address probes that a speaker made for the controller. MetalLB does not have this metric. */
  probes(): Metric {
    return this.#counter(
      "metallb_speaker_probes_total",
      "Addresses that this speaker probed for the controller, by result: free, used, ours, elsewhere",
      ["answer"],
    );
  }

  /** Address probes of the controller, and withheld addresses. MetalLB has none of these metrics. */
  assignmentProbes(readWithheld: () => Iterable<{ readonly pool: string }>): Metric {
    const collect = (metric: Metric): void => {
      metric.reset();
      const counts = new Map<string, number>();
      for (const { pool } of readWithheld()) counts.set(pool, (counts.get(pool) ?? 0) + 1);
      for (const [pool, count] of counts) metric.set(count, { pool });
    };
    this.#add({
      type: "gauge",
      name: "metallb_controller_probe_withheld_addresses",
      help: "Addresses of the pool that no Service gets, because other machines use them; no series: none",
      labelNames: ["pool"],
      collect,
    });
    return this.#counter(
      "metallb_controller_probes_total",
      "Probed addresses, by result: free, used, ours, unasked (no speaker could probe)",
      ["answer"],
    );
  }

  deadNodes(): Metric {
    const help =
      "What was found about nodes whose speaker died: node-alive, node-dead, node-returned, or network-fault";
    return this.#counter("metallb_speaker_dead_nodes_total", help, ["result"]);
  }

  detours(): Metric {
    const help = "Services whose new connections this node sends past the pods of silent nodes";
    return this.#gauge("metallb_speaker_detoured_services", help);
  }

  /** The ring of speakers: members, their delays, and dropped messages. MetalLB has none of these metrics. */
  ring(): RingMetrics {
    const all = "metallb_speaker_ring_";
    return {
      members: this.#gauge(
        `${all}members`,
        "Speakers that this one counts as alive, itself included",
      ),
      absent: this.#gauge(
        `${all}absent_speakers`,
        "Nodes that keep their addresses while their speaker is not in the ring",
      ),
      changes: this.#counter(`${all}changes_total`, "Changes of the list of speakers", ["event"]),
      findings: this.#counter(
        `${all}findings_total`,
        "Results of the fast failure detector: dead, isolated, cleared, widened, paused, returned; about absent speakers: node-serves, node-released, cut-off",
        ["finding"],
      ),
      dropped: this.#counter(`${all}dropped_total`, "Packets of gossip that were dropped", [
        "reason",
      ]),
      silence: this.#gauge(
        `${all}silence_limit_seconds`,
        "Silence after which other speakers are asked about this one; rises by itself on a slow network",
        ["node"],
      ),
      ackTime: this.#gauge(`${all}ack_seconds`, "How long a speaker takes to answer a ping", [
        "node",
      ]),
      onScrape: (refresh) => this.onScrape(refresh),
    };
  }

  /** Of each peer: by the name behind the prefix. */
  #countersOf<Name extends string>(
    prefix: string,
    helps: Readonly<Record<Name, string>>,
  ): Readonly<Record<Name, Metric>> {
    const entries = Object.entries<string>(helps).map(([name, help]) => {
      return [name, this.#counter(prefix + name, help, ["peer", "vrf"])] as const;
    });
    return Object.fromEntries(entries) as Record<Name, Metric>;
  }

  /** Series of a program that has a list of them, by name. */
  declare(
    series: readonly Omit<MetricOptions, "labelNames" | "collect">[],
    labelNames: readonly string[],
  ): readonly (readonly [string, Metric])[] {
    return series.map((one) => [one.name, this.#add({ ...one, labelNames })]);
  }

  #counter(name: string, help: string, labelNames: string[] = []): Metric {
    return this.#add({ type: "counter", name, help, labelNames });
  }

  #gauge(name: string, help: string, labelNames: string[] = []): Metric {
    return this.#add({ type: "gauge", name, help, labelNames });
  }

  #add(options: MetricOptions): Metric {
    const metric = new Metric(options);
    this.#metrics.push(metric);
    return metric;
  }
}

/** Names and texts as those of MetalLB with FRR (BGP-106, BGP-111). */
const bgpMessages = {
  opens_sent: "OPEN messages sent",
  opens_received: "OPEN messages received",
  notifications_sent: "NOTIFICATION messages sent",
  updates_total_received: "UPDATE messages received",
  keepalives_sent: "KEEPALIVE messages sent",
  keepalives_received: "KEEPALIVE messages received",
  route_refresh_sent: "ROUTE-REFRESH messages sent",
  total_sent: "Messages sent",
  total_received: "Messages received",
} as const;

const bfdCounts = {
  control_packet_input: "BFD control packets received",
  control_packet_output: "BFD control packets sent",
  echo_packet_input: "Own BFD echo packets that came back",
  echo_packet_output: "BFD echo packets sent",
  session_up_events: "How often the BFD session came up",
  session_down_events: "How often the BFD session went down",
} as const;

export interface ClientMetrics {
  readonly updates: Metric;
  readonly updateErrors: Metric;
  readonly configLoaded: Metric;
  readonly configStale: Metric;
}

export interface PoolUsageRow {
  readonly pool: string;
  readonly capacity: bigint;
  readonly capacityV4: bigint;
  readonly capacityV6: bigint;
  /** The number of different addresses that Services have. */
  readonly inUse: bigint;
  readonly inUseV4: bigint;
  readonly inUseV6: bigint;
}

export interface SpeakerMetrics {
  readonly announced: Metric;
  readonly requestsReceived: Metric;
  readonly responsesSent: Metric;
  readonly gratuitousSent: Metric;
  readonly dropped: Metric;
  readonly responders: Metric;
  readonly wayInUse: Metric;
  readonly passedOn: Metric;
  readonly kernelErrors: Metric;
}

export interface BgpMetrics {
  readonly sessionUp: Metric;
  readonly updates: Metric;
  readonly announcedPrefixes: Metric;
  readonly pendingPrefixes: Metric;
  /** With the label `vrf` too, as all that follow. */
  readonly messages: Readonly<Record<keyof typeof bgpMessages, Metric>>;
  /** Here `peer` is an address without a port. */
  readonly bfdSessionUp: Metric;
  readonly bfdCounts: Readonly<Record<keyof typeof bfdCounts, Metric>>;
}

export interface PortMetrics {
  readonly results: Metric;
  readonly unreached: Metric;
  readonly connections: Metric;
}

export interface WireMetrics {
  readonly failing: Metric;
  readonly seen: Metric;
  readonly requests: Metric;
  readonly conflicts: Metric;
  readonly claims: Metric;
  readonly dropped: Metric;
}

export interface RingMetrics {
  readonly members: Metric;
  readonly absent: Metric;
  readonly changes: Metric;
  readonly findings: Metric;
  readonly dropped: Metric;
  readonly silence: Metric;
  readonly ackTime: Metric;
  /** For values that the ring stores itself. */
  readonly onScrape: (refresh: () => void) => void;
}
