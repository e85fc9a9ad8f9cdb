/** The program that announces addresses from one node. */
export { Layer2Announcer } from "./layer2/layer2-announcer.ts";
export { runSpeaker } from "./main.ts";
export type { DrainingPage } from "../model/speaker-api/draining.ts";
export type { AnnouncementsPage, OwnerCheck } from "../model/speaker-api/announcements.ts";
