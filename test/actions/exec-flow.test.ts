import type { Duplex } from 'node:stream';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { execIdsOf } from '../../src/actions/containers/prepared-execs.ts';
import { createClient } from '../../src/api/client.ts';
import { execInContainer } from '../../src/api/containers.ts';
import { limits } from '../../src/base/limits.ts';
import { silentLog } from '../../src/base/log.ts';
import type { ExecSession, OutputListener } from '../../src/engine/engine.ts';
import { nativeRoutes } from '../../src/server/native-routes.ts';
import { decodeWindow, encodeFrame, frameReader, frameTypes } from '../../src/wire/frames.ts';
import { httpTransport } from '../../src/wire/http-client.ts';
import { type ApiServer, createApiServer } from '../../src/wire/http-server.ts';
import { fakeEngine } from '../fakes/fake-engine.ts';
import { fakeNode } from '../fakes/fake-node.ts';
import { seededRandom } from '../fakes/seeded-random.ts';

// A command and its client can have different speeds; the daemon between them must not buffer much (`exec`
// used to fill the daemon's memory).
const dir = mkdtempSync(join(tmpdir(), 'flotilla-exec-'));
const path = join(dir, 'api.sock');
let server: ApiServer;
let session: Command;

type Command = ExecSession & {
  readonly listener: Promise<OutputListener>;
  readonly taken: () => number;
  readonly read: () => void;
  readonly exit: (code: number) => void;
};

/** A command that reads its input only when the test says so. */
function command(): Command {
  const listener = Promise.withResolvers<OutputListener>();
  const exit = Promise.withResolvers<number>();
  let drained = Promise.withResolvers<void>();
  let takenBytes = 0;
  return {
    onOutput: listener.resolve,
    write: (chunk) => {
      takenBytes += chunk.length;
      return drained.promise;
    },
    endInput: () => undefined,
    resize: () => undefined,
    kill: () => undefined,
    exitCode: exit.promise,
    started: async () => undefined,
    failure: () => null,
    listener: listener.promise,
    taken: () => takenBytes,
    read: () => {
      drained.resolve();
      drained = Promise.withResolvers();
    },
    exit: exit.resolve,
  };
}

const fake = fakeEngine({ clock: { nowMs: () => 0 } });
const engine = {
  ...fake,
  containers: { ...fake.containers, get: (id: string) => ({ id }), exec: async () => session },
};

beforeAll(async () => {
  const { dispatch } = fakeNode({ engine, random: seededRandom(1) });
  server = createApiServer({
    log: silentLog,
    routes: nativeRoutes(dispatch, { via: 'socket', nodeId: 'n1' }),
  });
  await server.listen({ path });
});
afterAll(async () => {
  await server.close();
  rmSync(dir, { recursive: true });
});

async function connect(): Promise<Duplex> {
  session = command();
  const client = createClient(httpTransport({ socketPath: path }));
  return (await client.connect(execInContainer, { name: 'c', body: { argv: ['x'], stdin: true } }))
    .socket;
}

const chunk = new Uint8Array(64 * 1024);

/**
 * Writes until the command has to wait, because the kernel's buffers are also full. Returns the size, and
 * when it may continue.
 */
async function fill(
  say: OutputListener,
): Promise<{ readonly saidBytes: number; readonly drained: Promise<void> }> {
  for (let saidBytes = chunk.length; saidBytes < 64 * 1024 * 1024; saidBytes += chunk.length) {
    const drained = say('stdout', chunk);
    let isFull = drained !== undefined;
    void drained?.then(() => (isFull = false));
    for (let turns = 0; turns < 10 && isFull; turns += 1)
      await new Promise((resolve) => setImmediate(resolve));
    if (isFull && drained !== undefined) return { saidBytes, drained };
  }
  throw new Error('the daemon takes everything');
}

test('a command pauses while the client does not read, and continues afterwards', async () => {
  const socket = await connect();
  const say = await session.listener;
  const { saidBytes, drained } = await fill(say);
  expect(saidBytes).toBeLessThan(2 * 1024 * 1024);
  let gotBytes = 0;
  const read = frameReader(({ payload }) => void (gotBytes += payload.length));
  socket.on('data', read);
  socket.resume();
  await drained;
  session.exit(0);
  await new Promise<void>((resolve) => socket.once('end', resolve));
  expect(gotBytes).toBeGreaterThan(saidBytes);
  socket.destroy();
});

test('a command is not blocked by a disconnected client', async () => {
  const socket = await connect();
  const say = await session.listener;
  const { drained } = await fill(say);
  socket.destroy();
  await drained;
  expect(say('stdout', chunk)).toBeUndefined();
  session.exit(0);
});

test('the client may only send more input once the command has read some', async () => {
  const socket = await connect();
  const told = Promise.withResolvers<number>();
  const read = frameReader(({ type, payload }) =>
    type === frameTypes.window ? told.resolve(decodeWindow(payload)) : undefined,
  );
  socket.on('data', read);
  socket.resume();
  await session.listener;
  socket.write(encodeFrame(frameTypes.stdin, new Uint8Array(limits.inputWindowBytes)));
  await expect.poll(() => session.taken()).toBe(limits.inputWindowBytes);
  session.read();
  expect(await told.promise).toBe(limits.inputWindowBytes);
  socket.write(encodeFrame(frameTypes.stdin, new Uint8Array(1)));
  await expect.poll(() => session.taken()).toBe(limits.inputWindowBytes + 1);
  session.exit(0);
  socket.destroy();
});

test('a client that sends more than allowed is disconnected', async () => {
  const socket = await connect();
  socket.on('error', () => undefined);
  socket.resume();
  await session.listener;
  socket.write(encodeFrame(frameTypes.stdin, new Uint8Array(limits.inputWindowBytes)));
  socket.write(encodeFrame(frameTypes.stdin, new Uint8Array(1)));
  await new Promise<void>((resolve) => socket.once('close', resolve));
  expect(session.taken()).toBe(limits.inputWindowBytes);
  session.exit(0);
});

test('a command counts for `ExecIDs` of its container until it ends', async () => {
  const before = execIdsOf(engine, 'c');
  const socket = await connect();
  expect(execIdsOf(engine, 'c')).toEqual([...before, expect.any(String)]);
  expect(execIdsOf(engine, 'other')).toEqual([]);
  session.exit(0);
  await expect.poll(() => execIdsOf(engine, 'c')).toEqual(before);
  socket.destroy();
});
