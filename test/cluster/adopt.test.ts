import { describe, expect, test } from 'vitest';
import { decideDown } from '../../src/cluster/decide/commands.ts';
import { patch } from '../../src/cluster/decide/draft.ts';
import { decideHello } from '../../src/cluster/decide/report.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { assignmentOf } from './assignment-of.ts';
import type { HeldObjects } from '../../src/model/assignment.ts';
import type { Deployment } from '../../src/model/deployment.ts';
import { deployment, node, service, World } from './world.ts';

const application = (command: string, name: string = 'shop'): Deployment =>
  deployment(
    {
      web: service({
        command: [command],
        scale: 2,
        restart: 'always',
        volumes: [{ type: 'volume', source: 'data', target: '/data' }],
        secrets: [{ source: 'key' }],
        ports: [{ target: 80, published: name === 'shop' ? '8080' : '8090', protocol: 'tcp' }],
      }),
      job: service({ depends_on: { web: { condition: 'service_started', required: true } } }),
    },
    {
      name,
      project: { volumes: { data: {} }, secrets: { key: { file: './key' } } },
      secretData: { key: 'a2V5' },
    },
  );

/** What a simulated node has, as reported by its agent. */
function heldBy(world: World, bootId: string = world.bootId): HeldObjects {
  return {
    ...assignmentOf(world.view, node.nodeId),
    authority: { clusterId: 'c', incarnation: 1, term: 1, revision: world.view.revision },
    bootId,
  };
}

/** The same node with its containers, and a store that only knows `before`. */
function withStoreOf(before: World, after: World): void {
  const held = heldBy(after);
  after.view = before.view;
  after.decide((view) => decideHello(view, { ...node, bootId: after.bootId }, held, true));
}

function facts(world: World): unknown {
  return allOf(world.view, 'task')
    .map((one) => [one.containerId, one.containerName, one.desired, one.attachments, one.ports])
    .sort();
}

describe('if the store knows less than the node', () => {
  test('an empty store adopts everything that runs, and `up` with the same file changes nothing', () => {
    const world = new World();
    world.up(application('one'));
    world.settle();
    const before = [facts(world), world.show()];
    withStoreOf(new World(), world);
    world.settle();
    expect([facts(world), world.show()]).toEqual(before);
    const { revision } = world.view;
    world.up(application('one'));
    world.settle();
    expect(world.view.revision - revision).toBeLessThanOrEqual(1);
    expect(facts(world)).toEqual(before[0]);
    expect(world.log.filter((line) => line.endsWith('removed'))).toEqual([]);
  });

  test('a store in which a task still waits for a node adopts its container', () => {
    const world = new World();
    const setAvailability = (availability) =>
      world.decide((view) => [patch(allOf(view, 'node')[0], { availability })]);
    setAvailability('drain');
    world.up(application('one'));
    const older = new World();
    older.view = world.view;
    expect(allOf(older.view, 'task').map((one) => one.nodeId)).toEqual([null, null, null]);
    setAvailability('active');
    world.settle();
    const before = facts(world);
    withStoreOf(older, world);
    expect(facts(world)).toEqual(expect.arrayContaining(before));
  });

  test('an older store adopts newer versions and services', () => {
    const world = new World();
    world.up(application('one'));
    world.settle();
    const older = new World();
    older.view = world.view;
    world.up(application('two'));
    world.up(application('one', 'other'));
    world.settle();
    const before = facts(world);
    withStoreOf(older, world);
    world.settle();
    expect(facts(world)).toEqual(before);
    expect(
      allOf(world.view, 'service')
        .map((one) => `${one.projectName} ${one.name} ${String(one.spec.command)}`)
        .sort(),
    ).toEqual(['other job null', 'other web one', 'shop job null', 'shop web two']);
  });

  test('containers that only the older store knows are created again, with free addresses', () => {
    const world = new World();
    world.up(application('one', 'gone'));
    world.settle();
    const older = new World();
    older.view = world.view;
    world.decide(() =>
      allOf(world.view, 'service').map((one) => ({
        kind: 'put',
        object: { ...one, desired: 'removed' },
        ifVersion: null,
      })),
    );
    world.decide(() =>
      [...allOf(world.view, 'network'), ...allOf(world.view, 'project')].map((one) => ({
        kind: 'put',
        object: { ...one, desired: 'removed' },
        ifVersion: null,
      })),
    );
    world.settle();
    expect(allOf(world.view, 'network')).toEqual([]);
    world.up(application('one'));
    world.settle();
    withStoreOf(older, world);
    world.settle();
    const subnets = allOf(world.view, 'network').map((one) => one.subnet);
    expect(new Set(subnets).size).toBe(2);
    expect(allOf(world.view, 'task').filter((one) => one.status.state === 'running')).toHaveLength(6);
  });

  test('after a reboot, containers restart by their policy, and a lost secret is not replaced by an empty one', () => {
    const world = new World();
    world.up(application('one'));
    world.settle();
    const held = heldBy(world);
    const withoutSecrets = {
      ...held,
      tasks: held.tasks.map((one) => ({
        ...one,
        secrets: one.secrets.map((secret) => ({ ...secret, dataBase64: '' })),
      })),
    };
    world.sim.reboot();
    world.view = new World().view;
    world.decide((view) => decideHello(view, { ...node, bootId: 'boot2' }, withoutSecrets, true));
    world.settle();
    expect(world.show()).toBe('job-1 stopped/exited\nweb-1 running/running\nweb-2 running/running');
    expect(allOf(world.view, 'secret')).toEqual([]);
  });

  test('removals that an older store had planned are cancelled', () => {
    const world = new World();
    world.up(application('one'));
    world.settle();
    const older = new World();
    older.view = world.view;
    const down = {
      projectName: 'shop',
      services: [],
      stopGraceMs: null,
      removeVolumes: true,
      removeOrphans: false,
      fileServices: null,
    };
    older.decide((view) => decideDown(view, down));
    const web = (): unknown =>
      allOf(world.view, 'task').flatMap((one) =>
        one.serviceName === 'web' ? [[one.containerId, one.status.state]] : [],
      );
    const before = web();
    withStoreOf(older, world);
    world.settle();
    expect(web()).toEqual(before);
    expect(allOf(world.view, 'volume').map((one) => one.desired)).toEqual(['present']);
  });
});
