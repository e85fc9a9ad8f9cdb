/**
 * A part of the speaker that follows the cluster and this node, and has no say in what is announced: the wire check,
 * address probes, the check of dead nodes, connection draining. It has the methods for the changes that it needs.
 */
import type { Config } from "../../model/config/index.ts";
import type { AddressMove } from "../../model/speaker-api/index.ts";
import type { MacAddress } from "../../protocols/ip/index.ts";
import type { Node } from "../../model/kube/index.ts";
import type { AnsweringAbility, InterfacePlan } from "../../protocols/layer2/index.ts";

export interface SpeakerObserver {
  /** Takes each configuration that was accepted. */
  setConfig?(config: Config): void;
  /** An object of the configuration has changed, though perhaps only for other nodes. */
  configChanged?(): void;
  /** Undefined: the node was deleted. */
  setNode?(name: string, node: Node | undefined): void;
  /** Takes the machine's interfaces, at the start and after each change. */
  setInterfaces?(plan: InterfacePlan): void;
  /** Takes the metallb-ts speakers that are alive, and what the interfaces of each can answer. */
  setSpeakers?(names: ReadonlySet<string>, abilities: ReadonlyMap<string, AnsweringAbility>): void;
  /** Takes all members that are alive, and the metallb-ts speakers among them. */
  setAlive?(members: ReadonlySet<string>, speakers: ReadonlySet<string>): void;
  /** Takes the MAC addresses that members publish, each with its node. */
  setMemberMacs?(macs: ReadonlyMap<MacAddress, string>): void;
  /** The Service was created, changed or deleted. */
  serviceChanged?(service: string): void;
  /** An EndpointSlice of the Service was created, changed or deleted. */
  endpointsChanged?(service: string): void;
  /** This node took addresses from another one, or handed them to it. */
  moved?(move: AddressMove): void;
  /** All Services have been evaluated: what was announced until now is complete. */
  passedAll?(): void;
  close?(): void;
}
