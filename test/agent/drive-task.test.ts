import { describe, expect, test } from 'vitest';
import { AppError } from '../../src/base/app-error.ts';
import { silentLog } from '../../src/base/log.ts';
import { TaskDriver } from '../../src/agent/drive-task.ts';
import type { DriverParts } from '../../src/agent/driver-parts.ts';
import { exempting } from '../../src/agent/exemptions.ts';
import { freshMemory, type TaskMemory } from '../../src/agent/step.ts';
import type { AssignedTask } from '../../src/model/assignment.ts';
import type { SecretObject } from '../../src/model/objects.ts';
import type { TaskDesired, TaskObject, TaskStatus } from '../../src/model/task-object.ts';
import { assignmentOf } from '../cluster/assignment-of.ts';
import { deployment, node, service, World } from '../cluster/world.ts';
import { plainSpec } from '../engine/plain-spec.ts';
import { type FakeEngine, fakeEngine } from '../fakes/fake-engine.ts';
import { seededRandom } from '../fakes/seeded-random.ts';

/**
 * A driver over an engine in memory; `fetch` and `prepare` hang until the test ends them; timers fire only when the
 * test calls them.
 */
function driven(engine: FakeEngine = fakeEngine({ clock: { nowMs: () => 1 } })): {
  driver: TaskDriver;
  setDesired: (desired: TaskDesired, more?: Partial<TaskObject>) => void;
  end: (error: Error | null) => void;
  told: TaskStatus[];
  isGone: () => boolean;
  timers: (() => void)[];
  turn: () => Promise<void>;
} {
  const world = new World();
  world.up(deployment({ web: service() }));
  const [assigned] = assignmentOf(world.view, node.nodeId).tasks;
  if (assigned === undefined) throw new Error('no task');
  const told: TaskStatus[] = [];
  const timers: (() => void)[] = [];
  let memory: TaskMemory = freshMemory;
  let gone = false;
  let end: (error: Error | null) => void = () => undefined;
  const image = { id: 'sha256:1', hasVolumes: false, hasHealthcheck: false };
  const untilEnded = (): Promise<typeof image> =>
    new Promise(
      (resolve, reject) => (end = (error) => (error === null ? resolve(image) : reject(error))),
    );
  const resources: DriverParts['resources'] = {
    prepare: untilEnded,
    fetch: untilEnded,
    connect: async () => undefined,
    adjust: async () => true,
    disconnect: async () => undefined,
    release: async () => undefined,
    networkChanged: () => undefined,
    isWarmingUp: () => false,
    withdraw: async (_assigned, stop) => void (await stop()),
  };
  const parts: DriverParts = {
    engine,
    log: silentLog,
    random: seededRandom(1),
    resources,
    clock: {
      nowMs: () => 1,
      monotonicMs: () => 1,
      sleep: () => new Promise(() => undefined),
      after: (_ms, fn) => {
        timers.push(fn);
        return () => undefined;
      },
    },
    traffic: { whenDrained: async () => undefined },
    memory: { task: () => memory, setTask: (_id, next) => void (memory = next) },
    reporter: { report: (_id, status) => void told.push(status) },
    onGone: () => void (gone = true),
  };
  const taskWith = (desired: TaskDesired, more: Partial<TaskObject> = {}): AssignedTask => ({
    ...assigned,
    task: { ...assigned.task, ...more, desired },
  });
  const driver = new TaskDriver(parts, taskWith('prepared'));
  driver.kick();
  return {
    driver,
    setDesired: (desired, more) => driver.setDesired(taskWith(desired, more)),
    end: (error) => end(error),
    told,
    isGone: () => gone,
    timers,
    turn: () => new Promise((resolve) => setImmediate(resolve)),
  };
}

describe('a desired state that changes during an operation', () => {
  test('a removal that interrupts the preparation starts immediately, without a retry delay', async () => {
    const one = driven();
    one.setDesired('removed');
    one.end(new Error('aborted'));
    await one.driver.whenIdle();
    expect(one.isGone()).toBe(true);
    expect(one.timers).toEqual([]);
    expect(one.told.at(-1)?.state).toBe('removed');
  });

  test('a failure under the previous desired state is not reported for the current one', async () => {
    const one = driven();
    one.setDesired('running');
    one.end(new AppError({ code: 'ENGINE_PULL_DENIED', message: 'cut' }));
    await one.turn();
    expect(one.told.at(-1)).toMatchObject({ state: 'preparing', desired: 'running', error: null });
  });

  test('a failure under the current desired state is reported and kept', async () => {
    const one = driven();
    one.end(new AppError({ code: 'ENGINE_PULL_DENIED', message: 'no' }));
    await one.driver.whenIdle();
    expect(one.told.at(-1)).toMatchObject({ state: 'rejected', error: { code: 'ENGINE_PULL_DENIED' } });
  });
});

test('a container that could not be created is tried again, and only a success is reported', async () => {
  const one = driven();
  const error = new AppError({ code: 'ENGINE_REGISTRY_DOWN', message: 'no registry' });
  one.end(error);
  await one.driver.whenIdle();
  for (const attempt of [0, 1]) {
    one.timers[attempt]?.();
    await one.turn();
    expect(one.told.at(-1)).toMatchObject({ state: 'rejected', error: { code: error.code } });
    if (attempt === 0) one.end(error);
    await one.turn();
  }
  expect(one.timers.length).toBe(2);
  one.end(null);
  await one.turn();
  expect(one.told.at(-1)).toMatchObject({ state: 'preparing', error: null });
});

test('a pull that a registry denied is tried again soon after somebody has logged in', async () => {
  const one = driven();
  one.end(new AppError({ code: 'ENGINE_PULL_DENIED', message: 'no' }));
  await one.driver.whenIdle();
  const { assigned } = one.driver;
  one.driver.setDesired({ ...assigned });
  expect(one.timers.length).toBe(1);
  const login: SecretObject = {
    kind: 'secret',
    id: 's',
    name: 's',
    version: 1,
    createdMs: 0,
    updatedMs: 0,
    projectName: null,
    key: 'login:registry.example.com',
    labels: {},
    dataBase64: 'e30=',
    digest: '',
  };
  one.driver.setDesired({ ...assigned, secrets: [login] });
  expect(one.timers.length).toBe(2);
});

test('the image of a container that moves from a drained node is tried again, too, after a delay', async () => {
  const one = driven();
  const error = new AppError({ code: 'ENGINE_REGISTRY_DOWN', message: 'no registry' });
  one.setDesired('fetched');
  one.end(error);
  await one.turn();
  // The container that it replaces may only have become ready now.
  const from = { specHash: 'same', forceCount: 0 };
  one.setDesired('fetched', { rollout: { isSideBySide: false, readyMs: null, from } });
  for (const attempts of [1, 2]) {
    one.end(error);
    await one.driver.whenIdle();
    expect(one.timers.length).toBe(attempts);
    one.timers.at(-1)?.();
  }
  one.end(null);
  await one.driver.whenIdle();
  expect(one.told.at(-1)).toMatchObject({ state: 'fetched', error: null });
});

test('nothing begins after the agent has closed, even if an attempt fails only then', async () => {
  const one = driven();
  one.driver.close();
  one.end(new Error('no registry'));
  await one.driver.whenIdle();
  const reports = one.told.length;
  for (const fire of one.timers) fire();
  await one.turn();
  one.end(null);
  await one.driver.whenIdle();
  expect(one.told.length).toBe(reports);
});

test('a full disk is reported as such, with the consequences for the container', async () => {
  const one = driven();
  one.end(Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC' }));
  await one.driver.whenIdle();
  expect(one.told.at(-1)?.error).toMatchObject({
    code: 'OS_DISK_FULL',
    message: 'shop-web-1: the disk is full (prepare)',
    hint: expect.stringContaining('flotilla compose -p shop down'),
  });
});

test('a partially removed container is only forgotten once it is removed completely', async () => {
  let left = 2;
  const engine = fakeEngine({ clock: { nowMs: () => 1 } });
  // The engine hides a container while it is being removed.
  const remove = async (): Promise<void> => {
    left -= 1;
    if (left > 0) throw new Error('EPERM: operation not permitted, rmdir');
  };
  const one = driven({ ...engine, containers: { ...engine.containers, get: () => null, remove } });
  one.setDesired('removed');
  one.end(new Error('aborted'));
  await one.driver.whenIdle();
  expect([one.isGone(), one.timers.length]).toEqual([false, 1]);
  expect(one.told.at(-1)).toMatchObject({ desired: 'removed', error: { code: 'AGENT_STEP_FAILED' } });
  one.timers[0]?.();
  await one.driver.whenIdle();
  expect([one.isGone(), left]).toEqual([true, 0]);
});

describe('a failed start by the restart policy', () => {
  /**
   * A container with a restart policy; `end` lets its process exit, `wait` runs its timer and returns the
   * delay.
   */
  async function running(
    restart: string,
    more: object = {},
  ): Promise<{
    driver: TaskDriver;
    engine: FakeEngine;
    told: TaskStatus[];
    end: () => Promise<void>;
    wait: () => Promise<number>;
    isWaiting: () => boolean;
    memory: () => TaskMemory;
    setDesired: (desired: TaskDesired) => Promise<void>;
    setRestart: (policy: string) => Promise<void>;
  }> {
    const world = new World();
    world.up(deployment({ web: service({ restart, ...more }) }));
    const [assigned] = assignmentOf(world.view, node.nodeId).tasks;
    if (assigned === undefined) throw new Error('no task');
    const engine = fakeEngine({ clock: { nowMs: () => 1000 } });
    engine.addImage('busybox');
    await engine.containers.create(
      assigned.task.containerId,
      plainSpec({ name: assigned.task.containerName }),
    );
    const told: TaskStatus[] = [];
    const timers: { readonly ms: number; readonly fn: () => void; isDue: boolean }[] = [];
    let memory: TaskMemory = freshMemory;
    const driver = new TaskDriver(
      {
        engine,
        log: silentLog,
        clock: {
          nowMs: () => 1000,
          monotonicMs: () => 1,
          sleep: () => new Promise(() => undefined),
          after: (ms, fn) => {
            const timer = { ms, fn, isDue: true };
            timers.push(timer);
            return () => (timer.isDue = false);
          },
        },
        traffic: { whenDrained: async () => undefined },
        memory: { task: () => memory, setTask: (_id, next) => void (memory = next) },
        reporter: { report: (_id, status) => void told.push(status) },
        random: { ...seededRandom(1), float: () => 0 },
        onGone: () => undefined,
        resources: {
          prepare: async () => null,
          fetch: async () => null,
          release: async () => undefined,
          networkChanged: () => undefined,
          isWarmingUp: () => false,
          connect: async () => undefined,
          adjust: async () => true,
          withdraw: async (_assigned, stop) => void (await stop()),
        },
      },
      { ...assigned, task: { ...assigned.task, desired: 'running' } },
    );
    driver.kick();
    await driver.whenIdle();
    const due = (): (typeof timers)[number] | undefined => timers.find((one) => one.isDue);
    return {
      driver,
      engine,
      told,
      memory: () => memory,
      isWaiting: () => due() !== undefined,
      end: async () => {
        engine.exit(assigned.task.containerId, 1);
        driver.kick();
        await driver.whenIdle();
      },
      wait: async () => {
        const timer = due();
        if (timer === undefined) throw new Error('nothing is waited for');
        timer.isDue = false;
        timer.fn();
        await driver.whenIdle();
        return timer.ms;
      },
      setDesired: async (desired) => {
        driver.setDesired({ ...assigned, task: { ...assigned.task, desired } });
        await driver.whenIdle();
      },
      setRestart: async (policy) => {
        const spec = service({ restart: policy });
        driver.setDesired({ ...assigned, spec, task: { ...assigned.task, desired: 'running' } });
        await driver.whenIdle();
      },
    };
  }
  const transient = new AppError({ code: 'ENGINE_RUNTIME_FAILED', message: 'the runtime was busy' });

  test('is retried after twice the delay, and the error is reported in the meantime', async () => {
    const one = await running('always');
    await one.end();
    one.engine.failNext('start', transient);
    expect(await one.wait()).toBe(100);
    expect(one.told.at(-1)).toMatchObject({
      state: 'restarting',
      error: { code: 'ENGINE_RUNTIME_FAILED' },
    });
    expect(await one.wait()).toBe(200);
    expect(one.told.at(-1)).toMatchObject({ state: 'running', error: null, restarts: 2 });
  });

  test.for([
    ['unless-stopped', 'OS_DISK_FULL', true],
    ['no', 'OS_DISK_FULL', false],
    ['unless-stopped', 'ENGINE_RUNTIME_FAILED', false],
  ] as const)('by a command, with the policy %s and %s, is retried: %s', async ([policy, code, is]) => {
    const one = await running(policy);
    const { assigned } = one.driver;
    const error = new AppError({ code, message: 'no start' });
    one.engine.failNext('start', error);
    one.driver.setDesired({ ...assigned, task: { ...assigned.task, restartCount: 1 } });
    await one.driver.whenIdle();
    expect(one.isWaiting()).toBe(is);
    if (!is) return;
    one.engine.failNext('start', error);
    await one.wait();
    await one.wait();
    expect(one.told.at(-1)).toMatchObject({ state: 'running', error: null });
  });

  test('still reports its failed run when it runs again', async () => {
    const one = await running('always');
    await one.end();
    await one.wait();
    expect(one.told.at(-1)).toMatchObject({ state: 'running', lastFailure: { exitCode: 1 } });
  });

  test('reports that a run was unhealthy, but not for the crash that follows', async () => {
    const deploy = { placement: {}, resources: {}, restart_policy: { condition: 'any' } };
    const one = await running('always', { deploy });
    one.engine.setHealth(one.engine.containers.list()[0].id, 'unhealthy');
    one.driver.kick();
    await one.driver.whenIdle();
    await one.wait();
    expect(one.told.at(-1)).toMatchObject({ state: 'running', lastFailure: { wasUnhealthy: true } });
    await one.end();
    expect(one.told.at(-1).lastFailure).toEqual({ exitCode: 1, oomKilled: false, finishedMs: 1000 });
  });

  test('is no longer counted after a start by a command', async () => {
    const one = await running('always');
    await one.end();
    await one.wait();
    expect(one.told.at(-1)).toMatchObject({ state: 'running', restarts: 1 });
    await one.setDesired('stopped');
    await one.setDesired('running');
    expect(one.told.at(-1)).toMatchObject({ state: 'running', restarts: 0 });
  });

  test('is retried with increasing delays of up to a minute', async () => {
    const one = await running('always');
    await one.end();
    const waits: number[] = [];
    for (let count = 0; count < 12; count += 1) {
      one.engine.failNext('start', transient);
      waits.push(await one.wait());
    }
    expect(waits).toEqual([
      100, 200, 400, 800, 1600, 3200, 6400, 12_800, 25_600, 51_200, 60_000, 60_000,
    ]);
    await one.wait();
    expect(one.told.at(-1)?.state).toBe('running');
  });

  test('counts as an attempt: after the last one, the container stays down and is reported as failed', async () => {
    const one = await running('on-failure:2');
    await one.end();
    for (const _ of [1, 2]) {
      one.engine.failNext('start', transient);
      await one.wait();
    }
    expect(one.isWaiting()).toBe(false);
    expect(one.told.at(-1)).toMatchObject({
      state: 'rejected',
      error: { code: 'ENGINE_RUNTIME_FAILED' },
    });
    expect(one.memory().hasGivenUp).toBe(true);
  });

  test('does not follow the stop signal of `kill`, however late the store learns of it', async () => {
    const one = await running('always');
    await exempting(one.driver.assigned.task.containerId, 'restart', one.end);
    expect([one.isWaiting(), one.told.at(-1)?.state]).toEqual([false, 'exited']);
    await one.setDesired('stopped');
    await one.setDesired('running');
    await one.end();
    expect(one.isWaiting()).toBe(true);
  });

  test('is cancelled by a stop or a removal', async () => {
    for (const desired of ['stopped', 'removed'] as const) {
      const one = await running('always');
      await one.end();
      one.engine.failNext('start', transient);
      await one.wait();
      await one.setDesired(desired);
      expect(one.isWaiting()).toBe(false);
      expect(one.told.at(-1)).toMatchObject({
        state: desired === 'stopped' ? 'exited' : 'removed',
        error: null,
      });
    }
  });

  test('is cancelled if the restart policy is changed to `no`, and continues with any other', async () => {
    const one = await running('always');
    await one.end();
    await one.setRestart('on-failure');
    expect([one.isWaiting(), one.memory().hasGivenUp]).toEqual([true, false]);
    await one.setRestart('no');
    expect([one.isWaiting(), one.memory().hasGivenUp]).toEqual([false, true]);
    expect(one.told.at(-1)).toMatchObject({ state: 'exited', exitCode: 1 });
  });

  test.for([
    ['always', 'running'],
    ['no', 'rejected'],
  ])(
    'a container with restart: %s whose start fails after a hold ends as %s',
    async ([restart, state]) => {
      const one = await running(restart);
      await one.setDesired('prepared');
      one.engine.failNext('start', transient);
      await one.setDesired('running');
      expect(one.told.at(-1)).toMatchObject({ state: 'rejected' });
      if (one.isWaiting()) await one.wait();
      expect(one.told.at(-1)).toMatchObject({ state });
    },
  );

  test('a failed start that a command requested is reported, and not retried automatically', async () => {
    const one = await running('always');
    await one.setDesired('stopped');
    one.engine.failNext('start', transient);
    await one.setDesired('running');
    expect(one.isWaiting()).toBe(false);
    expect(one.told.at(-1)).toMatchObject({ state: 'rejected' });
  });
});
