import { openConnectionCases } from "./open-connections.cases.ts";

openConnectionCases("nftables");
