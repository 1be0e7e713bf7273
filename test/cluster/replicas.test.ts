import { describe, expect, test } from 'vitest';
import { runAtOnce } from '../../src/base/pacer.ts';
import { limits } from '../../src/base/limits.ts';
import { decideScale } from '../../src/cluster/decide/commands.ts';
import { decideStack } from '../../src/cluster/decide/stack.ts';
import { lowerNetwork } from '../../src/cluster/lower/network.ts';
import { emptyView, allOf } from '../../src/cluster/state/view.ts';
import { assignmentOf } from './assignment-of.ts';
import type { Service } from '../../src/model/project.ts';
import { createBalancer } from '../../src/net/balanced-elements.ts';
import { buildBalanced } from '../../src/net/element-rules.ts';
import { checkState } from '../../src/net/checked-state.ts';
import { countingMakers, deployment, node, service, World } from './world.ts';

const fixed = { target: 80, published: '8080' };
const twice = [fixed, { target: 81, published: '8080' }];
const half = limits.portTargetsMax / 2;

function refused(fields: Partial<Service>, scale?: number): string[] {
  const { diagnostics, changes, isRefused } = decideStack(
    emptyView(),
    deployment(
      { web: service(fields) },
      scale === undefined ? {} : { options: { scale: { web: scale } } },
    ),
    countingMakers(),
  );
  expect(changes.length > 0).toBe(!isRefused);
  return diagnostics
    .filter((one) => one.severity === 'error')
    .map((one) => `${one.code} ${one.path ?? ''}`);
}

describe('more containers than a published port can have targets', () => {
  test.for<[name: string, fields: Partial<Service>, scale: number | undefined, at: string[]]>([
    ['as many as a service may have', { ports: [fixed] }, limits.replicasMax, []],
    [
      'two targets of each container count twice',
      { ports: twice },
      half + 1,
      ['CLUSTER_SCALE_REFUSED services.web.ports[1]'],
    ],
    [
      'by the file',
      { ports: twice, deploy: { replicas: half + 1, resources: {}, placement: {} } },
      undefined,
      ['CLUSTER_SCALE_REFUSED services.web.ports[1]'],
    ],
    [
      'by `scale`',
      { ports: twice, scale: half + 1 },
      undefined,
      ['CLUSTER_SCALE_REFUSED services.web.ports[1]'],
    ],
    ['the maximum number of targets', { ports: twice }, half, []],
    [
      "in the host's network, ports have no targets",
      { ports: twice, network_mode: 'host' },
      half + 1,
      [],
    ],
    [
      'two addresses of a port count as two ports',
      {
        ports: [
          { ...fixed, host_ip: '127.0.0.1' },
          { ...fixed, host_ip: '127.0.0.2' },
        ],
      },
      half + 1,
      [],
    ],
  ])('%s', ([, fields, scale, at]) => {
    expect(refused(fields, scale)).toEqual(at);
  });

  test('are also rejected by `scale`, and nothing changes', () => {
    const world = new World();
    world.up(deployment({ web: service({ ports: twice }) }));
    expect(() => decideScale(world.view, { projectName: 'shop', replicas: { web: half + 1 } })).toThrow(
      /at most 8192/,
    );
    expect(decideScale(world.view, { projectName: 'shop', replicas: { web: half } })).toHaveLength(1);
  });

  test('all targets of a published port get connections', () => {
    const world = new World();
    world.up(deployment({ web: service({ ports: [fixed] }) }, { options: { scale: { web: 240 } } }));
    const state = checkState(
      lowerNetwork(assignmentOf(world.view, node.nodeId), () => ({
        isRunning: true,
        isHealthy: true,
        hasEnded: false,
        isWaiting: false,
      })),
    );
    const led = runAtOnce(createBalancer()(buildBalanced(state), new Map()))
      .flat()
      .filter(([, one]) => one.set === 'port4')
      .map(([, one]) => one.data?.toString('hex'));
    expect(new Set(led).size).toBe(240);
    expect(allOf(world.view, 'task')).toHaveLength(240);
  });
});

describe('invalid numbers of replicas', () => {
  test.for([[-1], [1.5], [Number.NaN], [1e9], [limits.replicasMax + 1]])(
    '%d is rejected before anything is created',
    ([replicas]) => {
      expect(refused({}, replicas)).toEqual(['CLUSTER_SCALE_REFUSED services.web.scale']);
      expect(refused({ deploy: { replicas: replicas ?? 0, resources: {}, placement: {} } })).toEqual([
        'CLUSTER_SCALE_REFUSED services.web.deploy.replicas',
      ]);
    },
  );

  test('zero replicas are valid', () => {
    expect(refused({}, 0)).toEqual([]);
  });
});

test('a container accepts its last connections before it stops, if others of its service remain', () => {
  const world = new World();
  world.up(deployment({ web: service({ scale: 3 }) }));
  world.settle();
  const drainingAt = (replicas: number): string[] => {
    world.decide((view) => decideScale(view, { projectName: 'shop', replicas: { web: replicas } }));
    const leaving = allOf(world.view, 'task').filter((one) => one.desired === 'removed');
    const names = leaving.filter((one) => one.isDraining).map((one) => one.containerName);
    world.settle();
    return names;
  };
  expect(drainingAt(2)).toEqual(['shop-web-3']);
  expect(drainingAt(0)).toEqual([]);
});
