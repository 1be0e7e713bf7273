import { expect, test } from 'vitest';
import { loadFiles } from './load-files.ts';

const projectName = { name: 'app', isExplicit: false };

test.for(['1', '2.0', '2027-01-01'])(
  'a service that two files include is not merged with itself: x-weight %s',
  (weight) => {
    const files = {
      'compose.yaml': 'include: [a.yaml, b.yaml]',
      'a.yaml': 'include: [shared.yaml]',
      'b.yaml': 'include: [shared.yaml]',
      'shared.yaml': `services: {db: {image: db, x-weight: ${weight}, x-zones: [east]}}`,
    };
    expect(loadFiles(files, { projectName })).toMatchObject({
      project: { services: { db: { 'x-zones': ['east'] } } },
    });
  },
);

test('an error in the .env of an included file has the hint of all env files', () => {
  const files = {
    'compose.yaml': 'include: [db/compose.yaml]',
    'db/compose.yaml': 'services: {db: {image: db}}',
    'db/.env': 'A="open',
  };
  expect(loadFiles(files, { projectName }).diagnostics).toMatchObject([
    { code: 'SPEC_ENV_FILE', file: '/app/db/.env', line: 1, hint: 'write one KEY=value per line' },
  ]);
});
