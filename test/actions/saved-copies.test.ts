import { expect, test } from 'vitest';
import { refuseMoreCopies } from '../../src/actions/own-data/in-deployments.ts';
import { copyLabels } from '../../src/model/data/data-hold.ts';
import { ownDataLabels, savedCopiesMax } from '../../src/model/data/own-data.ts';

function deploy({ count = savedCopiesMax, path = '/up', ownerName = 'shop', hasKey = true, ...more }) {
  const labels = { [copyLabels.of]: 'shop_web-up', [ownDataLabels.path]: path };
  const all = () => Array.from({ length: count }, () => ({ ownerName, desired: 'present', labels }));
  const project = { name: 'shop', services: { web: hasKey ? { 'x-keep-data': true } : {} } };
  refuseMoreCopies(
    {
      context: { queries: { all, record: () => null } },
      deployment: { project, configFiles: [], commit: 'c', ...more },
    } as never,
    { path: '/up', form: 'directory', projectName: 'shop', serviceName: 'web' } as never,
    [],
  );
}

test('a push is refused when a path has too many kept volumes', () => {
  expect(() => deploy({})).toThrow(
    expect.objectContaining({ code: 'BASE_LIMIT', hint: expect.stringContaining('volume add /up') }),
  );
});

test.for([
  ['a push below the limit', { count: savedCopiesMax - 1 }],
  ['a push that saves another path', { path: '/other' }],
  ['a push of another application', { ownerName: 'blog' }],
  ['a rollback', { redeploy: { restores: 1 } }],
  ['an application of 0.5.0', { hasKey: false }],
] as const)('%s passes', ([, given]) => {
  expect(() => deploy(given)).not.toThrow();
});
