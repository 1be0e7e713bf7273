import { expect, test } from 'vitest';
import { labelOf, policyOf, standbyLabel } from '../../src/model/standby/policy.ts';
import { loadFiles } from './load-files.ts';

const load = (volume: string, service = '') =>
  loadFiles(
    {
      'compose.yaml': `services:\n  db: {image: x, volumes: ["data:/d"], ${service}}\nvolumes:\n  data: {${volume}}\n`,
    },
    { projectName: { name: 'app', isExplicit: false } },
  );

test.for([
  ['{}', { everyMs: 60_000, pauseMsMax: 2_000, failover: 'manual', failoverAfterMs: 300_000 }],
  [
    '{every: "${EVERY:-1m30s}", max_pause: 0.5s, failover: auto, failover_after: 90s}',
    { everyMs: 90_000, pauseMsMax: 500, failover: 'auto', failoverAfterMs: 90_000 },
  ],
] as const)('x-standby: %s', ([given, policy]) => {
  const label = labelOf(load(`x-standby: ${given}`).project.volumes.data);
  expect(policyOf({ labels: { [standbyLabel]: label } })).toEqual(policy);
});

test.for<[string, RegExp]>([
  ['x-standby: true', /must be a mapping/],
  ['x-standby: {max-pause: 1s}', /did you mean `max_pause`/],
  ['x-standby: {every: 60}', /a duration such as/],
  ['x-standby: {every: 1s}', /from 5s to 24h/],
  ['x-standby: {max_pause: 2m}', /from 100ms to 1m/],
  ['x-standby: {failover: automatic}', /manual or auto/],
  ['x-standby: {failover: auto, failover_after: 59s}', /from 1m to 24h/],
  ['x-standby: {failover_after: 1m}', /needs `failover: auto`/],
  ['x-standby: {}, external: true', /external volume/],
  ['x-standby: {}, driver_opts: {type: tmpfs, device: tmpfs}', /driver_opts/],
  ['x-stand-by: {}', /has no effect here/],
])('%s is reported with its place', ([given, message]) => {
  const [{ message: text, hint, line }] = load(given).diagnostics;
  expect(`${text} ${hint}`).toMatch(message);
  expect(line).toBe(4);
});

test('x-standby in a service has no effect, and says so', () => {
  expect(load('', 'x-standby: {}').diagnostics).toMatchObject([{ severity: 'warning' }]);
});

test('the label has only keys that version 0.5 reads or skips', () => {
  const label = (given) => labelOf(load(`x-standby: ${given}`).project.volumes.data);
  expect(label('{failover: auto}')).toBe('every=1m,max_pause=2s,failover=auto');
  expect(label('{failover: auto, failover_after: 1m}')).toBe(
    'every=1m,max_pause=2s,failover=auto,x-failover_after=1m',
  );
});
