import { expect, test } from 'vitest';
import { createVolumes } from '../../src/agent/create-volumes.ts';
import { copyLabels } from '../../src/model/data/data-hold.ts';

test.for<[string, Record<string, string>, object[]]>([
  ['a promotion', { [copyLabels.createdMs]: '1' }, []],
  [
    'a removal',
    { [copyLabels.removedId]: 'old' },
    [{ id: 'old', name: 'data', labels: {}, desired: 'removed' }],
  ],
])(
  'the files that %s has left get their new name before a container mounts it',
  async ([, labels, others]) => {
    const disk = new Map([['data', 'rows']]);
    const volumes = {
      get: async (name) => (disk.has(name) ? { name, createdMs: 1 } : null),
      create: async ({ name }) => disk.set(name, disk.get(name) ?? ''),
      rename: async (from, to) => disk.set(to.name, disk.get(from.name)).delete(from.name),
    };
    const left = {
      id: 'left',
      name: 'data.former',
      desired: 'present',
      labels: { [copyLabels.of]: 'data', ...labels },
    };
    const assigned = { refs: { volumes: { former: 'left' } }, task: { slot: 1 } };
    await createVolumes(volumes, assigned, { volumes: [left, ...others] });
    expect([...disk]).toEqual([['data.former', 'rows']]);
  },
);
