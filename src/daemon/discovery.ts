/** Asks the API server which kinds it serves. */

import { resourcePath, type KubeClient, type ResourceRef } from "../platform/kube/index.ts";

/** The elements of `wanted` whose kind the API server serves now. Without an answer there are none. */
export async function findServed<T extends { readonly ref: ResourceRef }>(
  client: KubeClient,
  wanted: readonly T[],
): Promise<T[]> {
  const answers = new Map<string, Promise<ReadonlySet<string>>>();
  const found = await Promise.all(
    wanted.map(async (watched) => {
      const path = versionPath(watched.ref);
      const answer = answers.get(path) ?? servedUnder(client, path);
      answers.set(path, answer);
      return (await answer).has(watched.ref.plural);
    }),
  );
  return wanted.filter((_, index) => found[index]);
}

async function servedUnder(client: KubeClient, path: string): Promise<ReadonlySet<string>> {
  try {
    const answer = await client.getPath<{ resources?: { name: string }[] }>(path);
    return new Set((answer.resources ?? []).map(({ name }) => name));
  } catch {
    return new Set(); // The group or version does not exist, or the server did not answer. The caller tries again later.
  }
}

function versionPath({ group, version, plural }: ResourceRef): string {
  return resourcePath({ group, version, plural }).replace(/\/[^/]+$/, "");
}
