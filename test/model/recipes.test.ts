import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { hasUncheckedPipe, shellArgv } from '../../src/actions/data-steps/container-command.ts';
import { loadCommandOf, storedRecipe } from '../../src/model/backups/recipes/recipes.ts';
import { formerRecipes } from '../former-recipes.ts';

test.for([
  ['postgres', storedRecipe('postgres')],
  ['mariadb', storedRecipe('mariadb')],
  ['a single database of postgres', formerRecipes['PostgreSQL of 0.3.0']],
])('the load of %s is plain sh, and fails if any part of its pipe does', ([, commands]) => {
  const load = loadCommandOf(commands, { keepsLogins: false });
  execFileSync('sh', ['-n', '-c', load]);
  expect(shellArgv(load)[2]).toContain('pipefail');
  expect(hasUncheckedPipe(load)).toBe(false);
});
