import { expect, test } from 'vitest';
import { runEtcdChaos } from '../../chaos/etcd-chaos.ts';

test('reads and writes are linearizable while members of etcd and managers are killed', async () => {
  const faults = ['kill-leader', 'kill-member', 'cut-member', 'kill-all-members', 'kill'] as const;
  const report = await runEtcdChaos({ rounds: [faults], managerCount: 3, seed: 1 });
  expect(report.failures).toEqual([]);
  expect(report.acknowledged).toBeGreaterThan(20);
}, 240_000);
