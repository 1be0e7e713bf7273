import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeEach, expect, test } from 'vitest';
import { type OutputOptions, readOutput } from '../../src/actions/logs/read-output.ts';
import { silentLog } from '../../src/base/log.ts';
import { lowerContainer } from '../../src/cluster/lower/container.ts';
import { assignmentOf } from '../cluster/assignment-of.ts';
import type { Queries } from '../../src/manager/queries.ts';
import type { TaskObject } from '../../src/model/task-object.ts';
import { nativeRoutes } from '../../src/server/native-routes.ts';
import { type HttpTransport, httpTransport } from '../../src/wire/http-client.ts';
import { type ApiServer, createApiServer, type Route } from '../../src/wire/http-server.ts';
import { deployment, node, service, World } from '../cluster/world.ts';
import { fakeEngine, type FakeEngine } from '../fakes/fake-engine.ts';
import { fakeNode, nodeOver } from '../fakes/fake-node.ts';

// A container on another node, which answers on a socket.
const dir = mkdtempSync(join(tmpdir(), 'flotilla-logs-'));
const socketPath = join(dir, 'api.sock');
let engine: FakeEngine;
let routes: readonly Route[];
let server: ApiServer;
let task: TaskObject;
const idle = { after: () => () => undefined, sleep: async () => undefined };

beforeEach(async () => {
  const world = new World();
  world.up(deployment({ web: service() }));
  const [assigned] = assignmentOf(world.view, node.nodeId).tasks;
  if (assigned?.spec === undefined || assigned.spec === null) throw new Error('no task');
  task = assigned.task;
  engine = fakeEngine({ clock: { nowMs: () => 1000 } });
  engine.addImage('busybox');
  const context = {
    networkPath: null,
    containerIdOf: () => null,
    volumeName: () => null,
    filesPath: () => '',
  };
  const spec = lowerContainer(assigned, assigned.spec, { ...context, nodeHostname: node.hostname });
  await engine.containers.create(task.containerId, spec);
  await engine.containers.start(task.containerId);
  routes = nativeRoutes(fakeNode({ engine, clock: idle }).dispatch, { via: 'direct', nodeId: 'far' });
  server = createApiServer({ log: silentLog, routes });
  await server.listen({ path: socketPath });
});
afterEach(() => server.close());
afterAll(() => rmSync(dir, { recursive: true }));

type Reading = {
  readonly lines: AsyncIterator<{ readonly text: string }>;
  readonly events: unknown[];
  readonly stop: () => void;
};

function read(
  options: Partial<OutputOptions>,
  transportTo: HttpTransport = httpTransport({ socketPath }),
  clock: Parameters<typeof readOutput>[0]['clock'] = idle,
): Reading {
  const events: unknown[] = [];
  const over = new AbortController();
  // NOTE: only this part of the state is used.
  const queries = { get: () => task } as unknown as Queries;
  const lines = readOutput({ queries, node: () => nodeOver(transportTo), clock }, task, {
    follow: true,
    tailLines: null,
    sinceMs: null,
    untilMs: null,
    cursor: { position: null },
    signal: over.signal,
    onExit: ({ exitCode }) => void events.push({ exitCode }),
    onContact: (isReachable) => {
      if (events.at(-1) !== isReachable) events.push(isReachable);
    },
    ...options,
  });
  return { lines: lines[Symbol.asyncIterator](), events, stop: () => over.abort() };
}

async function take(reading: Reading, count: number): Promise<readonly string[]> {
  const texts: string[] = [];
  while (texts.length < count) {
    const { done, value } = await reading.lines.next();
    if (done === true) break;
    texts.push(value.text);
  }
  return texts;
}

test('lines and the exit of a container on another node arrive in order, and then the end', async () => {
  engine.writeLog(task.containerId, 'stdout', 'one');
  const reading = read({});
  expect(await take(reading, 1)).toEqual(['one']);
  engine.writeLog(task.containerId, 'stdout', 'two');
  engine.exit(task.containerId, 3);
  expect(await take(reading, 9)).toEqual(['two']);
  expect(reading.events.filter((one) => one !== true)).toEqual([{ exitCode: 3 }]);
});

test('after a lost connection, no line is missing or duplicated', async () => {
  for (const text of ['one', 'two', 'three']) engine.writeLog(task.containerId, 'stdout', text);
  const reading = read({});
  expect(await take(reading, 2)).toEqual(['one', 'two']);
  server.replaceRoutes(null);
  engine.writeLog(task.containerId, 'stdout', 'four');
  server.replaceRoutes(routes);
  const rest = await take(reading, 2);
  expect(rest).toEqual(['three', 'four']);
  reading.stop();
  expect(await take(reading, 1)).toEqual([]);
});

test('a node that accepts the call but does not respond is reported, and nothing waits for it', async () => {
  const silentNode: HttpTransport = ({ signal }) =>
    new Promise((_, reject) =>
      signal?.addEventListener('abort', () => reject(signal.reason), { once: true }),
    );
  let isPresent = false;
  const reading = read({ follow: false, onPresent: () => (isPresent = true) }, silentNode, {
    ...idle,
    after: (_, fn) => {
      setImmediate(fn);
      return () => undefined;
    },
  });
  expect(await take(reading, 1)).toEqual([]);
  expect({ events: reading.events, isPresent }).toEqual({ events: [false], isPresent: true });
});

test('a node that only sends heartbeats instead of the existing lines counts as lost', async () => {
  const timers = new Map<() => void, number>();
  const beating: HttpTransport = async ({ signal }) => {
    async function* body(): AsyncGenerator<Uint8Array, void, undefined> {
      for (let count = 0; count < 3; count += 1) yield Buffer.from('{"kind":"beat"}\n');
      for (const [fn, ms] of timers) if (ms > 10_000) fn();
      signal?.throwIfAborted();
    }
    return { status: 200, warning: null, body: body(), switched: () => expect.unreachable() };
  };
  const reading = read({ follow: false }, beating, {
    ...idle,
    after: (ms, fn) => (timers.set(fn, ms), () => void timers.delete(fn)),
  });
  expect(await take(reading, 1)).toEqual([]);
  expect(reading.events).toEqual([false]);
});

test.for([
  ['another format', '{"kind":"evil"}\n'],
  ['no JSON', 'evil\n'],
])('a node that responds with %s counts as lost', async ([, answer]) => {
  async function* body(): AsyncGenerator<Uint8Array, void, undefined> {
    yield Buffer.from(answer ?? '');
  }
  const hostile: HttpTransport = async () => ({
    ...{ status: 200, warning: null, body: body() },
    switched: () => expect.unreachable(),
  });
  const reading = read({ follow: false }, hostile);
  expect(await take(reading, 1)).toEqual([]);
  expect(reading.events.at(-1)).toBe(false);
});
