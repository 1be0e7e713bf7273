import { expect, test } from 'vitest';
import { putRecord } from '../../src/cluster/state/records.ts';
import { runRecords } from '../../src/model/git.ts';
import { deployed, problemsOf } from './problems-rig.ts';

test('a fix that sends code names its application and its checkout', () => {
  const world = deployed({ build: { context: '.', dockerfile_inline: 'FROM a' } });
  const upload = { id: 'a', tree: 'a', of: 'directory' } as const;
  world.decide(() => [
    putRecord(runRecords, 'shop', [
      { number: 1, trigger: 'sync', state: 'deployed', createdMs: 0, upload },
    ]),
  ]);
  const { containerId, containerName } = world.task('shop-web-1');
  const file = { path: '/db.json', example: '/db.json', form: 'file', isKept: true };
  const ownData = [{ ...file, containerId, containerName, projectName: 'shop', serviceName: 'web' }];
  expect(problemsOf(world, { ownData }).find((one) => one.kind === 'data-outside-volume')?.fix).toMatch(
    /^in the checkout of shop, .*: flotilla deploy -p shop --volume \/db.json$/,
  );
});
