import { expect, test } from 'vitest';
import { putSource } from '../../../src/actions/git/put-source.ts';
import { sourceRecords } from '../../../src/actions/git/records.ts';
import { editVariables, keepVariables, variablesOf } from '../../../src/actions/revisions/variables.ts';
import { createQueries } from '../../../src/manager/queries.ts';
import { editing } from '../../../src/manager/records.ts';
import { dotenvText, valuesOf } from '../../../src/model/revisions/variables.ts';
import { realRandom } from '../../../src/os/real-random.ts';
import { parseDotenv } from '../../../src/spec/dotenv/parse.ts';
import { fc } from '../../property.ts';
import { memoryRecords } from '../access/team.ts';

const project = 'shop';

function store() {
  const memory = memoryRecords();
  const queries = createQueries({ view: memory.read, onCommit: () => () => undefined });
  const records = { edit: (change) => memory.write(editing(change)) };
  const context = { queries, records, random: realRandom, clock: { nowMs: () => 0 } };
  return {
    records,
    set: (changes, more = {}) =>
      records.edit((table) =>
        editVariables(table, queries, { project, changes, user: undefined, ...more }),
      ),
    read: (set?) => variablesOf(queries, { project, set }),
    settings: () => queries.record(sourceRecords, project).value.settings,
    git: (body, update = true) => putSource(context as never, { project, update, body }, {} as never),
  };
}

test('tests and previews only get the variables of production that they inherit', async () => {
  const { set, read } = store();
  await set({ DB: { value: 'real' }, KEY: { value: 'one', isSecret: true } });
  expect([read('tests'), read('previews')]).toEqual([{}, {}]);
  await set({ DB: { value: 'fake' }, KEY: { value: '', isInherited: true } }, { set: 'tests' });
  await set({ KEY: { value: 'two' } });
  expect(valuesOf(read('tests'))).toEqual({ DB: 'fake', KEY: 'two' });
  expect(read('tests')['KEY'].isSecret).toBe(true);
  expect(read('previews')).toEqual({});
});

test('`git --env` and `env set` change the same variables, and version 0.2.0 finds them', async () => {
  const { set, read, git, settings } = store();
  await set({ A: { value: '1' } });
  await git({ url: 'https://a.example/r.git', variables: { B: '2' }, secrets: { C: '3' } }, false);
  await set({ B: null, D: { value: '4' } });
  await git({ variables: { A: null }, secrets: { A: null } });
  expect(valuesOf(read())).toEqual({ C: '3', D: '4' });
  expect(settings()).toMatchObject({ variables: { D: '4' }, secrets: { C: '3' } });
  await expect(git({ variables: { KYE: null }, secrets: { KYE: null } })).rejects.toMatchObject({
    message: 'shop has no variable or secret KYE',
    hint: 'it has: C, D',
  });
});

test('the variables that version 0.2.0 has stored with a repository outlive it', async () => {
  const { records, read } = store();
  const settings = { variables: { A: '1' }, secrets: { B: '2' } };
  await records.edit((table) => table.put(sourceRecords, project, { id: '1', settings }));
  await records.edit((table) => (keepVariables(table, project), table.remove(sourceRecords, project)));
  expect(read()).toMatchObject({
    A: { value: '1', isSecret: false },
    B: { value: '2', isSecret: true },
  });
});

test('a change with one bad variable changes nothing', async () => {
  const { set, read } = store();
  for (const B of [
    { value: 'x'.repeat(200_000) },
    { value: '\0' },
    { value: '', isInherited: true },
    null,
  ])
    await expect(set({ A: { value: '1' }, B })).rejects.toHaveProperty('code');
  expect(read()).toEqual({});
});

test('any value survives a .env file', async () => {
  const value = fc.string({ unit: fc.constantFrom(...'a0n $\\"\'#{}=\n\r\té`'.split('')) });
  await fc.assert(
    fc.property(value, value, (A, B) => {
      const read = parseDotenv(dotenvText({ A, B }), { lookup: () => 'wrong' });
      expect(Object.fromEntries(read.values)).toEqual({ A, B });
    }),
    { numRuns: 1000 },
  );
});

test('a webhook secret that is too short is refused without being shown', async () => {
  await expect(
    store().git({ url: 'https://a.example/r.git', webhookSecret: 'hunter2' }, false),
  ).rejects.toMatchObject({
    message: expect.stringMatching(/^(?!.*hunter2).*must have 16 to 256 characters/),
  });
});

test('only the value that was marked is public', async () => {
  const { set, read } = store();
  await set({ KEY: { value: 'one', isPublic: true } });
  await set({ KEY: { value: 'one' } });
  await set({ KEY: { value: '', isInherited: true } }, { set: 'tests' });
  expect([read()['KEY'].isPublic, read('tests')['KEY'].isPublic]).toEqual([true, true]);
  await set({ KEY: { value: 'two' } });
  expect([read()['KEY'].isPublic, read('tests')['KEY'].isPublic]).toEqual([undefined, undefined]);
  const inherited = { KEY: { value: '', isInherited: true, isPublic: true } };
  await expect(async () => set(inherited, { set: 'tests' })).rejects.toThrow('only public if');
});
