import { resolve } from 'node:path';
import type { Command } from 'commander';
import { backUpVolume, moveVolume, putVolumeBack, restoreVolume } from '../../../api/volume-data.ts';
import { nanosToMs, parseDuration } from '../../../base/duration.ts';
import type { ChangeEvent } from '../../../model/progress.ts';
import { isResticVariable, resticCertificates } from '../../../model/data/restic-variables.ts';
import { readSavedIfThere } from '../../../os/files.ts';
import { text, usage } from '../../compose/options.ts';
import type { ApiClient, CliContext } from '../../context.ts';
import { defineCommand, type Definition, type Parsed } from '../../define-command.ts';
import { printModes, progressPrinter } from '../../print/modes.ts';
import { runChange } from '../../run-change.ts';
import { volumeNameIn } from '../../volume-name.ts';
import { followRestore } from './follow-restore.ts';
import { backupFlags, repositoryFlags } from './flags.ts';

export const volumeMoveCommand: Definition = defineCommand('volume move', runMove, (command) =>
  command
    .description(
      'Move a volume, a path, or the data of a service to another node, with the services that mount it',
    )
    .argument('<volume|path|service>')
    .argument('<node>'),
);

async function runMove({ args: [given = '', node = ''] }: Parsed, context: CliContext): Promise<void> {
  const name = await volumeNameIn(context, given);
  await followData(context, 'move', (client, signal) =>
    client.events(moveVolume, { name, body: { node } }, signal),
  );
}

export const volumePutBackCommand: Definition = defineCommand('volume put-back', runPutBack, (command) =>
  command
    .description('Give kept files back to their volumes, and keep the present files instead')
    .argument('<kept-volume...>'),
);

async function runPutBack({ args }: Parsed, context: CliContext): Promise<void> {
  for (const given of args) {
    const name = await volumeNameIn(context, given);
    await followData(context, 'put-back', (client, signal) =>
      client.events(putVolumeBack, { name }, signal),
    );
  }
}

export function resticFlags(command: Command): Command {
  return repositoryFlags(command).option(
    '--container <name>',
    'Container for the command, if several mount the volume',
  );
}

export function pauseOf(options: Parsed['options']): {
  readonly maxPauseMs?: number;
  readonly isToStop?: true;
} {
  const value = options['maxPause'];
  const stop = options['stop'] === true ? { isToStop: true as const } : {};
  if (typeof value !== 'string') return stop;
  const nanos = parseDuration(value);
  if (!nanos.ok) throw usage(`--max-pause takes a duration such as 90s or 10m, not "${value}"`);
  return { ...stop, maxPauseMs: nanosToMs(nanos.value) };
}

export const volumeBackupCommand: Definition = defineCommand('volume backup', runBackup, (command) =>
  backupFlags(resticFlags(command.description('Back up a volume with restic')))
    .argument('<volume>')
    .option(
      '--dump <command>',
      'Keep the containers running, and save the output of this shell command in one of them',
    ),
);

async function runBackup({ args: [name = ''], options }: Parsed, context: CliContext): Promise<void> {
  const body = {
    ...(await repositoryOf(options, context)),
    isToCreate: options['init'] === true,
    ...pauseOf(options),
    ...given(options, { command: 'dump', container: 'container' }),
  };
  await followData(context, 'backup', (client, signal) =>
    client.events(backUpVolume, { name, body }, signal),
  );
}

export const volumeRestoreCommand: Definition = defineCommand('volume restore', runRestore, (command) =>
  resticFlags(
    command.description(
      'Restore a volume from a restic repository, and keep its present files under another name',
    ),
  )
    .argument('<volume>')
    .option('--from <volume>', 'Use a snapshot of another volume')
    .option(
      '--load <command>',
      'Pass a saved dump to this shell command in the running container, or to recipe:postgres or recipe:mariadb',
    )
    .option(
      '--node <node>',
      'Node for a volume that no node has (default: this one, if its services can run here)',
    )
    .option('--snapshot <id>', 'Snapshot to restore (default: the last one of the volume)'),
);

async function runRestore({ args: [name = ''], options }: Parsed, context: CliContext): Promise<void> {
  const body = {
    ...(await repositoryOf(options, context)),
    ...given(options, {
      command: 'load',
      container: 'container',
      from: 'from',
      node: 'node',
      snapshot: 'snapshot',
    }),
  };
  await followRestore(context, {
    call: (client, signal) => client.events(restoreVolume, { name, body }, signal),
    id: `Volume ${name}`,
    subject: `volume ${name}`,
    unknown:
      body.command === undefined
        ? `the daemon is still cancelling or finishing the restore. Volume ${name} keeps its former files, unless ` +
          `\`flotilla volume ls --all-nodes\` then lists them as a new volume ${name}.replaced-DATE-ID`
        : 'the load command is killed. If it had begun, the database has what the command has committed',
  });
}

/** The flags that were given, under their keys in a request. */
export function given<Key extends string>(
  options: Parsed['options'],
  flags: Record<Key, string>,
): Partial<Record<Key, string>> {
  const found: Partial<Record<Key, string>> = {};
  for (const key in flags) {
    const value = options[flags[key]];
    if (value === '') throw usage(`--${flags[key]} is empty`);
    if (typeof value === 'string') found[key] = value;
  }
  return found;
}

/** The keys of a request that choose its repository. A storage has its own variables. */
export async function repositoryOf(
  options: Parsed['options'],
  context: CliContext,
): Promise<{ readonly repository: Record<string, string>; readonly storage?: string }> {
  const { storage } = given(options, { storage: 'storage' });
  if (storage === undefined) return { repository: await variablesOf(options, context) };
  if (options['repo'] !== undefined || options['passwordFile'] !== undefined)
    throw usage(
      '--storage has its own repository and password, so it takes neither --repo nor --password-file',
      `to store them under this name: flotilla backup storage add ${storage} --repo REPOSITORY`,
    );
  return { repository: {}, storage };
}

/** Files are read here, because restic runs on another node. */
export async function variablesOf(
  options: Parsed['options'],
  { env, cwd, err }: CliContext,
): Promise<Record<string, string>> {
  const read = async (path: string | undefined): Promise<string | undefined> => {
    if (path === undefined || path === '') return undefined;
    const content = await readSavedIfThere(resolve(cwd, path));
    if (content === null) throw usage(`${path} does not exist`);
    return content.trim();
  };
  const certificates: Record<string, string> = {};
  for (const name of resticCertificates) {
    const contents = await Promise.all((env[name] ?? '').split(',').map(read));
    if (contents.join('') !== '') certificates[`${name}_PEM`] = contents.join('\n');
  }
  const files = ['RESTIC_REPOSITORY_FILE', 'RESTIC_PASSWORD_FILE', ...resticCertificates];
  for (const [name, value = ''] of Object.entries(env))
    if (name.startsWith('RESTIC_') && value !== '' && !isResticVariable(name) && !files.includes(name))
      await err.write(
        `WARNING: ${name} is not passed to restic, which runs on the node with the volume\n`,
      );
  const all = {
    ...env,
    ...certificates,
    RESTIC_REPOSITORY:
      text(options['repo']) ?? (await read(env['RESTIC_REPOSITORY_FILE'])) ?? env['RESTIC_REPOSITORY'],
    RESTIC_PASSWORD:
      (await read(text(options['passwordFile']) ?? env['RESTIC_PASSWORD_FILE'])) ??
      env['RESTIC_PASSWORD'],
  };
  return Object.fromEntries(
    Object.entries(all).flatMap(([name, value]) =>
      value !== undefined && isResticVariable(name) ? [[name, value]] : [],
    ),
  );
}

/** Ctrl-C cancels the command, and its containers start again. */
export async function followData(
  context: CliContext,
  verb: string,
  call: (client: ApiClient, signal: AbortSignal) => AsyncIterable<ChangeEvent>,
  flags: Parameters<typeof printModes>[1] = {},
): Promise<void> {
  const client = await context.daemon();
  const cancelled = new AbortController();
  const unsubscribe = context.onInterrupt(() => cancelled.abort());
  const printer = progressPrinter(context, printModes(context, flags), verb);
  await runChange({
    context,
    printer,
    signal: cancelled.signal,
    call: (signal) => call(client, signal),
  }).finally(unsubscribe);
}
