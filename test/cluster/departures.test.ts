import { describe, expect, test } from 'vitest';
import { remainingOn } from '../../src/cluster/decide/departures/remaining.ts';
import { decideRespread } from '../../src/cluster/decide/departures/respread.ts';
import { decideShutdown } from '../../src/cluster/decide/node-health.ts';
import { patch } from '../../src/cluster/decide/draft.ts';
import { findProblems } from '../../src/cluster/problems/problems.ts';
import { allOf, tasksOfNode } from '../../src/cluster/state/view.ts';
import { allRouted } from '../../src/cluster/view/ingress.ts';
import { stateOf } from '../../src/cluster/view/remote-tasks.ts';
import type { Service } from '../../src/model/project.ts';
import { deployment, service, SimNode, World } from './world.ts';

const web = (fields: Partial<Service> = {}): Service =>
  service({ healthcheck: { test: ['CMD', 'true'] }, ...fields });
const withData = { volumes: [{ type: 'volume', source: 'data', target: '/data' }] } as const;
const deploy = (fields: object): Partial<Service> => ({
  deploy: { resources: {}, placement: {}, ...fields },
});

/** The first container runs on node1. New ones on node2 are starting until `finishStarts`. */
function site(fields: Partial<Service> = {}) {
  const world = new World({ daemonVersion: '0.3.0' });
  const other = new SimNode({ web: { health: 'healthy' } });
  world.behaviours['web'] = { health: 'healthy' };
  world.join('node2', { daemonVersion: '0.3.0' }, other);
  world.connectNetworks();
  world.up(deployment({ web: web(fields) }));
  world.settle();
  other.behaviours['web'] = { health: 'starting' };
  const [{ id, serviceId }] = tasksOfNode(world.view, 'node1');
  const settled = (action: () => unknown): void => {
    action();
    world.settle();
  };
  return {
    world,
    other,
    id,
    cut: () => settled(() => world.cut('node1')),
    back: (healthy = [id], isShuttingDown = false) =>
      settled(() => world.comeBack('node1', { running: [id], healthy, isShuttingDown })),
    finishStarts: () => settled(() => (other.behaviours['web'] = { health: 'healthy' })),
    shutDown: (isStopping = false) =>
      settled(() =>
        world.decide((view) => decideShutdown(view, 'node1', { isStopping, timeMs: world.nowMs })),
      ),
    respread: () =>
      settled(() =>
        world.decide(
          (view) => decideRespread(view, { serviceId, nodeId: 'node1' }, world.nowMs).changes,
        ),
      ),
    places: () =>
      allOf(world.view, 'task')
        .map((one) => `${one.nodeId} ${stateOf(world.view, one)}`)
        .sort(),
    remaining: () => remainingOn(world.view, 'node1').map((one) => one.state),
  };
}

describe('a node that was down returns', () => {
  test.for([{}, { container_name: 'only' }])(
    'its healthy container stays, and the unready replacement goes: %o',
    (fields) => {
      const { world, id, cut, back, places } = site(fields);
      cut();
      expect(places()).toEqual(['node1 leaving', 'node2 running']);
      back();
      expect(allOf(world.view, 'task')).toMatchObject([{ id, desired: 'running' }]);
      expect(world.log.join()).not.toContain('stopped');
    },
  );

  test('a replacement that is ready stays', () => {
    const { cut, back, finishStarts, places } = site();
    cut();
    finishStarts();
    back();
    expect(places()).toEqual(['node2 serving']);
  });

  test.for([{ rejects: true }, { health: 'unhealthy' }] as const)(
    'its container stays if the replacement fails, also after a second loss: %o',
    (behaviour) => {
      const { other, cut, back, places } = site({ container_name: 'only' });
      other.behaviours['web'] = behaviour;
      for (const step of [cut, back, cut, back]) step();
      expect(places()).toEqual(['node1 serving']);
    },
  );

  test('if its labels no longer fit, it serves while a rejected replacement is tried again', () => {
    const placement = { constraints: ['node.labels.retired!=yes'] };
    const { world, other, cut, back, finishStarts, places } = site(deploy({ placement }));
    other.behaviours['web'] = { rejects: true };
    cut();
    world.decide((view) => [patch(view.tables.node.get('node1'), { labels: { retired: 'yes' } })]);
    other.behaviours['web'] = { health: 'starting' };
    back();
    expect(places()).toEqual(['node1 serving', 'node2 running']);
    finishStarts();
    expect(places()).toEqual(['node2 serving']);
  });

  test('an unhealthy container goes', () => {
    const { cut, back, places } = site();
    cut();
    back([]);
    expect(places()).toEqual(['node2 running']);
  });

  test('a container whose service was scaled down goes', () => {
    const { world, cut, back, places } = site();
    cut();
    world.up(deployment({ web: web({ scale: 0 }) }));
    back();
    expect(places()).toEqual([]);
  });

  test.for(['a second loss', 'an update'])(
    'after %s, it only serves until the replacement is ready',
    (event) => {
      const { world, cut, back, finishStarts, places } = site();
      if (event === 'an update') {
        cut();
        world.up(deployment({ web: web({ image: 'web:2' }) }));
        world.settle();
      } else for (const step of [cut, back, cut]) step();
      back();
      expect(places()).toEqual(['node1 serving', 'node2 running']);
      finishStarts();
      expect(places()).toEqual(['node2 serving']);
      expect(world.show()).toBe('web-1 running/running');
    },
  );
});

describe('replicas that have piled up', () => {
  function piled(fields: object = {}) {
    const one = site(deploy({ replicas: 2, ...fields }));
    for (const step of [one.finishStarts, one.cut, one.back]) step();
    expect(one.places()).toEqual(['node2 serving', 'node2 serving']);
    return one;
  }

  test('spread again', () => {
    const { world, respread, places } = piled();
    respread();
    expect(places()).toEqual(['node1 serving', 'node2 serving']);
    expect(allOf(world.view, 'task').filter((one) => one.displacedFrom)).toEqual([]);
  });

  test('stay if one would have to stop first', () => {
    const { respread, places } = piled({ update_config: { order: 'stop-first' } });
    respread();
    expect(places()).toEqual(['node2 serving', 'node2 serving']);
  });

  test('stay for good if the new container fails', () => {
    const { world, respread, places } = piled();
    world.behaviours['web'] = { health: 'unhealthy' };
    for (let round = 0; round < 3; round += 1) respread();
    expect(places()).toEqual(['node2 serving', 'node2 serving']);
  });
});

describe('a node that shuts down', () => {
  test('serves until the replacement is ready, also under another leader', () => {
    const { id, shutDown, back, finishStarts, places, remaining } = site();
    shutDown();
    back([id], true);
    expect([places(), remaining()]).toEqual([['node1 serving', 'node2 running'], ['moving']]);
    finishStarts();
    expect([places(), remaining()]).toEqual([['node2 serving'], []]);
  });

  test.for([
    ['stays', withData],
    ['stuck', deploy({ placement: { constraints: ['node.hostname==n1'] } })],
  ] as const)(
    'does not wait for a container that is listed as %s, and starts it after the boot',
    ([state, fields]) => {
      const { world, shutDown, places, remaining } = site({ ...fields, restart: 'always' });
      shutDown();
      expect(remaining()).toEqual([state]);
      world.reboot();
      world.settle();
      expect(places()).toEqual(['node1 serving']);
      expect(allOf(world.view, 'node').filter((one) => one.shutdown)).toEqual([]);
    },
  );

  test('takes its global containers out of the rotation last', () => {
    const { shutDown, finishStarts, places } = site(deploy({ mode: 'global' }));
    finishStarts();
    shutDown();
    expect(places()).toEqual(['node1 serving', 'node2 serving']);
    shutDown(true);
    expect(places()).toEqual(['node1 running', 'node2 serving']);
  });

  const routed = { ...withData, 'x-ingress': [{ host: 'shop.test', port: 80, tls: 'off' }] };
  test.for([
    { name: 'is quiet about a global service', fields: deploy({ mode: 'global' }), isTold: false },
    {
      name: 'is quiet about a pinned service',
      fields: deploy({ placement: { constraints: ['node.hostname==n1'] } }),
      isTold: false,
    },
    { name: 'is quiet about a route without visitors', fields: routed, isTold: false },
    { name: 'alarms if visitors fail', fields: routed, isVisited: true, isTold: true },
    {
      name: 'alarms if a published port is dead',
      fields: { ...withData, ports: [{ target: 80, published: '8080' }] },
      isTold: true,
    },
    { name: 'alarms if it does not come back', fields: {}, afterMs: 300_000, isTold: true },
  ])('$name', ({ fields, isVisited = false, afterMs = 60_000, isTold }) => {
    const { world, shutDown, finishStarts, cut } = site(fields);
    for (const step of [finishStarts, shutDown, cut]) step();
    const problems = findProblems({
      view: world.view,
      nowMs: world.nowMs + afterMs,
      nextTime: () => null,
      reports: new Map(),
      histories: new Map(isVisited ? [[allRouted(world.view)[0].routes[0].id, []]] : []),
      proxyErrors: [],
      pollErrors: new Map(),
      hasQuorum: true,
      silentMembers: [],
      certificates: new Map(),
    });
    expect(problems.find((one) => one.kind === 'node-down')?.severity).toBe(
      isTold ? 'critical' : 'warning',
    );
    expect(problems.some((one) => one.isPlanned !== true)).toBe(isTold);
    expect(problems.find((one) => one.title === 'Shut down')?.actions).toBeUndefined();
  });
});
