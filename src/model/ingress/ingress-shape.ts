import {
  flag,
  integer,
  integerFrom,
  listOf,
  mapOf,
  nullable,
  object,
  oneOf,
  optional,
  type Shape,
  struct,
  text,
  variants,
} from '../../base/shape.ts';
import type {
  AssignedRoute,
  CertificateChanges,
  RoutedService,
  RouteServer,
  ServedCertificate,
} from './ingress.ts';

const server: Shape<RouteServer> = struct<RouteServer>({
  taskId: text,
  nodeId: text,
  containerName: text,
  ip: text,
  port: integer,
  formerPort: optional(integer),
  isLocalOnly: optional(flag),
  specHash: text,
  state: oneOf('serving', 'running', 'coming', 'idle', 'leaving'),
  weight: integerFrom(0, 256),
});

const route: Shape<AssignedRoute> = struct<AssignedRoute>({
  id: text,
  host: text,
  path: text,
  port: integer,
  tls: variants('kind', {
    auto: object({ kind: oneOf('auto') }),
    internal: object({ kind: oneOf('internal') }),
    off: object({ kind: oneOf('off') }),
    secret: object({ kind: oneOf('secret'), secret: text }),
  }),
  protocol: oneOf('http', 'h2c', 'https'),
  isHttpRedirected: flag,
  isSticky: flag,
  isPathStripped: flag,
  redirectFrom: listOf(text),
  allow: listOf(text),
  timeoutMs: integer,
  password: optional(text),
  headers: optional(mapOf(text)),
  isCompressed: optional(flag),
  rateLimit: optional(object({ requests: integer, periodMs: integer })),
  pages: optional(mapOf(text)),
  movedFrom: optional(text),
  servers: listOf(server),
  isUi: optional(flag),
});

export const routedServiceShape: Shape<RoutedService> = struct<RoutedService>({
  id: text,
  serviceId: text,
  projectName: text,
  name: text,
  routes: listOf(route),
  isAwaited: flag,
  isRemoved: flag,
  logins: optional(mapOf(listOf(object({ user: text, hash: text })))),
  pages: optional(mapOf(text)),
  maintenance: optional(object({ allow: listOf(text) })),
});

export const certificateChangesShape: Shape<CertificateChanges> = struct<CertificateChanges>({
  certificates: listOf(struct<ServedCertificate>({ id: text, hosts: listOf(text), pem: text })),
  acmeThumbprint: nullable(text),
  gone: listOf(text),
});
