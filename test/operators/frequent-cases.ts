import { repository } from './fake-restic.ts';
import { flotilla, type Operator } from './operator.ts';

export const frequentCases = {
  'a frequent schedule prunes and reads back once, and goes on after a restore': {
    hasStandby: false,
    step: runFrequently,
  },
};

async function runFrequently(operator: Operator): Promise<void> {
  const { world, oracle } = operator;
  oracle.giveUp(() => true);
  oracle.allowReruns();
  for (const line of [
    "backup schedule all --cron '0 3 1 6 *' --every 1m --application app --init",
    'backup run all',
    'backup run all',
    'compose -p app restore',
  ])
    if ((await flotilla(operator, line)) !== 'ok') world.fail('backup', `${line} has failed`);
  const before = repository.manifests.length;
  await world.pass(200_000);
  const { manifests, pruneCount, checkCount } = repository;
  if (manifests.length < before + 3 || pruneCount !== 1 || checkCount !== 1)
    world.fail(
      'backup',
      `${manifests.length - before} backups, ${pruneCount} prunes, ${checkCount} checks`,
    );
  await flotilla(operator, 'backup rm all');
}
