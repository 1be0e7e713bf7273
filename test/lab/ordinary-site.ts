import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Machine } from './machine.ts';
import { startLoad } from './start-load.ts';

export const siteHost = 'shop.example.com';

/**
 * A server without a handler for SIGTERM, which takes 30 ms for a request. `/hold` is answered after `/release`, `/crash`
 * closes the connection, and upgraded connections stay open.
 */
const server = `
  const { VERSION, STATUS = 200 } = process.env;
  const held = [];
  require('http')
    .createServer((request, response) => {
      if (request.url !== '/') console.log(request.url);
      if (request.url === '/health') return response.end();
      if (request.url === '/crash') return request.socket.destroy();
      if (request.url === '/hold') return held.push(response);
      if (request.url === '/release') for (const one of held.splice(0)) one.end('held by ' + VERSION);
      request.resume().on('end', () => setTimeout(() => response.writeHead(Number(STATUS)).end(VERSION), 30));
    })
    .on('upgrade', (_, socket) => socket.write('HTTP/1.1 101 OK\\r\\nConnection: upgrade\\r\\nUpgrade: echo\\r\\n\\r\\n'))
    .listen(3000);`;

export const healthcheck = {
  test: [
    'CMD',
    'bash',
    '-c',
    "exec 3<>/dev/tcp/127.0.0.1/3000; echo -e 'GET /health HTTP/1.0\\r\\n\\r' >&3; grep -q 200 <&3",
  ],
  timeout: '20s',
  start_period: '1m',
};

/** Writes the application `shop` on a machine, and returns the arguments of `flotilla compose` for it. */
export function writeSite(
  machine: Machine,
  version: number | string,
  more: Record<string, unknown> = {},
  { project = 'shop', service = 'web' }: { readonly project?: string; readonly service?: string } = {},
): string[] {
  const web = {
    image: 'node:26',
    // As the first process, it would ignore the signal.
    init: true,
    command: ['node', '-e', server],
    environment: { VERSION: `${version}` },
    scale: 2,
    'x-ingress': [{ host: siteHost, port: 3000, tls: 'off' }],
    ...more,
  };
  const dir = join(machine.dir, project);
  mkdirSync(dir, { recursive: true });
  writeFileSync(join(dir, 'compose.yaml'), JSON.stringify({ services: { [service]: web } }));
  return ['compose', '-f', join(dir, 'compose.yaml')];
}

/** From the first machine, through the proxies of all. */
export function startPosts(
  machines: readonly Machine[],
  { clients = 2, least = 0 }: { readonly clients?: number; readonly least?: number } = {},
): ReturnType<typeof startLoad> {
  const options = [`--host=${siteHost}`, `--clients=${clients}`, `--least=${least}`];
  return startLoad(
    machines[0]!,
    [...options, ...machines.map((one) => `http://${one.address}/`)],
    'post-load.ts',
  );
}

/** The status of a request through a machine's own proxy. */
export function statusOn(machine: Machine, path = '/'): string {
  return machine.shell(
    `curl -s -o /dev/null -m 20 -w '%{http_code}' -H 'Host: ${siteHost}' http://127.0.0.1${path} || true`,
  );
}
