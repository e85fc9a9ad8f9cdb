/** The last events of a simulation with their times. Their number is limited, so that memory stays bounded. */

export class Transcript {
  readonly #max: number;
  #lines: string[] = [];
  #dropped = 0;

  /** `max` 0: no events are kept. */
  constructor(max: number) {
    this.#max = max;
  }

  get isOff(): boolean {
    return this.#max === 0;
  }

  add(nowMs: number, text: string): void {
    if (this.isOff) return;
    this.#lines.push(`${nowMs.toFixed(1).padStart(10)} ${text}`);
    if (this.#lines.length < 2 * this.#max) return;
    this.#dropped += this.#lines.length - this.#max;
    this.#lines = this.#lines.slice(-this.#max);
  }

  text(): string {
    const shown = this.#lines.slice(-this.#max);
    const dropped = this.#dropped + this.#lines.length - shown.length;
    return [...(dropped > 0 ? [`(${dropped} lines before)`] : []), ...shown].join("\n");
  }
}
