import { strict as assert } from 'node:assert';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../e2e/product/world.ts';
import { print } from './demo-print.ts';
import { boot, shutDown } from './fault-steps.ts';
import type { Lab } from './lab.ts';
import type { Machine } from './machine.ts';
import { nextCopy, standbyOf } from './standby-lab.ts';
import { startSwarm } from './start-swarm.ts';

// Clean shutdowns with the guide's `x-standby`. Two visitors on node1 write rows and files, and print each confirmed one.

const waitMs = 180_000;
const upload = '#!/bin/sh\\ntouch /uploads/$$QUERY_STRING && printf "Status: 200\\\\r\\\\n\\\\r\\\\n"';
const on = (rule: string) => ({
  restart: 'unless-stopped',
  deploy: { placement: { constraints: [`node.hostname${rule}node1`] } },
});
const script = (image: string, text: string) => ({ image, init: true, entrypoint: ['sh', '-c', text] });
const visitor = (image: string, write: string) => ({
  ...on('=='),
  ...script(
    image,
    `while sleep 0.5; do read id </proc/sys/kernel/random/uuid; timeout 5 ${write} >/dev/null 2>&1 && echo $$id; done`,
  ),
});
const standby = {
  'x-standby': { every: '1m', max_pause: '30s', failover: 'auto', failover_after: '1m' },
};
const shop = {
  services: {
    db: {
      ...on('!='),
      image: 'postgres:15',
      environment: { POSTGRES_HOST_AUTH_METHOD: 'trust' },
      volumes: ['data:/var/lib/postgresql/data'],
    },
    web: {
      ...on('!='),
      ...script(
        'busybox',
        `mkdir -p /www/cgi-bin; cd /www; printf '${upload}' >cgi-bin/up; chmod +x cgi-bin/up; exec httpd -f`,
      ),
      volumes: ['uploads:/uploads'],
    },
    rows: visitor(
      'postgres:15',
      `psql -h db -U postgres -c "create table if not exists orders (id text); insert into orders values ('$$id')"`,
    ),
    files: visitor('busybox', 'wget -O - http://web/cgi-bin/up?$$id'),
  },
  volumes: { data: standby, uploads: standby },
};
const readers = {
  rows: ['db', 'psql', '-h', '127.0.0.1', '-U', 'postgres', '-Atc', 'select id from orders'],
  files: ['web', 'ls', '/uploads'],
};

/** Makes three managers, with the data on node2 and its copy on node3. */
async function openShop({ machines }: Lab, leader: Machine): Promise<void> {
  const others = machines.filter((one) => one !== leader);
  await startSwarm([leader, ...others]);
  await leader.ok(['node', 'promote', ...others.map((one) => one.name)], { timeoutMs: waitMs });
  await leader.ok(['node', 'update', '--availability', 'pause', 'node3']);
  await leader.ok(['compose', '-p', 'shop', '-f', '-', 'up', '-d'], {
    input: JSON.stringify(shop),
    timeoutMs: waitMs,
  });
  await requireAllWrites(machines[0], 'the start');
  await leader.ok(['node', 'update', '--availability', 'active', 'node3']);
  await nextCopy(leader, 'shop_data');
  await eventually(
    () => standbyOf(leader, 'shop_uploads'),
    ({ node }) => node !== null,
    waitMs,
  );
  await requireAllWrites(machines[0], 'the first copy');
}

/** Waits until both visitors can write again, and looks for all that was ever confirmed to them. */
async function requireAllWrites(first: Machine, title: string): Promise<void> {
  for (const [kind, reader] of Object.entries(readers)) {
    const confirmed = async () => {
      await sleep(1_000);
      return (await first.ok(['logs', `shop-${kind}-1`])).match(/^[0-9a-f-]{36}$/gm) ?? [];
    };
    const { length } = await confirmed();
    const ids = await eventually(confirmed, (now) => now.length > length, waitMs);
    const stored = await first.ok(['compose', '-p', 'shop', 'exec', '-T', ...reader]);
    const lost = ids.filter((id) => !stored.includes(id));
    print(`after ${title}, ${lost.length} of ${ids.length} confirmed ${kind} are lost`);
    assert.deepEqual(lost, []);
  }
}

/** The node with the data leads. It reboots quickly, and then stays off until its copy has taken over. */
export async function reboot(lab: Lab): Promise<void> {
  const [first, second] = lab.machines;
  await openShop(lab, second);
  const beganMs = Date.now();
  await shutDown(second);
  print(`the shutdown took ${Math.round((Date.now() - beganMs) / 1000)} s`);
  assert((await standbyOf(first, 'shop_data')).timeMs > beganMs, 'the leader has sent no last copy');
  await boot(second);
  await requireAllWrites(first, 'a quick reboot');
  assert.match(await second.ok(['ps']), /shop-db-1/);
  const { stderr } = await first.run([
    'node',
    'update',
    '--availability',
    'drain',
    '--wait',
    second.name,
  ]);
  assert.match(stderr, /sends a last copy of shop_data.* to node3; that copy takes over/);
  await shutDown(second);
  await requireAllWrites(first, 'a takeover');
  assert.doesNotMatch((await first.run(['status'])).stdout, /without the writes/);
}

/** All nodes shut down together, and the one with the data is the last to return. */
export async function rebootAll(lab: Lab): Promise<void> {
  const [first, second, third] = lab.machines;
  await openShop(lab, first);
  await Promise.all(lab.machines.map(shutDown));
  await Promise.all([first, third].map(boot));
  await sleep(80_000);
  await boot(second);
  await requireAllWrites(first, 'a reboot of all nodes');
}

/** In: a lab whose first machine has version 0.6.0. */
export async function rebootUnderOldLeader(lab: Lab): Promise<void> {
  const [first, second, third] = lab.machines;
  await openShop(lab, first);
  const { stderr } = await third.run(['node', 'update', '--availability', 'drain', second.name]);
  assert.match(stderr, /may lack the last writes .*node1 has 0\.6\.0/);
  await shutDown(second);
  assert.match(await first.ok(['node', 'ls']), /node1.*Leader/);
  await requireAllWrites(first, 'a takeover under a leader of 0.6.0');
}
