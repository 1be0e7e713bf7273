import { expect, test } from 'vitest';
import { undoSettlement } from '../../src/actions/revisions/settled-options.ts';
import { appOptionRecords } from '../../src/model/app-options.ts';
import { runRecords } from '../../src/model/git.ts';
import { overrideRecords } from '../../src/model/revisions/override.ts';

const settled = { volumes: ['/files'], databases: ['postgres'] };
const additions = [
  { kind: 'volume', path: '/files', service: 'web' },
  { kind: 'database', database: 'postgres', clients: ['web'], networks: [], joiners: [] },
] as const;

/** The override file and the options after a failed run. */
function undo({ spec = {}, text = 'new', replaces = 'old', runs = 1, options = {} }) {
  const records = new Map<unknown, unknown>([
    [overrideRecords, { text }],
    [appOptionRecords, options],
    [runRecords, Array.from({ length: runs }, () => ({ state: 'running' }))],
  ]);
  const table = {
    get: (kind) => records.get(kind),
    put: (kind, _, value) => records.set(kind, value),
    remove: (kind) => records.delete(kind),
  };
  const queries = { services: () => [{ name: 'web', spec }] };
  undoSettlement(table as never, queries as never, {
    project: 'shop',
    text: 'new',
    replaces,
    additions,
    settled,
  });
  return [records.get(overrideRecords), records.get(appOptionRecords)];
}

test('the additions of a failed run become options again', () => {
  expect(undo({ options: { port: 80 } })).toEqual([{ text: 'old' }, { ...settled, port: 80 }]);
  expect(undo({ replaces: null })).toEqual([undefined, settled]);
  expect(undo({ options: { databases: ['mariadb'] } })[1]).toEqual({ databases: ['mariadb'] });
});

test.for([
  ['a service mounts the volume', { spec: { volumes: [{ target: '/files' }] } }],
  ['a service uses the database', { spec: { depends_on: { db: {} } } }],
  ['the file was edited since', { text: 'newer' }],
  ['another run has begun', { runs: 2 }],
] as const)('they stay if %s', ([, given]) => {
  expect(undo(given)).toEqual([{ text: expect.stringMatching(/^new/) }, {}]);
});
