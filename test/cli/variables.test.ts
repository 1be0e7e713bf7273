import { expect, test } from 'vitest';
import { listProjects } from '../../src/api/projects.ts';
import { changeVariables, listVariables, readRevision, readVariables } from '../../src/api/revisions.ts';
import { noteOptions } from '../../src/cli/application/known-code.ts';
import { runInputsOf } from '../../src/cli/commands/deploy/run-inputs.ts';
import { envCommand } from '../../src/cli/commands/env/env.ts';

const production = {
  KEY: { value: 'hunter22', isSecret: true },
  PLAIN: { value: 'new' },
  ONCE: { value: 'new' },
};
const previews = { KEY: { value: 'test' }, PLAIN: { value: 'test' } };
const source = { stored: { KEY: 'old', PLAIN: 'old', ONCE: 'old', GONE: 'old' }, secretNames: ['ONCE'] };

function shell() {
  const seen = { text: '', variables: {} };
  const out = { write: (text: string) => void (seen.text += text) };
  const call = async (operation, { set, body }) => {
    if (operation === listProjects) return [{ name: 'shop' }];
    if (operation === readRevision) return { revision: { source } };
    if (operation === changeVariables) seen.variables = body.variables;
    return [listVariables, readVariables].includes(operation)
      ? set === 'previews'
        ? previews
        : production
      : {};
  };
  return {
    seen,
    context: { env: {}, cwd: '/', out, err: out, messages: {}, daemon: async () => ({ call }) },
  };
}

test.for<[string, object]>([
  ['PLAIN', { isSecret: false }],
  ['GONE', { isSecret: true }],
  ['ONCE', { isSecret: true }],
  ['--for previews KEY', { isSecret: true }],
  ['--for previews PLAIN', { isSecret: false }],
  ['--secret PLAIN', { isSecret: true }],
  ['--public KEY', { isSecret: false, isPublic: true }],
])('`env set --from-revision 1 %s` stores %j', async ([words, marks]) => {
  const { seen, context } = shell();
  await envCommand.run(`set -p shop --from-revision 1 ${words}`.split(' '), context);
  expect(Object.values(seen.variables)).toEqual([{ value: 'old', ...marks }]);
});

test('the remembered options are printed without the stored secrets', async () => {
  const { seen, context } = shell();
  await noteOptions(context, 'shop', {
    files: [],
    profiles: [],
    options: { migrateCommand: 'migrate hunter22 new' },
  });
  expect(seen.text).toBe("Deploy options of shop: --migrate-command 'migrate *** new'\n");
});

test('`constructor` is no variable of the shell', async () => {
  const { context } = shell();
  expect(() => runInputsOf({ args: [], options: { var: ['constructor'] } }, context)).toThrow(
    'your shell exports',
  );
  await expect(envCommand.run(['set', '-p', 'shop', 'constructor'], context)).rejects.toThrow(
    'your shell exports',
  );
});
