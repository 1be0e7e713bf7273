import { expect, test } from 'vitest';
import {
  missingContainers,
  withResolvedContainers,
} from '../../src/actions/containers/joined-containers.ts';
import type { Queries } from '../../src/manager/queries.ts';
import { service } from '../cluster/world.ts';

const task = { containerName: 'vpn', containerId: 'abc123', nodeId: null };
const queries = { tasks: () => [task] } as unknown as Queries;

test.for([
  ['container:vpn', true],
  ['container:abc', true],
  ['container:gluetun', true],
  ['container:shop-db-1', true],
  ['container:other', false],
  ['service:other', true],
  ['host', true],
] as const)('a service with the namespace %s can be started: %j', ([choice, isFound]) => {
  const found = missingContainers(queries, 'shop', [
    ['web', service({ network_mode: choice, pid: choice })],
    ['tunnel', service({ container_name: 'gluetun' })],
    ['db', service({})],
  ]);
  expect(found.map((one) => one.path)).toEqual(
    isFound ? [] : ['services.web.network_mode', 'services.web.pid'],
  );
});

test.for([
  ['network_mode', 'd'.repeat(64), true, 0],
  ['network_mode', 'd'.repeat(64), false, 1],
  ['network_mode', 'd'.repeat(12), true, 1],
  ['network_mode', 'other', true, 1],
  ['pid', 'd'.repeat(64), true, 1],
])(
  '%s of the missing container %s, only created: %j, has %i errors',
  ([key, owner, isOnlyCreated, count]) => {
    const services = [['app', { [key]: `container:${owner}` }]];
    expect(missingContainers(queries, 'shop', services, { isOnlyCreated })).toHaveLength(count);
  },
);

const joining = { network_mode: 'container:vpn' };
const removed = { containerName: 'vpn', containerId: 'old', desired: 'removed' };

test('a container that `rm` has just removed is missing, although the store still knows it', () => {
  const found = missingContainers({ tasks: () => [removed] }, 'shop', [['app', joining]]);
  expect(found.map((one) => one.message)).toEqual(['no such container: vpn']);
});

test('its successor is the one that the name means', () => {
  const tasks = [
    removed,
    { containerName: 'vpn', containerId: 'new', desired: 'running', nodeId: null },
  ];
  expect(withResolvedContainers({ tasks: () => tasks }, joining).network_mode).toBe('container:new');
});
