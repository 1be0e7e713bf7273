import { describe, expect, test } from 'vitest';
import type { Queries } from '../../src/manager/queries.ts';
import type { TaskObject } from '../../src/model/task-object.ts';
import { lowerContainer } from '../../src/cluster/lower/container.ts';
import { assignmentOf } from '../cluster/assignment-of.ts';
import { projectLogs } from '../../src/actions/logs/project-logs.ts';
import { deployment, node, service, World } from '../cluster/world.ts';
import { fakeEngine, type FakeEngine } from '../fakes/fake-engine.ts';
import { fakeNode } from '../fakes/fake-node.ts';

type Setup = {
  readonly engine: FakeEngine;
  readonly id: string;
  /** The number of readers of its log. */
  readonly readers: () => number;
  readonly at: (ms: number) => void;
  readonly create: () => Promise<void>;
  readonly follow: (tail: number | null) => AsyncGenerator<string>;
  /** The names of the containers in its events. */
  readonly names: string[];
  readonly alter: (fields: Partial<TaskObject>) => void;
  readonly turn: () => Promise<void>;
  readonly stop: () => void;
  /** The agent's report about the task arrives. */
  readonly report: (status: Partial<TaskObject['status']>) => void;
};

/** One container of one service in a fake engine, and the stream of its project's output. */
function setup(isReported: boolean = false): Setup {
  const world = new World();
  world.up(deployment({ web: service() }));
  const [assigned] = assignmentOf(world.view, node.nodeId).tasks;
  if (assigned?.spec === undefined || assigned.spec === null) throw new Error('no task');
  const spec = lowerContainer(assigned, assigned.spec, {
    networkPath: null,
    containerIdOf: () => null,
    volumeName: () => null,
    filesPath: () => '',
    nodeHostname: node.hostname,
  });
  let task: TaskObject = { ...assigned.task, status: { ...assigned.task.status, state: 'running' } };
  let nowMs = 1000;
  const clock = {
    nowMs: () => nowMs,
    sleep: async () => undefined,
    // Nobody waits for a report that will not arrive.
    after: (ms: number, fn: () => void) => {
      if (!isReported || ms <= 2000) setImmediate(fn);
      return () => undefined;
    },
  };
  const listeners = new Set<() => void>();
  const engine = fakeEngine({ clock });
  engine.addImage('busybox');
  // NOTE: only this part of the state is used.
  const queries = {
    tasksWithGuests: () => [task],
    get: () => task,
    onCommit: (listener: () => void) => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  } as unknown as Queries;
  const over = new AbortController();
  let readers = 0;
  const names: string[] = [];
  const logs: FakeEngine['containers']['logs'] = async function* (id, options) {
    readers += 1;
    try {
      yield* engine.containers.logs(id, options);
    } finally {
      readers -= 1;
    }
  };
  return {
    engine,
    id: task.containerId,
    readers: () => readers,
    at: (ms) => void (nowMs = ms),
    create: async () => void (await engine.containers.create(task.containerId, spec)),
    async *follow(tailLines) {
      const counting = { ...engine, containers: { ...engine.containers, logs } };
      const own = fakeNode({ engine: counting, queries, clock: { after: () => () => undefined } });
      for await (const event of projectLogs({
        engine,
        node: () => own.node,
        isInCluster: false,
        queries,
        clock,
        projectName: 'shop',
        services: [],
        index: null,
        log: { follow: true, tailLines, sinceMs: null, untilMs: null },
        isAttached: false,
        signal: over.signal,
      })) {
        if ('container' in event) names.push(event.container);
        yield event.kind === 'line'
          ? event.text
          : event.kind === 'exited' && event.isRestarting
            ? 'exited, restarting'
            : event.kind;
      }
    },
    names,
    alter: (fields) => void (task = { ...task, ...fields }),
    turn: () => new Promise((resolve) => setImmediate(resolve)),
    stop: () => over.abort(),
    report: (status) => {
      task = { ...task, status: { ...task.status, ...status } };
      for (const listener of [...listeners]) listener();
    },
  };
}

async function take(lines: AsyncGenerator<string>, count: number): Promise<string[]> {
  const taken: string[] = [];
  while (taken.length < count) {
    const next = await lines.next();
    if (next.done === true) break;
    taken.push(next.value);
  }
  return taken;
}

describe("following a project's logs", () => {
  test('an exit is reported even if the engine tells of it before the start', async () => {
    const { engine, id, create, follow, turn, stop } = setup();
    engine.containers.onEvent((event) => {
      if (event.kind === 'started') engine.exit(id, 4);
    });
    const lines = follow(null);
    expect(await take(lines, 1)).toEqual(['containers']);
    const end = take(lines, 1);
    await turn();
    await create();
    await engine.containers.start(id);
    expect(await end).toEqual(['exited']);
    stop();
  });

  test.for<[Partial<TaskObject['status']>, string]>([
    [{ state: 'restarting', finishedMs: 2000 }, 'exited, restarting'],
    [{ state: 'starting', finishedMs: 2000 }, 'exited, restarting'],
    [{ state: 'starting', finishedMs: 2000, restartCountDone: -1 }, 'exited'],
    [{ state: 'running', startedMs: 2001, finishedMs: null }, 'exited, restarting'],
    [{ state: 'exited', finishedMs: 2000 }, 'exited'],
  ])(
    'an exit is reported with its consequences, even if it is noticed before the agent reports it: %j',
    async ([status, told]) => {
      const { engine, id, at, create, follow, turn, stop, report } = setup(true);
      await create();
      await engine.containers.start(id);
      const lines = follow(null);
      expect(await take(lines, 1)).toEqual(['containers']);
      at(2000);
      engine.exit(id, 3);
      const end = take(lines, 1);
      await turn();
      report({ state: 'running' });
      await turn();
      report(status);
      expect(await end).toEqual([told]);
      stop();
    },
  );

  test('does not miss a run that starts while the previous one is still being read', async () => {
    const { engine, id, create, follow, turn, stop } = setup();
    await create();
    await engine.containers.start(id);
    // Enough lines to fill the queue, between the first and the last event.
    for (let line = 0; line < 999; line += 1) engine.writeLog(id, 'stdout', `first ${line}`);
    const lines = follow(null);
    expect(await take(lines, 1)).toEqual(['containers']);
    await turn();
    engine.exit(id, 1);
    await turn();
    engine.writeLog(id, 'stdout', 'between');
    await engine.containers.start(id);
    engine.writeLog(id, 'stdout', 'second');
    await turn();
    const taken = await take(lines, 1002);
    expect(taken.filter((line) => line.startsWith('first')).length).toBe(999);
    expect(taken.filter((line) => !line.startsWith('first') && line !== 'exited')).toEqual([
      'between',
      'second',
    ]);
    stop();
  });

  test('reports an exit after the last output of its run, even if that was stored later, and before the next run', async () => {
    const { engine, id, at, create, follow, turn, stop, report } = setup();
    await create();
    await engine.containers.start(id);
    const lines = follow(null);
    expect(await take(lines, 1)).toEqual(['containers']);
    await turn();
    at(2000);
    engine.exit(id, 0);
    report({ state: 'restarting', finishedMs: 2000 });
    at(2004);
    engine.writeLog(id, 'stdout', 'last');
    at(2005);
    await engine.containers.start(id);
    engine.writeLog(id, 'stdout', 'new');
    await turn();
    expect(await take(lines, 3)).toEqual(['last', 'exited, restarting', 'new']);
    stop();
  });

  test('includes output from before the start was reported', async () => {
    const { engine, id, at, create, follow, turn, stop } = setup();
    const lines = follow(0);
    expect(await take(lines, 1)).toEqual(['containers']);
    await create();
    at(1005);
    engine.writeLog(id, 'stdout', 'early');
    at(1006);
    await engine.containers.start(id);
    await turn();
    engine.writeLog(id, 'stdout', 'late');
    expect(await take(lines, 2)).toEqual(['early', 'late']);
    stop();
  });

  test('shows a container that replaced another one with its present name', async () => {
    const { engine, id, create, follow, stop, names, alter } = setup();
    alter({ containerName: 'shop-web-1-next' });
    await create();
    await engine.containers.start(id);
    engine.writeLog(id, 'stdout', 'before');
    const lines = follow(null);
    expect(await take(lines, 2)).toEqual(['containers', 'before']);
    alter({ containerName: 'shop-web-1' });
    engine.writeLog(id, 'stdout', 'after');
    expect(await take(lines, 1)).toEqual(['after']);
    expect(names).toEqual(['shop-web-1-next', 'shop-web-1']);
    stop();
  });

  test('reports a container that runs beside the one it replaces under their name', async () => {
    const { engine, id, create, follow, stop, names, alter } = setup();
    alter({ containerId: 'old' });
    const lines = follow(0);
    expect(await take(lines, 1)).toEqual(['containers']);
    const recreated = take(lines, 1);
    const from = { specHash: '', forceCount: 0 };
    const rollout = { isSideBySide: true, readyMs: null, from };
    alter({ containerId: id, containerName: 'shop-web-1-next', rollout });
    await create();
    await engine.containers.start(id);
    expect(await recreated).toEqual(['recreated']);
    expect(names).toEqual(['shop-web-1']);
    stop();
  });

  test('closes all readers if the client disconnects', async () => {
    const { engine, id, create, follow, turn, readers } = setup();
    await create();
    await engine.containers.start(id);
    for (const text of ['one', 'two', 'three']) engine.writeLog(id, 'stdout', text);
    const lines = follow(null);
    expect(await take(lines, 2)).toEqual(['containers', 'one']);
    expect(readers()).toBe(1);
    await lines.return(undefined);
    await turn();
    expect(readers()).toBe(0);
  });

  test('with --tail 0 omits old output after a restart', async () => {
    const { engine, id, at, create, follow, turn, stop } = setup();
    await create();
    await engine.containers.start(id);
    engine.writeLog(id, 'stdout', 'old');
    engine.exit(id, 0);
    at(2000);
    const lines = follow(0);
    expect(await take(lines, 1)).toEqual(['containers']);
    await turn();
    at(3000);
    await engine.containers.start(id);
    engine.writeLog(id, 'stdout', 'new');
    expect(await take(lines, 1)).toEqual(['new']);
    stop();
  });
});
