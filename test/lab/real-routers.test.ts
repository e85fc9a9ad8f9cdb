/** The routers that the lab prefers where they are installed. */
import { whyNoNamespaces } from "../support/needs.ts";
import { routerCase } from "./router.cases.ts";

routerCase("BIRD", whyNoNamespaces("bird"));
routerCase("FRR", whyNoNamespaces("vtysh"));
