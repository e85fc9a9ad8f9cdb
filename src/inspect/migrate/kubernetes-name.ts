/** Converts names of pools and profiles in a ConfigMap to names of Kubernetes objects (MIG-6). */

const fitting = /^[a-z][-a-z0-9]{0,61}[a-z0-9]$/;

/**
 * The same name if it is valid, otherwise the most similar one that probably is. Undefined for a name without letters.
 */
export function kubernetesName(name: string): string | undefined {
  if (fitting.test(name)) return name;
  const text = lowerCase(firstBytes(name, 63)).replaceAll("_", "-");
  const first = text.search(/[a-z]/);
  return first === -1 ? undefined : text.slice(first);
}

/** The first `max` bytes in UTF-8, as MetalLB's converter cuts. Each byte of a cut character becomes U+FFFD. */
function firstBytes(text: string, max: number): string {
  let [kept, left] = ["", max];
  for (const char of text) {
    const size = Buffer.byteLength(char);
    if (size > left) return kept + "\ufffd".repeat(left);
    kept += char;
    left -= size;
  }
  return kept;
}

/** Converts each character separately, so that the Turkish \u0130 becomes a plain i. */
function lowerCase(text: string): string {
  return Array.from(text, (char) => Array.from(char.toLowerCase())[0]).join("");
}
