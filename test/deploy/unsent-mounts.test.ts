import { expect, test } from 'vitest';
import { unsentMounts } from '../../src/deploy/commit/unsent-mounts.ts';

test('a mount of a .env that the repository lacks points to stored variables, and one for data does not', () => {
  const workingDir = import.meta.dirname;
  const volumes = ['data', '.env'].map((name) => ({
    type: 'bind',
    source: `${workingDir}/${name}`,
    read_only: true,
  }));
  expect(unsentMounts({ workingDir, project: { services: { web: { volumes } } } })).toEqual([
    { path: 'services.web.volumes[1]', advice: expect.stringContaining('flotilla env set') },
  ]);
});
