/** Splits a stream of bytes into lines. A watch sends one JSON document in each line. */

const longestLine = 64 * 1024 * 1024;

/** Takes the chunks as they arrive. Characters and lines may be split between two chunks. */
export class LineSplitter {
  readonly #decoder = new TextDecoder();
  #rest = "";

  /**
   * The lines that end in this chunk, without their line ends and without empty lines. Throws if a line exceeds 64 MiB,
   * which no valid JSON document does.
   */
  push(chunk: Uint8Array): string[] {
    const lines = (this.#rest + this.#decoder.decode(chunk, { stream: true })).split("\n");
    this.#rest = lines.pop() ?? "";
    if (this.#rest.length > longestLine) throw new Error("a line of the watch exceeds 64 MiB");
    return lines.filter((line) => line.trim() !== "");
  }
}
