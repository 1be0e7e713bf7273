import { duplexPair } from 'node:stream';
import { expect, test, vi } from 'vitest';
import { userActions } from '../../../src/actions/access/users.ts';
import type { Caller } from '../../../src/actions/caller.ts';
import type { Serve } from '../../../src/actions/node.ts';
import { containerLogs, execInContainer } from '../../../src/api/containers.ts';
import { ping } from '../../../src/api/ping.ts';
import * as api from '../../../src/api/users.ts';
import { Secret } from '../../../src/base/secret.ts';
import { recordsOf } from '../../../src/cluster/state/records.ts';
import { collection } from '../../../src/model/record.ts';
import { anything } from '../../../src/base/shape.ts';
import { containerIds, team } from './team.ts';

// These containers have no definitions. What a deployer may enter has its own tests.
vi.mock('../../../src/actions/confine/requests.ts', () => ({ confine: () => undefined }));

function setUp() {
  const seen: { name: unknown; caller: Caller }[] = [];
  const silent = { [Symbol.asyncIterator]: () => ({ next: () => new Promise(() => undefined) }) };
  const results = [
    [ping, 'pong'],
    [containerLogs, silent],
    [execInContainer, async () => undefined],
  ] as const;
  const stubs = results.map(([operation, result]) => ({
    operation,
    run: (_: unknown, { name }: Record<string, unknown>, caller: Caller) => (
      seen.push({ name, caller }),
      result
    ),
  }));
  const node = team({ all: [...userActions, ...stubs], direct: [] });
  const issue = async (operation: typeof api.createUser | typeof api.createUserToken, input: object) => {
    const { id, token } = await node.call<{ id: string; token: string }>(operation, input);
    return { id, token: new Secret(token) };
  };
  const create = (more: object = {}) =>
    issue(api.createUser, {
      body: { name: 'ci', role: 'deployer', projects: ['shop'], lifetimeMs: 60_000, ...more },
    });
  const another = (rotate = false) =>
    issue(api.createUserToken, { name: 'ci', body: { lifetimeMs: 60_000, rotate } });
  const works = (token: Secret) =>
    node.call(ping, {}, { token }).then(
      () => true,
      () => false,
    );
  return { ...node, seen, create, another, works };
}

test('a token is stored as a hash, and works until it expires', async () => {
  const { create, works, records, clock } = setUp();
  const { token } = await create();
  const stored = JSON.stringify(recordsOf(records.read(), collection('users', anything)));
  expect(stored).toContain('secretHash');
  expect(stored).not.toContain(token.reveal().slice(-25));
  expect(await works(new Secret(token.reveal().slice(0, -25) + '0'.repeat(25)))).toBe(false);
  await clock.advance(59_999);
  expect(await works(token)).toBe(true);
  await clock.advance(1);
  expect(await works(token)).toBe(false);
});

test('tokens are revoked one by one, by a rotation, and with their user', async () => {
  const { create, another, works, call } = setUp();
  const [first, second] = [await create(), await another()];
  await call(api.revokeUserToken, { id: first.id });
  expect([await works(first.token), await works(second.token)]).toEqual([false, true]);
  const third = await another(true);
  expect([await works(second.token), await works(third.token)]).toEqual([false, true]);
  await call(api.removeUser, { name: 'ci' });
  await create();
  expect(await works(third.token)).toBe(false);
});

test.for(['revoked', 'expired', 'changed'] as const)(
  'streams and sessions end within a second when a token is %s',
  async (how) => {
    const { create, call, clock, seen } = setUp();
    const { id, token } = await create();
    const logs = await call<AsyncIterable<unknown>>(containerLogs, { name: 'shop_thing' }, { token });
    const next = logs[Symbol.asyncIterator]()
      .next()
      .catch((error: unknown) => error);
    const [near, far] = duplexPair();
    await (
      await call<Serve>(execInContainer, { name: 'shop_thing', body: { argv: ['sh'] } }, { token })
    )(near, new Uint8Array(0));
    await clock.advance(59_000);
    expect([near.destroyed, ...seen.map((one) => one.caller.signal.aborted)]).toEqual([
      false,
      false,
      false,
    ]);
    if (how === 'expired') await clock.advance(1000);
    if (how === 'revoked') await call(api.revokeUserToken, { id });
    if (how === 'changed')
      await call(api.updateUser, { name: 'ci', body: { removedProjects: ['shop'] } });
    await clock.advance(500);
    expect(await next).toMatchObject({ code: 'DAEMON_NOT_PERMITTED' });
    await clock.advance(500);
    expect([near.destroyed, ...seen.map((one) => one.caller.signal.aborted)]).toEqual([
      true,
      true,
      true,
    ]);
    expect(String(far.read())).toContain('DAEMON_NOT_PERMITTED');
  },
);

test("a prefix only finds the user's containers, and others look like missing ones", async () => {
  const { create, call, seen } = setUp();
  const { token } = await create();
  const logs = (name: string) =>
    call(containerLogs, { name }, { token }).catch((error: Error) => error.message);
  await logs('0');
  expect(seen.map((one) => one.name)).toEqual([containerIds.shop]);
  expect([await logs('0b'), await logs('0c')]).toEqual([
    'no such container: 0b',
    'no such container: 0c',
  ]);
});

test.for([
  [{ removedProjects: ['shop'] }, { role: 'deployer', projects: [] }],
  [{ addedProjects: ['blog', 'shop'] }, { projects: ['blog', 'shop'] }],
  [{ role: 'viewer' }, { role: 'viewer', projects: ['shop'] }],
  [{ role: 'admin' }, { projects: null }],
  [{ projects: null }, { projects: null }],
  [{ role: 'admin', addedProjects: ['blog'] }, "an admin can't be limited"],
  [{ projects: null, removedProjects: ['shop'] }, 'has all projects'],
  [{ removedProjects: ['blog'] }, 'has no project blog'],
  [{ projects: ['container:1'] }, 'not a valid name for a project'],
] as const)('the change %j of a deployer of shop gives %j', async ([body, expected]) => {
  const { create, call } = setUp();
  await create();
  const changed = call(api.updateUser, { name: 'ci', body }).then(() => call(api.listUsers));
  if (typeof expected === 'string') await expect(changed).rejects.toThrow(expected);
  else expect(await changed).toMatchObject([expected]);
});

test('names are unique, and never those of other kinds of callers', async () => {
  const { create, another } = setUp();
  await create();
  await expect(create()).rejects.toThrow('already exists');
  for (const name of ['(root)', 'oidc:ann', 'git:shop', '', 'a b'])
    await expect(create({ name })).rejects.toThrow('not a valid name');
  for (let count = 1; count < 20; count += 1) await another();
  await expect(another()).rejects.toThrow('already has 20 tokens');
});
