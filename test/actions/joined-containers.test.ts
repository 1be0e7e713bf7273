import { expect, test } from 'vitest';
import {
  missingContainers,
  withResolvedContainers,
} from '../../src/actions/containers/joined-containers.ts';

const joining = { network_mode: 'container:vpn' };
const removed = { containerName: 'vpn', containerId: 'old', desired: 'removed' };

test('a container that `rm` has just removed is missing, although the store still knows it', () => {
  const found = missingContainers({ tasks: () => [removed] }, 'shop', [['app', joining]]);
  expect(found.map((one) => one.message)).toEqual(['no such container: vpn']);
});

test('its successor is the one that the name means', () => {
  const tasks = [removed, { containerName: 'vpn', containerId: 'new', desired: 'running' }];
  expect(withResolvedContainers({ tasks: () => tasks }, joining).network_mode).toBe('container:new');
});
