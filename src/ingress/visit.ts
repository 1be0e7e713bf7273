import { request as plainRequest } from 'node:http';
import { request as tlsRequest } from 'node:https';
import type { IngressSettings } from '../model/ingress/ingress.ts';
import type { VisitedRoute } from './proxy.ts';

/** Requests a route from this node's proxy, as a browser would. Returns the status; null if there is no answer. */
export function visit(
  { address, httpPort, httpsPort }: IngressSettings,
  { host, path, tls }: VisitedRoute,
  signal: AbortSignal,
): Promise<number | null> {
  const common = {
    host: address === null || address === '0.0.0.0' ? '127.0.0.1' : address,
    path: encodeURI(path),
    headers: { host, accept: 'text/html,*/*', 'user-agent': 'flotilla' },
    agent: false,
    signal,
  };
  // The proxy is our own, and the certificate of a new domain may not have been issued yet.
  const request =
    tls.kind === 'off'
      ? plainRequest({ ...common, port: httpPort })
      : tlsRequest({
          ...common,
          port: httpsPort,
          servername: /^[\d.]+$/.test(host) ? '' : host,
          rejectUnauthorized: false,
        });
  return new Promise((resolve) => {
    request.on('error', () => resolve(null));
    request.on('response', (response) => {
      resolve(response.statusCode ?? null);
      response.destroy();
    });
    request.end();
  });
}
