import { describe, expect, test } from 'vitest';
import { RoutedPorts } from '../../src/agent/routed-ports.ts';
import { Traffic } from '../../src/agent/traffic.ts';
import { silentLog } from '../../src/base/log.ts';
import { assignmentOf } from '../cluster/assignment-of.ts';
import { readTraffic } from '../../src/ingress/traffic.ts';
import type { AssignedTask } from '../../src/model/assignment.ts';
import type { Service } from '../../src/model/project.ts';
import type { TaskObject } from '../../src/model/task-object.ts';
import type { AgentMessage } from '../../src/wire/session.ts';
import { deployment, node, service, World } from '../cluster/world.ts';
import { ManualClock } from '../fakes/manual-clock.ts';

function routedTask(spec: Partial<Service> = {}, task: Partial<TaskObject> = {}): AssignedTask {
  const world = new World({ daemonVersion: '0.2.0' });
  world.up(
    deployment({ web: service({ 'x-ingress': [{ host: 'a.test', port: 3000, tls: 'off' }], ...spec }) }),
  );
  const assigned = assignmentOf(world.view, node.nodeId).tasks[0]!;
  return { ...assigned, task: { ...assigned.task, id: 't', ...task } };
}

/** HAProxy's answers for workers with these rows, the current one first. */
const answering = (workers: readonly string[]) => async (line: string) =>
  line === 'show proc'
    ? `1 master 0\n# workers\n${workers.map((_, index) => `1${index}   worker   0\n`).join('')}`
    : `# pxname,svname,status,scur,qcur,stot,hrsp_5xx,eresp,econ\n${workers[Number(line[3])]}\n\n`;
const [idle, inFlight, enabled] = [
  'r_1,t,MAINT,0,0,9,1,1,1',
  'r_1,t,MAINT,1,0,9,0,0,0',
  'r_1,t,no check,0,0,9,0,0,0',
];

function stopping(assigned: AssignedTask, nodes: number, workers: string[]) {
  const clock = new ManualClock();
  const state = { isDone: false, isIsolated: false, container: 'running', sent: [] as AgentMessage[] };
  const traffic = new Traffic({
    clock,
    log: silentLog,
    engine: { containers: { get: () => ({ state: state.container }) } } as never,
    session: { send: (message) => void state.sent.push(message) },
    ingress: { whenApplied: async () => undefined, command: answering(workers) },
    objects: () => ({ tasks: [], networks: [], volumes: [], nodes: Array.from({ length: nodes }) }),
    isIsolated: () => state.isIsolated,
  });
  const drained = traffic.whenDrained(assigned).then(() => (state.isDone = true));
  const isDoneAfter = async (ms: number) => {
    await import('../../src/ingress/traffic.ts');
    for (let passed = 0; passed < ms; passed += 100) await clock.advance(100);
    return state.isDone;
  };
  /** The reader is loaded on demand, which takes no time on this clock. */
  const untilDone = () =>
    expect.poll(() => clock.advance(20).then(() => state.isDone), { timeout: 20_000 }).toBe(true);
  return { traffic, clock, state, drained, isDoneAfter, untilDone };
}

describe('a container to which a slow node still sends connections', () => {
  function withdrawing(isDraining: boolean, slowMs: number) {
    const assigned = routedTask({ 'x-ingress': [] }, { isDraining });
    const { traffic, clock, isDoneAfter } = stopping(assigned, 3, []);
    const beganMs = clock.monotonicMs();
    const waited = traffic
      .whenWithdrawn(assigned, (msMax) => clock.sleep(Math.min(msMax, slowMs)))
      .then(() => clock.monotonicMs() - beganMs, String);
    return { traffic, outcome: () => isDoneAfter(31_000).then(() => waited) };
  }

  test.for([
    { isDraining: true, slowMs: 14_500, waitedMs: 14_500 },
    { isDraining: true, slowMs: Infinity, waitedMs: 30_000 },
    { isDraining: false, slowMs: 14_500, waitedMs: 2_000 },
  ])('keeps running: %o', async ({ isDraining, slowMs, waitedMs }) => {
    expect(await withdrawing(isDraining, slowMs).outcome()).toBe(waitedMs);
  });

  test('is left to the next daemon', async () => {
    const { traffic, outcome } = withdrawing(true, Infinity);
    traffic.close();
    expect(await outcome()).toContain('the agent was closed');
  });
});

describe('a container that stops', () => {
  test.for<[string, string[]]>([
    ['its server is enabled', [enabled]],
    ['it has a request', [inFlight]],
    ['a former worker has a request for it', [idle, inFlight]],
  ])('waits while %s', async ([, workers]) => {
    const one = stopping(routedTask({ stop_grace_period: '1h' }), 1, workers);
    expect(await one.isDoneAfter(3000)).toBe(false);
    workers.fill(idle);
    await one.untilDone();
  });

  test('waits for the requests of a route that it has lost', async () => {
    const assigned = routedTask({ 'x-ingress': [], stop_grace_period: '1h' });
    const workers = [idle, inFlight];
    const one = stopping(
      { ...assigned, service: { ...assigned.service, formerRoutePorts: [3000] } },
      1,
      workers,
    );
    expect(await one.isDoneAfter(3000)).toBe(false);
    workers.fill(idle);
    await one.untilDone();
  });

  test("asks the leader about the other nodes until it has the answer to this stop's question", async () => {
    const one = stopping(routedTask({ stop_grace_period: '1h' }), 3, [idle]);
    one.traffic.receive({ kind: 'drained', taskId: 't', round: 1 });
    expect(await one.isDoneAfter(2500)).toBe(false);
    const question = { kind: 'ask-drained', taskId: 't', round: 1_000_000 } as const;
    expect(one.state.sent).toEqual([question, question, question]);
    one.traffic.receive({ ...question, kind: 'drained' });
    await one.untilDone();
  });

  test.for<[number, Partial<Service>, Partial<TaskObject>]>([
    [10_000, { stop_grace_period: '1s' }, {}],
    [30_000, {}, { isDraining: true, stopGraceMs: 0 }],
    [45_000, { stop_grace_period: '45s' }, { isDraining: true }],
    [2_000, { stop_grace_period: '45s' }, { stopGraceMs: 2_000 }],
  ])('waits for %i ms at most', async ([ms, spec, task]) => {
    const one = stopping(routedTask(spec, task), 3, [inFlight]);
    expect([await one.isDoneAfter(ms - 100), await one.isDoneAfter(100)]).toEqual([false, true]);
  });

  test.for([{ container: 'exited' }, { isIsolated: true }])(
    'does not wait any longer with %o',
    async (change) => {
      const one = stopping(routedTask({}, { isSoleWriter: true }), 3, [inFlight]);
      Object.assign(one.state, change);
      expect(await one.isDoneAfter(100)).toBe(true);
    },
  );

  test('is left running if the agent closes', async () => {
    const one = stopping(routedTask(), 3, [inFlight]);
    one.traffic.close();
    await Promise.all([expect(one.drained).rejects.toThrow('closed'), one.isDoneAfter(100)]);
  });
});

test("totals are those of the current worker, and include the proxy's own errors", async () => {
  expect(await readTraffic(answering([idle, inFlight]))).toMatchObject({
    epoch: '10',
    traffic: [{ taskId: 't', requests: 9, errors: 3, inFlight: 1 }],
  });
});

test('an answer that is cut short is not taken for an idle proxy', async () => {
  const cut = async (line: string) => (await answering([inFlight])(line)).slice(0, 70);
  await expect(readTraffic(cut)).rejects.toThrow('has not sent its counters');
});

test('a port that a route gets later is awaited too, for as long as a first one', async () => {
  const clock = new ManualClock();
  const containers = {
    get: () => ({ state: 'running', startedMs: 1 }),
    isListening: (_, port) => port === 3000,
    listeningPorts: () => ({ open: [], local: [] }),
  };
  const ports = new RoutedPorts(
    { clock, engine: { containers }, onListening: () => undefined },
    () => undefined,
  );
  expect(ports.closedPortOf(routedTask())).toBeNull();
  await clock.advance(600_000);
  const changed = routedTask({ 'x-ingress': [{ host: 'a.test', port: 8080, tls: 'off' }] });
  expect(ports.closedPortOf(changed)).toEqual({ port: 8080, isOverdue: false, isAdded: true });
  await clock.advance(60_000);
  expect(ports.closedPortOf(changed)).toEqual({ port: 8080, isOverdue: true, isAdded: true });
  const again = routedTask({ 'x-ingress': [{ host: 'a.test', port: 8081, tls: 'off' }] });
  expect(ports.closedPortOf(again)).toEqual({ port: 8081, isOverdue: false, isAdded: true });
  expect(ports.closedPortOf(routedTask())).toBeNull();
});

test.for([[[{ host: 'a.test', port: 3000 }]], [[]]])(
  'after the routes %j, a wrong port of a listening container fails after five seconds',
  async ([routes]) => {
    const clock = new ManualClock();
    const containers = {
      get: () => ({ state: 'running', startedMs: 1 }),
      isListening: (_, port) => port === 3000,
      listeningPorts: () => ({ open: [3000], local: [] }),
    };
    const ports = new RoutedPorts(
      { clock, engine: { containers }, onListening: () => undefined },
      () => undefined,
    );
    expect(ports.closedPortOf(routedTask({ 'x-ingress': routes }))).toBeNull();
    const changed = routedTask({ 'x-ingress': [{ host: 'a.test', port: 81 }] });
    expect(ports.closedPortOf(changed)?.isOverdue).toBe(false);
    await clock.advance(5_000);
    expect(ports.closedPortOf(changed)?.isOverdue).toBe(true);
  },
);

test('a route with the published port fails after five seconds, and tells where the container listens', async () => {
  const clock = new ManualClock();
  const containers = {
    get: () => ({ state: 'running', startedMs: 1 }),
    isListening: () => false,
    listeningPorts: () => ({ open: [80], local: [9000] }),
  };
  const parts = { clock, engine: { containers }, onListening: () => undefined };
  const [mixedUp, other] = ['8096', '8097'].map((published) => {
    const ports = new RoutedPorts(parts, () => undefined);
    const task = routedTask({
      'x-ingress': [{ host: 'a.test', port: 8096 }],
      ports: [{ target: 80, published }],
    });
    return () => ports.closedPortOf(task);
  });
  const seen = { port: 8096, otherPorts: [80], localPorts: [9000], isOverdue: false };
  expect([mixedUp(), other()]).toEqual([seen, seen]);
  await clock.advance(5_000);
  expect([mixedUp(), other()]).toEqual([{ ...seen, isOverdue: true }, seen]);
});

test('the port of a route is closed until the container listens on it, after each start', async () => {
  const clock = new ManualClock();
  const container = { state: 'running', startedMs: 1, port: 9229 };
  const engine = {
    containers: {
      get: () => container,
      listeningPorts: () => ({ open: [], local: [] }),
      isListening: (_: string, port: number) => port === container.port,
    },
  };
  const seen: string[] = [];
  const ports = new RoutedPorts(
    { clock, engine: engine as never, onListening: () => seen.push('open') },
    () => seen.push('due'),
  );
  const assigned = routedTask();
  expect(ports.closedPortOf(assigned)).toEqual({ port: 3000, isOverdue: false });
  await clock.advance(60_000);
  expect(ports.closedPortOf(assigned)).toEqual({ port: 3000, isOverdue: true });
  container.port = 3000;
  expect([ports.closedPortOf(assigned), seen]).toEqual([null, ['due', 'open']]);
  Object.assign(container, { startedMs: 2, port: 0 });
  expect(ports.closedPortOf(assigned)).toEqual({ port: 3000, isOverdue: false });
});
