/**
 * Watches a non-blocking descriptor in the event loop. The order in which it is opened, watched and closed avoids
 * races.
 */

import { libc, SystemCallError } from "./libc.ts";

const SOCK_RAW_NONBLOCK_CLOEXEC = 3 | 0x800 | 0x80000;

/** Opens a raw socket of a family. Throws `SystemCallError`. */
export function openRawSocket(family: number, protocol: number): number {
  const fd = libc().socket(family, SOCK_RAW_NONBLOCK_CLOEXEC, protocol);
  if (fd < 0) throw new SystemCallError("socket", libc().errorCode());
  return fd;
}

/** Throws `SystemCallError` if a call returned a negative number. Must directly follow the call. */
export function checked(call: string, result: number): void {
  if (result < 0) throw new SystemCallError(call, libc().errorCode());
}

/** Owns a descriptor and its watcher. The object must stay referenced, or the watcher is garbage-collected with it. */
export class ReadableDescriptor {
  readonly fd: number;
  readonly #watch: () => { close(): void };
  #watcher: { close(): void } | undefined;
  #isOpen = true;

  constructor(fd: number, onReadable: () => void) {
    this.fd = fd;
    this.#watch = () =>
      libc().watchReadable(fd, () => {
        if (this.#isOpen) onReadable();
      });
    this.#watcher = this.#watch();
  }

  /** The event loop stops watching a socket that reports an error. This must be called if the socket is still of use. */
  watchAgain(): void {
    this.#watcher?.close();
    this.#watcher = undefined;
    setImmediate(() => {
      if (this.#isOpen) this.#watcher ??= this.#watch();
    });
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** The second call does nothing. */
  close(closeDescriptor: (fd: number) => unknown = (fd) => libc().close(fd)): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#watcher?.close();
    // The event loop releases the descriptor at the end of its turn.
    setImmediate(() => closeDescriptor(this.fd));
  }
}
