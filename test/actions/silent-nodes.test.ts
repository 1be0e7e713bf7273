import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { afterAll, afterEach, beforeEach, expect, test } from 'vitest';
import { checkInput } from '../../src/actions/check-input.ts';
import type { Dispatch } from '../../src/actions/dispatch.ts';
import { createClient } from '../../src/api/client.ts';
import {
  commitContainer,
  containerLogs,
  execInContainer,
  exportContainer,
  listContainerProcesses,
} from '../../src/api/containers.ts';
import type { Operation } from '../../src/api/operation.ts';
import type { Clock } from '../../src/base/clock.ts';
import { silentLog } from '../../src/base/log.ts';
import { NodeCalls } from '../../src/membership/node-calls.ts';
import { sendOver } from '../../src/membership/send.ts';
import { realClock } from '../../src/os/real-clock.ts';
import { realRandom } from '../../src/os/real-random.ts';
import { nativeRoutes } from '../../src/server/native-routes.ts';
import { encodeJson, frameReader, frameTypes } from '../../src/wire/frames.ts';
import { httpTransport } from '../../src/wire/http-client.ts';
import type { ApiReply } from '../../src/wire/http-reply.ts';
import { type ApiServer, createApiServer } from '../../src/wire/http-server.ts';
import type { RemoteAgent } from '../../src/wire/manager-end.ts';

// A client calls the leader, which forwards to a node whose session is alive. Only `pass` moves the time.
const dir = mkdtempSync(join(tmpdir(), 'flotilla-silent-'));
const [leaderPath, nodePath, linkPath] = [join(dir, 'leader'), join(dir, 'node'), join(dir, 'link')];
const operations: readonly Operation[] = [
  commitContainer,
  containerLogs,
  execInContainer,
  exportContainer,
  listContainerProcesses,
];
const client = createClient(httpTransport({ socketPath: leaderPath }));
const timers = new Set<{ readonly atMs: number; readonly fn: () => void }>();
let nowMs = 0;
const clock: Clock = {
  ...realClock,
  after: (ms, fn) => {
    const timer = { atMs: nowMs + ms, fn };
    timers.add(timer);
    return () => void timers.delete(timer);
  },
};

let servers: ApiServer[];
let link: ReturnType<typeof createServer>;
let sockets: Socket[];
let node: { isFrozen: boolean; hasBeats: boolean; reply: () => Promise<ApiReply> };
let reached: PromiseWithResolvers<void>;
const never = new Promise<never>(() => undefined);

beforeEach(async () => {
  timers.clear();
  sockets = [];
  reached = Promise.withResolvers();
  node = { isFrozen: false, hasBeats: true, reply: () => never };
  link = createServer(relay).listen(linkPath);
  const calls = new NodeCalls(clock, realRandom);
  const askForCall = (callId: string): void => calls.answer(callId, 'n2', connect(linkPath));
  // NOTE: only this part of a session is used.
  calls.add({ peer: { nodeId: 'n2' }, onClose: () => undefined, askForCall } as unknown as RemoteAgent);
  const send = sendOver(calls.to('n2', 'node2'), { name: 'node node2' });
  const forward: Dispatch = async (one, read, caller) =>
    send(one, checkInput(one, await read()), caller);
  const ofLeader = nativeRoutes(forward, { via: 'socket', nodeId: 'n1' }, operations);
  const ofNode = ofLeader.map((one) => ({ ...one, handle: () => (reached.resolve(), node.reply()) }));
  servers = [ofLeader, ofNode].map((routes) => createApiServer({ log: silentLog, clock, routes }));
  await Promise.all([servers[0]?.listen({ path: leaderPath }), servers[1]?.listen({ path: nodePath })]);
});
afterEach(async () => {
  for (const one of sockets) one.destroy();
  await Promise.all([...servers.map((one) => one.close()), once(link.close(), 'close')]);
});
afterAll(() => rmSync(dir, { recursive: true }));

/** A frozen node accepts connections and sends nothing. An older one doesn't know the header for heartbeats. */
function relay(near: Socket): void {
  const far = connect(nodePath);
  sockets.push(near, far);
  for (const one of [near, far]) one.on('error', () => undefined);
  near.on('data', (chunk: Buffer) =>
    far.write(node.hasBeats ? chunk : chunk.toString().replace('flotilla-heartbeats', 'unknown')),
  );
  far.on('data', (chunk) => node.isFrozen || near.write(chunk));
  far.on('end', () => node.isFrozen || near.end());
}

/** What is written to a UNIX socket is read in one of the next turns. */
async function pass(seconds: number): Promise<void> {
  await reached.promise;
  for (let second = 0; second <= seconds; second += 1) {
    for (let turn = 0; turn < 20; turn += 1) await nextTurn();
    if (second === seconds) return;
    nowMs += 1000;
    for (const timer of timers) if (timer.atMs <= nowMs && timers.delete(timer)) timer.fn();
  }
}

function outcomeOf(call: Promise<unknown>): { text: string } {
  const outcome = { text: 'waiting' };
  call.then(
    (value) => (outcome.text = JSON.stringify(value)),
    (error: { code: string; message: string }) => (outcome.text = `${error.code}: ${error.message}`),
  );
  return outcome;
}

async function all<T>(values: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = [];
  for await (const one of values) found.push(one);
  return found;
}

/** The last frame of an `exec`, after those that are not heartbeats. */
async function exec(): Promise<unknown> {
  const { socket, head } = await client.connect(execInContainer, { name: 'c', body: { argv: ['sh'] } });
  const end = Promise.withResolvers<unknown>();
  const read = frameReader(({ type, payload }) => {
    if (type !== frameTypes.exit) return end.reject({ code: 'FRAME', message: type });
    const { error, exitCode } = JSON.parse(Buffer.from(payload).toString());
    if (error === undefined) end.resolve(exitCode);
    else end.reject(error);
  });
  read(head);
  socket.on('data', read);
  socket.resume();
  return end.promise.finally(() => socket.destroy());
}

const line = {
  stream: 'stdout',
  time: '2030-01-01T00:00:00Z',
  timeMs: 0,
  text: 'late',
  isPartial: false,
};

/** Calls that are slow or quiet, with the node's reply, which ends after `done`, and their result. */
const patientCalls = {
  commit: {
    call: () => client.call(commitContainer, { name: 'c', body: {} }),
    reply: async (done: Promise<void>): Promise<ApiReply> => (
      await done,
      { kind: 'json', value: { id: 'i' } }
    ),
    result: '{"id":"i"}',
  },
  'logs -f': {
    call: async () => (await all(client.events(containerLogs, { name: 'c', follow: true }))).length,
    reply: async (done: Promise<void>): Promise<ApiReply> => ({
      kind: 'lines',
      values: (async function* () {
        yield line;
        await done;
        yield line;
      })(),
    }),
    result: '2',
  },
  exec: {
    call: exec,
    reply: async (done: Promise<void>): Promise<ApiReply> => ({
      kind: 'connection',
      serve: async (socket) =>
        void (await done, socket.end(encodeJson(frameTypes.exit, { exitCode: 7 }))),
    }),
    result: '7',
  },
};
const rows = (['commit', 'logs -f', 'exec'] as const).flatMap((name) =>
  (['this', 'an older'] as const).map((version) => [name, version] as const),
);
const unreachable = "DAEMON_NODE_UNREACHABLE: node node2 can't be reached";

test.for(rows)('%s goes on while a node of %s version is healthy', async ([name, version]) => {
  const { call, reply, result } = patientCalls[name];
  const done = Promise.withResolvers<void>();
  node = { ...node, hasBeats: version === 'this', reply: () => reply(done.promise) };
  const outcome = outcomeOf(call());
  await pass(90);
  expect(outcome.text).toBe('waiting');
  done.resolve();
  await pass(0);
  expect(outcome.text).toBe(result);
});

test.for(rows)(
  '%s survives a short stall of a node of %s version, and ends after a long one',
  async ([name, version]) => {
    const { call, reply } = patientCalls[name];
    node = { ...node, hasBeats: version === 'this', reply: () => reply(never) };
    const outcome = outcomeOf(call());
    await pass(3);
    node.isFrozen = true;
    await pass(6);
    node.isFrozen = false;
    await pass(6);
    expect(outcome.text).toBe('waiting');
    node.isFrozen = true;
    await pass(11);
    expect(outcome.text).toBe(`${unreachable}: it has not responded for 10 s`);
  },
);

test.for([
  ['top', () => client.call(listContainerProcesses, { name: 'c' })],
  ['exec', exec],
] as const)('%s ends if the node is alive but never answers', async ([, call]) => {
  const outcome = outcomeOf(call());
  await pass(19);
  expect(outcome.text).toBe('waiting');
  await pass(1);
  expect(outcome.text).toBe(`${unreachable}: it has not answered the call for 20 s`);
});

test('an export that stops in the middle is an error', async () => {
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield Buffer.from('first');
    await never;
  }
  node.reply = async () => ({ kind: 'bytes', mediaType: 'application/x-tar', chunks: chunks() });
  const outcome = outcomeOf(all(client.bytes(exportContainer, { name: 'c' })));
  await pass(61);
  expect(outcome.text).toBe(`${unreachable}: it has not answered the call for 60 s`);
});

test('an exec whose connection is closed names the node', async () => {
  node.reply = async () => ({ kind: 'connection', serve: async (socket) => void socket.end() });
  await expect(exec()).rejects.toMatchObject({
    code: 'WIRE_LOST',
    message: expect.stringContaining('node2'),
  });
});
