import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { connection, message, operation } from '../../src/api/operation.ts';
import { AppError } from '../../src/base/app-error.ts';
import { silentLog } from '../../src/base/log.ts';
import { text } from '../../src/base/shape.ts';
import { httpBeats } from '../../src/wire/call-beats.ts';
import { httpTransport } from '../../src/wire/http-client.ts';
import { cutMark } from '../../src/wire/http-extensions.ts';
import { createApiServer } from '../../src/wire/http-server.ts';
import { readJsonBody } from '../../src/wire/request-body.ts';
import { rawClient } from '../raw-client.ts';

let dir: string;
let socketPath: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'flotilla-wire-'));
  socketPath = join(dir, 's');
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

/** Responds to each connection with these chunks, and then closes it or not. */
async function answering(
  portions: readonly string[],
  options: { readonly isEnded: boolean },
): Promise<Server> {
  const server = createServer((connection: Socket) => {
    connection.on('error', () => undefined);
    connection.once('data', () => {
      connection.setNoDelay(true);
      const send = (index: number): void => {
        const portion = portions[index];
        if (portion === undefined) {
          if (options.isEnded) connection.end();
          return;
        }
        connection.write(portion, () => setImmediate(send, index + 1));
      };
      send(0);
    });
  });
  await new Promise<void>((resolve) => server.listen(socketPath, resolve));
  return server;
}

const collect = async (lines: AsyncIterable<unknown>): Promise<unknown[]> => {
  const all: unknown[] = [];
  for await (const line of lines) all.push(line);
  return all;
};
const codeOf = (work: Promise<unknown>): Promise<unknown> =>
  work.then(
    (value) => value,
    (error: unknown) => (error instanceof AppError ? error.code : error),
  );

const get = { method: 'GET', target: '/', body: null, protocol: null, signal: undefined };
const chunk = (text: string): string => `${Buffer.byteLength(text).toString(16)}\r\n${text}\r\n`;
const chunks = [chunk('{"a":1}\n{"b":"ü"'), chunk('}\n1'), chunk('2\n'), '0\r\n\r\n'];
const chunked = `HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n${chunks.join('')}`;

describe('a response of the daemon', () => {
  test('is the same for any size of network packets', async () => {
    for (const size of [1, 2, 3, 7, 1000]) {
      const portions = Array.from({ length: Math.ceil(chunked.length / size) }, (_, index) =>
        chunked.slice(index * size, (index + 1) * size),
      );
      const server = await answering(portions, { isEnded: false });
      expect(await collect(rawClient(socketPath).lines('GET', '/'))).toEqual([{ a: 1 }, { b: 'ü' }, 12]);
      await new Promise((resolve) => server.close(resolve));
    }
  });

  test.for([
    ['before its head', 'HTTP/1.1 200'],
    ['in a chunk', 'HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\nff\r\n{"a'],
    ['between two chunks', 'HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n2\r\n1\n\r\n'],
    ['in a body of known length', 'HTTP/1.1 200 OK\r\ncontent-length: 10\r\n\r\n[1,'],
  ])('that ends %s is incomplete, and never mistaken for a complete one', async ([, text]) => {
    const server = await answering([text ?? ''], { isEnded: true });
    expect(await codeOf(collect(rawClient(socketPath).lines('GET', '/')))).toBe('WIRE_LOST');
    expect(await codeOf(rawClient(socketPath).call('GET', '/'))).toBe('WIRE_LOST');
    server.close();
  });

  // A node could otherwise keep the leader busy for minutes.
  test('is read in linear time if it is one large chunk in small packets', async () => {
    const blanks = ' '.repeat(8 * 1024);
    const head = 'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3000001\r\n';
    const content = Array.from({ length: 6 * 1024 }, () => blanks);
    const server = await answering([head, ...content, '1\r\n0\r\n\r\n'], { isEnded: false });
    const startMs = performance.now();
    expect(await collect(rawClient(socketPath).lines('GET', '/'))).toEqual([1]);
    expect(performance.now() - startMs).toBeLessThan(8_000);
    await new Promise((resolve) => server.close(resolve));
  });

  test('that is truncated gives a slow reader all that has arrived, and then the reason', async () => {
    const reason = new AppError({ code: 'BASE_LIMIT', message: 'no "more"' });
    const mark = `00${cutMark(reason)}`;
    const head = 'HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n';
    const portions = [head, chunk('first '), chunk('last'), mark.slice(0, 20), mark.slice(20)];
    const server = await answering(portions, { isEnded: true });
    const closed = Promise.withResolvers<void>();
    const { body } = await httpTransport({ socketPath })({
      ...get,
      watch: {
        hasBeats: false,
        onOpen: () => undefined,
        onDial: (one) => one.on('close', closed.resolve),
      },
    });
    await closed.promise;
    let received = '';
    const read = async (): Promise<void> => {
      for await (const part of body) received += Buffer.from(part).toString();
    };
    await expect(read()).rejects.toMatchObject({ code: 'BASE_LIMIT', message: 'no "more"' });
    expect(received).toBe('first last');
    server.close();
  });

  test('is the same with heartbeats before its head and before each chunk', async () => {
    const { beforeHead, betweenChunks } = httpBeats;
    const head = 'HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n';
    // More than a day of silence, and more than the limit of a head.
    const portions = [
      beforeHead.repeat(5000),
      head,
      ...chunks.flatMap((one) => [betweenChunks.repeat(100_000), one]),
    ];
    const server = await answering(portions, { isEnded: false });
    expect(await collect(rawClient(socketPath).lines('GET', '/'))).toEqual([{ a: 1 }, { b: 'ü' }, 12]);
    server.close();
  });

  test('that is not HTTP is rejected', async () => {
    const server = await answering(['SSH-2.0-x\r\n\r\n'], { isEnded: true });
    expect(await codeOf(rawClient(socketPath).call('GET', '/'))).toBe('WIRE_BAD_JSON');
    server.close();
  });

  test('that never started is distinguished from a lost one', async () => {
    expect(await codeOf(rawClient(socketPath).call('GET', '/'))).toBe('WIRE_NO_DAEMON');
  });

  test("is abandoned when the caller aborts, with the caller's reason", async () => {
    const server = await answering(
      ['HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n2\r\n1\n\r\n'],
      { isEnded: false },
    );
    const stop = new AbortController();
    const reason = new Error('enough');
    const lines = rawClient(socketPath).lines('GET', '/', undefined, stop.signal);
    expect((await lines.next()).value).toBe(1);
    const next = lines.next();
    stop.abort(reason);
    await expect(next).rejects.toBe(reason);
    server.close();
  });
});

test('values, lines, errors and upgraded connections work with our own server', async () => {
  const server = createApiServer({
    log: silentLog,
    routes: [
      {
        method: 'POST',
        path: '/v1/echo/{name}',
        handle: async ({ params, body, query }) => ({
          kind: 'json',
          value: { params, body: await readJsonBody(body), q: query.get('q') },
        }),
      },
      {
        method: 'GET',
        path: '/v1/no',
        handle: async () => {
          throw new AppError({ code: 'BASE_LIMIT', message: 'too much', hint: 'less' });
        },
      },
      {
        method: 'GET',
        path: '/v1/lines',
        handle: async () => ({ kind: 'lines', values: linesThatFail() }),
      },
      {
        method: 'POST',
        path: '/v1/switch',
        protocol: 'test',
        handle: async ({ body }) => {
          const greeting = await readJsonBody(body);
          return {
            kind: 'connection',
            serve: async (socket) => {
              socket.write(String(greeting));
              socket.on('data', (chunk: Buffer) => socket.end(`you said ${chunk.toString()}`));
              socket.resume();
            },
          };
        },
      },
    ],
  });
  await server.listen({ path: socketPath });
  const client = rawClient(socketPath);
  const switchTo = (path: string) =>
    operation({
      method: 'POST',
      path,
      permission: 'read',
      runsOn: 'here',
      summary: '',
      body: message(text),
      response: connection('test'),
    });
  const big = 'ß'.repeat(400_000);
  const greeting = 'hello '.repeat(40_000);
  expect(await client.call('POST', '/v1/echo/a%20b?q=1', { big })).toEqual({
    params: { name: 'a b' },
    body: { big },
    q: '1',
  });
  await expect(client.call('GET', '/v1/no')).rejects.toMatchObject({ code: 'BASE_LIMIT', hint: 'less' });
  expect(await codeOf(client.call('GET', '/v1/nowhere'))).toBe('WIRE_NO_ROUTE');
  const seen: unknown[] = [];
  await expect(
    (async () => {
      for await (const line of client.lines('GET', '/v1/lines')) seen.push(line);
    })(),
  ).rejects.toMatchObject({ code: 'BASE_LIMIT' });
  expect(seen).toEqual([{ line: 1 }, { line: 2 }]);
  const { socket, head } = await client.client.connect(switchTo('/v1/switch'), { body: greeting });
  let response = Buffer.from(head).toString();
  socket.on('data', (chunk: Buffer) => void (response += chunk.toString()));
  socket.resume();
  socket.write('x');
  await new Promise<void>((resolve) => socket.once('end', resolve));
  expect(response).toBe(`${greeting}you said x`);
  expect(await codeOf(client.client.connect(switchTo('/v1/other'), { body: '' }))).toBe('WIRE_NO_ROUTE');
  await server.close();
});

async function* linesThatFail(): AsyncGenerator<unknown> {
  yield { line: 1 };
  yield { line: 2 };
  throw new AppError({ code: 'BASE_LIMIT', message: 'no more' });
}
