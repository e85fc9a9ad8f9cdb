/**
 * Loads Node's HTTP modules without Node's built-in fetch. An `import` of `node:http` evaluates all of its exports,
 * including WebSocket, which loads fetch. That takes 5 MiB and 40 ms at the start, and the programs never use it.
 */

import type * as Http from "node:http";
import type * as Https from "node:https";
import { createRequire } from "node:module";

const require = createRequire(import.meta.url);

export const http = require("node:http") as typeof Http;
export const https = require("node:https") as typeof Https;
