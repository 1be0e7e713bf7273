import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { silentLog } from '../../src/base/log.ts';
import { overlayPortsDefault as ports } from '../../src/model/node-network.ts';
import { newPath, peersPerRound } from '../../src/net/overlay/path-rules.ts';
import { PathWatch } from '../../src/net/overlay/path-watch.ts';
import { createReachableState } from '../../src/net/overlay/reachable-state.ts';
import { fc } from '../property.ts';

/** A watch on a simulated network, in which `passes` decides about each probe. */
function watched(peerCount = 1) {
  const dir = mkdtempSync(join(tmpdir(), 'paths-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const peers = Array.from({ length: peerCount }, (_, index) => ({
    nodeNumber: index + 2,
    publicKey: 'key',
    ip: { family: 4, value: 1n },
    otherIps: [],
  }));
  let [fire, replies] = [() => undefined, new Map()];
  const world = {
    nowS: 1000,
    handshakeS: 1000,
    asked: new Set(),
    passes: (_sizeBytes) => true,
    path: () => world.watch.pathOf(peers[0]),
    restart: () => {
      const nowMs = () => world.nowS * 1000;
      world.watch = new PathWatch({
        file: join(dir, 'paths.json'),
        encryption: {
          peers: async () => new Map([['key', { lastHandshakeS: world.handshakeS, endpoint: null }]]),
        },
        fullBytesOf: () => 1440,
        onChange: () => undefined,
        clock: { nowMs, monotonicMs: nowMs, after: (_, fn) => (fire = fn) },
        log: { ...silentLog, error: (_, { error }) => expect.unreachable(error) },
        openSocket: () => ({
          attach: () => Boolean((replies = new Map())),
          replies: () => replies,
          send: ({ value }, size) => {
            world.asked.add(value);
            if (world.passes(size)) replies.set(value, Math.max(size, replies.get(value) ?? 0));
          },
        }),
      });
      world.watch.follow({ ports, peers });
    },
    run: async (rounds, seconds = 1) => {
      for (let round = 0; round < rounds; round += 1) {
        world.nowS += seconds;
        fire();
        await setImmediate();
      }
      return world.path();
    },
  };
  world.restart();
  return world;
}

test('a path is broken within four seconds, also for the next daemon, until it has answered three times', async () => {
  const world = watched();
  await world.run(5);
  world.passes = () => false;
  expect((await world.run(3)).isBroken).toBe(false);
  expect((await world.run(1)).isBroken).toBe(true);
  expect(world.watch.silentPeers()).toHaveLength(0);
  world.restart();
  expect(world.path().isBroken).toBe(true);
  await world.run(10);
  expect(world.watch.silentPeers()).toHaveLength(1);
  world.passes = () => true;
  expect((await world.run(3)).isBroken).toBe(true);
  expect(await world.run(1)).toMatchObject({ isBroken: false, limitBytes: null });
});

test('a machine that stalls blames no path', async () => {
  const world = watched();
  await world.run(5);
  world.passes = () => false;
  expect((await world.run(10, 3)).isBroken).toBe(false);
});

test('a peer that ignores probes is judged by its handshakes', async () => {
  const world = watched();
  world.passes = () => false;
  expect((await world.run(170)).isBroken).toBe(false);
  expect((await world.run(20)).isBroken).toBe(true);
});

test('a peer that begins to ignore probes returns after its next handshake', async () => {
  const world = watched();
  await world.run(5);
  world.passes = () => false;
  expect((await world.run(60)).isBroken).toBe(true);
  world.handshakeS = world.nowS;
  expect((await world.run(12)).isBroken).toBe(false);
});

test('a path that loses every second packet stays as it is', async () => {
  const world = watched();
  let count = 0;
  world.passes = () => (count += 1) % 2 === 0;
  for (let round = 0; round < 100; round += 1)
    expect(await world.run(1)).toMatchObject({ isBroken: false, limitBytes: null });
});

test('within 15 seconds, packets fit any limit, and they grow again when the limit is gone', () =>
  fc.assert(
    fc.property(
      fc.array(fc.integer({ min: 640, max: 1439 }), { maxLength: 3 }),
      fc.nat(12),
      async (limits, rounds) => {
        const world = watched();
        await world.run(rounds);
        for (const limit of limits) {
          world.passes = (size) => size <= limit;
          expect((await world.run(15)).limitBytes).toBeLessThanOrEqual(limit);
        }
        world.passes = () => true;
        expect(await world.run(12)).toMatchObject({ isBroken: false, limitBytes: null });
      },
    ),
    { numRuns: 30 },
  ));

test('a round in a large cluster asks a limited number of peers, and each gets its turn', async () => {
  const world = watched(500);
  await world.run(20);
  expect(world.asked.size).toBe(500);
  world.passes = () => false;
  for (let round = 0; round < 40; round += 1) {
    world.asked.clear();
    await world.run(1);
    expect(world.asked.size).toBeLessThanOrEqual(2 * peersPerRound);
  }
});

test.for([
  ['others remain', ['10.1.2.5', '10.1.3.5'], ['10.1.3.5']],
  ['no other remains', ['10.1.2.5', '10.1.2.6'], ['10.1.2.5', '10.1.2.6']],
  [
    'fixed addresses of its block are elsewhere',
    ['10.1.2.5', '10.1.2.8', '10.1.2.9'],
    ['10.1.2.8', '10.1.2.9'],
  ],
])('balancing beside a broken path, if %s', ([, given, expected]) => {
  const peer = (nodeNumber, ...all) => ({
    nodeNumber,
    subnets: all.map((subnet) => ({ subnet, isEncrypted: true })),
  });
  const members = given.map((ip) => ({ ip, isInRotation: true }));
  const state = {
    endpoints: [{ attachments: [{ ip: '10.1.2.8' }] }],
    services: [{ members }],
    publishedPorts: [{ targets: members }],
    overlay: {
      peers: [peer(2, '10.1.2.0/24'), peer(3, '10.1.3.0/24', '10.1.2.9/32')],
      endpoints: [members.map((one) => ({ attachments: [one] }))],
    },
  };
  const reachable = createReachableState(() => undefined);
  const left = reachable.of(state, (one) => ({ ...newPath, isBroken: one.nodeNumber === 2 }));
  expect(left.services[0].members.map((one) => one.ip)).toEqual(expected);
  expect(left.publishedPorts[0].targets.map((one) => one.ip)).toEqual(expected);
  expect(left.overlay.endpoints[0][0].attachments[0].isInRotation).toBe(false);
  expect(reachable.of(state, () => newPath)).toBe(state);
});
