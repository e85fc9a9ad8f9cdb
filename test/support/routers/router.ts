/** What all routers offer a test: assertions that wait, and that fail with the router's state and log. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { eventually, type Patience } from "../eventually.ts";
import type { RouterHost } from "./router-host.ts";

export interface RouterRoute {
  /** Of all paths. */
  readonly nextHops: readonly string[];
  /** The router has chosen one of the paths. */
  readonly isUsed: boolean;
  /** As the router prints it. */
  readonly text: string;
}

export interface WantedRoute {
  /** All of them, in any order. */
  readonly nextHops?: readonly string[];
  /** One of them. */
  readonly via?: string;
  readonly text?: RegExp;
}

export abstract class Router {
  readonly host: RouterHost;
  readonly #isRealTime: boolean;
  /** The name of the daemon that speaks BGP. */
  protected abstract readonly bgpDaemon: string;
  /** Whether it writes its routes into the kernel. */
  abstract readonly forwards: boolean;

  constructor(host: RouterHost, isRealTime: boolean) {
    this.host = host;
    this.#isRealTime = isRealTime;
  }

  /** Starts all daemons, and returns when they take sessions. */
  start(configuration: string): Promise<void> {
    return this.startBgp(configuration);
  }

  /** Starts the daemon that speaks BGP, also after `killBgp`, and returns when it takes sessions. */
  abstract startBgp(configuration: string): Promise<void>;

  /** The route as it is now, for an assertion that it has stayed. For a change, use `expectRoute`. */
  abstract route(prefix: string): Promise<RouterRoute | undefined>;

  /** The neighbours whose session is established. */
  protected abstract established(): Promise<readonly string[]>;

  /** The neighbours whose BFD session is up. */
  protected bfdUp(): Promise<readonly string[]> {
    return Promise.resolve([]);
  }

  /** Repeats assertions until they hold. */
  async expect<T>(check: () => T | Promise<T>, patience?: Patience): Promise<T> {
    try {
      return await eventually(check, undefined, patience);
    } catch (cause) {
      const parts = [(cause as Error).message, await this.#state(), this.host.logs()];
      throw new Error(parts.join("\n"), { cause });
    }
  }

  async #state(): Promise<string> {
    const read = async (): Promise<string> => {
      const state = { established: await this.established(), bfdUp: await this.bfdUp() };
      return `the router's sessions: ${JSON.stringify(state)}`;
    };
    return eventually(read, Boolean, { withinMs: 5000 }).catch(() => "the router does not respond");
  }

  expectRoute(prefix: string, wanted: WantedRoute = {}, patience?: Patience): Promise<RouterRoute> {
    const { nextHops, via, text = /./ } = wanted;
    return this.expect(async () => {
      const route = await this.route(prefix);
      assert.ok(
        route?.isUsed,
        `no route to ${prefix} is in use: ${route?.text ?? "none is known"}`,
      );
      if (nextHops) assert.deepEqual(route.nextHops.toSorted(), nextHops.toSorted());
      if (via) assert.ok(route.nextHops.includes(via), `not via ${via}: ${route.text}`);
      assert.match(route.text, text);
      return route;
    }, patience);
  }

  expectNoRoute(prefix: string, patience?: Patience): Promise<void> {
    return this.expect(async () => assert.equal(await this.route(prefix), undefined), patience);
  }

  /** Sessions are established with these neighbours, and maybe with others. */
  expectSession(...neighbours: readonly string[]): Promise<void> {
    return this.expect(async () => {
      const found = await this.established();
      assert.deepEqual(
        neighbours.filter((neighbour) => found.includes(neighbour)),
        neighbours,
      );
    });
  }

  /** BFD is up with these neighbours, and with no other. */
  expectBfd(...neighbours: readonly string[]): Promise<void> {
    return this.expect(async () => {
      assert.deepEqual((await this.bfdUp()).toSorted(), neighbours.toSorted());
    });
  }

  protected expectListener(): Promise<void> {
    return this.expect(() => {
      const net = `/proc/${this.host.pidOf(this.bgpDaemon)}/net`;
      const sockets = this.host.read(`${net}/tcp`) + this.host.read(`${net}/tcp6`);
      assert.match(sockets, /:00B3 0+:0000 0A/, "nothing listens on port 179");
    });
  }

  /** For a daemon with BFD: a real router is another machine, which the load of this one does not delay. */
  protected prioritize(daemon: string): void {
    if (!this.#isRealTime) return;
    // Where the kernel refuses, as in some containers, the daemon keeps its priority.
    spawnSync("chrt", ["--all-tasks", "--fifo", "--pid", "1", String(this.host.pidOf(daemon))]);
  }

  /** The daemon that speaks BGP lives and does nothing, as in a router that hangs; or goes on. */
  pause(isPaused: boolean): void {
    process.kill(this.host.pidOf(this.bgpDaemon), isPaused ? "SIGSTOP" : "SIGCONT");
  }

  /** The daemon that speaks BGP crashes. */
  killBgp(): Promise<void> {
    return this.host.kill(this.bgpDaemon);
  }

  stop(): Promise<void> {
    return this.host.stop();
  }
}

/** That a route is not there is an error for the command lines of some routers. */
export const noRoute = /Network not (found|in table)/;
