/** The lab's own router, which needs no package. */
import { whyNot } from "../support/needs.ts";
import { routerCase } from "./router.cases.ts";

routerCase("a small program of metallb-ts", whyNot("lab"));
