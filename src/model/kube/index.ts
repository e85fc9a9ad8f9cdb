/** The objects of Kubernetes, and state machines to list, watch and process them, without effects. */

export type * from "./objects.ts";
export type * from "./resources.ts";
export {
  type AnnotationMeaning,
  coreProgramAnnotations,
  coreUserAnnotations,
} from "./annotations.ts";
export { conditionStatus, isReady } from "./conditions.ts";
export { EventCorrelator, type EventAction, type EventNote } from "./event-correlator.ts";
export type { EventMeaning, EventReason } from "./event-reasons.ts";
export { apiVersionOf, type Kind, resourceOf, type ResourceRef } from "./kinds.ts";
export {
  matchesLabels,
  meetsExpression,
  type LabelExpression,
  type LabelSelector,
} from "./label-selector.ts";
export { ingressAddresses, internalAddresses } from "./status-addresses.ts";
export { nodeReference, objectKey, serviceKey } from "./object-key.ts";
export { isOwnEvent } from "./own-events.ts";
export { PageTokens } from "./page-tokens.ts";
export {
  classOf,
  controllerSelectors,
  isController,
  isSpeakerPod,
  runsController,
  runsSpeakers,
  speakerSelectors,
} from "./program-pods.ts";
export { isEarlierVersion, isOlderVersion } from "./resource-version.ts";
export { Reflector, type Failure, type ReflectorCommand } from "./reflector.ts";
export { podsOf, viewService, type ServiceView, selectorKey } from "./service-view.ts";
export { ClusterSnapshot } from "./snapshot.ts";
export { printable, quoted, shortened, shortenedTo } from "./user-text.ts";
export { WorkQueue } from "./work-queue.ts";
export { controlPlaneAddresses, controlPlanePod } from "./control-plane-pod.ts";
export {
  about,
  type About,
  isSameSubject,
  keySubject,
  nodeSubject,
  serviceSubject,
  type Subject,
  subjectName,
  subjectTitle,
} from "./subject.ts";
export {
  isMissingPermission,
  isStorageInitializing,
  isWebhookDenial,
  type PodRefusal,
  podRefusalIn,
  pullFailureIn,
  type WebhookFailure,
  webhookFailureIn,
  withoutPodName,
} from "./server-texts.ts";
export { command } from "./shell-command.ts";
