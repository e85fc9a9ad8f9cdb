/** The stored history. It is a module of its own, so that speakers do not load it. */
export {
  configMapsOf,
  historyEventSelector,
  packHistory,
  readStoredHistory,
  unpackHistory,
} from "./history-store.ts";
