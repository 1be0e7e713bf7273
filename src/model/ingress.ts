/** One entry of a service's `x-ingress`, with its defaults: see routes.ts. */
export type Route = {
  /** In lower case. `*.example.com` stands for every name with one more label. */
  readonly host: string;
  /** `/`, or a prefix of whole segments without a slash at its end. */
  readonly path: string;
  /** The port in the container. */
  readonly port: number;
  readonly tls: RouteTls;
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
};

export type AssignedRoute = Route & {
  /** 16 hexadecimal digits that follow from service, host and path. */
  readonly id: string;
  /** Sorted by task ID. */
  readonly servers: readonly RouteServer[];
};

/** A container of a route, on any node. */
export type RouteServer = {
  readonly taskId: string;
  readonly nodeId: string;
  readonly containerName: string;
  readonly ip: string;
  /** That of the route in the container's own version of the service. */
  readonly port: number;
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
  /** A syslog server that gets the access log, too: `IP:PORT`, over UDP. */
  readonly syslog: string | null;
};

export const ingressDefaults: IngressSettings = {
  address: null,
  httpPort: 80,
  httpsPort: 443,
  trustedProxies: [],
  syslog: null,
};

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
};
