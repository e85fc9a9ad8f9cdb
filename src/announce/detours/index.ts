/** Detours: which new connections go past the pods of nodes that do not answer this one. */
export { type DetourEvent, DetourPlan } from "./detour-plan.ts";
