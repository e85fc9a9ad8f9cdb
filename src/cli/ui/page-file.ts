/** The page of `metallb ui` as one HTML file that loads nothing else (VIEW-7). */
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import type { Snapshot } from "./snapshot.ts";
import { isBundled } from "../../platform/process/compiled-code.ts";

const script = new URL(isBundled ? "./ui-page.mjs" : "../../../dist/ui-page.mjs", import.meta.url);

/** Without a snapshot the page follows the server that it came from. */
export function pageFile(snapshot?: Snapshot): string {
  const code = readFileSync(script, "utf8");
  const hash = createHash("sha256").update(code).digest("base64");
  const policy = `default-src 'none'; script-src 'sha256-${hash}'; img-src data:; base-uri 'none'; form-action 'none'`;
  // No text of a user can end the element.
  const data = JSON.stringify(snapshot ?? null).replaceAll("<", "\\u003c");
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="${policy}${snapshot ? "" : "; connect-src 'self'"}">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<link rel="icon" href="data:,">
<title>metallb ui</title>
<body>
<noscript>This page needs JavaScript. metallb top shows the same in a terminal.</noscript>
<script type="application/json" id="snapshot">${data}</script>
<script type="module">${code}</script>
</html>
`;
}
