import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { programVersion } from '../../../src/base/version.ts';
import { loadText, startLoad } from '../../lab/start-load.ts';
import { makeUsedServer, usedApplications } from '../../lab/used-server.ts';
import { home } from '../product/world.ts';
import { needDebian } from '../programs.ts';
import { type Command, linesOf, type Release, type ReleaseLab, upgrade, useRelease } from './release.ts';

// Managers with a past run examples/shop, and the last machine orders.
let lab: ReleaseLab;

/** Upgrades a used server and a used cluster under requests. The two tests of each build on each other. */
export function testUsedShopFrom(commit: Release): void {
  describe.for([
    { name: 'a used server', count: 1 },
    { name: 'a used cluster', count: 3 },
  ])('$name', ({ count }) => {
    useRelease(commit, count + 1, (opened) => void (lab = opened));
    test('runs the shop with the release', slow, startShop);
    test(
      'is upgraded and updates the shop, and loses no request and no row',
      slow,
      expectLosslessUpgrade,
    );
  });
}

const slow = { timeout: 600_000 };
const patiently = { timeout: 120_000, interval: 500 };
const servers = () => lab.machines.slice(0, -1);
const visitor = () => lab.machines.at(-1);
const shopDir = (): string => join(lab.machines[0].dir, 'shop');
const deploy = (command: Command): Promise<string> =>
  command.ok(['compose', 'up', '-d', '--build', '--wait'], { cwd: shopDir(), timeoutMs: 300_000 });
const rootFile = (): string => join(visitor().dir, 'root.pem');

async function expectGreeting(greeting: string): Promise<void> {
  for (const { address } of servers()) {
    const curl = `curl -s -m 5 --cacert ${rootFile()} --resolve shop.localhost:443:${address} https://shop.localhost`;
    await expect.poll(() => visitor().shell(`${curl} || true`), patiently).toBe(greeting);
  }
}

async function startShop(): Promise<void> {
  await needDebian('restic=restic', 'rsync=rsync', 'curl=curl');
  const [first, ...others] = servers();
  const old = lab.oldOn(first);
  await makeUsedServer(first, { command: old });
  if (others.length > 0) {
    await old.ok(['swarm', 'init']);
    const [joinCommand] = /swarm join .*/.exec(await old.ok(['swarm', 'join-token', 'manager']));
    for (const machine of others) await lab.oldOn(machine).ok(joinCommand.split(' '));
  }
  cpSync(join(home, 'examples', 'shop'), shopDir(), { recursive: true });
  await old.ok(['env', 'set', 'shop', '--secret', 'DB_PASSWORD=correct-horse']);
  await deploy(old);
  writeFileSync(rootFile(), await old.ok(['ingress', 'root']));
  await expectGreeting('Hello, version 1\n');
}

async function expectLosslessUpgrade(): Promise<void> {
  const [first] = servers();
  const urls = servers().map(({ address }) => `https://${address}/orders`);
  const options = ['--host=shop.localhost', `--ca=${rootFile()}`];
  const load = startLoad(visitor(), [...options, ...urls], 'post-load.ts', 100);
  for (const machine of servers()) {
    await upgrade(machine);
    const nodes = () =>
      machine.ok(['node', 'ls', '--format', '{{.Hostname}} {{.Status}} {{.EngineVersion}}']);
    await expect.poll(nodes, patiently).toContain(`${machine.name} Ready ${programVersion}`);
  }
  writeFileSync(join(shopDir(), 'greeting.txt'), 'Hello, version 2\n');
  await deploy(first);
  await expectGreeting('Hello, version 2\n');
  const results = await load.end();
  console.log(loadText(results));
  expect(results.flatMap((one) => one.failures)).toEqual([]);

  const count = ['psql', '-U', 'app', '-Atc', 'select count(*) from orders'];
  const rows = Number(await first.ok(['exec', 'shop-db-1', ...count]));
  expect(rows).toBeGreaterThan(0);
  expect(rows).toBe(results.reduce((sum, one) => sum + one.requests, 0));
  for (const name of usedApplications)
    expect(linesOf(await first.ok(['exec', `${name}-web-1`, 'cat', '/data/release']))).toEqual(['v4']);
  await expect
    .poll(async () => (await first.run(['status'])).stdout, patiently)
    .toContain('No problems');
}
