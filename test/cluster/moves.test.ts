import { describe, expect, test } from 'vitest';
import { decideScale, decideStop } from '../../src/cluster/decide/commands.ts';
import { patch } from '../../src/cluster/decide/draft.ts';
import { groupsNamed, groupsOnNode } from '../../src/cluster/decide/locations/groups.ts';
import {
  decideHold,
  decideRelease,
  decideStopping,
  haveStopped,
} from '../../src/cluster/decide/locations/holds.ts';
import { decideMove, planMove } from '../../src/cluster/decide/locations/move.ts';
import { dataOnNode } from '../../src/cluster/decide/locations/node-data.ts';
import { decideRemoveNode, decideUpdateNode, findNode } from '../../src/cluster/decide/nodes.ts';
import { decideHello } from '../../src/cluster/decide/report.ts';
import { explainService } from '../../src/cluster/decide/why.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import type { DataHold, DataMove } from '../../src/model/data/data-hold.ts';
import { dataText } from '../../src/model/data/data-record.ts';
import type { Mount, Project, Service } from '../../src/model/project.ts';
import { dependsOn, deployment, service, type SimNode, World } from './world.ts';

const volume = (source: string): Mount => ({ type: 'volume', source, target: `/${source}` });
const on = (...constraints: string[]): Partial<Service> => ({
  deploy: { resources: {}, placement: { constraints } },
});
const plain = { data: {}, logs: {} };

/** The services are on node2; node1 and node3 are free. */
function setUp(
  services: Record<string, Partial<Service>>,
  volumes: Project['volumes'] = plain,
  daemonVersion = '0.2.0',
) {
  const world = new World({ daemonVersion });
  const sims: Record<string, SimNode> = { node1: world.sim };
  for (const id of ['node2', 'node3']) sims[id] = world.join(id, { daemonVersion });
  world.behaviours['job'] = { exits: 0 };
  const available = (availability: 'pause' | 'active'): void => {
    for (const id of ['node1', 'node3'])
      world.decide((view) => decideUpdateNode(view, id, { availability }, ''));
  };
  const deploy = (specs = services, declared = volumes): string[] => {
    const all = Object.entries(specs).map(([name, spec]) => [
      name,
      service({ network_mode: 'none', ...spec }),
    ]);
    const { diagnostics } = world.up(
      deployment(Object.fromEntries(all), { project: { volumes: declared } }),
    );
    world.settle();
    return diagnostics.map((one) => one.message);
  };
  available('pause');
  const diagnostics = deploy();
  available('active');
  const running = (): string[] =>
    Object.entries(sims).flatMap(([id, sim]) =>
      [...sim.bodies.values()]
        .filter((one) => one.state === 'running')
        .map((one) => `${one.name} ${id}`),
    );
  return { world, sims, deploy, running, diagnostics };
}

function plan({ view }: World, name: string, to = 'node3'): DataMove {
  return planMove(view, groupsNamed(view, name)[0] ?? expect.unreachable(), findNode(view, to));
}

function stop(world: World, { group }: DataMove): DataHold {
  const hold = { ...group, id: 'hold', term: 1, purpose: 'moved', isStopping: false };
  world.decide((view) => decideHold(view, hold));
  world.decide((view) => decideStopping(view, hold));
  world.settle();
  expect(haveStopped(world.view, hold)).toBe(true);
  return hold;
}

function finish(world: World, move: DataMove): void {
  const left = [{ name: 'shop_data', createdMs: 1, copyName: 'shop_data.moved' }];
  world.decide((view) => decideMove(view, { move, left }, world.idGenerator));
  world.decide((view) => decideRelease(view, () => true));
  world.settle();
}

function move(world: World, name: string): void {
  const planned = plan(world, name);
  stop(world, planned);
  finish(world, planned);
}

const dataOn = ({ view }: World, id: string): string[] =>
  dataOnNode(view, findNode(view, id)).map(dataText);

describe('a move', () => {
  test('takes along all volumes of its services, and all services of these volumes', () => {
    const { world, running } = setUp({
      db: { volumes: [volume('data'), volume('logs'), { type: 'volume', target: '/anonymous' }] },
      shipper: { volumes: [volume('logs')] },
      web: {},
    });
    expect(groupsOnNode(world.view, 'node2')).toHaveLength(1);
    move(world, 'shop_data');
    expect(running().sort()).toEqual(['shop-db-1 node3', 'shop-shipper-1 node3', 'shop-web-1 node2']);
    expect(dataOn(world, 'node3')).toEqual([
      'volume shop_data',
      'volume shop_logs',
      'anonymous volumes of shop_db',
    ]);
    expect(dataOn(world, 'node2')).toEqual(['volume shop_data.moved']);
  });

  test('leaves a copy that does not keep its node from being removed', () => {
    const { world } = setUp({ db: { volumes: [volume('data')] } });
    move(world, 'shop_data');
    world.decide((view) => [patch<'node'>(findNode(view, 'node2'), { role: 'worker' })]);
    world.cut('node2');
    world.decide((view) => decideRemoveNode(view, 'node2', { isForced: false, hasLeft: false }));
    expect(allOf(world.view, 'volume').map((one) => one.name)).toEqual(['shop_data']);
  });

  test('runs no finished job again, and starts no stopped service', () => {
    const { world, sims, running } = setUp({
      job: { volumes: [volume('data')] },
      db: {
        volumes: [volume('data')],
        depends_on: dependsOn({ job: 'service_completed_successfully' }),
      },
      idle: { volumes: [volume('data')] },
    });
    world.decide((view) =>
      decideStop(view, { projectName: 'shop', services: ['idle'], stopGraceMs: null }),
    );
    world.settle();
    move(world, 'shop_data');
    expect(running()).toEqual(['shop-db-1 node3']);
    expect(sims['node3']?.log.filter((one) => one.endsWith('started'))).toEqual(['shop-db-1 started']);
    expect(sims['node2']?.bodies.size).toBe(0);
  });

  test.for(['db', 'db:ro', 'container:shop-db-1', 'container:shop-db-1:ro'])(
    'stops and takes along a service with volumes_from %s',
    (source) => {
      const db = { volumes: [volume('data')], ...on('node.id!=node1') };
      const { world, deploy, running } = setUp({ db });
      deploy({ db, user: { volumes_from: [source] } });
      expect(running()).toEqual(['shop-db-1 node2', 'shop-user-1 node2']);
      expect(groupsOnNode(world.view, 'node2')).toHaveLength(1);
      const planned = plan(world, 'shop_data');
      stop(world, planned);
      expect(running()).toEqual([]);
      finish(world, planned);
      expect(running().sort()).toEqual(['shop-db-1 node3', 'shop-user-1 node3']);
    },
  );

  test('is refused if a global service has the volume through volumes_from', () => {
    const { world } = setUp({
      db: { volumes: [volume('data')] },
      user: { volumes_from: ['db:ro'], deploy: { ...on('node.id==node2').deploy, mode: 'global' } },
    });
    expect(() => plan(world, 'shop_data')).toThrow('shop_user is global');
  });

  test('also takes the anonymous volumes of a service that is scaled to 0', () => {
    const { world, running } = setUp({ db: { volumes: [{ type: 'volume', target: '/data' }] } });
    const scale = (db: number): unknown => [
      world.decide((view) => decideScale(view, { projectName: 'shop', replicas: { db } })),
      world.settle(),
    ];
    scale(0);
    move(world, 'shop_db');
    scale(1);
    expect(running()).toEqual(['shop-db-1 node3']);
  });

  test('completes a deployment whose constraint names the new node', () => {
    const { world, deploy, running } = setUp({
      db: { volumes: [volume('data')], ...on('node.hostname==node2') },
    });
    expect(() => plan(world, 'shop_data')).toThrow('does not satisfy node.hostname==node2 of shop_db');
    deploy({ db: { volumes: [volume('data')], ...on('node.hostname==node3') } });
    expect(running()).toEqual(['shop-db-1 node2']);
    move(world, 'shop_data');
    expect(running()).toEqual(['shop-db-1 node3']);
  });

  test('takes a path outside the project along if that is named, and needs nodes that copy paths', () => {
    const db = {
      volumes: [volume('data'), { type: 'bind', source: '/srv/db', target: '/db' } as const],
    };
    expect(() => plan(setUp({ db }, plain, '0.4.0').world, '/srv/db')).toThrow(
      'moving a path needs version 0.5',
    );
    const { world, running } = setUp({ db }, plain, '0.5.0');
    const move = plan(world, '/srv/db');
    expect(move.data.map(dataText).sort()).toEqual(['/srv/db of shop_db', 'volume shop_data']);
    const hold = stop(world, move);
    world.decide((view) => decideMove(view, { move, left: [] }, world.idGenerator));
    world.decide((view) => decideRelease(view, (one) => one.id === hold.id));
    world.settle();
    expect(running()).toEqual(['shop-db-1 node3']);
    expect(dataOnNode(world.view, findNode(world.view, 'node2'))).toEqual([]);
  });

  test.for<[string, Partial<Service>, string]>([
    [
      'a bind mount',
      { volumes: [volume('data'), { type: 'bind', source: '/srv/db', target: '/db' }] },
      'which does not move with it',
    ],
    ['a device', { volumes: [volume('data'), volume('disk')] }, 'mounts /dev/sdb of its node'],
    [
      'too little memory',
      {
        volumes: [volume('data')],
        deploy: { placement: {}, resources: { reservations: { memory: '5000000000' } } },
      },
      'insufficient resources',
    ],
  ])('is refused with %s', ([, spec, reason]) => {
    const { world } = setUp(
      { db: spec },
      { ...plain, disk: { driver_opts: { type: 'ext4', device: '/dev/sdb' } } },
    );
    world.decide((view) => [patch<'node'>(findNode(view, 'node3'), { memoryBytes: 1e9 })]);
    expect(() => plan(world, 'shop_data')).toThrow(reason);
  });

  test('is refused at its end if a service has got another volume meanwhile', () => {
    const { world, deploy } = setUp({ db: { volumes: [volume('data')] } });
    const planned = plan(world, 'shop_data');
    stop(world, planned);
    deploy({ db: { volumes: [volume('data'), volume('logs')] } });
    expect(() => finish(world, planned)).toThrow('nothing was moved');
  });
});

describe('a hold', () => {
  test('keeps every container with its data stopped, also new ones, until it ends', () => {
    const { world, deploy, running } = setUp({ db: { volumes: [volume('data')] } });
    const hold = stop(world, plan(world, 'shop_data'));
    expect(() => decideHold(world.view, { ...hold, id: 'other' })).toThrow('is being moved');
    deploy({ db: { volumes: [volume('data')] }, other: { volumes: [volume('data')] } });
    expect(running()).toEqual([]);
    world.decide((view) => decideRelease(view, () => true));
    world.settle();
    expect(running().sort()).toEqual(['shop-db-1 node2', 'shop-other-1 node2']);
  });

  test('does not interrupt a migration', () => {
    const { world } = setUp({
      migrate: { volumes: [volume('data')] },
      web: { depends_on: dependsOn({ migrate: 'service_completed_successfully' }) },
    });
    expect(() => stop(world, plan(world, 'shop_data'))).toThrow('shop-migrate-1 has not completed');
  });
});

describe('storage that is declared shared', () => {
  const device = { driver_opts: { type: 'none', o: 'bind', device: '/mnt/gluster' } };
  const shared = { data: { ...device, 'x-shared': true } };
  const path: Mount = { type: 'bind', source: '/mnt/gluster', target: '/data', 'x-shared': true };
  const kinds = [
    ['a volume', volume('data')],
    ['a bind mount', path],
  ] as const;

  test.for(kinds)('lets the replicas with %s spread, and fail over at once', ([, mount]) => {
    const { world, deploy, running } = setUp({}, shared);
    deploy({ web: { volumes: [mount], scale: 2, ...on('node.id!=node1') } });
    expect(running().map((one) => one.split(' ')[1])).toEqual(['node2', 'node3']);
    const cutMs = world.nowMs;
    world.cut('node2');
    world.settle();
    expect(running().filter((one) => one.endsWith('node3'))).toHaveLength(2);
    expect(world.nowMs - cutMs).toBeLessThan(2_000);
    expect(dataOn(world, 'node2')).toEqual([]);
  });

  test.for(kinds)('replaces the only writer of %s once its node must have stopped it', ([, mount]) => {
    const { world, running } = setUp({ db: { volumes: [mount], ...on('node.id!=node1') } }, shared);
    const cutMs = world.nowMs;
    world.cut('node2');
    while (world.nowMs < cutMs + 23_000) world.tick();
    expect(running()).toEqual(['shop-db-1 node2']);
    expect(
      explainService(world.view, { projectName: 'shop', serviceName: 'db', nowMs: 0 }).join(),
    ).toContain('until the former one on node2 can');
    world.settle();
    expect(running()).toContain('shop-db-1 node3');
  });

  test('starts no second writer when the node of the first one comes back in the meantime', () => {
    const { world, sims } = setUp({ db: { volumes: [path], ...on('node.id!=node1') } });
    world.cut('node2');
    for (let ticks = 0; ticks < 20; ticks += 1) world.tick();
    world.comeBack('node2');
    expect(allOf(world.view, 'task').map((one) => one.desired)).toEqual(['removed', 'prepared']);
    world.settle();
    expect(sims['node3']?.log).toContain('shop-db-1 started');
  });

  test('keeps the only writer on a node whose version would not stop it', () => {
    const { world, running } = setUp({ db: { volumes: [path] } }, {}, '0.1.0');
    world.cut('node2');
    world.settle(400);
    expect(running()).toEqual(['shop-db-1 node2']);
  });

  test('can be declared for a volume that exists', () => {
    const { world, deploy } = setUp({ db: { volumes: [volume('data')] } }, { data: device });
    expect(dataOn(world, 'node2')).toEqual(['volume shop_data']);
    expect(deploy(undefined, shared)).toEqual([]);
    expect(dataOn(world, 'node2')).toEqual([]);
  });

  test.for([{ 'x-shared': true }, { ...device, 'x-shared': 'yes' }])(
    'is refused for the volume %j',
    (data) => {
      expect(setUp({ db: { volumes: [volume('data')] } }, { data }).diagnostics.join()).toContain(
        "x-shared can't be",
      );
    },
  );
});

describe('a container that a hold has stopped', () => {
  test.for(['unless-stopped', 'on-failure', 'no'])(
    'starts after a power cut, with restart: %s',
    (restart) => {
      const { world, sims, running } = setUp({ db: { restart, volumes: [volume('data')] } });
      stop(world, plan(world, 'shop_data'));
      sims['node2'].reboot();
      world.decide((view) => decideRelease(view, () => true));
      // The node has two new boot IDs before its first report.
      world.decide((view) =>
        decideHello(view, { ...findNode(view, 'node2'), nodeId: 'node2', bootId: 'next' }),
      );
      world.comeBack('node2');
      world.settle();
      expect(running()).toEqual(['shop-db-1 node2']);
    },
  );

  test.for([true, false])('may only resume alone while its data stays in place: %s', (isInPlace) => {
    const { world } = setUp({ db: { volumes: [volume('data')] } });
    const { group } = plan(world, 'shop_data');
    const marks = () => allOf(world.view, 'task').map((one) => one.resumesAlone);
    world.decide((view) =>
      decideHold(view, { ...group, id: 'hold', term: 1, purpose: 'held', isStopping: true, isInPlace }),
    );
    world.settle();
    expect(marks()).toEqual([isInPlace]);
    world.decide((view) => decideRelease(view, () => true));
    world.settle();
    expect(marks()).toEqual([false]);
  });
});

test('a move that a read-only file of the project prevents asks for another deployment', () => {
  const world = new World({ daemonVersion: '0.2.0' });
  const file = { type: 'bind', source: '/srv/shop/db.conf', target: '/db.conf', read_only: true };
  const db = service({ network_mode: 'none', volumes: [volume('data'), file] });
  world.up({
    ...deployment({ db }, { project: { volumes: plain } }),
    workingDir: '/srv/shop',
    nodeId: 'node1',
  });
  world.settle();
  world.join('node3', { daemonVersion: '0.2.0' });
  expect(() => plan(world, 'shop_data')).toThrow(
    expect.objectContaining({ hint: expect.stringContaining('deploy it again') }),
  );
});
