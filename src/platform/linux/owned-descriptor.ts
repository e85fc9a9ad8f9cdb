/** A file descriptor that is closed only once, because its number may be reused right afterwards. */

import { libc } from "./libc.ts";

const closed = -1;

export class OwnedDescriptor {
  #fd: number;

  constructor(fd: number) {
    this.#fd = fd;
  }

  /** After `close` this is a number that no system call accepts. */
  get fd(): number {
    return this.#fd;
  }

  /** The second call does nothing. */
  close(): void {
    if (this.#fd === closed) return;
    libc().close(this.#fd);
    this.#fd = closed;
  }
}
