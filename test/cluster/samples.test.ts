import { expect, test } from 'vitest';
import { ratesBetween } from '../../src/cluster/samples.ts';
import { type NodeSample, noSamples, type Samples } from '../../src/model/samples.ts';

const samples = (monotonicMs: number, nodes: Record<string, Partial<NodeSample>>): Samples => ({
  nodes: new Map(
    Object.entries(nodes).map(([id, one]) => [
      id,
      { epoch: '1', monotonicMs, traffic: [], usage: [], ...one },
    ]),
  ),
  missing: [],
});
const sent = (requests: number, errors = 0, inFlight = 0) => ({
  traffic: [{ taskId: 't', requests, errors, inFlight }],
});
const used = (cpuMs: number) => ({
  usage: [{ taskId: 't', cpuMs, memoryBytes: 5, memoryLimitBytes: 9 }],
});

test('the requests of all proxies add up, and CPU time becomes cores', () => {
  const before = samples(1000, { a: { ...sent(10, 1), ...used(100) }, b: {} });
  const after = samples(3000, { a: { ...sent(30, 4, 2), ...used(1100) }, b: sent(40, 1, 1) });
  expect(ratesBetween(before, after).get('t')).toEqual({
    requests: 60,
    errors: 4,
    requestsPerSecond: 30,
    inFlight: 3,
    cpus: 0.5,
    memoryBytes: 5,
    memoryLimitBytes: 9,
  });
});

test.for<[string, Samples, object]>([
  ['the first sample has no rates', noSamples, { requests: 0, cpus: null, memoryBytes: 5 }],
  [
    'totals of another epoch are not compared',
    samples(0, { a: { ...sent(1), epoch: '0' } }),
    { requests: 0 },
  ],
  [
    'a restart begins the totals again',
    samples(0, { a: { ...sent(90), ...used(900) } }),
    { requests: 30, cpus: null },
  ],
  [
    'a reboot sets the clock back',
    samples(5000, { a: { ...sent(1), ...used(1) } }),
    { requests: 0, cpus: null },
  ],
])('%s', ([, before, expected]) => {
  expect(
    ratesBetween(before, samples(1000, { a: { ...sent(30), ...used(50) } })).get('t'),
  ).toMatchObject(expected);
});
