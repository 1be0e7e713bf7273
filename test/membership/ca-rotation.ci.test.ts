import { connect, createServer, type TLSSocket } from 'node:tls';
import { expect, test } from 'vitest';
import { silentLog } from '../../src/base/log.ts';
import { caRotation, nextNode } from '../../src/membership/ca-rotation.ts';
import { createManager } from '../../src/manager/manager.ts';
import type { NodeObject } from '../../src/model/objects.ts';
import { realClock as clock } from '../../src/os/real-clock.ts';
import { createKeyPair } from '../../src/trust/certificate.ts';
import type { RemoteAgent } from '../../src/wire/manager-end.ts';
import { type NodeCredentials, tlsOptionsOf } from '../../src/wire/node-tls.ts';
import { memoryStore } from '../fakes/memory-store.ts';
import { seededRandom } from '../fakes/seeded-random.ts';

/** Whether two nodes accept each other's certificates. */
async function trustEachOther(server: NodeCredentials, client: NodeCredentials): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const listener = createServer(
    { ...tlsOptionsOf(server), requestCert: true, rejectUnauthorized: false },
    (socket: TLSSocket) => socket.on('error', () => undefined).end(socket.authorized ? 'yes' : 'no'),
  );
  await new Promise<void>((listening) => listener.listen(0, '127.0.0.1', listening));
  const address = listener.address();
  const port = typeof address === 'object' ? (address?.port ?? 0) : 0;
  const options = { ...tlsOptionsOf(client), checkServerIdentity: () => undefined };
  const socket = connect({ host: '127.0.0.1', port, ...options });
  socket.on('data', (answer) => resolve(answer.toString() === 'yes'));
  socket.on('error', () => resolve(false));
  const isTrusted = await promise;
  socket.destroy();
  listener.close();
  return isTrusted;
}

test('while the CA is being replaced, nodes with old and new certificates trust each other; then only new ones', async () => {
  const { admission } = createManager({
    store: memoryStore({ nowMs: clock.nowMs }),
    clock,
    random: seededRandom(1),
    log: silentLog,
    addressPools: [],
  });
  const clusterId = await admission.begin('n1', 'm1');
  const identity = { clusterId, nodeId: 'n2', role: 'worker', memberId: null } as const;
  const join = (): NodeCredentials => {
    const { publicKey, privateKey } = createKeyPair();
    const certificate = admission.certify(identity, publicKey);
    return { certificate, privateKey, ca: admission.trustedCas() };
  };
  const old = join();
  await admission.rotateCa();
  await expect(admission.rotateCa()).rejects.toMatchObject({ code: 'MANAGER_CA_ROTATING' });
  const middle = join();
  expect([await trustEachOther(old, middle), await trustEachOther(middle, old)]).toEqual([true, true]);
  await admission.continueRotation();
  const next = join();
  expect([await trustEachOther(middle, next), await trustEachOther(next, middle)]).toEqual([true, true]);
  expect([await trustEachOther(old, next), await trustEachOther(next, old)]).toEqual([false, false]);
  expect(admission.isRotating()).toBe(true);
  await admission.continueRotation();
  expect(admission.isRotating()).toBe(false);
});

test('nodes get new certificates one after the other: the leader last, and none is left out', () => {
  const node = (id: string, trustDigest: string, status: NodeObject['status']): NodeObject =>
    ({ id, trustDigest, status }) as NodeObject;
  const nodes = [node('a', 'old', 'down'), node('b', 'old', 'ready'), node('c', 'old', 'ready')];
  const order: string[] = [];
  for (;;) {
    const next = nextNode(nodes, 'new', 'b');
    if (next === null) break;
    order.push(next.id);
    nodes[nodes.findIndex((one) => one.id === next.id)] = { ...next, trustDigest: 'new' };
  }
  expect(order).toEqual(['c', 'b', 'a']);
});

test('each node is told once in each of the two steps, also if nothing else is written', async () => {
  let [step, written] = ['new', 0];
  const node = { id: 'n1', status: 'ready', trustDigest: 'old' } as NodeObject;
  let nodes = [node];
  const told: string[] = [];
  const session = { peer: { nodeId: 'n1' }, tellRole: () => void told.push(step) };
  // NOTE: only these parts are used.
  const manager = {
    admission: {
      isRotating: () => written < 2,
      trustDigest: () => step,
      continueRotation: async () => {
        written += 1;
        step = 'new only';
        rotate();
      },
    },
    queries: { all: () => nodes },
  } as unknown as Parameters<typeof caRotation>[0]['manager'];
  const sessions = new Set([session as unknown as RemoteAgent]);
  const rotate = caRotation({ manager, sessions, isLeader: () => true, nodeId: 'n1', log: silentLog });
  for (const trustDigest of ['old', 'new', 'new only']) {
    nodes = [{ ...node, trustDigest }];
    rotate();
    rotate();
    await new Promise((resolve) => setImmediate(resolve));
  }
  expect(told).toEqual(['new', 'new only']);
  expect(written).toBe(2);
});
