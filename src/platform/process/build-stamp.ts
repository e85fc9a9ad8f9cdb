/** The commit and branch of this build. tools/build.ts inserts them; from source they can come from the environment. */

import packageJson from "../../../package.json" with { type: "json" };

export interface BuildInfo {
  readonly version: string;
  readonly commit: string;
  readonly branch: string;
  /** MetalLB's name for this field. Here it has the name and version of the runtime (FL-3). */
  readonly goversion: string;
}

export const buildInfo: BuildInfo = {
  version: packageJson.version,
  commit: process.env["METALLB_BUILD_COMMIT"] ?? "unknown",
  branch: process.env["METALLB_BUILD_BRANCH"] ?? "unknown",
  goversion: `node ${process.version}`,
};
