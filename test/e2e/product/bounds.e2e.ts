import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { isAppError } from '../../../src/base/app-error.ts';
import { readBackup } from '../../../src/manager/store/ops/backup.ts';
import { plainDeploymentOptions, type Deployment } from '../../../src/model/deployment.ts';
import { objectKinds } from '../../../src/model/object-base.ts';
import { type RawClient, rawClient } from '../../raw-client.ts';
import { loadFiles } from '../../spec/load-files.ts';
import { heapMbOf } from '../heap-size.ts';
import { useWorld } from './use-world.ts';
import { eventually, type World } from './world.ts';

// The daemon's resource usage is limited: with crash loops, many concurrent commands, and few descriptors.
let world: World;
useWorld((made) => void (world = made), 120_000);

type Costs = {
  readonly residentMb: number;
  readonly descriptors: number;
  readonly storeObjects: number;
  readonly storeMb: number;
  readonly daemonLogMb: number;
  readonly containerMb: number;
};

async function costs(): Promise<Costs> {
  const pid = await world.daemonPid();
  const megabytes = (path: string): number =>
    existsSync(path)
      ? Number(execFileSync('du', ['-sk', path], { encoding: 'utf8' }).split('\t')[0]) / 1024
      : 0;
  const { view } = await storeState();
  return {
    residentMb: Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024,
    descriptors: await fewestDescriptors(pid),
    storeObjects: objectKinds.reduce((sum, kind) => sum + view.tables[kind].size, 0),
    storeMb: megabytes(join(world.dir, 'root', 'store')),
    daemonLogMb: statSync(join(world.dir, 'root', 'daemon.log')).size / 1e6,
    containerMb: megabytes(join(world.dir, 'root', 'engine', 'containers')),
  };
}

/** A start opens a dozen for a moment, whereas a leak stays. */
async function fewestDescriptors(pid: number): Promise<number> {
  const counts: number[] = [];
  for (let look = 0; look < 50; look += 1) {
    counts.push(readdirSync(`/proc/${pid}/fd`).length);
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
  return Math.min(...counts);
}

/** The current content of the store, from a backup. */
async function storeState(): Promise<ReturnType<typeof readBackup>['state']> {
  const path = join(world.dir, `backup-${performance.now()}`);
  await api().call('POST', '/v1/store/backup', { path });
  try {
    return readBackup(path).state;
  } finally {
    rmSync(path);
  }
}

function api(): RawClient {
  return rawClient(join(world.dir, 'run', 'flotilla.sock'));
}

function deploymentOf(name: string, text: string): Deployment {
  const loaded = loadFiles({ 'compose.yaml': text }, { projectName: { name, isExplicit: true } });
  if (loaded.kind !== 'loaded') throw new Error(JSON.stringify(loaded));
  const { project } = loaded;
  return {
    project,
    workingDir: '/',
    configFiles: ['/compose.yaml'],
    serviceHashes: Object.fromEntries(Object.keys(project.services).map((one) => [one, one])),
    secretData: {},
    configData: {},
    disabledServices: [],
    options: plainDeploymentOptions,
  };
}

/** Like the command, but without starting a process: returns null, or the error code. */
async function ask(project: string, verb: string, body: unknown): Promise<string | null> {
  try {
    for await (const _ of api().lines('POST', `/v1/projects/${project}/${verb}`, body)) void _;
    return null;
  } catch (error) {
    return isAppError(error) ? error.code : String(error);
  }
}

describe('a service that exits immediately, again and again', () => {
  test(
    'uses no more resources after 200 restarts than after the first ones',
    { timeout: 300_000 },
    async () => {
      const cwd = world.project({
        'compose.yaml':
          'services:\n  loop:\n    image: busybox\n    command: [sh, -c, "echo run >> /data/runs; echo it ends at once; exit 1"]\n    volumes: ["./data:/data"]\n    stop_signal: KILL\n    deploy: {restart_policy: {condition: any, delay: 1ms}}\n',
        'data/runs': '',
      });
      world.setEnv('NODE_OPTIONS', '--inspect-port=127.0.0.1:0');
      await world.killDaemon();
      const runs = (): number => readFileSync(join(cwd, 'data', 'runs'), 'utf8').split('\n').length - 1;
      await world.ok(['compose', 'up', '-d'], { cwd });
      await eventually(runs, (count) => count >= 150, 120_000);
      const heapMb = async (): Promise<number> =>
        heapMbOf(await world.daemonPid(), join(world.dir, 'root', 'daemon.log'));
      const before = { ...(await costs()), heapMb: await heapMb() };
      const first = runs();
      await eventually(runs, (count) => count >= first + 200, 250_000);
      const after = { ...(await costs()), heapMb: await heapMb() };
      if (process.env['SHOW_COSTS'] !== undefined)
        process.stderr.write(`${JSON.stringify({ before, after })}\n`);
      const ps: unknown = JSON.parse(
        (await world.ok(['compose', 'ps', '-a', '--format', 'json'], { cwd })).stdout
          .trim()
          .split('\n')[0] ?? '',
      );
      expect(ps).toMatchObject({ Service: 'loop' });
      // A restart changes the existing task instead of adding one.
      expect(after.storeObjects, JSON.stringify({ before, after })).toBe(before.storeObjects);
      expect(after.descriptors - before.descriptors, JSON.stringify({ before, after })).toBeLessThan(10);
      // Until the next snapshot, the store's log stays in memory: a few kilobytes for each restart.
      expect(after.heapMb - before.heapMb, JSON.stringify({ before, after })).toBeLessThan(6);
      expect(after.containerMb - before.containerMb, JSON.stringify({ before, after })).toBeLessThan(1);
      // The log is truncated after snapshots; 200 restarts are not enough for one.
      expect(after.storeMb, JSON.stringify({ before, after })).toBeLessThan(40);
      expect(
        (after.daemonLogMb - before.daemonLogMb) / 200,
        'log of the daemon for each restart',
      ).toBeLessThan(0.005);
      await world.ok(['compose', 'down', '-t', '0'], { cwd });
      expect(await world.leftovers()).toEqual([]);
      world.setEnv('NODE_OPTIONS', undefined);
    },
  );
});

describe('fifty applications at once', () => {
  test('start and stop without leaving anything behind', { timeout: 300_000 }, async () => {
    const names = Array.from({ length: 50 }, (_, index) => `crowd${index}`);
    const before = await costs();
    const ups = await Promise.all(
      names.map((name) =>
        ask(name, 'up', {
          deployment: deploymentOf(
            name,
            'services: {a: {image: busybox, command: [sleep, infinity], stop_signal: KILL}}',
          ),
          goal: 'started',
          timeoutMs: 240_000,
        }),
      ),
    );
    expect(ups.filter((one) => one !== null)).toEqual([]);
    expect((await storeState()).view.tables.project.size).toBe(50);
    const downs = await Promise.all(
      names.map((name) =>
        ask(name, 'down', { services: [], volumes: true, removeOrphans: true, graceMs: 0 }),
      ),
    );
    expect(downs.filter((one) => one !== null)).toEqual([]);
    expect(await world.leftovers()).toEqual([]);
    const after = await costs();
    expect(after.storeObjects).toBe(before.storeObjects);
    expect(after.descriptors - before.descriptors).toBeLessThan(10);
  });
});

describe('with few descriptors', () => {
  test(
    'requests fail with an error code, nothing leaks, and the daemon recovers afterwards',
    { timeout: 240_000 },
    async () => {
      const pid = String(await world.daemonPid());
      const before = await costs();
      // NOTE: only the soft limit, because an unprivileged process can't raise the hard one again.
      const hard =
        /Max open files\s+\d+\s+(\d+)/.exec(readFileSync(`/proc/${pid}/limits`, 'utf8'))?.[1] ?? '';
      const limit = before.descriptors + 200;
      execFileSync('prlimit', ['--pid', pid, `--nofile=${limit}:`]);
      const ports = deploymentOf(
        'ports',
        'services: {a: {image: busybox, command: [sleep, infinity], stop_signal: KILL, ports: ["19000-19199:1000-1199"]}}',
      );
      const code = await ask('ports', 'up', { deployment: ports, goal: 'started', timeoutMs: 20_000 });
      expect(code).toBe('NET_NO_DESCRIPTOR');
      expect(
        await ask('ports', 'down', { services: [], volumes: true, removeOrphans: true, graceMs: 0 }),
      ).toBeNull();
      // Many concurrent requests, each of which needs descriptors: every rejection has a code.
      const names = Array.from({ length: 12 }, (_, index) => `few${index}`);
      const codes = await Promise.all(
        names.map((name) =>
          ask(name, 'up', {
            deployment: deploymentOf(
              name,
              'services: {a: {image: busybox, command: [sleep, infinity], stop_signal: KILL}}',
            ),
            goal: 'started',
            timeoutMs: 60_000,
          }),
        ),
      );
      for (const one of codes) if (one !== null) expect(one).not.toMatch(/BASE_INTERNAL|Error/);
      for (const name of names)
        expect(
          await ask(name, 'down', { services: [], volumes: true, removeOrphans: true, graceMs: 0 }),
        ).toBeNull();
      expect(Number(await world.daemonPid())).toBe(Number(pid));
      execFileSync('prlimit', ['--pid', pid, `--nofile=${hard}:`]);
      expect(
        await ask('ports', 'up', { deployment: ports, goal: 'started', timeoutMs: 60_000 }),
      ).toBeNull();
      expect(
        await ask('ports', 'down', { services: [], volumes: true, removeOrphans: true, graceMs: 0 }),
      ).toBeNull();
      expect(await world.leftovers()).toEqual([]);
      expect((await costs()).descriptors - before.descriptors).toBeLessThan(10);
    },
  );
});
