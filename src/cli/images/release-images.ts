/** Finds and reads the image archives of a release, which are OCI layouts in tar files. Layers stay on the disk. */
import { createHash } from "node:crypto";
import { createReadStream, existsSync, readdirSync, statSync } from "node:fs";
import { join, resolve } from "node:path";
import { json } from "node:stream/consumers";
import { isBundled } from "../../platform/process/compiled-code.ts";
import { InputLimitError, inputLimits } from "../../platform/process/index.ts";
import { UnreadableError } from "../terminal/verb-program.ts";
import { type Program, programs } from "./image-request.ts";
import { type Stretch, tarEntries } from "./tar.ts";

export const indexType = "application/vnd.oci.image.index.v1+json";
export const nameAnnotation = "io.containerd.image.name";

export interface Descriptor {
  readonly mediaType: string;
  readonly digest: string;
  readonly size: number;
  readonly platform?: { readonly os: string; readonly architecture: string };
  readonly annotations?: Readonly<Record<string, string>>;
}

export interface StoredBlob extends Stretch {
  readonly digest: string;
}

/** One program for one architecture. */
export interface Image {
  readonly program: Program;
  readonly architecture: string;
  /** Its entry in an index. */
  readonly descriptor: Descriptor;
  readonly manifest: StoredBlob;
  /** Its configuration and its layers. */
  readonly blobs: readonly StoredBlob[];
}

/** Beside the bundle in a release's npm package, below it in a checkout, and where the user stands. */
function usualDirectories(): string[] {
  const bundle = isBundled ? import.meta.dirname : join(import.meta.dirname, "../../../dist");
  return [bundle, join(bundle, "release"), resolve("."), resolve("dist/release")];
}

/** The images in the first place that has an archive; none if `given` is absent and no usual place has one. */
export async function findImages(given: string | undefined, tag: string): Promise<Image[]> {
  if (given !== undefined && !existsSync(given)) {
    throw new UnreadableError(`--images ${given}: there is no such file or directory`);
  }
  const places = given === undefined ? usualDirectories() : [given];
  const files = places.map((place) => archivesAt(place, tag)).find((some) => some.length > 0) ?? [];
  if (files.length === 0 && given !== undefined) throw noArchive(tag, given);
  const images: Image[] = [];
  for (const file of files) images.push(...(await readArchive(file, tag)));
  const byKey = new Map(images.map((image) => [`${image.program} ${image.architecture}`, image]));
  return [...byKey.keys()].sort().map((key) => byKey.get(key)!);
}

export function noArchive(tag: string, place = "this package or directory"): UnreadableError {
  const fix = "download it from the release or run `npm run release`, and name it with --images";
  return new UnreadableError(`no metallb-ts-${tag}-images.tar is in ${place}: ${fix}`);
}

/** The archive of all architectures, or those of single ones. */
function archivesAt(place: string, tag: string): string[] {
  if (!existsSync(place)) return [];
  if (!statSync(place).isDirectory()) return [place];
  const stem = `metallb-ts-${tag}-images`;
  const names = readdirSync(place).filter((name) => name.startsWith(stem) && name.endsWith(".tar"));
  const chosen = names.includes(`${stem}.tar`) ? [`${stem}.tar`] : names;
  return chosen.map((name) => join(place, name));
}

function damaged(file: string, why: string): UnreadableError {
  const fix = "download it again, and compare it with SHA256SUMS";
  return new UnreadableError(`${file} is no whole image archive (${why}): ${fix}`);
}

async function readArchive(file: string, tag: string): Promise<Image[]> {
  try {
    return await imagesIn(file, tag);
  } catch (error) {
    if (error instanceof UnreadableError || error instanceof InputLimitError) throw error;
    const { code, syscall } = error as NodeJS.ErrnoException;
    if (syscall === undefined) throw damaged(file, "its index cannot be read");
    throw new UnreadableError(`cannot read ${file} (${code}): check its permissions`);
  }
}

interface Parts {
  readonly manifests: readonly Descriptor[];
  readonly config: Descriptor;
  readonly layers: readonly Descriptor[];
  readonly architecture: string;
}

async function imagesIn(file: string, tag: string): Promise<Image[]> {
  // Opening a pipe waits for its writer, and an archive is read more than once.
  if (!statSync(file).isFile())
    throw new UnreadableError(`${file} is no plain file: save the image archive, and name that`);
  const entries = tarEntries(file);
  const index = entries?.get("index.json");
  if (index === undefined) throw damaged(file, "it is cut short, or of another kind");
  const blobOf = ({ digest }: Descriptor): StoredBlob => {
    const entry = entries?.get(`blobs/${digest.replace(":", "/")}`);
    if (entry !== undefined && /^sha256:[\da-f]{64}$/.test(digest)) return { ...entry, digest };
    throw damaged(file, `it lacks ${digest}`);
  };
  const read = (stretch: Stretch): Promise<Parts> => {
    const limit = inputLimits.imageIndex;
    if (stretch.size > limit.bytes)
      throw new InputLimitError(`a part of ${file}`, stretch.size, limit);
    return json(bytesOf(stretch)) as Promise<Parts>;
  };
  const { manifests } = await read(index);
  const nameOf = ({ annotations }: Descriptor): string =>
    annotations?.[nameAnnotation] ?? "unnamed";
  const images: Image[] = [];
  for (const program of programs) {
    const named = manifests.find((entry) => nameOf(entry).endsWith(`/${program}:${tag}`));
    if (named === undefined) {
      const has = `${file} has ${manifests.map(nameOf).join(" and ")}, and no ${program}:${tag}`;
      throw new UnreadableError(`${has}: use the archive and the npm package of one release`);
    }
    const singles = named.mediaType === indexType ? (await read(blobOf(named))).manifests : [named];
    for (const single of singles) {
      const { mediaType, digest, size } = single;
      const { config, layers } = await read(blobOf(single));
      const { architecture } = await read(blobOf(config));
      const descriptor = { mediaType, digest, size, platform: { os: "linux", architecture } };
      const blobs = [config, ...layers].map(blobOf);
      images.push({ program, architecture, descriptor, manifest: blobOf(single), blobs });
    }
  }
  return images;
}

export function bytesOf({ file, start, size }: Stretch): AsyncIterable<Buffer> {
  return createReadStream(file, { start, end: start + size - 1 });
}

/** Each once: both programs have the same layer. */
export function blobsOf(images: readonly Image[]): StoredBlob[] {
  const all = images.flatMap(({ manifest, blobs }) => [manifest, ...blobs]);
  return [...new Map(all.map((blob) => [blob.digest, blob])).values()];
}

/** Before anything is sent, as registries and containerd do not say that the file is at fault. */
export async function checkDigests(images: readonly Image[]): Promise<void> {
  for (const blob of blobsOf(images)) {
    const hash = createHash("sha256");
    for await (const bytes of bytesOf(blob)) hash.update(bytes);
    if (`sha256:${hash.digest("hex")}` === blob.digest) continue;
    throw damaged(blob.file, `the checksum of ${blob.digest.slice(0, 19)} is wrong`);
  }
}

/**
 * The tag for these images where another build has the release's tag. Nodes keep an image that they have under a tag, so only a new
 * tag makes them run the new one.
 */
export function buildTag(tag: string, images: readonly Image[]): string {
  const digests = images.map(({ manifest }) => manifest.digest).join(" ");
  return `${tag}-${createHash("sha256").update(digests).digest("hex").slice(0, 12)}`;
}
