import { expect, test } from 'vitest';
import { programVersion } from '../../src/base/version.ts';
import { features } from '../../src/model/node-features.ts';
import { clusterGap, compareVersions, nodesLacking, supports } from '../../src/model/node-version.ts';
import { fc } from '../property.ts';

const names = Object.keys(features);
const node = (hostname, role, daemonVersion) => ({ hostname, role, daemonVersion });

test.for([
  ['0.4.9', false],
  ['0.5.0', true],
  ['0.5.0-rc.1', true],
  ['0.10.0', true],
  ['1.0.0', true],
  ['', true],
])('a node with version "%s" has a feature of 0.5: %s', ([daemonVersion, expected]) => {
  expect(supports({ daemonVersion }, 'pathStandby')).toBe(expected);
});

test.for([
  ['0.7.0', '0.7.1', -1],
  ['0.7.0', '0.7', 0],
  ['0.7.1', '0.7', 1],
  ['0.7.1-rc.1', '0.7.1', 0],
  ['0.7.10', '0.7.2', 1],
  ['0.8.0', '0.7.1', 1],
])('version %s compares with %s as %i', ([left, right, sign]) => {
  expect(Math.sign(compareVersions(left, right))).toBe(sign);
});

test('this version has every feature', () => {
  expect(names.filter((one) => !supports({ daemonVersion: programVersion }, one))).toEqual([]);
});

test('an upgrade never takes a feature away', async () => {
  const small = fc.nat(12);
  await fc.assert(
    fc.property(fc.constantFrom(...names), small, small, small, (feature, major, minor, step) => {
      const has = (...numbers) => supports({ daemonVersion: `${numbers.join('.')}.0` }, feature);
      if (has(major, minor)) expect(has(major, minor + step) && has(major + 1, 0)).toBe(true);
    }),
  );
});

test('the row of a feature says which nodes need it', () => {
  const nodes = [
    node('a', 'manager', '0.5.0'),
    node('b', 'manager', '0.4.0'),
    node('c', 'worker', '0.4.0'),
  ];
  const lacking = (feature) => nodesLacking(nodes, feature).map((one) => one.hostname);
  expect(['pathMoves', 'pathStandby', 'overrideFiles', 'standby'].map(lacking)).toEqual([
    [],
    ['b'],
    ['b', 'c'],
    [],
  ]);
  expect(clusterGap(nodes, 'pathStandby')).toMatchObject({
    message: 'a standby copy of a path needs version 0.5 on all managers, but b has 0.4.0',
    hint: 'upgrade b: see docs/upgrading.md',
  });
});
