/** Codes of routes and of the proxy: code → what it means. */
export const ingressCodes = {
  INGRESS_HOST_TAKEN: 'The host of a route belongs to another application, or to the web UI.',
  INGRESS_HOST_REMOVED: 'After a deployment, no route has a host that had one before.',
  INGRESS_PORT_IN_USE:
    'The proxy needs a port that another program or a service has, or the other way round.',
  INGRESS_PORT_CLOSED: 'A warning: a container listens, but not where its route leads.',
  INGRESS_MAINTENANCE: 'The routes of the application show its maintenance page.',
  INGRESS_VISIT_FAILED:
    'The first request for a new route has got the status 400, a server error, or no answer.',
  INGRESS_DNS_FAILED: 'The DNS provider of a kept name does not answer, or refuses a change.',
  INGRESS_DNS_NOT_KEPT: 'The leader does not keep the DNS records of this name.',
  INGRESS_NO_ROUTE: 'No route has this host or application.',
  INGRESS_NO_PROGRAM: 'Routes need HAProxy, and the node has none, or one that is too old or lacks Lua.',
  INGRESS_PROXY_FAILED: 'HAProxy did not start, did not accept its configuration, or does not answer.',
} as const;
