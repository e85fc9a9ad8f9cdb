/** Small things that every layer may use. */
export { defaultHolds, type Holds } from "./holds.ts";
