import { execFileSync } from 'node:child_process';
import { duplexPair } from 'node:stream';
import { describe, expect, test } from 'vitest';
import { bridge, control, packetTypes, session } from '../../src/docker/buildkit/messages.ts';
import { graphOfImage, wantedBuild } from '../../src/docker/buildkit/order.ts';
import type { Method } from '../../src/rpc/method.ts';
import { bytes, message } from '../../src/rpc/protobuf.ts';
import { archiveOf } from '../../src/server/docker/buildkit/client-files.ts';
import {
  connectGrpc,
  type GrpcClient,
  type Handler,
  handler,
  RpcError,
  serveGrpc,
  streamHandler,
} from '../../src/rpc/grpc.ts';
import { Rendezvous } from '../../src/server/docker/buildkit/rendezvous.ts';
import { fc } from '../property.ts';

const { signal } = new AbortController();

async function withServer(
  handlers: readonly Handler[],
  use: (client: GrpcClient) => Promise<void>,
): Promise<void> {
  const [near, far] = duplexPair();
  const served = serveGrpc(far, handlers, (error) =>
    error instanceof RpcError ? error : new RpcError(2, String(error)),
  );
  const client = connectGrpc(near);
  try {
    await use(client);
  } finally {
    near.destroy();
    far.destroy();
    await Promise.all([served, client.closed]);
  }
}

describe('gRPC', () => {
  const echo = handler(session.secret, async ({ name }) => {
    if (name === 'missing') throw new RpcError(5, 'größe: 100 % gone\n');
    return { data: Buffer.from(name) };
  });
  const raw = message({ name: bytes(1) });

  test('carries messages that are larger than its frames, and errors with any text', () =>
    withServer([echo], async (client) => {
      const name = 'x'.repeat(300_000);
      expect(Buffer.from((await client.call(session.secret, { name }, signal)).data).toString()).toBe(
        name,
      );
      await expect(client.call(session.secret, { name: 'missing' }, signal)).rejects.toMatchObject({
        status: { code: 5, message: 'größe: 100 % gone\n' },
      });
    }));

  test.for([
    ['an unknown method', '/other/Method', Buffer.alloc(1), /not supported/],
    ['a malformed message', session.secret.path, Buffer.from([0x0a, 0x7f]), /malformed/],
    ['a message that is too large', session.secret.path, Buffer.alloc(17 * 2 ** 20), /more than/],
  ] as const)('refuses %s, and keeps the connection', ([, path, encoded, expected]) =>
    withServer([echo], async (client) => {
      const method: Method<object, object> = {
        path,
        request: { ...raw, encode: () => encoded },
        response: raw,
      };
      await expect(client.call(method, {}, signal)).rejects.toThrow(expected);
      await client.call(session.secret, { name: 'a' }, signal);
    }),
  );
});

describe('the files of a client', () => {
  /** `turns` chooses which of the requested files continues, as four goroutines would. */
  const sender = (
    files: readonly { listed: number; content: Buffer }[],
    turns: readonly number[],
  ): Handler =>
    streamHandler(session.files, async function* (requests) {
      for (const [id, { listed }] of files.entries())
        yield { stat: { path: Buffer.from(`f${id}`), mode: 0o644, size: listed } };
      yield {};
      const open: { id: number; at: number }[] = [];
      let [left, turn] = [files.filter((one) => one.listed > 0).length, 0];
      for await (const { type, id } of requests) {
        if (type === packetTypes.finish) return yield { type };
        open.push({ id, at: 0 });
        left -= 1;
        while (open.length > (left > 0 ? 3 : 0)) {
          const [file] = open.splice((turns[(turn += 1) % turns.length] ?? 0) % open.length, 1);
          const data = files[file!.id]!.content.subarray(file!.at, file!.at + 700);
          if (data.length > 0) open.push({ id: file!.id, at: file!.at + 700 });
          yield { type: packetTypes.data, id: file!.id, data };
        }
      }
    });
  const contentsOf = async (client: GrpcClient): Promise<Buffer> => {
    const input = Buffer.concat(await Array.fromAsync(archiveOf(client, { dir: 'context' }, signal)));
    return execFileSync('tar', ['xO'], { input });
  };

  test('become an archive, however their packets are mixed', () =>
    fc.assert(
      fc.property(
        fc.array(fc.nat(3000), { maxLength: 12 }),
        fc.array(fc.nat(3), { minLength: 1 }),
        (sizes, turns) => {
          const files = sizes.map((listed, id) => ({
            listed,
            content: Buffer.alloc(listed, `file ${id}`),
          }));
          return withServer([sender(files, turns)], async (client) =>
            expect((await contentsOf(client)).toString()).toBe(files.map((one) => one.content).join('')),
          );
        },
      ),
      { numRuns: 20 },
    ));

  test('keep their listed size if they grow, and fail if they shrink', async () => {
    const content = Buffer.from('abc');
    await withServer([sender([{ listed: 2, content }], [0])], async (client) =>
      expect(String(await contentsOf(client))).toBe('ab'),
    );
    await withServer([sender([{ listed: 4, content }], [0])], (client) =>
      expect(contentsOf(client)).rejects.toThrow(/f0 can't be read/),
    );
  });
});

test('a call waits for a session that is still to come, but not forever', async () => {
  const timers: (() => void)[] = [];
  const sessions = new Rendezvous<string>('session', {
    after: (_, expire) => (timers.push(expire), () => undefined),
  });
  const [early, never] = [sessions.get('a', signal), sessions.get('b', signal)];
  sessions.add('a', 'found');
  for (const expire of timers) expire();
  await expect(never).rejects.toThrow('no such session: b');
  expect(await early).toBe('found');
});

describe('the options of buildx', () => {
  const wanted = (options: Record<string, string>, solve: object = {}, inputs: object = {}) =>
    wantedBuild(
      control.solve.request.decode(control.solve.request.encode({ session: 'own', ...solve })),
      bridge.solve.request.decode(
        bridge.solve.request.encode({ frontend: 'dockerfile.v0', options, inputs: { ...inputs } }),
      ),
    );

  test('become an order', () => {
    const id = `sha256:${'a'.repeat(64)}`;
    const { order, dirs, warnings } = wanted(
      {
        'no-cache': 'one,two',
        ulimit: 'nofile=1:2',
        memory: '1000',
        'context:app': 'input:app',
        'context:docs': 'local:docs',
        'local-sessionid:context': 'shared',
        'vcs:source': 'x',
        later: '1',
      },
      {
        cache: {
          imports: [{ type: 'registry', attributes: { ref: 'cache:1' } }],
          exports: [{ type: 'inline' }],
        },
      },
      { app: graphOfImage(id) },
    );
    expect(order).toMatchObject({
      noCache: false,
      noCacheStages: ['one', 'two'],
      ulimits: [{ name: 'nofile', soft: 1, hard: 2 }],
      resources: { memoryBytes: 1000 },
      contexts: { app: { kind: 'image', id } },
      cacheFrom: ['cache:1'],
      hasInlineCache: true,
    });
    expect(Object.fromEntries(dirs)).toEqual({
      '': { session: 'shared', dir: 'context' },
      docs: { session: 'own', dir: 'docs' },
    });
    expect(warnings).toEqual(['the build option later is unknown, and has no effect']);
  });

  test.for([
    ['attest:sbom', { 'attest:sbom': '' }, {}],
    ['OCI layout', { 'context:a': 'oci-layout://x' }, {}],
    ['--allow security.insecure', {}, { entitlements: ['security.insecure'] }],
    ['type=local', {}, { cache: { imports: [{ type: 'local' }] } }],
  ] as const)('%s is refused by name', ([name, options, solve]) => {
    expect(() => wanted(options, solve)).toThrow(name);
  });
});
