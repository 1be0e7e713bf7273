import { describe, expect, test } from 'vitest';
import { decideDown } from '../../src/cluster/decide/commands.ts';
import { patch } from '../../src/cluster/decide/draft.ts';
import { explainService } from '../../src/cluster/decide/why.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import { assignmentOf } from './assignment-of.ts';
import type { NodeObject } from '../../src/model/objects.ts';
import type { Service } from '../../src/model/project.ts';
import { type Behaviour, deployment, service, type SimNode, World } from './world.ts';

const volume: Partial<Service> = { volumes: [{ type: 'volume', source: 'data', target: '/data' }] };

function running(one: World): string[] {
  return allOf(one.view, 'task')
    .filter((task) => task.desired === 'running' && task.status.state === 'running')
    .map((task) => `${task.containerName} on ${task.nodeId ?? 'none'}`)
    .sort();
}

function setAvailability(one: World, nodeId: string, availability: NodeObject['availability']): void {
  one.decide((view) => {
    const node = get(view, 'node', nodeId);
    return node === undefined ? [] : [patch<'node'>(node, { availability })];
  });
}

/** Two nodes, and a service on the second. */
function setup(
  spec: Partial<Service> = {},
  options: Readonly<Record<string, string>> = {},
  behaviour: Behaviour = {},
): { readonly one: World; readonly second: SimNode } {
  const one = new World();
  const second = one.join('node2');
  one.behaviours['web'] = behaviour;
  setAvailability(one, 'node1', 'pause');
  one.up(
    deployment({ web: service(spec) }, { project: { volumes: { data: { driver_opts: options } } } }),
  );
  one.settle();
  setAvailability(one, 'node1', 'active');
  expect(running(one)).toEqual(['shop-web-1 on node2']);
  return { one, second };
}

function states(node: SimNode): string[] {
  return [...node.bodies.values()].map((body) => `${body.name} ${body.state}`);
}

describe('if a node is down', () => {
  test('its tasks move to other nodes, without waiting for its containers to stop', () => {
    const { one, second } = setup();
    one.cut('node2');
    one.settle();
    expect(running(one)).toEqual(['shop-web-1 on node1']);
    expect(states(second)).toEqual(['shop-web-1 running']);
  });

  test('after a failed update, its tasks move with the version that they had', () => {
    const one = new World();
    one.join('node2');
    Object.assign(one.behaviours, { 'web:1': { health: 'healthy' }, 'web:2': { rejects: true } });
    const deploy = (image: string): void => {
      const update = { failure_action: 'pause' } as const;
      const healthcheck = { test: ['CMD', 'true'] };
      const spread = { resources: {}, placement: {}, replicas: 4, update_config: update };
      one.up(deployment({ web: service({ image, healthcheck, deploy: spread }) }));
      one.settle(2000);
    };
    deploy('web:1');
    deploy('web:2');
    expect(running(one).filter((task) => task.endsWith('on node2'))).toHaveLength(2);
    one.cut('node2');
    one.settle(2000);
    expect(running(one)).toEqual([1, 2, 3, 4].map((slot) => `shop-web-${slot} on node1`));
  });

  test('it stops replaced containers when it returns, and their names no longer resolve to it', () => {
    const { one, second } = setup();
    one.cut('node2');
    one.settle();
    one.comeBack('node2');
    expect(assignmentOf(one.view, 'node2').tasks).toMatchObject([
      { task: { containerName: 'shop-web-1', desired: 'removed' }, isInRotation: false },
    ]);
    one.settle();
    expect(states(second)).toEqual([]);
    expect(running(one)).toEqual(['shop-web-1 on node1']);
    expect(allOf(one.view, 'task')).toHaveLength(1);
  });

  test.for([
    ['a local volume', volume, 'the data of its volume shop_data is there'],
    [
      'files of the node',
      { volumes: [{ type: 'bind', source: '/srv/www', target: '/www' }] },
      'its files in /srv/www are there',
    ],
  ] as const)('keeps a task with %s, which says what it waits for', ([, spec, reason]) => {
    const { one } = setup(spec);
    one.cut('node2');
    one.settle();
    expect(one.task('shop-web-1')).toMatchObject({
      nodeId: 'node2',
      desired: 'running',
      status: {
        error: {
          code: 'CLUSTER_NODE_DOWN',
          message: `shop-web-1 waits for node node2, which is down: ${reason}`,
        },
      },
    });
    const of = { projectName: 'shop', serviceName: 'web', nowMs: 0 };
    expect(explainService(one.view, of)[0]).toBe(
      `shop-web-1 waits for node node2, which is down: ${reason}; ` +
        'start the node again; or, to give it up, for good: flotilla node demote node2 && flotilla node rm --force node2',
    );
    one.comeBack('node2');
    one.settle();
    expect(one.task('shop-web-1')?.status.error).toBeNull();
    expect(running(one)).toEqual(['shop-web-1 on node2']);
  });

  test('tasks with a shared volume move, too', () => {
    const { one } = setup(volume, { type: 'nfs', o: 'addr=10.0.0.9', device: ':/data' });
    one.cut('node2');
    one.settle();
    expect(running(one)).toEqual(['shop-web-1 on node1']);
  });

  test('`down` does not wait for it; it removes the rest when it returns', () => {
    const { one, second } = setup();
    one.cut('node2');
    const options = { services: [], stopGraceMs: null, removeVolumes: true, removeOrphans: true };
    one.decide((view) => decideDown(view, { projectName: 'shop', ...options, fileServices: null }));
    one.settle();
    expect(allOf(one.view, 'network')).toEqual([]);
    one.comeBack('node2');
    one.settle();
    expect(states(second)).toEqual([]);
    for (const kind of ['task', 'service', 'project'] as const)
      expect(allOf(one.view, kind)).toEqual([]);
  });
});

describe('draining a node', () => {
  const checked: Partial<Service> = { healthcheck: { test: ['CMD', 'true'] } };

  test('removes a container once its replacement on another node is ready', () => {
    const { one, second } = setup(checked, {}, { health: 'healthy' });
    one.behaviours['web'] = { health: 'starting' };
    setAvailability(one, 'node2', 'drain');
    one.settle();
    expect(running(one)).toEqual(['shop-web-1 on node2', 'shop-web-1-next on node1']);
    one.behaviours['web'] = { health: 'healthy' };
    one.settle();
    expect(running(one)).toEqual(['shop-web-1 on node1']);
    expect(states(second)).toEqual([]);
  });

  test("removes a container first if it can't run twice, once its image is on another node", () => {
    const { one, second } = setup();
    setAvailability(one, 'node2', 'drain');
    one.settle();
    expect(running(one)).toEqual(['shop-web-1 on node1']);
    expect(states(second)).toEqual([]);
  });

  test('keeps tasks that have data there, and those that no other node can run', () => {
    const { one } = setup(volume);
    setAvailability(one, 'node2', 'drain');
    one.settle();
    expect(running(one)).toEqual(['shop-web-1 on node2']);
    const { one: other } = setup();
    setAvailability(other, 'node1', 'drain');
    setAvailability(other, 'node2', 'drain');
    other.settle();
    expect(running(other)).toEqual(['shop-web-1 on node2']);
    expect(allOf(other.view, 'task').map((task) => task.status.error?.message ?? '')).toEqual([
      '',
      'shop-web-1: no suitable node (2 nodes not available for new tasks)',
    ]);
  });

  test('is not recorded as an update of the service', () => {
    const { one } = setup(checked, {}, { health: 'healthy' });
    setAvailability(one, 'node2', 'drain');
    one.settle();
    expect(allOf(one.view, 'service').map((service) => service.update)).toEqual([undefined]);
  });
});

test('a cluster with one node keeps its tasks', () => {
  const one = new World();
  one.up(deployment({ web: service() }));
  one.settle();
  one.cut('node1');
  one.comeBack('node1');
  one.settle();
  expect(running(one)).toEqual(['shop-web-1 on node1']);
  expect(one.log).toEqual(['shop-web-1 created', 'shop-web-1 started']);
});
