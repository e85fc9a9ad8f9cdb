/** Starts the bundled sender as the speaker starts: first the bytecode, then the settings of V8. */
import { keepHeapSmall } from "../../src/platform/linux/small-heap.ts";
import { loadCompiled } from "../../src/platform/process/compiled-code.ts";

loadCompiled(process.env.SENDER_SCRIPT!);
keepHeapSmall();
