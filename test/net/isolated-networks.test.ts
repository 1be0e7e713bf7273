import { expect, test } from 'vitest';
import { withIsolatedNetworks } from '../../src/net/isolated-networks.ts';
import { createFakeNet } from '../fakes/fake-net.ts';

test('containers that join at the same time get separate subnets, which are free again afterwards', async () => {
  const { net, isolated } = withIsolatedNetworks(createFakeNet(), ['10.9.0.0/16']);
  await net.apply({ networks: [], endpoints: [], services: [], publishedPorts: [] });
  const ids = ['a', 'b', 'c'].map((letter) => letter.repeat(64));
  const joined = await Promise.all(ids.map((id) => isolated.join(id)));
  const gateways = joined.map((one) => one.gateway);
  expect(new Set(gateways).size).toBe(3);
  expect(await net.hostSubnets()).toHaveLength(3);
  for (const id of ids) await isolated.leave(id);
  expect(await net.hostSubnets()).toEqual([]);
  expect((await isolated.join('d'.repeat(64))).gateway).toBe(gateways[0]);
});

test('a build takes its subnet from the end of the pool, far from other networks', async () => {
  const { net, isolated } = withIsolatedNetworks(createFakeNet(), ['10.9.0.0/16']);
  await net.apply({ networks: [], endpoints: [], services: [], publishedPorts: [] });
  expect((await isolated.join('a'.repeat(64))).gateway).toBe('10.9.255.249');
});
