/** The answers of the webhooks, and the decision when to renew their certificates. */
export { failed, readAdmissionReview, writeAdmissionReview } from "./admission-review.ts";
export {
  bundleOfPods,
  bundleWith,
  hasSharedKeys,
  isSupplied,
  ownOrganization,
  planCertificates,
  podsThatNeedKeys,
  type SecretUser,
  type WebhookSecretTexts,
} from "./certificate-plan.ts";
export { conversionPath, convertReview } from "./conversion-review.ts";
export { outgoingLabel, reviewAdmission, type AdmissionOptions } from "./review-admission.ts";
export { validatingWebhooks, type ValidatingWebhook } from "./validating-webhooks.ts";
