import { expect, test } from 'vitest';
import { Lingering } from '../../src/ingress/lingering.ts';
import { versionServers } from '../../src/ingress/versions.ts';
import type { RouteServer } from '../../src/model/ingress/ingress.ts';
import { routed, server } from './routed.ts';

const [old, leaving] = [server('old', 80), server('old', 80, { state: 'leaving' })];
const next = server('next', 80, { specHash: 'v2' });

/** In: the servers of a route in each second. Out: those that are asked for missing files in the last one. */
function askedAfter(seconds: readonly RouteServer[][]): string[] {
  const lingering = new Lingering();
  const served = seconds.map((servers, second) =>
    lingering.addTo([routed('web', [{ host: 'shop.test' }], servers)], second * 1000),
  );
  return Object.values(versionServers(served.at(-1)?.[0]?.routes ?? [], lingering.taskIds));
}

const replaced = [leaving, next];

test.for<[string, RouteServer[][], string[]]>([
  ['the last container of a version is still asked', [[old], replaced, replaced], ['old', 'next']],
  ['that ends after two seconds', [[old], replaced, replaced, replaced], []],
  ['it does not begin again', [[old], replaced, replaced, replaced, replaced], []],
  [
    'another container of its version takes over',
    [[old], [server('twin', 80), ...replaced]],
    ['twin', 'next'],
  ],
  ['a container that never served is not asked', [replaced], []],
  ['a canary without weight is not asked', [[old, { ...next, weight: 0 }]], []],
])('%s', ([, seconds, asked]) => {
  expect(askedAfter(seconds)).toEqual(asked);
});
