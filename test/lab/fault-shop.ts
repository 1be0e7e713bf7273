import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Ran } from '../run-process.ts';
import type { Machine } from './machine.ts';

// The application that visitor.ts uses: a web server on each node, behind a route, and a database on the first node.
// Its health check loads a static page, so it passes while the application hangs or answers with errors.

export const shop = { host: 'shop.test', largeBytes: 100_000, web: 'shop_web', db: 'shop_db' } as const;

export type ShopVersion = {
  readonly number: number;
  readonly port: number;
  readonly isLeaking: boolean;
};

const answer = `reply() { printf 'Status: %s\\r\\nContent-Type: text/plain\\r\\n\\r\\n%s' "$1" "$2"; exit; }`;

const page = `${answer}
[ ! -e /dev/shm/hangs ] || exec sleep 20
[ ! -e /dev/shm/errors ] || reply '500 Error'
case $QUERY_STRING in
  small) reply '200 OK' welcome ;;
  large) path=catalog ;;
  *) path=cgi-bin/shop?$QUERY_STRING ;;
esac
body=$(timeout 10 wget -qO- "http://db/$path") || reply '500 Error'
reply '200 OK' "$body"`;

/** Like a real database, it needs a new file and a new block for its journal. */
const insert = `${answer}
echo "$QUERY_STRING" >/data/journal$$ && cat /data/journal$$ >>/data/rows && sync /data/rows && result='200 OK'
rm -f /data/journal$$
reply "\${result:-500 Error}" "$QUERY_STRING"`;

const serve = 'httpd -f -h /shop';

/** The first run lasts long enough for the update to succeed. Later runs start slowly, and are killed soon. */
const leak = `if [ -e /has-run ]; then sleep 15; life=1; else life=20; fi; touch /has-run
${serve} & sleep $life; exec awk 'BEGIN { for (s = "x";;) s = s s }'`;

function serviceOf(script: string, rest: string): object {
  const command = `mkdir -p /shop/cgi-bin; echo ok >/shop/index.html
printf '#!/bin/sh\\n%s\\n' "$SCRIPT" >/shop/cgi-bin/shop; chmod +x /shop/cgi-bin/shop
${rest}`;
  return {
    image: 'busybox',
    init: true,
    restart: 'always',
    command: ['sh', '-c', command],
    environment: { SCRIPT: script },
    healthcheck: {
      test: ['CMD', 'wget', '-qO/dev/null', 'http://127.0.0.1/'],
      interval: '10s',
      start_period: '30s',
      start_interval: '1s',
    },
  };
}

function composeOf({ number, port, isLeaking }: ShopVersion): string {
  const web = {
    ...serviceOf(page, `echo version ${number}; ${isLeaking ? leak : `exec ${serve}`}`),
    mem_limit: '64m',
    // Replicas would stay where earlier faults have left them, and a replay would meet another cluster.
    deploy: { mode: 'global' },
    'x-ingress': [{ host: shop.host, port, tls: 'off' }],
  };
  const db = {
    ...serviceOf(insert, `yes | tr -d '\\n' | head -c ${shop.largeBytes} >/shop/catalog; exec ${serve}`),
    volumes: ['data:/data'],
    deploy: { placement: { constraints: ['node.hostname==node1'] } },
  };
  const project = { name: 'shop', services: { web, db }, volumes: { data: {} } };
  return JSON.stringify(project).replaceAll('$', () => '$$');
}

/** The project's directory, which all machines see. */
export class Shop {
  readonly dir: string;
  #version: ShopVersion = { number: 1, port: 80, isLeaking: false };

  constructor(dir: string) {
    this.dir = dir;
    mkdirSync(dir);
  }

  get version(): ShopVersion {
    return this.#version;
  }

  /** Changes the compose file, and runs `up -d` with these flags. */
  up(machine: Machine, change: Partial<ShopVersion>, ...flags: readonly string[]): Promise<Ran> {
    this.#version = { ...this.#version, ...change };
    writeFileSync(join(this.dir, 'compose.yaml'), composeOf(this.#version));
    return machine.run(['compose', 'up', '-d', ...flags], { cwd: this.dir, timeoutMs: 180_000 });
  }

  /** All rows, as one text. */
  rows(machine: Machine): Promise<string> {
    return machine.ok(['compose', 'exec', '-T', 'db', 'cat', '/data/rows'], { cwd: this.dir });
  }
}

/** Gives the running web servers a flaw, or takes it away. A restart of a container also ends it. */
export function setFlaw(machines: readonly Machine[], flaw: 'hangs' | 'errors', isSet: boolean): void {
  const change = `${isSet ? 'touch' : 'rm -f'} /proc/$pid/root/dev/shm/${flaw}`;
  for (const machine of machines.filter((one) => one.isOn))
    machine.shell(`for pid in $(pgrep -f '^${serve}'); do ${change} || true; done`);
}
