import { expect, test } from 'vitest';
import { patch } from '../../src/cluster/decide/draft.ts';
import { get } from '../../src/cluster/state/view.ts';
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
  const fix = () =>
    problemsOf(world, { ownData }).find((one) => one.kind === 'data-outside-volume')?.fix;
  // Only a generated file can link a single file.
  expect(fix()).not.toContain('--volume');
  world.decide((view) => [
    patch(get(view, 'project', 'shop'), { configFiles: ['/a/compose.generated.yaml'] }),
  ]);
  expect(fix()).toMatch(/^in the checkout of shop, .*: flotilla deploy -p shop --volume \/db.json$/);
});
