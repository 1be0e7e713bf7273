import { expect, test } from 'vitest';
import { silentLog } from '../../src/base/log.ts';
import { ContainerStops, handOverData } from '../../src/daemon/shutdown.ts';
import { ManualClock } from '../fakes/manual-clock.ts';

/** Plays a handover in which `db` needs this long to stop, and `worker` never does. */
async function handOver({ stopSeconds = 50, answer, copiedSeconds = Infinity }) {
  const clock = new ManualClock();
  const beganMs = clock.monotonicMs();
  const seconds = () => Math.round((clock.monotonicMs() - beganMs) / 10_000) * 10;
  const seen = { stops: [], toldSeconds: null, endSeconds: null, isLogged: false };
  const containers = {
    list: () => [{ id: 'db' }, { id: 'worker' }],
    stop: (id, options) => {
      seen.stops.push({ id, ...options });
      return clock.sleep(id === 'db' ? stopSeconds * 1000 : 1e9);
    },
  };
  const stops = new ContainerStops(containers, clock);
  const tasks = [
    { task: { containerId: 'db', awaitsLeader: true } },
    { task: { containerId: 'worker' } },
  ];
  const ending = handOverData({
    agent: { objects: { tasks }, releaseContainers: async () => undefined },
    announce: async ({ hasStoppedWriters }) => {
      if (hasStoppedWriters) seen.toldSeconds ??= seconds();
      return answer(hasStoppedWriters);
    },
    areCopiedSince: () => seconds() >= copiedSeconds,
    stops,
    clock,
    log: { ...silentLog, warn: (event) => void (seen.isLogged ||= event === 'daemon.no-last-copy') },
  }).then(() => (seen.endSeconds = seconds()));
  for (let step = 0; step < 400; step += 1) await clock.advance(500);
  await Promise.all([ending, stops.stopAll()]);
  return seen;
}

const copying = (hasStopped) => ({ copyingCount: hasStopped ? 0 : 1 });

test.for([
  ['the copy arrives', { answer: copying }, 50, 50, false],
  [
    'no node can take the copy',
    { answer: () => ({ copyingCount: 0, uncopiedCount: 1 }) },
    null,
    50,
    true,
  ],
  ['the copy never arrives', { answer: () => ({ copyingCount: 1 }) }, 50, 140, true],
  ['the writer does not stop', { answer: copying, stopSeconds: 100 }, null, 80, true],
  ['there is no leader', { answer: () => Promise.reject(new Error('no leader')) }, null, 50, true],
  ['a leader of 0.6 makes a regular copy', { answer: () => ({}), copiedSeconds: 100 }, null, 100, false],
])(
  'each container gets one stop with its own grace if %s',
  async ([, given, toldSeconds, endSeconds, isLogged]) => {
    expect(await handOver(given)).toEqual({
      stops: [{ id: 'db' }, { id: 'worker' }],
      toldSeconds,
      endSeconds,
      isLogged,
    });
  },
);
