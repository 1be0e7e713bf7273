import type { Socket } from 'node:net';
import type { AppError } from '../base/app-error.ts';
import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import type { IngressSettings, IngressState } from '../model/ingress/ingress.ts';
import type { RouteHistory } from '../model/problems/route-history.ts';
import type { HostPorts } from '../os/rootless/host-ports.ts';
import type { Surroundings } from './cut-off.ts';
import type { Lease } from './health-config.ts';

/** The HTTP proxy of one node. */
export type Proxy = {
  readonly settings: IngressSettings;
  /** Without root, these lead from the host to the proxy. */
  readonly hostPorts?: HostPorts | null | undefined;
  /**
   * Starts, changes or stops it. Afterwards, servers that are out of rotation get no new requests. Never rejects: a
   * failure is in `status`, and the state is applied again until that works.
   */
  readonly apply: (state: IngressState) => Promise<void>;
  readonly status: () => Promise<ProxyStatus>;
  /** Sends one line to HAProxy's master socket; '' if it is not running. Errors: INGRESS_PROXY_FAILED. */
  readonly command: (line: string) => Promise<string>;
  /** Requests a route once. Returns the status; null if there is no answer. */
  readonly visit?: (route: VisitedRoute, signal: AbortSignal) => Promise<number | null>;
  /** How the requests of the last minutes have fared. */
  readonly history: () => Promise<readonly RouteHistory[]>;
  /** The lines of the access log: all past ones together; with a signal, new ones until it is aborted. */
  readonly accessLog: (following: AbortSignal | null) => AsyncIterable<readonly string[]>;
  /** The lines after the `mark` of an earlier call; all of them for ''. */
  readonly accessLogAfter: (mark: string) => Promise<NewLines>;
  /** Ends it, and removes its files. */
  readonly remove: () => Promise<void>;
  /** Stops watching it; it keeps running. */
  readonly close: () => Promise<void>;
};

export type VisitedRoute = {
  readonly host: string;
  readonly path: string;
  readonly tls: { readonly kind: string };
};

/** `hasGap`: lines before these may have been overwritten. */
export type NewLines = {
  readonly lines: readonly string[];
  readonly mark: string;
  readonly hasGap: boolean;
};

export type ProxyStatus = { readonly isRunning: boolean; readonly error: AppError | null };

export type ProxyOptions = {
  /** Exists only while there is a proxy. */
  readonly dir: string;
  readonly settings: IngressSettings;
  readonly hostPorts?: HostPorts | null;
  /** Which containers this node reaches. */
  readonly paths?: {
    readonly isReachable: (ip: string) => boolean;
    readonly onChange: (listener: () => void) => void;
  };
  /** Missing on a single machine, whose health path has no other node to send visitors to. */
  readonly cluster?:
    | { readonly surroundings: () => Surroundings; readonly otherManagers: () => Lease['managers'] }
    | undefined;
  /** Gets the connections for the published web UI. */
  readonly acceptUi?: (socket: Socket) => void;
  /** Makes the default certificate, which reveals no host of a route. Out: it and its key, as PEM. */
  readonly selfSigned?: (host: string) => Promise<string>;
  readonly clock: Clock;
  readonly log: Log;
};
