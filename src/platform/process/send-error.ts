/** Tells errors by which this machine could not send from those that say something about the way or the other side. */

const ownCodes: ReadonlySet<string | undefined> = new Set([
  "EMFILE",
  "ENFILE",
  "ENOBUFS",
  "ENOMEM",
  "EAGAIN",
  "EADDRNOTAVAIL",
  "EAFNOSUPPORT",
]);

/** A missing route is not among them: a routing protocol withdraws that of a dead node. */
export function isOwnSendError({ code }: NodeJS.ErrnoException): boolean {
  return ownCodes.has(code);
}
