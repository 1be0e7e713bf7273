import { describe, expect, test } from 'vitest';
import { decideDown, decideRestart } from '../../src/cluster/decide/commands.ts';
import { decideRemoveNode } from '../../src/cluster/decide/nodes.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { judgeGoal, leftOnLostNodes, obstaclesOf } from '../../src/cluster/decide/goals.ts';
import { failureOf } from '../../src/cluster/decide/task-goal.ts';
import type { Goal } from '../../src/model/progress.ts';
import type { Service } from '../../src/model/project.ts';
import { dependsOn, deployment, service, World } from '../cluster/world.ts';

// Commands while a node is down that has a container with data, and one of a global service.

const withData = (constraints: readonly string[] = []): Service =>
  service({
    volumes: [{ type: 'volume', source: 'data', target: '/data' }],
    deploy: { resources: {}, placement: { constraints } },
  });
const agent = service({ deploy: { mode: 'global', resources: {}, placement: {} } });
const files = {
  bound: deployment({ db: withData(['node.hostname==node2']), agent }),
  free: deployment({ db: withData(), agent }),
  updated: deployment({ db: withData(), agent: { ...agent, image: 'agent:2' } }),
};

/** `db` and its data are on node2, which is down. */
function cutOff(behaviours: World['behaviours'] = {}): World {
  const world = new World();
  Object.assign(world.behaviours, behaviours);
  for (const id of ['node2', 'node3']) world.join(id);
  world.up(files.bound);
  world.settle();
  world.cut('node2');
  world.settle();
  return world;
}

function verdict(world: World, goal: Goal): string {
  const found = judgeGoal(world.view, { projectName: 'shop', services: ['agent', 'db'], goal });
  return found.kind === 'failed' ? found.failures.map((one) => one.error.message).join() : found.kind;
}

const running = (world: World): string[] =>
  allOf(world.view, 'task')
    .filter((task) => task.desired === 'running' && task.status.state === 'running')
    .map((task) => `${task.containerName} on ${task.nodeId ?? 'none'}`)
    .sort();

const volumes = (world: World): string[] =>
  allOf(world.view, 'volume')
    .map((one) => `${one.name} ${one.desired} on ${one.nodeId ?? 'none'}`)
    .sort();

const down = (world: World, removeVolumes: boolean): void => {
  world.decide((view) =>
    decideDown(view, {
      projectName: 'shop',
      services: [],
      removeVolumes,
      removeOrphans: false,
      stopGraceMs: null,
      fileServices: null,
    }),
  );
  world.settle();
};

describe('a container with data on the lost node', () => {
  const reason =
    'shop-db-1 waits for node node2, which is down: the data of its volume shop_data is there';

  test.for(['started', 'healthy'] as const)('is not %s after another `up`', (goal) => {
    const world = cutOff();
    world.up(files.bound);
    world.settle();
    expect(verdict(world, goal)).toBe(reason);
    world.comeBack('node2');
    world.settle();
    expect(verdict(world, goal)).toBe('reached');
  });

  test('is not restarted, which `restart` says', () => {
    const world = cutOff();
    world.decide((view) =>
      decideRestart(view, {
        projectName: 'shop',
        services: [],
        stopGraceMs: null,
        withDependents: true,
      }),
    );
    world.settle();
    expect(verdict(world, 'restarted')).toBe(reason);
  });
});

describe('a service that depends on it', () => {
  const deploy = (condition: 'service_started' | 'service_healthy'): World => {
    const world = cutOff({ db: { health: 'healthy' } });
    const web = service({
      image: 'web',
      network_mode: 'none',
      depends_on: dependsOn({ db: condition }),
    });
    world.up(deployment({ db: withData(['node.hostname==node2']), agent, web }));
    world.settle();
    return world;
  };

  test('does not start, because nobody knows whether the lost container is healthy', () => {
    const world = deploy('service_healthy');
    expect(world.task('shop-web-1')).toMatchObject({
      desired: 'prepared',
      status: {
        error: {
          code: 'CLUSTER_DEPENDENCY_FAILED',
          message: expect.stringContaining('shop-db-1 waits for node node2, which is down'),
        },
      },
    });
  });

  test('does not start when the node is back, unless the container is still healthy', () => {
    const world = deploy('service_healthy');
    world.behaviours['db'] = { health: 'unhealthy' };
    world.comeBack('node2');
    expect(world.task('shop-web-1')?.desired).toBe('prepared');
    world.settle();
    expect(world.task('shop-web-1')).toMatchObject({
      desired: 'prepared',
      status: { error: { message: expect.stringContaining('shop-db-1 is unhealthy') } },
    });
    world.behaviours['db'] = { health: 'healthy' };
    world.settle();
    expect(world.task('shop-web-1')?.status).toMatchObject({ state: 'running', error: null });
  });

  test('starts if the other one only had to start', () => {
    expect(deploy('service_started').task('shop-web-1')).toMatchObject({
      desired: 'running',
      status: { state: 'running' },
    });
  });
});

describe('`up` with other services', () => {
  const scope = { projectName: 'shop', services: ['db', 'web'], goal: 'healthy' } as const;

  test.for([
    [{ health: 'unhealthy' }, ['waits for node node2', 'shop-web-1 is unhealthy']],
    [{ health: 'healthy' }, ['waits for node node2']],
  ] as const)('also says how they ended: %o', ([behaviour, messages]) => {
    const world = cutOff();
    world.behaviours['web'] = { health: 'starting' };
    const web = service({ image: 'web', network_mode: 'none', healthcheck: { test: ['CMD', 'true'] } });
    world.up(deployment({ db: withData(['node.hostname==node2']), web }));
    world.settle();
    expect(judgeGoal(world.view, scope).kind).toBe('open');
    expect(obstaclesOf(world.view, scope)).toEqual([
      expect.stringContaining('shop-db-1 waits for node node2'),
      'container shop-web-1 has not passed its health check yet',
    ]);
    world.behaviours['web'] = behaviour;
    world.settle();
    const verdict = judgeGoal(world.view, scope);
    expect(verdict.kind === 'failed' && verdict.failures.map((one) => one.error.message)).toEqual(
      messages.map((text) => expect.stringContaining(text)),
    );
  });
});

describe('a global service', () => {
  test('keeps its container there, which no command waits for', () => {
    const world = cutOff();
    const task = world.task('shop-agent-2') ?? expect.unreachable();
    expect(task).toMatchObject({ nodeId: 'node2', desired: 'running' });
    expect(failureOf(world.view, task, 'healthy')).toBeNull();
  });

  test('is updated on the other nodes, and on the lost one when it is back', () => {
    const world = cutOff();
    world.up(files.updated);
    world.settle(2000);
    const scope = { projectName: 'shop', services: ['agent'], goal: 'healthy' } as const;
    expect(judgeGoal(world.view, scope)).toEqual({ kind: 'reached' });
    expect(running(world).filter((one) => one.includes('agent'))).toEqual([
      'shop-agent-1 on node1',
      'shop-agent-3 on node3',
    ]);
    world.comeBack('node2');
    world.settle(2000);
    expect(running(world)).toContain('shop-agent-2 on node2');
  });
});

describe('`down`', () => {
  test.for([
    [false, '2 containers'],
    [true, '2 containers and 1 volume'],
  ] as const)('does not wait for the lost node (with -v: %s)', ([removeVolumes, left]) => {
    const world = cutOff();
    down(world, removeVolumes);
    expect(verdict(world, 'removed')).toBe('reached');
    expect(leftOnLostNodes(world.view, 'shop')).toEqual([
      `node node2 is down; when it is back, it removes ${left} of shop`,
    ]);
    world.comeBack('node2');
    world.settle();
    expect(leftOnLostNodes(world.view, 'shop')).toEqual([]);
    expect(allOf(world.view, 'task')).toEqual([]);
    expect(volumes(world)).toEqual(removeVolumes ? [] : ['shop_data present on node2']);
  });

  test('-v gives the next `up` a new volume on another node, and the old one is still removed', () => {
    const world = cutOff();
    down(world, true);
    world.up(files.free);
    world.settle();
    expect(verdict(world, 'healthy')).toBe('reached');
    const [node] = running(world).flatMap((one) => /^shop-db-1 on (.*)/.exec(one)?.[1] ?? []);
    expect(['node1', 'node3']).toContain(node);
    expect(volumes(world)).toEqual([`shop_data present on ${node}`, 'shop_data removed on node2']);
    world.comeBack('node2');
    world.settle();
    expect(volumes(world)).toEqual([`shop_data present on ${node}`]);
  });

  test('-v keeps a new volume away from the lost node until the old one is removed there', () => {
    const world = cutOff();
    down(world, true);
    world.up(files.bound);
    world.settle();
    expect(world.task('shop-db-1')).toMatchObject({ nodeId: null });
    const [old] = allOf(world.view, 'volume').filter((one) => one.desired === 'removed');
    world.comeBack('node2');
    expect(world.task('shop-db-1')).toMatchObject({ nodeId: null });
    world.settle();
    expect(running(world)).toContain('shop-db-1 on node2');
    expect(volumes(world)).toEqual(['shop_data present on node2']);
    expect(allOf(world.view, 'volume')[0]?.id).not.toBe(old?.id);
  });

  test('-v removes the volumes that a global service has on each node, and later that on the lost one', () => {
    const world = new World();
    for (const id of ['node2', 'node3']) world.join(id);
    const volumes: Service['volumes'] = [{ type: 'volume', source: 'data', target: '/data' }];
    world.up(deployment({ agent: { ...agent, volumes } }));
    world.settle();
    const [volume] = allOf(world.view, 'volume');
    const lost = volume?.nodeId === 'node2' ? 'node3' : 'node2';
    world.cut(lost);
    world.settle();
    down(world, true);
    expect(verdict(world, 'removed')).toBe('reached');
    expect(leftOnLostNodes(world.view, 'shop')).toEqual([
      `node ${lost} is down; when it is back, it removes 1 container and 1 volume of shop`,
    ]);
    world.comeBack(lost);
    world.settle();
    expect(allOf(world.view, 'volume')).toEqual([]);
  });

  test('-v does not harm the new volume if the lost node is removed for good', () => {
    const world = cutOff();
    down(world, true);
    world.up(files.free);
    world.settle();
    const before = volumes(world).filter((one) => one.includes('present'));
    world.decide((view) => decideRemoveNode(view, 'node2', { isForced: true, hasLeft: true }));
    expect(volumes(world)).toEqual(before);
  });
});
