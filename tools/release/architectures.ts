/** The architectures of the images, with the names that different projects use for them. */
import { join } from "node:path";

export interface Architecture {
  /** The name in OCI, Debian and Kubernetes. */
  readonly name: "amd64" | "arm64";
  /** The name in Node.js, and in npm packages with programs. */
  readonly node: "x64" | "arm64";
  /** The directory of the libraries, and the prefix of the tools in Debian's binutils. */
  readonly triplet: string;
  /** The path of the dynamic loader. */
  readonly loader: string;
}

export const architectures: readonly Architecture[] = [
  {
    name: "amd64",
    node: "x64",
    triplet: "x86_64-linux-gnu",
    loader: "/lib64/ld-linux-x86-64.so.2",
  },
  {
    name: "arm64",
    node: "arm64",
    triplet: "aarch64-linux-gnu",
    loader: "/lib/ld-linux-aarch64.so.1",
  },
];

/** The command that starts the Node in an image's root directory, with the libraries there. */
export function nodeIn({ loader, triplet }: Architecture, root: string): string[] {
  return [join(root, loader), "--library-path", join(root, "lib", triplet), join(root, "bin/node")];
}
