/** The limits for all input of one command together. They shrink if Node has little memory. */
import { getHeapStatistics } from "node:v8";
import { sizeText } from "../../base/index.ts";
import { type InputLimit, inputLimits } from "../../platform/process/bounded-input.ts";
import { UnreadableError } from "../terminal/verb-program.ts";

/** The room for objects that stay. V8 tells it only together with that for young ones, which by default is the smaller part. */
function heapBytes(): number {
  const flags = [process.env["NODE_OPTIONS"], ...process.execArgv].join(" ");
  const given = [...flags.matchAll(/--max[-_]old[-_]space[-_]size=([1-9]\d*)/g)].at(-1)?.[1];
  const { heap_size_limit: all } = getHeapStatistics();
  return given === undefined ? Math.max(all - 192 * 2 ** 20, all / 2) : Number(given) * 2 ** 20;
}

const moreMemory = "or give Node more memory by --max-old-space-size";

/** The limit, or less if that many bytes with `heapPerByte` each would not fit into the memory. */
function withinMemory(limit: InputLimit, heapPerByte: number): InputLimit {
  const bytes = Math.floor(heapBytes() / heapPerByte / 1024) * 1024;
  return bytes >= limit.bytes ? limit : { ...limit, bytes, fix: `${limit.fix}; ${moreMemory}` };
}

const allFiles: InputLimit = {
  bytes: 512 * 2 ** 20,
  of: "all files together",
  fix: "name only the directories with MetalLB's configuration and the Services",
};

/** For a text that the parser of YAML gets whole. */
export function documentLimit(): InputLimit {
  return withinMemory(inputLimits.document, 500);
}

/** For `KubeClient.listLimits`. */
export function listLimits(): { readonly page: InputLimit; readonly all: InputLimit } {
  const { fix } = inputLimits.response;
  return {
    page: withinMemory({ bytes: 256 * 2 ** 20, of: "one page of a list", fix }, heapPerTextByte),
    all: withinMemory({ bytes: 2 ** 30, of: "all pages of a list", fix }, heapPerTextByte),
  };
}

/** A text takes up to two bytes for each of its file, and its objects need room too. */
const heapPerTextByte = 4;

export class FileBudget {
  readonly perFile: InputLimit = withinMemory(inputLimits.objects, heapPerTextByte);
  readonly heapBytes: number = heapBytes();
  readonly #all = withinMemory(allFiles, heapPerTextByte);
  #bytes: number;

  constructor(spentBytes = 0) {
    this.#bytes = spentBytes;
  }

  get spentBytes(): number {
    return this.#bytes;
  }

  /** Counts the bytes of a file, and returns them. Throws `UnreadableError`. */
  take(path: string, bytes: Buffer): Buffer {
    this.#bytes += bytes.length;
    const { bytes: limit, of, fix } = this.#all;
    if (this.#bytes <= limit) return bytes;
    const size = `with ${path} the files have ${sizeText(this.#bytes, limit)}`;
    throw new UnreadableError(`${size}, and the limit for ${of} is ${sizeText(limit)}: ${fix}`);
  }
}
