import { expect, test } from 'vitest';
import { castOf, roles } from './cast.ts';
import { hintsIn } from './hints.ts';
import { Model, type Seen } from './model.ts';
import { shorten } from './play.ts';
import { allTurns, mishapsOf, plotOf, returnsOf } from './plot.ts';
import { type Code, filesOf, otherNames, type Traits, usualNames } from './project.ts';

const traits: Traits = {
  database: 'pulled',
  isWebBuilt: true,
  isOnPath: false,
  hasContainerName: false,
};
const seen: Seen = {
  version: 'v0',
  mounted: 'm0',
  key: 'live',
  password: 'a',
  secondPassword: '',
  mounts: [],
  domains: [],
  rows: ['row1'],
};
const upgraded = { major: 18, suffix: '-2' } as const;

/** An application with one row and a backup, after these further deployments. */
function modelAfter(changes: readonly Partial<Code>[], more: Partial<Traits> = {}): Model {
  const model = new Model({ ...traits, ...more });
  model.rows = ['row1'];
  model.deploy();
  model.backUp();
  for (const change of changes) {
    model.written = { ...model.written, ...change };
    model.database = model.written.database;
    model.deploy();
  }
  return model;
}

test.for([
  [{}, undefined],
  [{ rows: [] }, 2],
  [{ rows: ['row1', 'row2'] }, 2],
  [{ rows: 'password authentication failed' }, 2],
  [{ domains: ['other.test'] }, 2],
  [{ version: 'v1' }, 3],
  [{ mounted: 'm1' }, 3],
  [{ key: 'test' }, 3],
] as const)('the difference %j breaks law %s', ([difference, law]) => {
  expect(modelAfter([]).breachIn({ ...seen, ...difference }, false)?.law).toBe(law);
});

test('a rollback undoes the last change of the code, and keeps the rows and the variables', () => {
  const model = modelAfter([{ version: 'v1' }, { mounted: 'm1' }, {}]);
  model.storedKey = 'new';
  model.rollBack();
  expect(model.breachIn({ ...seen, key: 'new', version: 'v1' }, false)).toBeNull();
  expect(model.breachIn({ ...seen, key: 'new' }, false)?.law).toBe(3);
});

test('a rollback is harmless if it has something to return besides the database', () => {
  expect(modelAfter([]).isRollbackHarmless(false)).toBe(false);
  expect(modelAfter([{ database: upgraded }]).isRollbackHarmless(false)).toBe(false);
  expect(modelAfter([{ database: upgraded, version: 'v1' }]).isRollbackHarmless(false)).toBe(true);
  expect(modelAfter([{ mounted: 'm1' }]).isRollbackHarmless(false)).toBe(true);
  expect(modelAfter([{ mounted: 'm1' }]).isRollbackHarmless(true)).toBe(false);
});

test('a restore takes the rows and the code back, and keeps the domains', () => {
  const model = modelAfter([{ version: 'v1' }]);
  Object.assign(model, { rows: ['row1', 'row2'], domains: ['shop.test'] });
  model.restore();
  expect(model.breachIn({ ...seen, domains: ['shop.test'] }, false)).toBeNull();
});

test('a rollback after a restore never returns to the code that the restore has undone', () => {
  const model = modelAfter([{ version: 'v1' }]);
  model.restore();
  model.rollBack();
  expect(model.breachIn({ ...seen, version: 'v1' }, false)?.law).toBe(3);
});

test.for(['added', 'pulled'] as const)('only an added database follows a restore: %s', (database) => {
  const model = modelAfter([{ database: upgraded }], { database });
  model.restore();
  expect(model.isDeployHarmless).toBe(database === 'added');
});

test.for([true, false])('only restored files keep their former password: %s', (isOnPath) => {
  const model = modelAfter([], { isOnPath });
  model.password = 'new';
  model.restore();
  expect(model.isApplyHarmless).toBe(!isOnPath);
});

test('the seeds give each step to each user, and each kind of database to the shop', () => {
  const seeds = Array.from({ length: 1_000 }, (_, seed) => seed);
  const turns = new Set(seeds.flatMap(plotOf));
  const stepOf = (turn) => turn.split('@')[0];
  const mishaps = new Set(
    [...seeds.flatMap(mishapsOf), ...seeds.flatMap(returnsOf)].map(stepOf),
  ).difference(new Set([...turns].map(stepOf)));
  expect(turns).toEqual(new Set(allTurns.filter((turn) => !mishaps.has(stepOf(turn)))));
  const casts = seeds.map((seed) => castOf(seed, usualNames, String));
  expect(new Set(casts.map((one) => one.owner.app.traits.database)).size).toBe(3);
  expect(new Set(roles.map((role) => casts[0][role].app)).size).toBe(4);
});

test('the other names replace all the usual ones', () => {
  const text = JSON.stringify(filesOf(modelAfter([]).written, traits, otherNames));
  expect(text).not.toMatch(/postgres:\d|["@/](?:db|web)\b|pgdata|DB_PASSWORD|compose\.yaml|app\.conf/);
});

test('hints are commands, or options for the typed one', () => {
  const output = "hint: see `flotilla status`; or add --env-file .env\nfix: flotilla env set 'A=b c'.";
  expect(hintsIn(output, ['deploy'])).toEqual([
    ['status'],
    ['deploy', '--env-file', '.env'],
    ['env', 'set', 'A=b c'],
  ]);
});

test('a shortened story only has the steps that its fault needs', async () => {
  const needed = ['upgrade@owner', 'rollback@owner'] as const;
  const turns = ['edit@admin', needed[0], 'key@owner', needed[1]] as const;
  expect(await shorten(turns, async (kept) => needed.every((one) => kept.includes(one)))).toEqual(
    needed,
  );
});
