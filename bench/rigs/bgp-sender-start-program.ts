/** Starts the bundled sender as `metallb speaker` starts the speaker. */
import { loadCompiled } from "../../src/platform/process/compiled-code.ts";

loadCompiled(process.env.SENDER_SCRIPT!);
