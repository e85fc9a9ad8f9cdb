/**
 * The conditions of a ServiceL2Status with all their reasons. `docs/reference.md` is written from this list, and the
 * type allows no other reason.
 */

/** Type -> reason -> the condition's status, and what the reason means. */
export const wireConditions = {
  Announced: {
    Announcing: ["True", "A node announces the address: the first in MetalLB's order"],
    KeepsAddress: ["True", "The node had the address and keeps it (`metallb-ts/preempt`)"],
    SpreadAddress: ["True", "The node has it so that the shares are even (`metallb-ts/spread`)"],
    StandsIn: ["True", "A fallback owner: the nodes before it in the order cannot answer"],
    OutsideSubnets: ["True", "No node in the subnet can answer (`metallb-ts/subnet-aware`)"],
    FamilyNotAnswered: ["False", "No interface of the owner can answer for one of the addresses"],
  },
  Seen: {
    OwnerAnswers: ["True", "Another speaker asked for the address, and only the owner answered"],
    NobodyAnswers: [
      "False",
      "No machine answers for the address, though the owner's node is there",
    ],
    OwnerOutsideSubnet: [
      "False",
      "The owner has no address in the subnet of the address, and no machine answers there",
    ],
    AnotherAnswers: ["False", "Another machine answers, and the owner does not"],
    TwoAnswer: ["False", "The owner answers, and so does another machine"],
    NoOtherSpeaker: ["Unknown", "There is no other metallb-ts speaker that could ask"],
    NoSharedNetwork: ["Unknown", "No other speaker has a network in common with the owner"],
    OtherNetwork: ["Unknown", "The owner answers, but was not heard in the subnet of the address"],
    NotChecked: ["Unknown", "The Service was created again a moment ago"],
    RequestNotSent: ["Unknown", "The speaker that checks the address could not send its request"],
    OwnerSilent: ["Unknown", "The owner node does not answer for its own address either"],
    OwnerNotRecognised: [
      "Unknown",
      "A machine answers, and it is not known whether it is the owner",
    ],
  },
  Reached: {
    PodAnswers: ["True", "Another speaker connected to each TCP port by way of the owner"],
    Refused: ["False", "The endpoint refuses the connection"],
    NoEndpoint: ["False", "No ready endpoint has the port"],
    RejectedOnNode: ["False", "A firewall or kube-proxy refuses the connection by ICMP"],
    DroppedBeforeNode: ["False", "The connection does not arrive at the owner"],
    DroppedOnNode: ["False", "The owner does not forward the connection to an endpoint"],
    ReversePathFilter: ["False", "`rp_filter` of the owner drops the connection"],
    PodSilent: ["False", "The owner forwards the connection, and the endpoint does not answer"],
    OtherInterface: ["False", "The answer leaves the owner by another interface, and is lost"],
    DroppedOnReturn: ["False", "The endpoint answers, and the answer is lost"],
    Silent: ["False", "There is no answer, and the owner's speaker does not report why"],
    SourceRanges: ["Unknown", "`loadBalancerSourceRanges` exclude the node that checks"],
    NetworkPolicy: ["Unknown", "A NetworkPolicy admits some clients, but not the node that checks"],
    NotTcp: ["Unknown", "UDP and SCTP ports are not checked"],
    OptedOut: ["Unknown", 'The Service has `metallb-ts/port-check: "false"`'],
    NotChecked: [
      "Unknown",
      "No other speaker can connect to the address at the owner, or the one that checks it has `--port-check=false`",
    ],
  },
  Conflict: {
    AnotherMachine: ["True", "The owner heard another machine use the address"],
    NodeAddress: ["True", "The address is a node's own"],
    TwoInterfaces: ["True", "Two interfaces of the owner are in one network, and both answer"],
    NobodyElse: ["False", "No other machine was heard with the address lately"],
  },
} as const;

type Types = typeof wireConditions;

export type WireReason = { [Type in keyof Types]: keyof Types[Type] }[keyof Types];
