import { expect, test, vi } from 'vitest';
import { requireRoom } from '../../src/actions/app-backups/rehearse.ts';

vi.mock('../../src/actions/problems/survey.ts', () => ({
  survey: async ({ usage }) => ({ reports: new Map([['n', { usage }]]) }),
}));
vi.mock('../../src/actions/data-steps/cluster-volumes.ts', () => ({
  clusterVolumes: async () => [{ projectName: 'shop', node: 'node1', sizeBytes: 800 }],
}));

test.for([
  [100, 1_000, 'fits'],
  [99, 1_000, 'needs 80B of memory on node1'],
  [100, 999, 'needs 800B of disk space on node1'],
])(
  'with %d bytes of memory and %d of space, a rehearsal %s',
  async ([memoryFreeBytes, diskFreeBytes, outcome]) => {
    const context = {
      usage: { memoryFreeBytes, diskFreeBytes },
      samples: async () => ({ nodes: new Map([['n', { usage: [{ memoryBytes: 80 }] }]]) }),
      queries: {
        services: () => [],
        tasks: () => [{ nodeId: 'n' }],
        node: () => ({ hostname: 'node1' }),
      },
    };
    const checked = requireRoom(context, { from: 'shop', backup: { parts: [] } }, {});
    expect(await checked.then(() => 'fits', String)).toContain(outcome);
  },
);
