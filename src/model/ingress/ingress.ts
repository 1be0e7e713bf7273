import { defaultPorts } from '../../base/ports.ts';

/** One entry of a service's `x-ingress`, with its defaults: see routes.ts. */
export type Route = RouteOptions & {
  /** In lower case. `*.example.com` stands for every name with one more label. */
  readonly host: string;
  /** `/`, or a prefix of whole segments without a slash at its end. */
  readonly path: string;
  /** The port in the container. */
  readonly port: number;
  readonly tls: RouteTls;
  /** The CA validates the hosts by DNS-01. `secret`: a key of the project's `secrets`, with the credentials. */
  readonly dns?: { readonly provider: string; readonly secret: string };
  /** What the container speaks: HTTP/1.1, HTTP/2 without TLS (as gRPC does), or HTTP with TLS. */
  readonly protocol: 'http' | 'h2c' | 'https';
  /** With TLS, plain HTTP is redirected to HTTPS; otherwise it is served, too. */
  readonly isHttpRedirected: boolean;
  /** A cookie keeps each client with one container. */
  readonly isSticky: boolean;
  /** The container gets the path without the route's prefix. */
  readonly isPathStripped: boolean;
  /** Further hosts, which are redirected to `host`. They need certificates, too. */
  readonly redirectFrom: readonly string[];
  /** The subnets of the clients that may use it; empty: all. */
  readonly allow: readonly string[];
  /** For how long a container may be silent during a request. */
  readonly timeoutMs: number;
};

/** The keys of a route that version 0.2 does not have. */
export type RouteOptions = {
  /** A key of the project's `secrets`, which has the users and the hashes of their passwords. */
  readonly password?: string;
  /** Headers of the responses. An empty value removes the header. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly isCompressed?: boolean;
  readonly rateLimit?: RateLimit;
  /** Another application, which keeps host and path for as long as it has such a route. */
  readonly movedFrom?: string;
  /** One of `pageKinds` → a key of the project's `configs`. */
  readonly pages?: Readonly<Record<string, string>>;
};

/** For each client, on each node. */
export type RateLimit = { readonly requests: number; readonly periodMs: number };

/** The proxy's own responses that an application can replace. */
export const pageKinds = ['401', '403', '404', '429', '502', '503', '504', 'maintenance'] as const;
export type PageKind = (typeof pageKinds)[number];

/** A line of a password file. */
export type Login = { readonly user: string; readonly hash: string };

export type RouteTls =
  | { readonly kind: 'auto' | 'internal' | 'off' }
  /** A key of the project's `secrets`, which has both the chain and the private key. */
  | { readonly kind: 'secret'; readonly secret: string };

/** A service with routes, as the proxy of every node has to know it. */
export type RoutedService = {
  /** Differs from `serviceId`, because all objects of an assignment share one space of IDs. */
  readonly id: string;
  readonly serviceId: string;
  readonly projectName: string;
  readonly name: string;
  readonly routes: readonly AssignedRoute[];
  /** One of its containers is being replaced, or restarted by a command. */
  readonly isAwaited: boolean;
  /** It is being removed: its routes last while its containers do, unless another service takes their hosts. */
  readonly isRemoved: boolean;
  /** What the `password` of its routes names, by the key of the secret. */
  readonly logins?: Readonly<Record<string, readonly Login[]>>;
  /** What the `pages` of its routes name, by the key of the config. */
  readonly pages?: Readonly<Record<string, string>>;
  /** Its routes show the maintenance page, except to clients in these subnets. */
  readonly maintenance?: { readonly allow: readonly string[] };
};

export type AssignedRoute = Omit<Route, 'dns'> & {
  /** 16 hexadecimal digits that follow from service, host and path. */
  readonly id: string;
  /** Sorted by task ID. */
  readonly servers: readonly RouteServer[];
  /** It leads to the daemon's web UI, and has no servers. */
  readonly isUi?: boolean;
};

/** A container of a route, on any node. */
export type RouteServer = {
  readonly taskId: string;
  readonly nodeId: string;
  readonly containerName: string;
  readonly ip: string;
  /** That of the route in the container's own version of the service. */
  readonly port: number;
  /** The route's former port, which gets the requests while the container doesn't listen on `port`. */
  readonly formerPort?: number;
  /** Its network does not span nodes, so only the proxy of its own node reaches it. */
  readonly isLocalOnly?: boolean;
  /** Its version of the service. */
  readonly specHash: string;
  /** As in `RemoteTaskState`. Those that are `serving` get requests; if there is none, those that are `running`. */
  readonly state: 'serving' | 'running' | 'coming' | 'idle' | 'leaving';
  /** Its share of the requests, relative to the others: 0 to 256. */
  readonly weight: number;
};

/** Where a node's proxy listens, and whom it trusts: the daemon's setting `ingress`. */
export type IngressSettings = {
  /** null: all addresses, of both families. */
  readonly address: string | null;
  readonly httpPort: number;
  readonly httpsPort: number;
  /** Subnets of load balancers whose X-Forwarded-For and X-Forwarded-Proto are believed. */
  readonly trustedProxies: readonly string[];
  /** Subnets of load balancers whose connections begin with a header of the PROXY protocol. */
  readonly proxyProtocolFrom?: readonly string[];
  /** A syslog server that gets the access log, too: `IP:PORT`, over UDP. */
  readonly syslog: string | null;
};

export const ingressDefaults: IngressSettings = {
  address: null,
  httpPort: defaultPorts.http,
  httpsPort: defaultPorts.https,
  trustedProxies: [],
  syslog: null,
};

/** What a request or a response can have in its headers. */
export const headerLimits = { sizeBytes: 65_536, count: 1_000 } as const;

export type ServedCertificate = {
  /** Changes whenever `pem` or `hosts` does. */
  readonly id: string;
  /** The hosts of routes that it is served for. */
  readonly hosts: readonly string[];
  /** The chain, then the private key. */
  readonly pem: string;
};

export type IngressCertificates = {
  readonly certificates: readonly ServedCertificate[];
  /** Of the ACME account's key: with it, every proxy can answer HTTP-01 challenges. null: there is no account. */
  readonly acmeThumbprint: string | null;
};

/** The certificates that are new for a node, and the IDs of those that are gone. */
export type CertificateChanges = IngressCertificates & { readonly gone: readonly string[] };

/** What the proxy of a node serves. */
export type IngressState = {
  readonly services: readonly RoutedService[];
  /** null: no manager has sent them since the daemon started, so the proxy keeps those that it has. */
  readonly tls: IngressCertificates | null;
  /** The machine shuts down, so load balancers and their connections have to leave. */
  readonly isShuttingDown?: boolean;
};
