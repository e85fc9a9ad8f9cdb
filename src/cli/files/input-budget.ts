/** The limits for all input of one command together. They shrink if Node has little memory. */
import { sizeText } from "../../base/index.ts";
import {
  heapBytes,
  type InputLimit,
  inputLimits,
  withinMemory,
} from "../../platform/process/bounded-input.ts";
import { UnreadableError } from "../terminal/verb-program.ts";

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
