import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { variablesOf } from '../../src/cli/commands/backups/volume-data.ts';
import { readTextInput } from '../../src/cli/open-input.ts';

test.for(['utf8', 'utf16le'])('a password file in %s may have a byte order mark', async (encoding) => {
  using dir = mkdtempDisposableSync(join(tmpdir(), 'flotilla-saved-'));
  writeFileSync(join(dir.path, 'password'), '\ufeffsésame\r\n', encoding);
  const context = { cwd: dir.path, env: {} };
  expect(await readTextInput('password', context, { what: 'a password', maxBytes: 100 })).toBe(
    'sésame\r\n',
  );
  expect(await variablesOf({ repo: '/backup', passwordFile: 'password' }, context)).toMatchObject({
    RESTIC_PASSWORD: 'sésame',
  });
});

test("restic's CA file travels to the node, and a variable that does not is named", async () => {
  using dir = mkdtempDisposableSync(join(tmpdir(), 'flotilla-saved-'));
  writeFileSync(join(dir.path, 'ca.pem'), 'the root');
  const warnings: string[] = [];
  const env = { RESTIC_PASSWORD: 'x', RESTIC_CACERT: 'ca.pem', RESTIC_CACHE_DIR: '/cache' };
  const context = { cwd: dir.path, env, err: { write: (text: string) => warnings.push(text) } };
  expect(await variablesOf({ repo: '/backup' }, context)).toMatchObject({
    RESTIC_CACERT_PEM: 'the root',
  });
  expect(warnings).toEqual([expect.stringContaining('RESTIC_CACHE_DIR is not passed to restic')]);
});
