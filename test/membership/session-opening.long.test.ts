import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Serve } from '../../src/actions/node.ts';
import { openSession, openVersion01Session } from '../../src/api/membership.ts';
import type { Operation } from '../../src/api/operation.ts';
import { AppError } from '../../src/base/app-error.ts';
import { limits } from '../../src/base/limits.ts';
import { silentLog } from '../../src/base/log.ts';
import { dialLeader, managerClient, managerTrust } from '../../src/membership/managers.ts';
import type { Membership } from '../../src/membership/membership.ts';
import { realClock } from '../../src/os/real-clock.ts';
import { realRandom as random } from '../../src/os/real-random.ts';
import { nativeRoutes } from '../../src/server/native-routes.ts';
import { createCa, createKeyPair, issueCertificate } from '../../src/trust/certificate.ts';
import type { SwitchedConnection } from '../../src/wire/http-client.ts';
import { createApiServer } from '../../src/wire/http-server.ts';
import { openChannel } from '../../src/wire/message-channel.ts';
import { createNodeServer } from '../../src/wire/node-tls.ts';

// How an agent opens its session, and the channel that results: with real TLS, HTTP and ws on loopback.

const nowMs = Date.now();
const ca = createCa({ clusterId: 'c', nowMs, random });
const identity = { clusterId: 'c', role: 'manager', nodeId: 'n', memberId: 'n' } as const;
const { publicKey, privateKey } = createKeyPair();
const certificate = issueCertificate({ ca, identity, publicKey, nowMs, lifetimeMs: 3_600_000, random });
const credentials = { certificate, privateKey, ca: ca.certificate };
const knowing = (...managers: string[]) =>
  ({ identity, credentials, managers }) as unknown as Membership;
const stoppedClock = { ...realClock, after: () => () => undefined };
const dial = (...managers: string[]) =>
  dialLeader(knowing(...managers), stoppedClock, new AbortController().signal);
const versions = { current: [openSession, openVersion01Session], '0.1': [openVersion01Session] };

/** One end of a channel, whose seconds pass by `tick`. */
function endOf(connection: SwitchedConnection, answersBeats: boolean) {
  const messages: unknown[] = [];
  const closed = Promise.withResolvers<string>();
  let next = (): void => undefined;
  const after = (_ms: number, run: () => void) => {
    next = run;
    return () => undefined;
  };
  const channel = openChannel({
    connection,
    clock: { ...realClock, after },
    silentBeatsMax: 3,
    answersBeats,
    onMessage: (value) => void messages.push(value),
    onClose: closed.resolve,
  });
  onTestFinished(channel.close);
  return { ...channel, ...connection, messages, closed: closed.promise, tick: () => next() };
}

async function startManager(operations: readonly Operation[], refusal: AppError | null = null) {
  const { server, remoteEndOf } = createNodeServer(credentials);
  const opened = Promise.withResolvers<ReturnType<typeof endOf>>();
  const requests: string[] = [];
  server.on('upgrade', ({ method, headers }) => requests.push(`${method} ${headers.upgrade}`));
  const serve: Serve = async (socket, head, framing) => {
    const end = endOf({ socket, head, framing }, false);
    end.send('first');
    opened.resolve(end);
  };
  const dispatch = async () => (refusal === null ? serve : Promise.reject(refusal));
  const routes = nativeRoutes(dispatch, { via: 'peer', nodeId: 'n' }, operations);
  const api = createApiServer({ server, remoteOf: remoteEndOf, routes, log: silentLog });
  await api.listen({ host: '127.0.0.1', port: 0 });
  onTestFinished(api.close);
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { address, requests, opened: opened.promise };
}

const pairs = [
  { agent: 'current', leader: 'current', requests: ['GET websocket'] },
  { agent: 'current', leader: '0.1', requests: ['GET websocket', 'POST flotilla-session'] },
  { agent: '0.1', leader: 'current', requests: ['POST flotilla-session'] },
] as const;

async function connect(pair: (typeof pairs)[number]) {
  const { address, requests, opened } = await startManager(versions[pair.leader]);
  const connection = await (pair.agent === 'current'
    ? dial(address)
    : managerClient(address, managerTrust(knowing())).connect(openVersion01Session, {}));
  const [agent, leader] = [endOf(connection, true), await opened];
  await vi.waitUntil(() => agent.messages.length > 0, 10_000);
  // After two round trips, the first heartbeats and their answers have arrived.
  for (let trips = 0; trips < 2; trips += 1) await new Promise<void>((done) => leader.probe(done));
  return { agent, leader, requests };
}

test.for(pairs)('agent $agent, leader $leader: messages of any size arrive in order', async (pair) => {
  const { agent, leader, requests } = await connect(pair);
  expect(requests).toEqual(pair.requests);
  const values = [0, 123, 124, 65_533, 65_534, 1_000_000].flatMap((size) => ['x'.repeat(size), 'ü😀']);
  for (const value of values) for (const end of [agent, leader]) end.send(value);
  await vi.waitUntil(() => agent.messages.length + leader.messages.length > 2 * values.length, 10_000);
  expect(agent.messages).toEqual(['first', ...values]);
  expect(leader.messages).toEqual(values);
});

test.for(pairs)(
  'agent $agent, leader $leader: heartbeats keep it open, silence ends it',
  async (pair) => {
    const { agent, leader } = await connect(pair);
    for (let seconds = 0; seconds < 5; seconds += 1) {
      agent.tick();
      await once(leader.socket, 'data');
      leader.tick();
      await once(leader.socket, 'data');
    }
    expect([agent.messages, leader.messages]).toEqual([['first'], []]);
    for (let seconds = 0; seconds < 4; seconds += 1) agent.tick();
    expect(await agent.closed).toBe('the other end does not respond');
    await leader.closed;
  },
);

test.for(pairs)('agent $agent, leader $leader: it ends if one end does not read', async (pair) => {
  const { leader } = await connect(pair);
  const megabyte = 'x'.repeat(2 ** 20);
  for (let sent = 0; sent < 2 * limits.requestBytesMax && !leader.socket.destroyed; sent += 2 ** 20)
    leader.send(megabyte);
  expect(await leader.closed).toBe('the other end does not read');
});

/** The head of a masked text frame (RFC 6455 §5.2). */
function frameHead(sizeBytes: number): Buffer {
  if (sizeBytes < 126) return Buffer.from([0x81, 0x80 + sizeBytes, 0, 0, 0, 0]);
  const head = Buffer.concat([Buffer.from([0x81, 0xff]), Buffer.alloc(12)]);
  head.writeUInt32BE(sizeBytes, 6);
  return head;
}
const frameOf = (text: string) => Buffer.concat([frameHead(text.length), Buffer.from(text)]);

test('a WebSocket message that is too large ends the session before it has arrived', async () => {
  const { agent, leader } = await connect(pairs[0]);
  agent.socket.write(frameHead(limits.requestBytesMax + 1));
  expect(await leader.closed).toMatch(/payload/i);
  await agent.closed;
});

test('nothing is delivered after a WebSocket message that is not JSON', async () => {
  const { agent, leader } = await connect(pairs[0]);
  agent.socket.write(Buffer.concat(['1', '{', '2'].map(frameOf)));
  expect(await leader.closed).toBe('a message is not JSON');
  expect(leader.messages).toEqual([1]);
});

test('a WebSocket message that arrives slowly is no silence', async () => {
  const { agent, leader } = await connect(pairs[0]);
  agent.socket.pause();
  for (const byte of frameOf('"slowly"')) {
    agent.socket.write(Buffer.of(byte));
    await once(leader.socket, 'data');
    leader.tick();
  }
  await vi.waitUntil(() => leader.messages.length > 0, 10_000);
  expect(leader.messages).toEqual(['slowly']);
});

test.for(['current', '0.1'] as const)('a follower of version %s names the leader', async (version) => {
  const leader = await startManager(versions.current);
  const at = { kind: 'object', object: leader.address } as const;
  const refusal = new AppError({ code: 'MANAGER_NOT_LEADER', message: 'ask the leader', at });
  const follower = await startManager(versions[version], refusal);
  const { address, socket } = await dial(follower.address);
  socket.destroy();
  expect([address, leader.requests]).toEqual([leader.address, ['GET websocket']]);
});

test('a refusal keeps its code, and is no reason to try the framing of version 0.1', async () => {
  const refusal = new AppError({ code: 'DAEMON_NOT_ADMITTED', message: 'not this node' });
  const { address, requests } = await startManager(versions.current, refusal);
  await expect(dial(address)).rejects.toMatchObject({ code: 'DAEMON_NOT_ADMITTED' });
  expect(requests).toEqual(['GET websocket']);
});

test('a request without the headers of a WebSocket gets an error that names one', async () => {
  const { address } = await startManager(versions.current);
  const client = managerClient(address, managerTrust(knowing()));
  await expect(client.connect(openSession, {})).rejects.toThrow(/needs a WebSocket.*Sec-WebSocket-Key/);
});

test('a node finds the leader although another manager has taken over its former address', async () => {
  const silent = new AppError({ code: 'WIRE_NO_MANAGER', message: '' });
  const { address: advertised } = await startManager(versions.current, silent);
  const at = { kind: 'object', object: advertised } as const;
  const follower = await startManager(
    versions.current,
    new AppError({ code: 'MANAGER_NOT_LEADER', message: '', at }),
  );
  const leader = await startManager(versions.current);
  const detours = new Map([[advertised, follower.address]]);
  const membership = {
    ...knowing(advertised),
    detours,
    otherAddresses: { [advertised]: [leader.address] },
  };
  endOf(await dialLeader(membership, stoppedClock, new AbortController().signal), true);
  expect(detours.get(advertised)).toBe(leader.address);
});
