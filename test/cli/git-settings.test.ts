import { expect, test } from 'vitest';
import { putSource } from '../../src/cli/commands/git/git-settings.ts';
import { directory } from '../deploy/revisions/rig.ts';

/** The settings that `git update shop` sends. */
async function sent(options: object, files: object = {}) {
  let body;
  const call = async (_, input) => ((body = input.body), { run: null });
  const context = {
    cwd: directory(files),
    env: {},
    out: { write: () => undefined },
    daemon: async () => ({ call }),
  };
  await putSource(true, { args: ['shop'], options }, context);
  return body;
}

test('`--env-file` has the syntax of .env', async () => {
  const text = 'NAME="Acme Shop"\nPASSWORD=\'pa$$word\'\nMODE=live # or test\nURL=db/${MODE}\n';
  expect((await sent({ envFile: ['prod.env'] }, { 'prod.env': text })).variables).toEqual({
    NAME: 'Acme Shop',
    PASSWORD: 'pa$$word',
    MODE: 'live',
    URL: 'db/live',
  });
});

test('an empty `--build-constraint` removes the constraints, and none keeps them', async () => {
  expect((await sent({ buildConstraint: [''] })).buildConstraints).toEqual([]);
  expect((await sent({})).buildConstraints).toBeUndefined();
});

test('`--secret` drops the line break after a single line, and leaves several lines unchanged', async () => {
  const files = { password: 'horse\r\n', key: 'BEGIN\nabc\nEND\n' };
  const { secrets } = await sent({ secret: ['PASSWORD=password', 'KEY=key'] }, files);
  expect(secrets).toEqual({ PASSWORD: 'horse', KEY: files.key });
});

test.for([
  ['v*', '--tags'],
  ['main~1', 'flotilla git sync shop --ref'],
])('`--branch %s` is refused with the way to deploy a tag', async ([branch, hint]) => {
  await expect(sent({ branch })).rejects.toMatchObject({
    code: 'CLI_USAGE',
    hint: expect.stringContaining(hint),
  });
});
