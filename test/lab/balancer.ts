import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Machine } from './machine.ts';

/**
 * HAProxy in the role of a cloud's load balancer: it passes TCP with the PROXY protocol, and checks the health path.
 * Call it before the first command of the nodes. It ends with its machine. `healthy` lists the nodes that get HTTPS.
 */
export function startBalancer(
  on: Machine,
  nodes: readonly Machine[],
  addressOf = (node: Machine): string => node.address,
): { readonly healthy: () => string[] } {
  const listener = (port: number, check: string): string => `
listen port${port}
  bind ${on.address}:${port}
  option httpchk GET /.well-known/flotilla/health
  default-server send-proxy-v2 check check-send-proxy inter 2s fall 3 rise 1 ${check}
${nodes.map((one) => `  server ${one.name} ${addressOf(one)}:${port}\n`).join('')}`;
  const file = join(on.dir, 'balancer.cfg');
  writeFileSync(
    file,
    `global
  nbthread 1
  maxconn 500
defaults
  mode tcp
  balance roundrobin
  timeout connect 10s
  timeout check 10s
  timeout client 2m
  timeout server 2m
listen stats
  mode http
  bind 127.0.0.1:8404
  stats uri /
${listener(80, '')}${listener(443, 'check-ssl verify none')}`,
  );
  for (const one of nodes) one.configure({ ingress: { proxyProtocolFrom: [on.address] } });
  on.start(['/usr/sbin/haproxy', '-q', '-db', '-f', file]);
  return {
    healthy: () =>
      Array.from(
        on
          .shell("curl -s 'http://127.0.0.1:8404/;csv' || true")
          .matchAll(/^port443,(node\d+),.*,UP,.*L7OK/gm),
        ([, name = '']) => name,
      ),
  };
}
