import { scene } from './scene.ts';
import { expect, test } from 'vitest';
import { describeStatus } from '../../src/actions/problems/status.ts';
import { allActions } from '../../src/actions/all-actions.ts';
import { asManager } from '../../src/actions/context.ts';
import { createDispatch } from '../../src/actions/dispatch.ts';
import { explain } from '../../src/actions/projects/explain-services.ts';
import { files, syncedFiles } from './memory-files.ts';
import { putRecord } from '../../src/cluster/state/records.ts';
import { backupRecords } from '../../src/model/schedules/schedules.ts';

const healthcheck = { test: ['CMD', 'true'] };

/** All containers run on n2, which has this role. */
async function deployed(role: 'manager' | 'worker') {
  const site = await scene(role, role);
  const { machines, cluster, world } = site;
  const base = {
    image: 'web:latest',
    restart: 'unless-stopped',
    deploy: { placement: { constraints: ['node.hostname==n2'] } },
  };
  site.release(1);
  files.set('/srv/a/key', 'open sesame');
  site.write(
    {
      api: { ...base, depends_on: { db: { condition: 'service_healthy' } } },
      db: { ...base, healthcheck, volumes: ['data:/data'] },
      once: { ...base, restart: 'no' },
      secret: { ...base, secrets: ['key'] },
      copied: { ...base, volumes: ['copied:/data'] },
    },
    {
      volumes: { data: {}, copied: { 'x-standby': { every: '1h' } } },
      secrets: { key: { file: './key' } },
    },
  );
  await site.run('compose up -d --wait');
  await world.pass(3_000);
  const bootAlone = async (): Promise<void> => {
    for (const one of machines) one.cutPower();
    await world.pass(3_000);
    cluster.start(machines[1]);
    await world.pass(40_000);
  };
  return {
    ...site,
    bootAlone,
    names: () =>
      site
        .running()
        .map((one) => one.service)
        .sort(),
  };
}

test.for([
  ['manager', ['api', 'db', 'secret']],
  ['worker', ['api', 'db']],
] as const)(
  'a %s without a leader starts what it may, in order, and restarts none of it later',
  async ([role, expected]) => {
    const { world, cluster, machines, bootAlone, names } = await deployed(role);
    const from = world.trace.length;
    await bootAlone();
    expect(names()).toEqual(expected);
    const onDisk = [...files].filter(([path]) => path.startsWith('/n2/data')).join();
    expect(onDisk).toContain('app-secret-1');
    expect(onDisk).not.toContain(btoa('open sesame'));
    cluster.restart(machines[1]);
    await world.pass(role === 'worker' ? 1_000 : 40_000);
    expect(names()).toEqual(expected);
    cluster.start(machines[0]);
    await world.pass(20_000);
    expect(names()).toEqual(['api', 'copied', 'db', 'secret']);
    expect(
      world.trace.slice(from).flatMap(({ text }) => /starts app-(api|db)/.exec(text)?.[1] ?? []),
    ).toEqual(['db', 'api']);
    expect(world.failure).toBeNull();
  },
);

test('status names what waits, and only counts what runs', async () => {
  const { world, cluster, machines, bootAlone } = await deployed('manager');
  await bootAlone();
  const { parts } = cluster.daemons.get(machines[1].process);
  const status = describeStatus(asManager(createDispatch(parts, allActions).context), {
    project: undefined,
    nodeId: parts.nodeId,
  });
  await world.pass(1_000);
  const { applications, problems } = await status;
  expect(applications).toMatchObject([{ running: 3, desired: 5 }]);
  expect(problems.filter((one) => one.kind === 'waits-for-leader').map((one) => one.cause)).toEqual([
    'app-copied-1 stays stopped until n2 reaches a leader, because another node may have taken over its data',
  ]);
  const asked = { projectName: 'app', names: ['copied'], signal: new AbortController().signal };
  const [{ lines }] = await explain(createDispatch(parts, allActions).context, asked);
  expect(lines[0]).toBe('app-copied-1 is stopped, and waits for a leader');
  expect(lines).toContainEqual(expect.stringMatching(/^this node has no leader/));
});

test('a power cut does not undo the stop of a writer that the leader has heard of', async () => {
  const { run, bootAlone, names } = await deployed('worker');
  const path = '/n2/data/objects.json';
  syncedFiles.set(path, files.get(path));
  await run('compose stop db');
  files.set(path, syncedFiles.get(path));
  await bootAlone();
  expect(names()).toEqual(['api']);
});

test('replicas spread again once their node has been steady for five minutes', async () => {
  const { world, cluster, machines, release, write, run, running } = await scene('worker');
  const hosts = () => running().map((one) => one.machine.name);
  release(1);
  write({ web: { image: 'web:latest', healthcheck, deploy: { replicas: 4 } } });
  await run('compose up -d --wait');
  for (let cuts = 0; cuts < 2; cuts += 1) {
    machines[1].cutPower();
    await world.pass(10_000);
    cluster.start(machines[1]);
    await world.pass(280_000);
    expect(hosts()).toEqual(['n1', 'n1', 'n1', 'n1']);
  }
  await world.pass(60_000, () => running().length < 4);
  expect(hosts()).toEqual(['n1', 'n1', 'n2', 'n2']);
});

test('a container whose volume has a backup waits, because that may have been restored elsewhere', async () => {
  const { world, cluster, bootAlone, names } = await deployed('worker');
  const plan = {
    cron: '0 3 * * *',
    keep: 2,
    source: { kind: 'volume', name: 'app_data', repository: {} },
  };
  const { manager } = cluster.leader.daemon.parts;
  void manager.records.write(() => ({
    result: null,
    changes: [
      putRecord(backupRecords, 'nightly', { plan, markMs: cluster.store.log.view().timeMs, runs: [] }),
    ],
  }));
  await world.pass(1_000);
  await bootAlone();
  expect(names()).toEqual(['api']);
});
