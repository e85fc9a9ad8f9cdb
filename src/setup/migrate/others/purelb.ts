/** PureLB, with the APIs v1 and v2 (MIG-43). Pools keep the names of the ServiceGroups, which Services have in annotations. */
import { fieldAt, listAt, type Json, type JsonObject } from "../../../base/index.ts";
import { metadataOf } from "../../../inspect/manifests/index.ts";
import {
  type Conversion,
  type ConversionInput,
  numberOf,
  ofKind,
  wordAt,
  wordsAt,
} from "./conversion.ts";
import { entryOf, entryRange, type RangeTable, tableOf } from "./entries.ts";

export function convertPureLb(input: ConversionInput, conversion: Conversion): void {
  const { objects } = input;
  const groups = ofKind(objects, "ServiceGroup");
  const site = {
    nodes: tableOf([...input.nodeAddresses].map(entryOf)),
    hasPeers: ofKind(objects, "BGPConfiguration").length > 0,
  };
  for (const group of groups) convertGroup(group, site, conversion);
  for (const agent of ofKind(objects, "LBNodeAgent")) {
    const local = fieldAt(agent, "spec", "local");
    const pattern = wordAt(local, "localint") || wordAt(local, "localInterface") || "default";
    if (pattern !== "default" || listAt(local, "interfaces").length > 0)
      conversion.remark(
        agent,
        "not carried over: its interfaces; speakers answer on every interface",
      );
  }
  for (const object of ofKind(objects, "BGPConfiguration")) {
    for (const neighbor of listAt(object, "spec", "neighbors")) {
      const config = fieldAt(neighbor, "config");
      const peerAddress = wordAt(config, "neighborAddress");
      const myASN = numberOf(fieldAt(object, "spec", "global", "asn"));
      conversion.add("BGPPeer", `purelb-${peerAddress}`, {
        myASN,
        peerASN: numberOf(fieldAt(config, "peerAsn")),
        peerAddress,
      });
      conversion.leaveRest(object, config, ["neighborAddress", "peerAsn", "description"]);
      conversion.leaveRest(object, neighbor, ["config", "afiSafis"]);
    }
  }
}

interface Surroundings {
  readonly nodes: RangeTable<true>;
  readonly hasPeers: boolean;
}

function convertGroup(object: JsonObject, site: Surroundings, conversion: Conversion): void {
  const { spec } = object;
  const { name } = metadataOf(object);
  const part = fieldAt(spec, "local") ?? fieldAt(spec, "remote");
  conversion.leaveRest(object, spec, [
    "local",
    "remote",
    "namespaces",
    "namespaceDefault",
    "enforceNamespaces",
  ]);
  if (!part) return;
  const keys = ["v4pool", "v6pool", "v4pools", "v6pools"];
  const ranges = [part, ...keys.flatMap((key) => fieldAt(part, key) ?? [])].filter(
    (range) => wordAt(range, "pool") !== "",
  );
  conversion.leaveRest(object, part, [...keys, "pool", "subnet", "aggregation"]);
  const namespaces = name === "default" ? [] : wordsAt(spec, "namespaces");
  const priority = fieldAt(spec, "namespaceDefault") === true && namespaces.length > 0 ? 1 : 0;
  const entries = ranges.map((range) => entryOf(wordAt(range, "pool")));
  conversion.pools.push({
    name,
    entries,
    autoAssign: name === "default" || namespaces.length > 0,
    namespaces: new Set(namespaces),
    allocation: { priority },
  });
  if (!fieldAt(spec, "remote")) {
    conversion.add(
      "L2Advertisement",
      name,
      { ipAddressPools: [name] },
      { "metallb-ts/subnet-aware": "true" },
    );
    if (
      wordAt(object, "apiVersion").endsWith("/v1") &&
      !ranges.every((range) => isOfNodes(range, site))
    )
      conversion.remark(
        object,
        "layer 2 is assumed. If its subnet is not one of the nodes, a routing daemon announces it: write a BGPPeer and a BGPAdvertisement instead",
      );
    return;
  }
  conversion.add("BGPAdvertisement", name, { ipAddressPools: [name] });
  if (ranges.some((range) => !/^\/(?:32|128)$/.test(wordAt(range, "aggregation"))))
    conversion.remark(
      object,
      "not carried over: aggregation; each address gets a route of its own",
    );
  if (!site.hasPeers)
    conversion.remark(
      object,
      "the peers of its routing daemon are not in the input: add a BGPPeer",
    );
}

function isOfNodes(range: Json, { nodes }: Surroundings): boolean {
  const subnet = entryRange(wordAt(range, "subnet"));
  return subnet !== undefined && nodes.overlapping(subnet).length > 0;
}
