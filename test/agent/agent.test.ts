import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { noObjects } from '../../src/agent/held.ts';
import { AppError } from '../../src/base/app-error.ts';
import { decideDown, decideRestart, decideStop } from '../../src/cluster/decide/commands.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { assignmentOf } from '../cluster/assignment-of.ts';
import { deployment, node, service } from '../cluster/world.ts';
import { type LiveNode, startLiveNode } from './live-node.ts';

let one: LiveNode;
beforeEach(async () => {
  one = await startLiveNode();
});
afterEach(async () => await one.close());

const states = (): Record<string, string> =>
  Object.fromEntries(one.engine.containers.list().map(({ name, state }) => [name, state]));
const inRotation = (): number =>
  one.net
    .state()
    ?.endpoints.filter((endpoint) => endpoint.attachments.some((attachment) => attachment.isInRotation))
    .length ?? 0;
const stop = (): unknown =>
  one.world.decide((view) => decideStop(view, { projectName: 'shop', services: [], stopGraceMs: null }));
const published = (port: string) => service({ ports: [{ target: 80, published: port }] });

test("a container's network and names exist before it starts", async () => {
  one.world.up(deployment({ web: service({ scale: 2 }) }));
  await one.settle();
  expect(states()).toEqual({ 'shop-web-1': 'running', 'shop-web-2': 'running' });
  expect(one.engine.calls.filter((call) => call.endsWith('web-1'))).toEqual([
    'create shop-web-1',
    'start shop-web-1',
  ]);
  expect(await one.net.listNamespaces()).toHaveLength(2);
  expect(inRotation()).toBe(2);
});

test('a change of health is reported before this node applies it, because other nodes wait for it', async () => {
  one.world.up(deployment({ web: service({ healthcheck: { test: ['CMD', 'true'] } }) }));
  await one.settle();
  const { apply } = one.net;
  const known: (string | undefined)[] = [];
  Object.assign(one.net, {
    apply: (state: Parameters<typeof apply>[0]) => {
      known.push(allOf(one.world.view, 'task')[0]?.status.health);
      return apply(state);
    },
  });
  one.engine.setHealth(one.engine.containers.list()[0]?.id ?? '', 'healthy');
  await expect.poll(() => known).not.toEqual([]);
  expect(known[0]).toBe('healthy');
});

describe('stopping a container', () => {
  test('removes it from DNS before its process is stopped', async () => {
    one.world.up(deployment({ web: service() }));
    await one.settle();
    const { containers } = one.engine;
    const original = containers.stop;
    let rotationAtStop = -1;
    Object.assign(containers, {
      stop: async (id: string, options: { readonly graceMs?: number }) => {
        await new Promise((resolve) => setImmediate(resolve));
        rotationAtStop = inRotation();
        return await original(id, options);
      },
    });
    stop();
    await one.settle();
    expect([states()['shop-web-1'], rotationAtStop]).toEqual(['exited', 0]);
  });

  test.for(['slow', 'hung'])(
    'waits until the network rules have changed, but continues if that fails: %s',
    async (kind) => {
      one.world.up(deployment({ web: service() }));
      await one.settle();
      const { apply } = one.net;
      const turns = async (): Promise<void> => {
        for (let count = 0; count < 5; count += 1) await new Promise((resolve) => setImmediate(resolve));
      };
      const slow: typeof apply = async (state) => {
        await turns();
        await apply(state);
      };
      const hung = Promise.withResolvers<void>();
      Object.assign(one.net, { apply: kind === 'slow' ? slow : () => hung.promise });
      const rotations: number[] = [];
      const { containers } = one.engine;
      const original = containers.stop;
      Object.assign(containers, {
        stop: (id: string, options: { readonly graceMs?: number }) => {
          rotations.push(inRotation());
          return original(id, options);
        },
      });
      stop();
      await one.settle();
      expect(rotations).toEqual(kind === 'slow' ? [0] : []);
      if (kind === 'slow') return;
      await one.elapse();
      expect(states()['shop-web-1']).toBe('exited');
      hung.resolve();
    },
  );

  test("restores its names if it can't be stopped", async () => {
    one.world.up(deployment({ web: service() }));
    await one.settle();
    one.engine.failNext(
      'stop',
      new AppError({ code: 'ENGINE_RUNTIME_FAILED', message: 'the runtime was busy' }),
    );
    stop();
    await one.settle();
    expect([states()['shop-web-1'], inRotation()]).toEqual(['running', 1]);
  });
});

test('a port conflict only affects one container', async () => {
  one.net.holdPort({ port: 8080, protocol: 'tcp' });
  one.world.up(deployment({ web: published('8080'), api: published('8081'), db: service() }));
  await one.settle();
  expect(states()).toEqual({ 'shop-web-1': 'created', 'shop-api-1': 'running', 'shop-db-1': 'running' });
});

test('a container that needs a newer version of this node is not created without what it needs', async () => {
  // NOTE: a newer manager sends more than the type has.
  const newer = Object.assign({ colour: 'red' }, service());
  one.world.up(deployment({ web: newer, db: service() }));
  await one.settle();
  expect(states()).toEqual({ 'shop-db-1': 'running' });
  expect(allOf(one.world.view, 'task').map(({ status }) => status.error)).toContainEqual({
    code: 'AGENT_OUTDATED',
    message: 'shop-web-1 needs a newer version of Flotilla on its node, for colour',
    hint: 'upgrade the node: see docs/upgrading.md',
  });
});

test("a container that breaks its own network link does not affect others, and can't start without it", async () => {
  one.world.up(deployment({ web: service() }));
  await one.settle();
  const [web] = one.engine.containers.list();
  one.net.failLink(web?.id ?? '');
  one.world.up(deployment({ web: service(), api: service() }));
  await one.settle();
  expect(states()).toEqual({ 'shop-web-1': 'running', 'shop-api-1': 'running' });
  stop();
  await one.settle();
  one.world.up(deployment({ web: service(), api: service() }));
  await one.settle();
  expect(states()).toEqual({ 'shop-web-1': 'exited', 'shop-api-1': 'running' });
});

test('removing an application removes its containers, namespaces and volumes', async () => {
  const volumes = [{ type: 'volume', source: 'data', target: '/data' }] as const;
  one.world.up(deployment({ web: service({ volumes }) }, { project: { volumes: { data: {} } } }));
  await one.settle();
  const down = {
    projectName: 'shop',
    services: [],
    removeVolumes: true,
    removeOrphans: false,
    stopGraceMs: null,
    fileServices: null,
    disabledServices: [],
  };
  one.world.decide((view) => decideDown(view, down));
  await one.settle();
  expect([states(), await one.net.listNamespaces(), await one.engine.volumes.list()]).toEqual([
    {},
    [],
    [],
  ]);
});

test('a task that the manager has forgotten takes its network along when it is gone', async () => {
  one.world.up(deployment({ web: service() }));
  await one.settle();
  const { containers } = one.engine;
  const [original, slow] = [containers.remove, Promise.withResolvers()];
  Object.assign(containers, { remove: (...args) => slow.promise.then(() => original(...args)) });
  const objects = assignmentOf(one.world.view, node.nodeId);
  const tasks = objects.tasks.map((each) => ({ ...each, task: { ...each.task, desired: 'removed' } }));
  await one.send({ ...objects, tasks });
  await one.send(noObjects);
  expect(one.net.state().networks).toHaveLength(1);
  slow.resolve();
  await expect.poll(() => [states(), one.net.state().networks]).toEqual([{}, []]);
});

test('a task that only fetches its image is forgotten if the manager has forgotten it', async () => {
  one.world.up(deployment({ web: service() }));
  const objects = assignmentOf(one.world.view, node.nodeId);
  const tasks = objects.tasks.map((each) => ({ ...each, task: { ...each.task, desired: 'fetched' } }));
  await one.send({ ...objects, tasks });
  expect(one.objects().tasks).toHaveLength(1);
  await one.send(noObjects);
  await expect.poll(() => one.objects()).toMatchObject({ tasks: [], networks: [] });
});

test('a new agent adopts running containers, and removes namespaces without a container', async () => {
  one.world.up(deployment({ web: service() }));
  await one.settle();
  const calls = one.engine.calls.length;
  await one.net.createNamespace('f'.repeat(64));
  await one.restart();
  expect(inRotation()).toBe(1);
  await one.settle();
  expect(one.engine.calls.slice(calls)).toEqual([]);
  expect(await one.net.listNamespaces()).toHaveLength(1);
});

describe('an agent that closes', () => {
  /** Stops never end by themselves. Out: their options. */
  function slowStops(): unknown[] {
    const asked: unknown[] = [];
    Object.assign(one.engine.containers, {
      stop: (_: string, options: unknown) => new Promise(() => asked.push(options)),
    });
    return asked;
  }
  const scope = { projectName: 'shop', services: [], stopGraceMs: null };

  test.for([
    ['a stop', () => stop()],
    ['an update', () => one.world.up(deployment({ web: service({ command: ['new'] }) }))],
    ['a restart', () => one.world.decide((view) => decideRestart(view, scope))],
  ] as const)(
    'leaves %s to the next one, with its deadline and without a second signal',
    async ([, begin]) => {
      let nowMs = 1_000_000;
      Object.assign(one.clock, { nowMs: () => nowMs });
      one.world.up(deployment({ web: service({ stop_grace_period: '10m' }) }));
      await one.settle();
      const asked = slowStops();
      begin();
      await one.settle();
      await expect.poll(() => asked).toMatchObject([{ graceMs: 600_000, isSignalled: false }]);
      nowMs += 60_000;
      await one.restart();
      await expect.poll(() => asked[1]).toMatchObject({ graceMs: 540_000, isSignalled: true });
      expect([states(), inRotation()]).toEqual([{ 'shop-web-1': 'running' }, 0]);
    },
  );
});
