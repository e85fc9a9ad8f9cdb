/** What the command line gives the program of the control plane's address. */
import type { Peer } from "../../model/config/index.ts";
import type { IpAddress } from "../../protocols/ip/index.ts";

export interface PodSettings {
  /** One, or one of each family. */
  readonly addresses: readonly IpAddress[];
  /** Other pods to join, besides those that are found on the link. */
  readonly nodes: readonly IpAddress[];
  readonly interface: string | undefined;
  readonly apiPort: number;
  /** Further ports that the owner must serve. */
  readonly checkPorts: readonly number[];
  /** The paths, for an API server that refuses anonymous requests. */
  readonly clientCertificate: { readonly cert: string; readonly key: string } | undefined;
  /** Pods find each other on the next port. */
  readonly gossipPort: number;
  readonly failoverMs: number;
  /** Empty for layer 2. */
  readonly peers: readonly Peer[];
}

export const healthAddress = { host: "127.0.0.1", port: 17_474 } as const;
