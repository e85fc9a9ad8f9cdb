/** The announcements of this node, by Service and by protocol. */
import type { HeldAddress } from "../../model/config/index.ts";
import type { Announcement } from "./protocol.ts";

type Announcements = ReadonlyMap<string, Announcement>;

export class AnnouncementTable {
  readonly #services = new Map<string, Map<string, Announcement>>();

  /** By key of the Service, then by name of the protocol. Services without an announcement have no entry. */
  get byService(): ReadonlyMap<string, Announcements> {
    return this.#services;
  }

  get(service: string, protocol: string): Announcement | undefined {
    return this.#services.get(service)?.get(protocol);
  }

  set(service: string, announcement: Announcement): void {
    const announcements = this.#services.get(service) ?? new Map<string, Announcement>();
    this.#services.set(service, announcements.set(announcement.protocol, announcement));
  }

  delete(service: string, protocol: string): void {
    const announcements = this.#services.get(service);
    announcements?.delete(protocol);
    if (announcements?.size === 0) this.#services.delete(service);
  }

  /** The addresses in use. A new configuration must not remove their pools (LC-29, CFG-53). */
  *held(): IterableIterator<HeldAddress> {
    for (const [service, announcements] of this.#services) {
      for (const { ips, pool } of announcements.values()) {
        for (const address of ips) yield { service, address, pool };
      }
    }
  }
}
