import { expect, test, vi } from 'vitest';
import { scene } from './scene.ts';
import { putRecord } from '../../src/cluster/state/records.ts';
import { restoreRecords } from '../../src/model/backups/records.ts';
import { backupRecords } from '../../src/model/schedules/schedules.ts';
import { scheduledRepositoryOf } from '../../src/cluster/decide/locations/rescue.ts';

vi.setConfig({ testTimeout: 120_000 });

const namesOn = async ({ engine }) => (await engine.volumes.list()).map((one) => one.name).sort();
const named = { volumes: { data: {} } };
const db = (more = {}) => ({ db: { image: 'db:latest', volumes: ['data:/data'], ...more } });

test('anonymous volumes of a service without containers stay until their data is given up', async () => {
  const { machines, write, run, attempt, release, mounts } = await scene();
  release(1, 'db');
  write(db({ volumes: ['/data'] }));
  await run('compose up -d');
  const [before, [name]] = [mounts(), await namesOn(machines[0])];
  await run('service scale app_db=0');
  await run('volume prune -af');
  expect(await run('volume ls -q --filter dangling=true')).not.toContain(name);
  expect(await attempt(`volume rm ${name}`)).toMatch(/^failed[^]*has data of service app_db/);
  await run('service scale app_db=1');
  expect(mounts()).toEqual(before);
  await run('service scale app_db=0');
  await run('node update --forget-data app_db n1');
  await run('volume prune -f');
  expect(await namesOn(machines[0])).toEqual([]);
});

test('prune --all keeps the volume of each replica until the application is removed', async () => {
  const { machines, write, run, release } = await scene();
  release(1, 'db');
  write(db({ deploy: { replicas: 2 } }), { volumes: { data: { name: 'data-{{.Task.Slot}}' } } });
  await run('stack deploy --detach=false -c compose.yaml app');
  await run('service scale app_db=0');
  await run('volume prune -af');
  expect(await namesOn(machines[0])).toEqual(['data-1', 'data-2']);
  await run('stack rm app');
  await run('volume prune -af');
  expect(await namesOn(machines[0])).toEqual([]);
});

test.for([
  'compose scale db=2',
  'service scale app_db=2',
  'service update --replicas 2 app_db',
  'compose up -d --scale db=2',
  'compose up --plan --scale db=2',
])('%s warns that two containers write to one volume', async (line) => {
  const { write, run, attempt, release } = await scene();
  release(1, 'db');
  write(db(), named);
  expect(await run('compose up -d')).not.toContain('write to');
  expect(await attempt(line)).toContain('service db: 2 containers write to volume app_data');
});

test('only the step to several writers warns', async () => {
  const { write, run, release } = await scene();
  release(1, 'db');
  write(db({ volumes: ['data:/data:ro', '/own'] }), named);
  await run('compose up -d');
  expect(await run('compose scale db=2')).not.toContain('write to');
  write(db({ deploy: { replicas: 2 } }), named);
  expect(await run('compose up -d')).toContain('2 containers write to volume app_data');
  expect(await run('compose scale db=3')).not.toContain('write to');
});

test('why and node rm say how to restore a volume that has a backup schedule', async () => {
  const { world, cluster, machines, write, run, attempt, release } = await scene('worker');
  release(1, 'db');
  write(db({ deploy: { placement: { constraints: ['node.role == worker'] } } }), named);
  await run('compose up -d');
  expect(await attempt('node rm n2')).toContain('is not down');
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
  machines[1].cutPower();
  await world.pass(10_000);
  const why = await run('why app_db');
  expect(why).toContain(
    'flotilla service scale app_db=0 && flotilla node rm --force n2 && ' +
      'flotilla volume restore app_data && flotilla service scale app_db=1',
  );
  expect(why).not.toContain('give it up');
  expect(await run('node rm --force n2')).toMatch(/CLUSTER_DATA_LOST.*flotilla volume restore app_data/);
});

test('the schedule of an application keeps its volumes from prune, and is named when their node is lost', async () => {
  const { world, cluster, machines, write, run, release } = await scene('worker');
  release(1, 'db');
  const on = (role) => ({ deploy: { placement: { constraints: [`node.role == ${role}`] } } });
  write(db(on('manager')), named);
  await run('compose up -d');
  const plan = {
    cron: '0 3 * * *',
    keep: 2,
    source: { kind: 'application', name: 'app', repository: {} },
  };
  void cluster.leader.daemon.parts.manager.records.write(() => ({
    result: null,
    changes: [
      putRecord(backupRecords, 'nightly', { plan, markMs: cluster.store.log.view().timeMs, runs: [] }),
    ],
  }));
  await run('compose down');
  await run('volume prune -af');
  expect(await namesOn(machines[0])).toEqual(['app_data']);
  write(db({ ...on('worker'), volumes: ['rows:/rows', '/anonymous'] }), { volumes: { rows: {} } });
  await run('compose up -d');
  machines[1].cutPower();
  await world.pass(10_000);
  expect(await run('why app_db')).toContain(
    'flotilla service scale app_db=0 && flotilla node rm --force n2 && ' +
      'flotilla backup restore -p app && flotilla service scale app_db=1',
  );
});

test("no hint puts an application's backup over an anonymous volume that has survived", async () => {
  const { world, cluster, machines, write, run, release } = await scene('worker');
  release(1, 'db');
  const on = (role) => ({ deploy: { placement: { constraints: [`node.role == ${role}`] } } });
  write({ ...db(on('worker')), web: db({ ...on('manager'), volumes: ['/uploads'] }).db }, named);
  await run('compose up -d');
  const repository = { RESTIC_REPOSITORY: '/srv/nightly' };
  const plan = { cron: '0 3 * * *', keep: 2, source: { kind: 'application', name: 'app', repository } };
  const { manager, queries } = cluster.leader.daemon.parts;
  void manager.records.write((view) => ({
    result: null,
    changes: [putRecord(backupRecords, 'nightly', { plan, markMs: view.timeMs, runs: [] })],
  }));
  machines[1].cutPower();
  await world.pass(10_000);
  expect(await run('why app_db')).toContain('node rm --force n2 && flotilla volume restore app_data &&');
  await run('node rm --force n2');
  expect(scheduledRepositoryOf(queries.view(), 'app_data')).toEqual(repository);
});

test('no command changes the containers of an application whose restore waits for a node', async () => {
  const { world, cluster, machines, write, run, attempt, release } = await scene('worker');
  release(1, 'db');
  write(db({ deploy: { placement: { constraints: ['node.role == worker'] } } }), named);
  await run('compose up -d');
  machines[1].cutPower();
  await world.pass(10_000);
  const { queries, manager } = cluster.leader.daemon.parts;
  const [{ nodeId }] = queries.all('volume');
  const staged = [{ nodeId, place: { kind: 'volume', name: 'app_data' }, inode: '7' }];
  const record = {
    suffix: 'x',
    phase: 'changing',
    staged,
    formerRevisionId: '',
    former: {},
    created: [],
  };
  void manager.records.write(() => ({
    result: null,
    changes: [putRecord(restoreRecords, 'app', record)],
  }));
  await world.pass(1_000);
  for (const command of ['compose up -d', 'compose start', 'service rollback app_db'])
    expect(await attempt(command), command).toContain('app is being restored');
});
