import { describe, expect, test } from 'vitest';
import { patch } from '../../src/cluster/decide/draft.ts';
import { loneImagesOf } from '../../src/cluster/decide/lone-images.ts';
import { decideHello, decideReport } from '../../src/cluster/decide/report.ts';
import { judgeCopy } from '../../src/cluster/decide/standby/last-copy.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import { hour, minute, problemsOf, reported } from './problems-rig.ts';
import { deployment, node, service, World } from './world.ts';

const withData = service({ volumes: [{ type: 'volume', source: 'data', target: '/data' }] });

describe('a node that boots', () => {
  const [heardMs, bootMs] = [10 * hour, 11 * hour];

  /** The leader has heard the node until `heardMs`. */
  function booted(off: object, bootId = 'boot2'): World {
    const world = new World();
    world.up(deployment({ db: withData }, { project: { volumes: { data: {} } } }));
    world.settle();
    world.decide((view) => [
      patch(get(view, 'node', 'node1'), { status: 'down', lastHeardMs: heardMs }),
    ]);
    world.nowMs = bootMs;
    const activity = { running: [], healthy: [], off: { toMs: bootMs, nowMs: bootMs, ...off } };
    world.decide((view) => decideHello(view, { ...node, bootId, activity, timeMs: bootMs }));
    return world;
  }
  const olderData = (world: World, facts = {}) =>
    problemsOf(world, facts).filter((one) => one.kind === 'data-older');

  test('from a snapshot has older data, which is listed for a day', () => {
    const world = booted({ fromMs: heardMs - hour });
    expect(olderData(world)).toMatchObject([
      { projectName: 'shop', cause: expect.stringMatching(/volume shop_data .*T09:00.*T10:00/) },
    ]);
    expect(olderData(world, { nowMs: bootMs + 25 * hour })).toEqual([]);
  });

  test.for([
    ['after a power cut', { fromMs: heardMs - 4_000 }],
    ['with a clock that is behind', { fromMs: heardMs - minute, nowMs: bootMs - minute }],
    ['with a clock that is ahead since', { fromMs: heardMs, toMs: bootMs + hour, nowMs: bootMs + hour }],
    ['and is heard before its session opens', { fromMs: heardMs - hour, toMs: heardMs - 1 }],
  ])('%s has no older data', ([, off]) => {
    expect(olderData(booted(off))).toEqual([]);
  });

  test('is only judged once in each boot', () => {
    expect(olderData(booted({ fromMs: heardMs - hour }, 'boot1'))).toEqual([]);
  });

  test.for([
    ['before the snapshot', heardMs - 2 * hour, 0],
    ['after the snapshot', heardMs - minute, 1],
    ['after the boot', bootMs + minute, 0],
  ] as const)('from a snapshot: the parts to keep of a standby copy from %s', ([, timeMs, count]) => {
    const { view } = booted({ fromMs: heardMs - hour });
    const volumes = [{ name: 'shop_data', labels: {}, createdMs: 1 }];
    const copy = { nodeId: 'node1', fromNodeId: 'node1', timeMs, volumes, sizes: {} };
    const standby = { record: { copy, nodeIds: [] }, group: { nodeId: 'node1' } };
    expect(judgeCopy(view, standby, { volumes, sizes: {} }).toKeep).toHaveLength(count);
  });
});

test.for([
  [-hour, true],
  [hour, false],
  [100 * hour, true],
] as const)('without a quorum, a clock at %d ms of its certificate is named: %s', ([ageMs, isNamed]) => {
  const facts = reported({ certificate: { fromMs: 50 * hour, untilMs: 60 * hour } });
  const [{ fix }] = problemsOf(new World(), { ...facts, hasQuorum: false, nowMs: 50 * hour + ageMs });
  expect(fix.startsWith('the clock of n1 says')).toBe(isNamed);
});

test.for([
  [3, true, true],
  [5, true, false],
  [3, undefined, false],
] as const)('one of %d managers is down (connection: %s); one more ends the quorum: %s', (row) => {
  const [count, isEmbedded, isSaid] = row;
  const world = new World();
  for (let number = 2; number <= count; number += 1) world.join(`node${number}`);
  world.decide((view) => [patch(get(view, 'node', 'node2'), { memberId: 'm2' })]);
  world.cut('node2');
  const silentMembers = [{ id: 'm2', address: null, isConnected: isEmbedded && false }];
  expect(problemsOf(world, { silentMembers })[0].cause.includes('one more manager')).toBe(isSaid);
});

describe('the nodes that should have a copy of an image', () => {
  const image = { id: 'sha256:000001', digest: 'web@sha256:1' };

  function othersOf(web: object, third: object = {}): string[] {
    const world = new World();
    world.join('node2');
    world.join('node3', third);
    world.up({ ...deployment({ web }, { project: { volumes: { data: {} } } }), images: { web: image } });
    world.settle();
    for (const { id: taskId, nodeId, status } of allOf(world.view, 'task')) {
      const tasks = [{ taskId, status: { ...status, image: { ...status.image, id: image.id } } }];
      world.decide((view) => decideReport(view, { nodeId, tasks, removedVolumes: [] }));
    }
    const lone = loneImagesOf(world.view, allOf(world.view, 'service'));
    return lone.flatMap((one) => one.others.map(({ id }) => id)).sort();
  }
  const notOn = (name: string) => ({
    deploy: { placement: { constraints: [`node.hostname!=${name}`] }, resources: {} },
  });

  test.for([
    ['one replica', service(), {}, ['node2', 'node3']],
    ['a constraint', service(notOn('node2')), {}, ['node3']],
    ['a node of another architecture', service(), { architecture: 'arm64' }, ['node2']],
    ['replicas on two nodes', service({ scale: 2, network_mode: 'none' }), {}, []],
    ['data on its node', withData, {}, []],
  ] as const)('for a service with %s', ([, web, third, expected]) => {
    expect(othersOf(web, third)).toEqual(expected);
  });
});

test('of nodes with equally many containers, the one with the most unreserved memory is taken', () => {
  const world = new World();
  for (const id of ['node2', 'node3']) world.join(id);
  for (const [index, memory] of [6e9, 1e7, 2e7, 1e9].entries()) {
    const web = service({ deploy: { resources: { reservations: { memory: String(memory) } } } });
    world.up(deployment({ web }, { name: `app${index}` }));
  }
  expect(world.task('app3-web-1').nodeId).toBe(world.task('app1-web-1').nodeId);
});

test('an update on a full subnet stops an old container first', () => {
  const world = new World();
  const networks = { default: { ipam: { config: [{ subnet: '10.77.0.0/28' }] } } };
  const upWith = (version: string): void => {
    const web = service({ scale: 13, command: [version], healthcheck: { test: ['CMD', 'true'] } });
    world.behaviours['web'] = { health: 'healthy' };
    world.up(deployment({ web }, { project: { networks } }));
    world.settle(1_000);
  };
  upWith('1');
  upWith('2');
  expect(allOf(world.view, 'service')[0].update).toMatchObject({ state: 'completed' });
  expect(allOf(world.view, 'task').map((one) => one.status.state)).toEqual(Array(13).fill('running'));
});
