/** Finds the default route of this machine. */
import { type Family, parseAddress } from "../../protocols/ip/index.ts";
import { routeTo } from "./netlink.ts";

/** Addresses for documentation. No network has them, so the default route leads there. */
const elsewhere = { 4: parseAddress("198.51.100.255")!, 6: parseAddress("2001:db8:ffff::")! };

/** Undefined if there is none, or netlink is not allowed. */
export function defaultRouteOf(family: Family): ReturnType<typeof routeTo> {
  try {
    return routeTo(elsewhere[family]);
  } catch {
    return undefined;
  }
}
