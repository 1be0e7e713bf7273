import { expect, test } from 'vitest';
import { builderCommand } from '../../src/cli/commands/builder.ts';
import { containerCommand } from '../../src/cli/commands/container.ts';
import { imageCommand } from '../../src/cli/commands/image.ts';
import { networkCommand } from '../../src/cli/commands/network.ts';
import { systemCommand } from '../../src/cli/commands/system.ts';
import { volumeCommand } from '../../src/cli/commands/volume.ts';
import { answered } from './answered.ts';

/** Each call removes one object, and reclaims 1 kB. */
const daemon = (role: string | null) => (target: string) =>
  target === '/v1/swarm'
    ? { state: 'inactive', nodeId: 'a', clusterId: null, role, managers: [] }
    : {
        removed: ['one'],
        untagged: ['web:1'],
        deleted: ['sha256:1'],
        kept: [],
        steps: 1,
        reclaimedBytes: 1000,
      };

const [containers, networks, volumes, cache] = [
  'Containers',
  'Networks',
  'Volumes',
  'build cache objects',
].map((title) => `Deleted ${title}:\none\n\n`);
const images = 'Deleted Images:\nuntagged: web:1\ndeleted: sha256:1\n\n';
const total = (size: string) => `Total reclaimed space: ${size}\n`;

test.for([
  ['container', containerCommand, [], [containers, total('1kB')]],
  ['network', networkCommand, [], [networks]],
  ['volume', volumeCommand, [], [volumes, total('1kB')]],
  ['image', imageCommand, [], [images, total('1kB')]],
  ['builder', builderCommand, [], [cache, total('1kB')]],
  ['system', systemCommand, ['--volumes'], [containers, networks, volumes, images, cache, total('4kB')]],
  ['system', systemCommand, ['--filter', 'label=a'], [containers, networks, images, total('2kB')]],
] as const)('`%s prune` lists what it has removed', async ([, command, flags, parts]) => {
  expect(await answered(command, daemon(null), ['prune', '-f', ...flags])).toBe(parts.join(''));
});

test('on a worker, `system prune` only removes images and build cache', async () => {
  expect(await answered(systemCommand, daemon('worker'), ['prune', '-f', '--volumes'])).toBe(
    'This node is a worker: containers, networks and volumes are pruned on a manager.\n' +
      images +
      cache +
      total('2kB'),
  );
});
