/** Two speakers and another machine on one LAN. The kernel of that machine answers. */
import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { eventually } from "../support/eventually.ts";
import { enterPrivateNetwork, LineProgram } from "../support/index.ts";
import { lanObstacle } from "../kube/lan.ts";
import { type Json, nodeCommand, WatchedLan } from "./watched-lan.ts";

const framePort = fileURLToPath(new URL("../support/frame-port-program.ts", import.meta.url));
const foreign = "foreign";
/** n1 is the first in the order for both addresses, so the other speaker checks them. */
const ownerMac = "n1";
const asker = "n2";
/** A Service for each family. */
const families = [
  { family: "IPv4", service: "four", vip: "192.168.1.240" },
  { family: "IPv6", service: "six", vip: "fd00:1::242" },
] as const;

const skip = lanObstacle() ?? false;
if (skip === false) enterPrivateNetwork();

describe("the wire as speakers see it", { skip, timeout: 600_000 }, () => {
  let world: WatchedLan;
  const mac = (host: string): string => world.lan.mac(host);
  const ip = (host: string, command: string): string => world.ip(host, command);

  before(async () => {
    world = await WatchedLan.start({
      prefix: "wc",
      nodes: [ownerMac, asker],
      others: [foreign],
      services: Object.fromEntries(families.map(({ service, vip }) => [service, vip])),
    });
  });
  after(() => world?.remove());

  /** Whether 192.168.1.240 is free. Linux asks this only for IPv6 addresses, so the test builds the frame. */
  async function sendProbe(mac: string): Promise<void> {
    const port = new LineProgram([...world.lan.on(foreign), ...nodeCommand, framePort, "arp"]);
    await port.line((line) => line === "ready");
    const sender = mac.replaceAll(":", "");
    const request = `08060001080006040001${sender}00000000000000000000c0a801f0`;
    port.write(`ffffffffffff${sender}${request}`);
    // The owner answers it like any request.
    await port.line((line) => line.startsWith(`got ${sender}`));
    await port.stop();
  }

  for (const { family, service, vip } of families) {
    const length = family === "IPv4" ? 32 : 128;

    describe(family, () => {
      it("the other speaker sees the owner answer, and reports it on the owner's object and its own page", async () => {
        const { message, status } = await world.condition(service, "Seen", "OwnerAnswers");
        assert.deepEqual([status, message], ["True", `${vip} is answered by ${mac(ownerMac)}`]);
        const announced = await world.conditionOf(service, "Announced");
        assert.deepEqual(
          [announced.status, announced.message],
          ["True", `node "${ownerMac}" announces it`],
        );
        const shown = JSON.parse(world.page(asker, "/wire"));
        const [check] = shown.checks.filter((one: Json) => one.ip === vip);
        assert.deepEqual([check.seen, check.owners], ["yes", [ownerMac]]);
        const { wire } = JSON.parse(world.page(ownerMac, "/status"));
        assert.deepEqual(
          wire.askedByOthers.find((one: Json) => one.ip === vip),
          { ip: vip, asker: asker },
        );
        assert.equal(await world.conditionOf(service, "Conflict"), undefined);
      });

      it("a foreign kernel that has the address too is named in an event, and taken back when it is gone", async () => {
        const stranger = mac(foreign);
        // Without duplicate address detection the machine sends nothing, so only a request shows that it has the
        // address.
        ip(foreign, `addr add ${vip}/${length} dev eth0${family === "IPv6" ? " nodad" : ""}`);
        const two = await world.condition(service, "Seen", "TwoAnswer");
        assert.equal(two.status, "False");
        assert.equal(
          two.message,
          `${mac(ownerMac)} of node "${ownerMac}" answers for ${vip}, and so does ${stranger}`,
        );
        const reported = await world.event(service, "AddressConflict", stranger);
        assert.equal(reported.type, "Warning");
        assert.match(reported.message, /answers for it too/);
        assert.equal(reported.source.host, asker);
        ip(foreign, `addr del ${vip}/${length} dev eth0`);
        await world.condition(service, "Seen", "OwnerAnswers");
        await world.event(service, "AddressSeen", vip);
      });

      it("RFC 5227, RFC 4861: a machine that only claims the address is named by the owner, in an event and a condition", async () => {
        // A new machine, so that this is its first claim.
        const claimer = family === "IPv4" ? "02:00:00:00:04:99" : "02:00:00:00:06:99";
        const name = `mv${length}`;
        const first = "02:00:00:00:06:97";
        ip(foreign, `link add ${name} link eth0 address ${first} type macvlan mode bridge`);
        ip(foreign, `link set ${name} up`);
        const [setting, nodad] =
          family === "IPv4"
            ? ["ipv4/conf/*/arp_notify", ""]
            : ["ipv6/conf/*/ndisc_notify", " nodad"];
        world.sysctl(foreign, setting.replace("*", name), "1");
        ip(foreign, `addr add ${vip}/${length} dev ${name}${nodad}`);
        // Then the kernel announces the new address to all hosts.
        ip(foreign, `link set ${name} address ${claimer}`);
        ip(foreign, `addr del ${vip}/${length} dev ${name}`);
        const reported = await eventually(
          () => world.eventsOf(service, "AddressConflict"),
          (found) =>
            found.some(
              ({ message, source }) => message.includes(claimer) && source.host === ownerMac,
            ),
        );
        const own = reported.filter(({ message }) => message.includes(claimer));
        assert.match(own.map(({ message }) => message).join(), /claims it for itself/);
        const conflict = await world.condition(service, "Conflict", "AnotherMachine");
        assert.match(conflict.message, new RegExp(`${claimer} claims ${vip}`));
        ip(foreign, `link del ${name}`);
      });

      it("RFC 5227, RFC 4862: a machine that probes the address is named too", async () => {
        const claimer = family === "IPv4" ? "02:00:00:00:04:98" : "02:00:00:00:06:98";
        if (family === "IPv4") await sendProbe(claimer);
        else {
          ip(foreign, `link add dad0 link eth0 address ${claimer} type macvlan mode bridge`);
          ip(foreign, "link set dad0 up");
          ip(foreign, `addr add ${vip}/128 dev dad0`);
        }
        const reported = await world.event(
          service,
          "AddressConflict",
          `${claimer} asks whether it may use it`,
        );
        assert.equal(reported.source.host, ownerMac);
        if (family === "IPv6") ip(foreign, "link del dad0");
        const metrics = JSON.parse(world.page(ownerMac, "/wire"));
        assert.ok(metrics.conflicts.some((one: Json) => one.mac === claimer && one.ip === vip));
      });
    });
  }

  it("RFC 5227 section 2.4: a machine that sends requests from an announced address is named within five seconds", async () => {
    const [{ service, vip }] = families;
    const claimer = "02:00:00:00:04:97";
    ip(foreign, `link add uses0 link eth0 address ${claimer} type macvlan mode bridge`);
    ip(foreign, "link set uses0 up");
    ip(foreign, `addr add ${vip}/32 dev uses0`);
    // Its kernel asks for the receiver of the packet, an address that no machine has.
    ip(foreign, `route add 192.168.1.99 dev uses0 src ${vip}`);
    world.on(foreign, "bash", "-c", "echo > /dev/udp/192.168.1.99/9");
    ip(foreign, `addr del ${vip}/32 dev uses0`);
    const reported = await world.event(service, "AddressConflict", `${claimer} uses it as its own`);
    assert.equal(reported.source.host, ownerMac);
    ip(foreign, "link del uses0");
  });

  it("an owner whose speaker hangs gets the result 'nobody', although its node answers for itself; later it is seen again", async () => {
    world.speakers.get(ownerMac)?.signal("SIGSTOP");
    for (const { service, vip } of families) {
      const silent = await world.condition(service, "Seen", "NobodyAnswers");
      assert.equal(silent.status, "False");
      assert.match(silent.message, new RegExp(`nobody answers for ${vip}`));
      const reported = await world.event(service, "AddressNotSeen", vip);
      assert.equal(reported.type, "Warning");
    }
    world.speakers.get(ownerMac)?.signal("SIGCONT");
    for (const { service } of families) await world.condition(service, "Seen", "OwnerAnswers");
  });
});
