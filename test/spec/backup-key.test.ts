import { expect, test } from 'vitest';
import { sha256Hex } from '../../src/base/sha256.ts';
import { dumpOf, loadHintOf, withStoredRecipes } from '../../src/model/backups/backup-key.ts';
import {
  loadCommandOf,
  recipeNames,
  recipeToRun,
  storedRecipe,
} from '../../src/model/backups/recipes/recipes.ts';
import { formerRecipes } from '../former-recipes.ts';
import { loadFiles } from './load-files.ts';

const checked = 'healthcheck: {test: ready}';
const load = (key: string, service = checked) =>
  loadFiles(
    {
      'compose.yaml': `services:\n  db: {image: x, volumes: ["data:/data"], ${service}}\nvolumes:\n  data:\n    ${key}\n`,
    },
    { projectName: { name: 'app', isExplicit: false } },
  );

test('a dump runs in the service that mounts its volume', () => {
  const result = load('x-backup: {dump: out, load: in}');
  expect(result.kind === 'loaded' && dumpOf(result.project, 'data')).toEqual({
    dump: 'out',
    load: 'in',
    service: 'db',
  });
  expect(load('x-backup: false', '').diagnostics).toEqual([]);
});

test('a recipe stays replicated when it is stored', () => {
  const { project } = load('x-backup: {recipe: postgres, replicated: true}');
  expect(dumpOf(withStoredRecipes(project), 'data')?.isReplicated).toBe(true);
});

const projectWith = (value: unknown) => load(`x-backup: ${JSON.stringify(value)}`).project;

test.for<[string, unknown, string]>([
  ['a name', 'postgres', 'postgres'],
  ['a name with a service', { recipe: 'mariadb', service: 'db' }, 'mariadb'],
  ...Object.entries(formerRecipes).map(([title, { kind, ...commands }]) => [title, commands, kind]),
])('%s stands for the recipe of this release', ([, value, name]) => {
  const project = projectWith(value);
  for (const form of [project, withStoredRecipes(project)]) {
    expect(dumpOf(form, 'data')).toEqual({ ...recipeToRun(name), service: 'db' });
    expect(loadHintOf(form.volumes.data)).toBe(`recipe:${name}`);
  }
});

test("a stored recipe is loaded by its name, and a changed former one is the user's own", () => {
  const [line] = storedRecipe('postgres').load.split('\n');
  const options = { keepsLogins: false };
  expect(loadCommandOf({ dump: `${line}\nold`, load: `${line}\nold` }, options)).toBe(
    loadCommandOf(storedRecipe('postgres'), options),
  );
  const own = { dump: formerRecipes['PostgreSQL of 0.3.0'].dump, load: 'psql -U postgres' };
  expect(dumpOf(projectWith(own), 'data')).toEqual({ ...own, service: 'db' });
});

test.for<[string, string, RegExp]>([
  ['x-backup: true', checked, /^5:.*not a recipe, a mapping or false/],
  ['x-backup: postgresql', checked, /^5:.*no recipe "postgresql".*`x-backup: postgres`/],
  ['x-backup: {recipe: postgres, load: b}', checked, /^5:.*no key `load` beside `recipe`/],
  ['x-backup: {recipe: mariadb, service: web}', checked, /^5:.*mount the volume: db/],
  ['x-backup: postgres', '', /^5:.*`healthcheck`/],
  [
    'x-backup: {recipe: postgres, replicated: yes}',
    checked,
    /^5:.*`replicated` has to be true or false/,
  ],
  ['x-backup: {replicated: true}', checked, /^5:.*`replicated` needs a `recipe`/],
  ['x-backup: {dump: a}', checked, /^5:.*`load` has to be a shell command/],
  ['x-backup: {dump: [a], load: b}', checked, /^5:.*`dump` has to be a shell command/],
  ['x-backup: {dump: a, lod: b}', checked, /^5:.*has no key `lod`/],
  ['x-backup: {dump: a, load: b, service: web}', checked, /^5:.*mount the volume: db/],
  ['x-backup: {dump: a, load: b}', '', /^5:.*`healthcheck`/],
  ['labels: {}', 'x-backup: {dump: a, load: b}', /^2:.*has no effect here/],
])('%s with {%s} is reported with its place', ([key, service, expected]) => {
  const problems = load(key, service).diagnostics.map(
    (one) => `${one.line}: ${one.message} (${one.hint})`,
  );
  expect(problems).toEqual([expect.stringMatching(expected)]);
});

test('the stored form of each recipe is that of 0.7.0, so that no volume counts as changed after an upgrade', () => {
  const digests = recipeNames.map((name) => sha256Hex(JSON.stringify(storedRecipe(name))).slice(0, 12));
  expect(digests.join(' ')).toBe('b93363e8f1ec 313aec07431d');
});
