import { expect, test } from 'vitest';
import { programVersion } from '../../src/base/version.ts';
import { decideStart, decideStop } from '../../src/cluster/decide/commands.ts';
import { refuseSecondServers } from '../../src/cluster/decide/locations/second-servers.ts';
import { explainService } from '../../src/cluster/decide/why.ts';
import { databaseNamed, isDataDir } from '../../src/model/data/databases.ts';
import { fc } from '../property.ts';
import { dependsOn, deployment, service, World } from './world.ts';

const pgdata = '/var/lib/postgresql/data';
const path = (source, target = '/files') => ({ type: 'bind', source, target });
const volume = (source, target = '/files') => ({ type: 'volume', source, target });
const postgres = (mount) => service({ image: 'postgres:15', volumes: [{ ...mount, target: pgdata }] });
const writer = (...volumes) => service({ volumes });
const project = { volumes: { one: { name: 'shop_one' }, two: { name: 'shop_two' } } };
const fileOf = (services, options = {}) => deployment(services, { project, options });

function worldWith(services) {
  const world = new World({ daemonVersion: programVersion });
  world.up(fileOf(services));
  world.settle();
  world.log.length = 0;
  return world;
}

/** The old containers ignore the request to stop for some ticks, as a database with a checkpoint does. */
function stopSlowly(world, ticks) {
  const step = world.sim.step.bind(world.sim);
  const left = new Map([...world.bodies.keys()].map((id) => [id, ticks]));
  world.sim.step = (task, spec, nowMs) => {
    if (task.desired !== 'removed' || !left.get(task.id)) return step(task, spec, nowMs);
    left.set(task.id, left.get(task.id) - 1);
    return { ...task.status, state: 'stopping', desired: 'removed' };
  };
}

const run = (world, ticks = 150) => Array.from({ length: ticks }, () => world.tick());
const runsOf = (world) => world.log.filter((line) => /started|stopped/.test(line));

test.for([
  ['a volume', volume('one'), volume('one')],
  ['a path', path('/srv/db'), path('/srv/db')],
  ['a path below', path('/srv/db'), path('/srv/db/15')],
  ['a path above', path('/srv/db/15'), path('/srv/db')],
])('a renamed service waits for its former container on %s', ([, before, after]) => {
  const world = worldWith({ db: writer(before) });
  stopSlowly(world, 10);
  world.up(fileOf({ postgres: writer(after) }, { removeOrphans: true }));
  run(world, 5);
  expect(
    explainService(world.view, { projectName: 'shop', serviceName: 'postgres', nowMs: 0 })[0],
  ).toMatch(/waits until shop-db-1 has ended, which writes to (volume shop_one|\/srv\/db)/);
  run(world);
  expect(runsOf(world)).toEqual(['shop-db-1 stopped', 'shop-postgres-1 started']);
});

test.for([
  ['other data', path('/srv/db2')],
  ['a mount that it only reads', { ...path('/srv/db'), read_only: true }],
])('a new service with %s does not wait', ([, mount]) => {
  const world = worldWith({ db: writer(path('/srv/db')) });
  stopSlowly(world, 10);
  world.up(fileOf({ other: writer(mount) }, { removeOrphans: true }));
  run(world);
  expect(runsOf(world)).toEqual(['shop-other-1 started', 'shop-db-1 stopped']);
});

test('a service that has shared the data all along is updated without waiting', () => {
  const world = worldWith({ web: writer(volume('one')), worker: writer(volume('one')) });
  world.up(fileOf({ web: { ...writer(volume('one')), command: ['new'] } }, { removeOrphans: true }));
  const step = world.sim.step.bind(world.sim);
  world.sim.step = (task, ...rest) =>
    task.serviceName === 'worker' ? task.status : step(task, ...rest);
  run(world);
  expect(runsOf(world)).toEqual(['shop-web-1 stopped', 'shop-web-1 started']);
});

test('on a cluster, the new writer gets the node of the data, and keeps waiting while that node is down', () => {
  const world = new World({ daemonVersion: programVersion });
  world.join('node2', { daemonVersion: programVersion });
  world.up(fileOf({ db: postgres(path('/srv/db')) }));
  world.settle();
  const { nodeId } = world.task('shop-db-1');
  world.up(fileOf({ postgres: postgres(path('/srv/db')) }, { removeOrphans: true }));
  world.cut(nodeId);
  run(world, 10);
  expect(world.task('shop-postgres-1').desired).not.toBe('running');
  world.comeBack(nodeId);
  world.settle();
  expect(world.show()).toBe('postgres-1 running/running');
  expect(world.task('shop-postgres-1').nodeId).toBe(nodeId);
});

test('a service whose update fails does not return to data that another one takes over', () => {
  const world = worldWith({ app: postgres(volume('one')) });
  world.behaviours['broken'] = { rejects: true };
  world.up(fileOf({ app: service({ image: 'broken' }), db: postgres(volume('one')) }));
  run(world);
  expect(runsOf(world)).toEqual([]);
});

test.for([
  ['error', postgres(volume('one')), postgres(volume('one')), []],
  ['error', postgres(path('/srv/db/15')), writer(path('/srv/db')), []],
  ['error', writer(volume('one')), writer(volume('one')), ['shop_one/app.db']],
  ['warning', writer(volume('one')), writer(volume('one')), []],
  ['warning', ...Array(2).fill({ ...writer(path('/srv/dumps', '/dumps')), image: 'postgres' }), []],
  [undefined, postgres(volume('one')), postgres(volume('two')), []],
])('a new writer beside a running orphan gives: %s (%#)', ([severity, old, next, foundDatabases]) => {
  const world = worldWith({ db: old });
  const { diagnostics, changes } = world.up({ ...fileOf({ postgres: next }), foundDatabases });
  expect(diagnostics.find((one) => one.code === 'CLUSTER_SEVERAL_WRITERS')?.severity).toBe(severity);
  expect(changes.length === 0).toBe(severity === 'error');
});

test('a database is refused while the service that gives up its files is left out', () => {
  const world = worldWith({ app: postgres(volume('one')) });
  const next = { app: service(), db: postgres(volume('one')) };
  expect(world.up(fileOf(next, { services: ['db'] })).isRefused).toBe(true);
  expect(world.up(fileOf(next)).isRefused).toBe(false);
});

const db = postgres(path('/srv/db'));
const stop = (world, ...services) => {
  world.decide((view) => decideStop(view, { projectName: 'shop', services, stopGraceMs: null }));
  world.settle();
};
const start = ({ view }, ...services) =>
  refuseSecondServers(view, decideStart(view, { projectName: 'shop', services }).changes);

test('a renamed database that was only created does not start beside its former self', () => {
  const world = worldWith({ db });
  expect(world.up(fileOf({ postgres: db }, { noStart: true })).isRefused).toBe(false);
  world.settle();
  expect(() => start(world, 'postgres')).toThrow(
    'second database server on /srv/db, where container shop-db-1 runs',
  );
  expect(world.up(fileOf({ postgres: db })).isRefused).toBe(true);
  stop(world, 'db');
  expect(() => start(world)).toThrow('both start a database server');
  expect(world.up(fileOf({ postgres: db })).isRefused).toBe(false);
  world.settle();
  expect(() => start(world, 'db')).toThrow('where container shop-postgres-1 runs');
});

test.for([
  [{}, true],
  [{ command: ['-c', 'fsync=off'] }, true],
  [{ command: ['sh', '-c', 'chown postgres /x && exec postgres'] }, true],
  [{ image: 'postgis/postgis', volumes: [path('/srv/db', pgdata)] }, true],
  [{ command: ['pg_dump', '-U', 'postgres'] }, false],
  [{ command: ['postgres', '--version'] }, false],
  [{ entrypoint: ['/backup.sh'] }, false],
  [{ image: 'prodrigestivill/postgres-backup-local' }, false],
  [{ environment: { PGDATA: `${pgdata}/other` } }, false],
  [{ image: 'redis', volumes: [path('/srv/db', '/data')] }, false],
  [{ volumes: [path('/srv/db2', pgdata)] }, false],
])(
  'another application with %j on the files of a running server is refused: %s',
  ([fields, isRefused]) => {
    const world = worldWith({ db });
    const decision = world.up(deployment({ db: { ...db, ...fields } }, { name: 'store' }));
    expect(decision.isRefused).toBe(isRefused);
    if (isRefused) expect(decision.diagnostics[0].hint).toContain('flotilla app stop -p shop db');
  },
);

test('two servers that run on one directory already are updated, and come back after a reboot', () => {
  const always = { ...db, restart: 'always' };
  const world = worldWith({ a: always });
  // Only a return can still lead to this state, which earlier releases have allowed.
  const both = fileOf({ a: always, b: always });
  stop(world, 'a');
  expect(world.up(both).isRefused).toBe(true);
  world.up({ ...both, isReturn: true });
  world.settle();
  expect(world.up(fileOf({ a: always, b: { ...always, command: ['-N', '9'] } })).isRefused).toBe(false);
  world.settle();
  world.reboot();
  world.settle();
  expect(world.show().match(/running\/running/g)).toHaveLength(2);
});

test('a sidecar with the image and the files of a database can be renamed', () => {
  const sidecar = { ...db, command: ['sleep', '1d'] };
  const world = worldWith({ db, backup: sidecar });
  expect(world.up({ ...fileOf({ db, saver: sidecar }), foundDatabases: ['/srv/db'] }).isRefused).toBe(
    false,
  );
});

test('a deployment that hands over a database warns while a manager would not wait', () => {
  const world = new World({ daemonVersion: '0.5.0' });
  world.up(fileOf({ db }));
  world.settle();
  const { isRefused, diagnostics } = world.up(fileOf({ postgres: db }, { removeOrphans: true }));
  expect([isRefused, diagnostics[0].message]).toEqual([
    false,
    expect.stringContaining('needs version 0.6'),
  ]);
});

test.for([
  ['postgres', '/pgdata', true],
  ['postgres:18', '/var/lib/postgresql', true],
  ['bitnami/postgresql', '/bitnami/postgresql', true],
  ['mongo', '/data/db', true],
  ['postgres', '/backup-data', false],
  ['postgres', '/var/lib/postgresql/backups', false],
  ['mysql', '/var/lib/mysql-files', false],
  ['mongo-express', '/data', false],
])('%s keeps a database at %s: %s', ([image, target, isDatabase]) => {
  expect(isDataDir(databaseNamed(image), target)).toBe(isDatabase);
});

test('however data moves between services, it never has two of them, and every service starts', async () => {
  const names = ['a', 'b', 'c', 'd'];
  const mounts = [volume('one', '/1'), volume('two', '/2'), path('/srv/db', '/3')];
  const layout = fc.record({
    names: fc.shuffledSubarray(names, { minLength: 1 }),
    owners: fc.array(fc.nat(3), { minLength: 3, maxLength: 3 }),
    isChained: fc.boolean(),
    replicas: fc.integer({ min: 1, max: 3 }),
    order: fc.constantFrom('stop-first', 'start-first'),
  });
  const servicesOf = ({ names, owners, isChained, replicas, order }) =>
    Object.fromEntries(
      names.map((name, index) => [
        name,
        service({
          volumes: mounts.filter((_, at) => owners[at] % names.length === index),
          deploy: { replicas, resources: {}, placement: {}, update_config: { order } },
          ...(isChained &&
            index > 0 && { depends_on: dependsOn({ [names[index - 1]]: 'service_started' }) }),
        }),
      ]),
    );
  await fc.assert(
    fc.property(layout, layout, fc.nat(5), (first, second, stopTicks) => {
      const [before, after] = [servicesOf(first), servicesOf(second)];
      const world = worldWith(before);
      const oldIds = new Set(world.bodies.keys());
      stopSlowly(world, stopTicks);
      world.up(fileOf(after, { removeOrphans: true }));
      const running = () =>
        [...world.bodies]
          .filter(([, body]) => body.state === 'running')
          .map(([id, body]) => ({ id, name: body.name.split('-')[1] }))
          .map(({ id, name }) => ({ name, volumes: (oldIds.has(id) ? before : after)[name].volumes }));
      for (let tick = 0, idle = 0; tick < 400 && idle < 10; tick += 1) {
        idle = world.tick() ? 0 : idle + 1;
        const now = running();
        for (const mount of mounts) {
          const writers = new Set(now.flatMap((one) => (one.volumes.includes(mount) ? one.name : [])));
          if (writers.size > 1)
            throw new Error(`two writers of ${mount.source}:\n${world.log.join('\n')}`);
        }
      }
      const wanted = second.names.flatMap((name) =>
        Array(second.replicas).fill([name, after[name].volumes]),
      );
      expect(
        running()
          .map((one) => [one.name, one.volumes])
          .map((one) => JSON.stringify(one))
          .sort(),
        world.show(),
      ).toEqual(wanted.map((one) => JSON.stringify(one)).sort());
    }),
    { numRuns: 20 },
  );
});

test.for([
  ['unless-stopped', 'flotilla app stop -p shop db'],
  ['always', 'flotilla compose -p shop down db'],
])('the hint ends a server with `restart: %s` for good', ([restart, command]) => {
  const world = worldWith({ db: { ...db, restart } });
  world.up(fileOf({ postgres: db }, { noStart: true }));
  world.settle();
  expect(() => start(world, 'postgres')).toThrow(
    expect.objectContaining({ hint: expect.stringContaining(command) }),
  );
});
