import { describe, expect, test } from 'vitest';
import { patch } from '../../src/cluster/decide/draft.ts';
import { unusedRecordsMax } from '../../src/cluster/decide/locations/record.ts';
import { get } from '../../src/cluster/state/view.ts';
import {
  bind,
  cluster,
  dataOn,
  deploy,
  down,
  nodesOf,
  placed,
  scale,
  shop,
  update,
  version,
  withDb,
} from './location-steps.ts';

describe('a path', () => {
  test.for(['/srv/db', '/srv/shop/data'])(
    '%s is found again after the application was removed',
    (path) => {
      const world = withDb(bind(path));
      down(world, true);
      expect(dataOn(world, 'node2')).toEqual([`${path} of shop_db`]);
      deploy(world, { db: bind(path) }, { nodeId: 'node1' });
      expect(nodesOf(world)).toEqual(['node2']);
    },
  );

  test.for([
    ['a service that was renamed', { store: bind('/srv/db') }, 'store'],
    ['a service that reads it', { db: bind('/srv/db'), dump: bind('/srv/db', true) }, 'dump'],
    [
      'a service that reads the directory above',
      { db: bind('/srv/db'), dump: bind('/srv', true) },
      'dump',
    ],
    ['its service with a directory below', { db: bind('/srv/db/16') }, 'db'],
    ['its service with another name for it', { db: bind('/mnt/moved') }, 'db'],
  ] as const)('draws %s to its node', ([, services, name]) => {
    const world = withDb(bind('/srv/db'));
    deploy(world, services);
    expect(nodesOf(world, name)).toEqual(['node2']);
  });

  test('is shared by services that are deployed together, whatever their order', () => {
    const world = cluster();
    deploy(world, { a: bind('/srv/files', true), b: bind('/srv/files'), c: bind('/srv/files') });
    expect(new Set(['a', 'b', 'c'].flatMap((name) => nodesOf(world, name))).size).toBe(1);
  });

  test('of another service does not overrule a constraint', () => {
    const world = withDb(bind('/var/log/shop'));
    const web = { ...bind('/var/log/shop'), ...placed({ constraints: ['node.id==node3'] }) };
    deploy(world, { db: bind('/var/log/shop'), web });
    expect(nodesOf(world, 'web')).toEqual(['node3']);
  });

  test('of each replica stays with that replica', () => {
    const world = cluster();
    deploy(world, { db: { ...bind('/srv/db'), scale: 3 } });
    const before = nodesOf(world);
    expect(new Set(before).size).toBe(3);
    scale(world, 0);
    world.join('node0');
    deploy(world, { db: { ...bind('/srv/db'), scale: 4, ...version('2') } });
    expect(nodesOf(world)).toEqual([...before, 'node0']);
  });

  test('on a single node is shared by further replicas, unless the file spreads them', () => {
    const world = withDb(bind('/srv/db'));
    scale(world, 2);
    expect(nodesOf(world)).toEqual(['node2', 'node2']);
    deploy(world, { db: { ...bind('/srv/db'), scale: 3, ...placed({ max_replicas_per_node: 2 }) } });
    expect(nodesOf(world)).toEqual(['node2', 'node2', 'node1']);
  });

  test('counts once a container was told to start, even if its node never reports that', () => {
    const world = cluster(2);
    update(world, 'node1', { availability: 'pause' });
    world.up(shop({ db: bind('/srv/db') }));
    while (world.task('shop-db-1')?.desired !== 'running') world.tick();
    world.cut('node2');
    down(world);
    expect(dataOn(world, 'node2')).toEqual(['/srv/db of shop_db']);
  });

  test('does not count if no container could start with it', () => {
    const world = cluster(2);
    world.behaviours['broken'] = { rejects: true };
    deploy(world, {
      db: { ...bind('/srv/db'), image: 'broken', ...placed({ constraints: ['node.id==node1'] }) },
    });
    deploy(world, { db: { ...bind('/srv/db'), ...placed({ constraints: ['node.id==node2'] }) } });
    expect([nodesOf(world), dataOn(world, 'node1')]).toEqual([['node2'], []]);
  });

  test.for([['/var/run/docker.sock'], ['/etc/localtime'], ['/srv/www', true]] as const)(
    '%s is no data',
    ([path, isReadOnly]) => {
      const world = withDb(bind(path, isReadOnly));
      update(world, 'node2', { availability: 'drain' });
      expect([nodesOf(world), dataOn(world, 'node2')]).toEqual([
        [expect.stringMatching(/node[13]/)],
        [],
      ]);
    },
  );

  test('that nothing mounts is dropped only after hundreds of others', () => {
    const world = withDb(bind('/srv/db'));
    const node = get(world.view, 'node', 'node2');
    const [record] = node?.data ?? [];
    if (node === undefined || record === undefined) throw new Error('nothing was recorded');
    const old = Array.from({ length: unusedRecordsMax + 2 }, (_, index) => ({
      ...record,
      projectName: 'gone',
      source: `/old/${index}`,
      sinceMs: record.sinceMs + 1 + index,
    }));
    world.decide(() => [patch<'node'>(node, { data: [record, ...old] })]);
    scale(world, 2);
    const data = dataOn(world, 'node2');
    expect(data).toHaveLength(unusedRecordsMax + 1);
    expect(data).toEqual(expect.arrayContaining(['/srv/db of shop_db', '/old/2 of gone_db']));
  });
});

describe('a deployment from another directory', () => {
  const fromNext = { workingDir: '/srv/next' };
  const next = { db: bind('/srv/next/data') };
  const lacking = (...names: string[]) => [{ nodeId: 'node2', path: '/srv/shop/data', names }];

  test.for([
    [lacking('base', 'pg_wal'), 'lacks the latest base, pg_wal'],
    [lacking('.'), 'is missing or older'],
    [[], "can't be compared with it"],
  ] as const)('is rejected if the data is not there: %j', ([missingFiles, end]) => {
    const world = withDb(bind('/srv/shop/data'));
    const error = `error: service db has its data in /srv/shop/data on node2, but would get /srv/next/data on n1, which ${end}`;
    expect(deploy(world, next, { ...fromNext, nodeId: 'node1', missingFiles })).toEqual([error]);
    down(world);
    expect(deploy(world, next, { ...fromNext, nodeId: 'node1', missingFiles })).toEqual([error]);
  });

  test('is rejected for a path beside the project, too', () => {
    const world = withDb(bind('/srv/data'));
    expect(deploy(world, { db: bind('/opt/data') }, { workingDir: '/opt/shop' })).toEqual([
      expect.stringMatching(/^error: service db has its data in \/srv\/data on node2/),
    ]);
  });

  test('uses a copy of the data, on the node that has the copy', () => {
    const world = withDb(bind('/srv/shop/data'));
    expect(deploy(world, next, { ...fromNext, nodeId: 'node1', missingFiles: lacking() })).toContain(
      'warning: service db had its data in /srv/shop/data on node2, and gets /srv/next/data instead',
    );
    expect(nodesOf(world)).toEqual(['node1']);
  });

  test('is rejected after a command for another service came from there', () => {
    const world = withDb(bind('/srv/shop/data'));
    const given = shop({ ...next, web: {} }, fromNext);
    expect(world.up({ ...given, options: { ...given.options, services: ['web'] } }).isRefused).toBe(
      false,
    );
    expect(world.up(given).isRefused).toBe(true);
  });

  test.for(['db', 'migrate'])('is rejected for `compose run %s`, too', (of) => {
    const world = withDb(bind('/srv/shop/data'));
    const run = { service: 'once', of, isAutoRemoved: true, hasInputOnce: false };
    const given = shop({ ...next, migrate: next.db, once: next.db }, { ...fromNext, run });
    expect(
      world.up({ ...given, options: { ...given.options, services: ['once'] } }).diagnostics,
    ).toMatchObject([{ severity: 'error', code: 'CLUSTER_DATA_LEFT_BEHIND' }]);
  });

  test('is not assumed if the file names another path', () => {
    const world = withDb(bind('/srv/shop/old/data'));
    expect(deploy(world, { db: bind('/srv/shop/data') })).toContain(
      'warning: service db had its data in /srv/shop/old/data on node2, and gets /srv/shop/data instead',
    );
  });

  test("is not assumed for a new service whose path ends like another one's", () => {
    const world = withDb(bind('/mnt/data'));
    expect(world.up(shop({ db: bind('/mnt/data'), files: bind('/srv/shop/data') })).isRefused).toBe(
      false,
    );
  });

  test('may name the old path', () => {
    const world = withDb(bind('/srv/shop/data'));
    expect(deploy(world, { db: { ...bind('/srv/shop/data'), ...version('2') } }, fromNext)).toEqual([]);
    expect(nodesOf(world)).toEqual(['node2']);
  });

  test('on a single machine is rejected while the service exists, and warns afterwards', () => {
    const world = cluster(1);
    deploy(world, { db: bind('/srv/shop/data') }, { nodeId: 'node1' });
    const given = { ...fromNext, nodeId: 'node1' };
    expect(deploy(world, next, given)).toEqual([
      expect.stringMatching(/^error: service db has its data in/),
    ]);
    down(world);
    expect(deploy(world, next, given)).toEqual([
      expect.stringMatching(/^warning: service db had its data in/),
    ]);
    expect(deploy(world, next, given)).toEqual([]);
  });

  test('on a cluster of one node is rejected after the application was removed, too', () => {
    const world = cluster(1);
    world.connectNetworks();
    deploy(world, { db: bind('/srv/shop/data') }, { nodeId: 'node1' });
    down(world);
    expect(world.up(shop(next, { ...fromNext, nodeId: 'node1' })).isRefused).toBe(true);
  });

  test('on another manager stays with its data', () => {
    const world = withDb(bind('/srv/shop/data'));
    expect(deploy(world, { db: bind('/srv/shop/data') }, { nodeId: 'node1' })).toEqual([]);
    expect(nodesOf(world)).toEqual(['node2']);
  });
});
