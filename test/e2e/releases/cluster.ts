import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { programVersion } from '../../../src/base/version.ts';
import type { LabEtcd } from '../../lab/etcd.ts';
import { startEtcdOn, storeArguments } from '../../lab/etcd-machines.ts';
import type { Machine } from '../../lab/machine.ts';
import { startLoad } from '../../lab/start-load.ts';
import { eventually } from '../product/world.ts';
import { needDebian } from '../programs.ts';
import {
  type Command,
  linesOf,
  type Release,
  type ReleaseLab,
  releases,
  upgrade,
  useRelease,
  writeFiles,
} from './release.ts';

// Each test file has its own process, and so its own copy of these.
let lab: ReleaseLab;
let version: string;
let etcd: LabEtcd | undefined;
let load: ReturnType<typeof startLoad>;
let before: string[];

/** Version 0.1.0 has no routes, and its nodes have no WebSockets. */
const isFirstVersion = (): boolean => version === '0.1.0';
const hasStandby = (): boolean => !isFirstVersion() && version !== '0.2.0';
const hostOf = (machine: Machine): string => `${machine.name}.shop.test`;
const routes = (): string =>
  lab.machines.map((one) => `{host: ${hostOf(one)}, port: 80, tls: "off"}`).join(', ');

const keeper =
  '  keeper: { image: busybox, command: [sleep, "3600"], stop_signal: KILL, volumes: [kept:/kept] }';

const file = (): string => `
name: shop
services:
  web:
    image: busybox
    command: [sh, -c, "echo serving; cp /run/secrets/key /tmp/index.html; exec httpd -f -h /tmp"]
    stop_signal: KILL
    secrets: [key]
    ports: ["8080:80"]
    ${isFirstVersion() ? '' : `x-ingress: [${routes()}]`}
    deploy: { mode: global }
  db:
    image: busybox
    command: [httpd, -f, -h, /data]
    stop_signal: KILL
    volumes: [data:/data]
    deploy: { placement: { constraints: [node.role==worker] } }
${hasStandby() ? keeper : ''}
  built:
    build: ./built
    command: [sleep, "600"]
    stop_signal: KILL
    deploy: { mode: global }
volumes: { data: {}${hasStandby() ? ', kept: { x-standby: { every: 10s, max_pause: 10s } }' : ''} }
secrets: { key: { file: ./key } }
`;

const upgraded = new Set<Machine>();
const node = (number: number): Machine => lab.machines[number - 1] ?? expect.unreachable();
const managers = (): readonly Machine[] => lab.machines.slice(0, 3);
/** The command that is installed on a machine. */
const on = (machine: Machine): Command => (upgraded.has(machine) ? machine : lab.oldOn(machine));
const idsOf = async (...services: string[]): Promise<string[]> =>
  linesOf(await on(node(1)).ok(['compose', 'ps', '-q', ...services])).sort();
const containerOn = async (machine: Machine, service: string): Promise<string> =>
  (await on(machine).ok(['ps', '-q', '--filter', `name=shop-${service}`])).trim();

/** The ID and the start time of each container that no deployment changes. */
async function runs(): Promise<string[]> {
  const all: { Id: string; State: { StartedAt: string } }[] = JSON.parse(
    await on(node(1)).ok(['inspect', ...(await idsOf('web', 'db'))]),
  );
  return all.map((one) => `${one.Id} ${one.State.StartedAt}`);
}

/** Until every manager sees all nodes ready, each with its version. */
async function settled(): Promise<void> {
  const expected = lab.machines.map(
    (one) => `${one.name} Ready ${upgraded.has(one) ? programVersion : version}`,
  );
  for (const manager of managers())
    await eventually(
      () => on(manager).run(['node', 'ls', '--format', '{{.Hostname}} {{.Status}} {{.EngineVersion}}']),
      ({ stdout }) => linesOf(stdout).sort().join() === expected.join(),
      60_000,
    );
}

/**
 * Builds a new image on a manager, and deploys it to all nodes. Always from the same directory, because the release
 * replaces all containers if that changes.
 */
async function deployFrom(manager: Machine, mark: string): Promise<void> {
  writeFiles(node(1), { 'built/version': mark });
  await on(manager).ok(['compose', 'up', '-d', '--build'], { cwd: node(1).dir, timeoutMs: 120_000 });
  for (const machine of lab.machines)
    expect(await on(manager).ok(['exec', await containerOn(machine, 'built'), 'cat', '/version'])).toBe(
      mark,
    );
}

async function expectServing(): Promise<void> {
  expect(await runs()).toEqual(before);
  for (const [index, machine] of lab.machines.entries()) {
    // Each manager reaches into another node, whose container asks the worker's and, by its port, any `web`.
    const manager = node(((index + 1) % 3) + 1);
    const script = `cat; timeout 5 wget -qO- db/order ${node(1).address}:8080`;
    const args = ['exec', '-i', await containerOn(machine, 'web'), 'sh', '-c', script];
    await eventually(
      () => on(manager).run(args, { input: 'input\n' }),
      ({ stdout }) => stdout === 'input\ntwo books\na secret\n',
    );
  }
  for (const manager of managers())
    expect(
      (await on(manager).ok(['compose', '-p', 'shop', 'logs', 'web'])).match(/serving/g),
    ).toHaveLength(4);
  // A node of an older version has no report, and that is no problem.
  if (!isFirstVersion())
    for (const manager of managers().filter((one) => upgraded.has(one)))
      await eventually(
        () => manager.run(['status']),
        ({ code }) => code === 0,
      );
}

/** Sessions are WebSockets unless the leader has the released version, and finding that out is no failure. */
async function expectSession(
  machine: Machine,
  { isWebSocket }: { isWebSocket: boolean },
): Promise<void> {
  const lines = (): string[] => linesOf(machine.log(2000)).filter((line) => line.includes('session.'));
  await eventually(
    async () => lines().findLast((line) => line.includes('session.open')) ?? '',
    (line) => new RegExp(`isWebSocket\\W+${isWebSocket}`).test(line),
  );
  expect(lines().filter((line) => /older version|no operation|message-/.test(line))).toEqual([]);
}

/** Makes a manager the leader, whichever was elected. */
async function lead(manager: Machine): Promise<void> {
  const status = async (): Promise<{ memberId: string; leadership: { isLeader: boolean } }> =>
    JSON.parse(await on(manager).ok(['store', 'status', '--format', 'json']));
  await eventually(
    async () => {
      const { memberId, leadership } = await status();
      return leadership.isLeader || (await on(manager).run(['store', 'members', 'transfer', memberId]));
    },
    (result) => result === true,
  );
  await settled();
}

/** On etcd, leadership can't be given to a certain manager. A leader whose daemon stops passes it to any other. */
async function leadWithVersionOf(manager: Machine): Promise<void> {
  const leaderOf = async (): Promise<Machine | undefined> => {
    const { stdout } = await on(manager).run([
      'node',
      'ls',
      '--format',
      '{{.Hostname}} {{.ManagerStatus}}',
    ]);
    return managers().find((one) => linesOf(stdout).includes(`${one.name} Leader`));
  };
  await eventually(
    async () => {
      const leader = await leaderOf();
      if (leader === undefined) return false;
      if (upgraded.has(leader) === upgraded.has(manager)) return true;
      await upgrade(leader, on(leader));
      return false;
    },
    Boolean,
    120_000,
  );
  await settled();
}

/** Requests the published port and the route of every node, from the moment when all of them answer. */
async function loadAllNodes(): Promise<typeof load> {
  const client = node(4);
  for (const one of lab.machines)
    appendFileSync(join(client.dir, 'hosts'), `${one.address} ${hostOf(one)}\n`);
  const ports = isFirstVersion() ? [8080] : [8080, 80];
  const urls = lab.machines.flatMap((one) => ports.map((port) => `http://${hostOf(one)}:${port}/`));
  await eventually(
    () => client.shell(`curl -s -m 5 ${urls.join(' ')} || true`),
    (answers) => answers === 'a secret\n'.repeat(urls.length),
  );
  return startLoad(client, urls, 'load.ts', 200);
}

/** Adds a file to the volume with the standby copy, and waits for a copy that has it. */
async function keep(name: string): Promise<void> {
  const patiently = { timeout: 90_000, interval: 500 };
  const write = ['exec', 'shop-keeper-1', 'sh', '-c', `touch /kept/${name}`];
  // The container is paused for a moment during each copy.
  await expect.poll(() => on(node(1)).run(write), patiently).toMatchObject({ code: 0 });
  const writtenMs = Date.now();
  const copiedMs = async (): Promise<number> =>
    Date.parse(JSON.parse(await on(node(1)).ok(['volume', 'inspect', 'shop_kept']))[0].Standby.CopiedAt);
  await expect.poll(copiedMs, patiently).toBeGreaterThan(writtenMs);
}

/** Upgrades three managers and a worker one by one, under load. The tests build on each other. */
export function testClusterUpgradeFrom(commit: Release, store: 'embedded' | 'etcd'): void {
  version = releases[commit];
  useRelease(commit, 4, (opened) => void (lab = opened));
  afterAll(() => etcd?.stop());

  test('the release runs an application on a cluster', { timeout: 300_000 }, async () => {
    if (store === 'etcd') {
      await needDebian('etcd=etcd-server', 'etcdctl=etcd-client', 'openssl=openssl');
      etcd = await startEtcdOn([node(4)]);
    }
    await on(node(1)).ok(['swarm', 'init', ...(etcd ? ['--store', ...storeArguments(etcd)] : [])]);
    for (const machine of lab.machines.slice(1)) {
      const printed = await on(node(1)).ok([
        'swarm',
        'join-token',
        machine === node(4) ? 'worker' : 'manager',
      ]);
      await on(machine).ok(/flotilla (swarm join .*)/.exec(printed)?.[1]?.split(' ') ?? []);
    }
    writeFiles(node(1), {
      'compose.yaml': file(),
      key: 'a secret\n',
      'built/Dockerfile': 'FROM busybox\nCOPY version /\n',
    });
    await settled();
    await deployFrom(node(1), 'released');
    await on(node(1)).ok(['exec', 'shop-db-1', 'sh', '-c', 'echo two books >/data/order']);
    before = await runs();
    expect(before).toHaveLength(5);
    await expectServing();
    if (hasStandby()) await keep('released');
    load = await loadAllNodes();
  });

  test.for([
    { step: 'a follower is upgraded under the released leader', number: 2, leader: 1, deployers: [2] },
    {
      step: 'the leader is upgraded, and leads a released manager and worker',
      number: 1,
      leader: 1,
      deployers: [3, 1],
    },
    { step: 'the last manager is upgraded', number: 3, leader: null, deployers: [] },
    { step: 'the worker is upgraded', number: 4, leader: null, deployers: [3] },
  ])('$step', { timeout: 300_000 }, async ({ number, leader, deployers }) => {
    await upgrade(node(number));
    upgraded.add(node(number));
    await settled();
    if (leader !== null) await (etcd ? leadWithVersionOf : lead)(node(leader));
    for (const machine of upgraded)
      await expectSession(machine, { isWebSocket: !isFirstVersion() || upgraded.has(node(1)) });
    await expectServing();
    for (const deployer of deployers)
      await deployFrom(node(deployer), `${upgraded.size} upgraded, from ${deployer}`);
    expect(await runs()).toEqual(before);
  });

  test('no request has failed meanwhile', async () => {
    const results = await load.end();
    expect(results.flatMap((one) => one.failures)).toEqual([]);
    for (const { url, answers } of results) expect(answers, url).toEqual(['a secret']);
  });

  if (hasStandby())
    test('the standby copy of the release is kept up to date, and can be promoted', async () => {
      await keep('upgraded');
      await node(1).ok(['volume', 'promote', '--yes', 'shop_kept']);
      await eventually(
        () => node(1).run(['exec', 'shop-keeper-1', 'ls', '/kept']),
        ({ stdout }) => stdout === 'released\nupgraded\n',
      );
    });

  test('the released command removes the application from the upgraded cluster', async () => {
    await lab.oldOn(node(2)).ok(['compose', '-p', 'shop', 'down', '-v']);
    for (const machine of lab.machines) expect(await machine.ok(['ps', '-aq'])).toBe('');
  });
}
