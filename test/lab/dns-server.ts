import { randomBytes } from 'node:crypto';
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../e2e/product/world.ts';
import type { Lab } from './lab.ts';
import type { Machine } from './machine.ts';

/** Knot (Debian's `knot`) on a machine of the lab, with one zone that RFC 2136 can change. It ends with that machine. */
export type DnsServer = {
  /** `IP:53` */
  readonly address: string;
  /** The file for the secret in `dns: {provider: rfc2136, secret: NAME}`. */
  readonly secretFile: string;
  /** The TSIG key in that file. */
  readonly key: string;
  readonly stop: () => void;
};

/** Pass the result to `startPebble`. Other names than those of `records` have the address of the machine. */
export async function startDnsServer(
  lab: Lab,
  on: Pick<Machine, 'dir' | 'address' | 'start' | 'shell'>,
  zone: string,
  records: readonly string[] = [],
): Promise<DnsServer> {
  const dir = join(on.dir, 'knot');
  const key = randomBytes(32).toString('base64');
  const files = {
    'knot.conf': `
server:
  rundir: ${dir}
  listen: ${on.address}@53
  udp-workers: 1
  tcp-workers: 1
  background-workers: 1
database:
  storage: ${dir}
log:
  - target: stderr
    any: info
key:
  - id: lab
    algorithm: hmac-sha256
    secret: ${key}
acl:
  - id: update
    key: lab
    action: update
zone:
  - domain: ${zone}
    file: ${dir}/zone
    acl: update
`,
    zone:
      `@ 1 SOA ns admin 1 60 60 600 1\n@ 1 NS ns\n@ 1 A ${on.address}\n* 1 A ${on.address}\nns 1 A ${on.address}\n` +
      `${records.join('\n')}\n`,
    secret: `RFC2136_NAMESERVER=${on.address}
RFC2136_TSIG_KEY=lab
RFC2136_TSIG_ALGORITHM=hmac-sha256
RFC2136_TSIG_SECRET=${key}
RFC2136_POLLING_INTERVAL=1
`,
  };
  mkdirSync(dir);
  for (const [name, text] of Object.entries(files)) writeFileSync(join(dir, name), text);
  for (const one of lab.machines) appendFileSync(join(one.dir, 'hosts'), `${on.address} ns.${zone}\n`);
  let log = '';
  on.start(['knotd', '-c', join(dir, 'knot.conf')]).stderr?.on('data', (chunk) => (log += chunk));
  await eventually(
    () => log,
    (text) => text.includes('server started') && text.includes('loaded, serial'),
    60_000,
  );
  const stop = (): void => void on.shell(`knotc -c ${join(dir, 'knot.conf')} stop`);
  return { address: `${on.address}:53`, secretFile: join(dir, 'secret'), key, stop };
}
