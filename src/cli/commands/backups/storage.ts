import { randomBytes } from 'node:crypto';
import type { Command } from 'commander';
import {
  listBackupStorages,
  putBackupStorage,
  removeBackupStorage,
  testBackupStorage,
} from '../../../api/schedules.ts';
import { withoutLogins } from '../../../base/shown-url.ts';
import { addressOf } from '../../../model/backups/storages.ts';
import { formatFlag, usage } from '../../compose/options.ts';
import { type CliContext, ExitWith } from '../../context.ts';
import type { Definition, Parsed } from '../../define-command.ts';
import { defineGroup, verb } from '../../define-group.ts';
import { listText } from '../../print/rows.ts';
import { confirm } from '../../prompt.ts';
import { addressFlags, initHelp } from './flags.ts';
import { variablesOf } from './volume-data.ts';

const named = (command: Command): Command => command.argument('<name>');
const withAddress = (command: Command): Command =>
  addressFlags(named(command)).option('--init', `${initHelp}, with a new password if you give none`);

export const storageCommand: Definition = defineGroup({
  name: 'backup storage',
  about: 'Manage the named repositories that --storage chooses',
  commands: {
    ...verb(
      'backup storage add',
      'Test a repository, and store it with its password and keys, such as $AWS_ACCESS_KEY_ID',
      runAdd,
      withAddress,
    ),
    ...verb('backup storage ls', 'List the storages with their schedules', runLs, (command) =>
      command.option(...formatFlag),
    ),
    ...verb('backup storage rm', 'Forget a storage, and keep its backups', runRm, (command) =>
      named(command).option('-f, --force', 'Do not ask for confirmation'),
    ),
    ...verb('backup storage test', 'Check that the leader can write to a storage', runTest, named),
    ...verb(
      'backup storage update',
      'Give a storage and its schedules the password and keys that are set, and keep the others',
      runUpdate,
      withAddress,
    ),
  },
  aliases: { list: 'ls', remove: 'rm' },
});

/** Stores the repository of the flags and variables under this name. */
export async function saveStorage(
  context: CliContext,
  name: string,
  options: Parsed['options'],
): Promise<void> {
  const given = await variablesOf(options, context);
  const isToCreate = options['init'] === true;
  const client = await context.daemon();
  const target = withoutLogins(addressOf(given));
  const known = await client.call(listBackupStorages, {});
  const isNew = !known.some((one) => one.name === name || one.target === target);
  const password =
    isNew && isToCreate && !given['RESTIC_PASSWORD'] ? randomBytes(18).toString('hex') : undefined;
  const repository = { ...given, ...(password !== undefined && { RESTIC_PASSWORD: password }) };
  // The call can fail, or be interrupted, after it has created the repository.
  if (password !== undefined)
    await context.err.write(
      `The password of storage ${name} is not shown again: ${password}\n` +
        'If this command fails, set RESTIC_PASSWORD to that password before you repeat it.\n',
    );
  await client.call(putBackupStorage, { name, body: { repository, isToCreate } });
  if (isNew)
    await context.err.write(
      `Keep the password, the keys and the address ${target} outside of this cluster.\n` +
        'If its machines are lost, no backup can be restored without them.\n',
    );
}

async function runAdd({ args: [name = ''], options }: Parsed, context: CliContext): Promise<void> {
  await saveStorage(context, name, options);
  await context.out.write(`${name}\n`);
}

async function runUpdate(parsed: Parsed, context: CliContext): Promise<void> {
  const [name = ''] = parsed.args;
  const known = await (await context.daemon()).call(listBackupStorages, {});
  if (!known.some((one) => one.name === name))
    throw usage(`no such backup storage: ${name}`, 'flotilla backup storage ls');
  await runAdd(parsed, context);
}

async function runLs({ options }: Parsed, context: CliContext): Promise<void> {
  const storages = await (await context.daemon()).call(listBackupStorages, {});
  const columns = { Name: 'NAME', Target: 'REPOSITORY', Schedules: 'SCHEDULES' };
  const rows = storages.map((one) => ({
    Name: one.name,
    Target: one.target,
    Schedules: one.schedules.join(', '),
  }));
  await context.out.write(listText(options, { columns, rows }));
}

async function runTest({ args: [name = ''] }: Parsed, context: CliContext): Promise<void> {
  await (await context.daemon()).call(testBackupStorage, { name });
  await context.out.write(`The leader can read and write storage ${name}.\n`);
}

async function runRm({ args: [name = ''], options }: Parsed, context: CliContext): Promise<void> {
  const question = `Forget the password of ${name}? Its backups can't be read without it. [y/N] `;
  if (options['force'] !== true && !(await confirm(context, question))) throw new ExitWith(1);
  await (await context.daemon()).call(removeBackupStorage, { name });
  await context.out.write(`${name}\n`);
}
