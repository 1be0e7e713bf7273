import { dirname, resolve } from 'node:path';
import type { Command } from 'commander';
import {
  backupStore,
  changeStoreMembers,
  lockStoreKeys,
  rotateStoreKeys,
  type StoreStatus,
  storeStatus,
  unlockStoreKeys,
} from '../../api/store.ts';
import { absolutePath } from '../../base/absolute-path.ts';
import { AppError } from '../../base/app-error.ts';
import { rootDirOf, runDirOf } from '../../base/daemon-dirs.ts';
import { durationMs } from '../../base/duration.ts';
import { errorFromEnvelope, isErrorEnvelope } from '../../base/error-envelope.ts';
import { parseJson } from '../../base/record.ts';
import { localDaemon } from '../../os/rootless/own-daemon.ts';
import { run } from '../../os/spawn.ts';
import { usage, wordOf } from '../compose/options.ts';
import type { ApiClient, CliContext } from '../context.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { initHelp, repositoryFlags } from './backups/flags.ts';
import { restoredText } from '../print/restored.ts';
import { storeMembersText, storeStatusText } from '../print/store-status.ts';

/** Each verb with its arguments, what it does, and the options that apply to it. */
const verbs: readonly (readonly [words: string, about: string, ...flags: string[]])[] = [
  ['status', 'Show the leader, the members and any problems'],
  ['members', "List the members, or change them. A node's name may stand for an ID"],
  ['members promote <id>', 'Make a learner a voter'],
  ['members transfer <id>', 'Make a voter the leader'],
  ['members remove <id>', 'Remove a member'],
  ['members replace <id> <new-id>', 'Replace a voter by a learner'],
  [
    'backup [file]',
    'Write a backup to a repository or a file',
    'stopped',
    'dir',
    'storage',
    'repo',
    'passwordFile',
    'init',
  ],
  [
    'restore [file]',
    'Continue from a backup, as the only manager',
    'dir',
    'wait',
    'storage',
    'repo',
    'passwordFile',
    'snapshot',
  ],
  ['recover', 'Continue as the only manager after quorum loss', 'dir', 'rejoin', 'yes'],
  ['keys', 'Manage the keys of the store'],
  ['keys rotate', 'Replace the key that encrypts the log'],
  ['keys lock', 'Require an unlock key, shown once, at each start'],
  ['keys unlock', 'No longer require the unlock key'],
  ['verify', 'Check every byte of the store of a stopped manager', 'dir'],
];

/** The options belong to `store`, and may stand anywhere after it. */
function withVerbs(store: Command): Command {
  store.configureHelp({ showGlobalOptions: true }).helpCommand(false);
  for (const [words, about] of verbs) {
    const parent = store.commands.find((one) => words.startsWith(`${one.name()} `)) ?? store;
    const own = parent === store ? words : words.slice(parent.name().length + 1);
    // With an action, a verb that has others below it may also stand alone.
    parent
      .command(own)
      .description(about)
      .action(() => undefined);
  }
  store.commands.find((one) => one.name() === 'recover')?.addHelpText('after', () => recoverySteps);
  return store;
}

function refuseOtherFlags({ args: [verb, file], options }: Parsed): void {
  const [, , ...flags] = verbs.find(([words]) => words.split(' ')[0] === verb) ?? [];
  const other = Object.keys(options).find(
    (one) => one !== 'format' && options[one] !== undefined && !flags.includes(one),
  );
  if (other !== undefined) throw usage(`--${other} does not apply to ${verb}`, 'flotilla store --help');
  if (
    file !== undefined &&
    ['storage', 'repo', 'passwordFile', 'init', 'snapshot'].some((one) => options[one] !== undefined)
  )
    throw usage('give either a file or a repository', 'flotilla store --help');
  if (file === undefined && options['stopped'] === true)
    throw usage('--stopped needs a file', 'flotilla store backup --stopped FILE');
  if (verb === 'backup' && options['dir'] !== undefined && options['stopped'] !== true)
    throw usage('--dir names the store of a stopped manager', 'add --stopped');
}

/**
 * `flotilla store …`: some verbs call the daemon; the others work on the data directory of a stopped one, in
 * a separate process.
 */
export const storeCommand: Definition = defineCommand('store', runStore, (command) =>
  repositoryFlags(withVerbs(command))
    .description('Manage the replicated store')
    .option('--dir <dir>', "Directory of a stopped manager's store (default: this machine's)")
    .option(
      '--wait <duration>',
      'restore: how long workers have to connect before they are down (default: 15s)',
    )
    .option('--init', `backup: ${initHelp.toLowerCase()}`)
    .option('--snapshot <id>', 'restore: snapshot to restore (default: the last one)')
    .option('--stopped', 'backup: read the stopped manager in --dir')
    .option('--rejoin', 'recover: set the store aside and start empty, or rejoin under a new ID')
    .option('--yes', 'recover: confirm that the other managers are permanently lost')
    .option('--format <format>', 'pretty or json', 'pretty'),
);

async function runStore({ args, options }: Parsed, context: CliContext): Promise<void> {
  const [verb = '', ...rest] = args;
  const dir = otherDir(options['dir'], context);
  refuseOtherFlags({ args, options });
  const isJson = wordOf('--format', options['format'], ['pretty', 'json']) === 'json';
  const show = (value: unknown): void =>
    void context.out.write(isJson ? `${JSON.stringify(value)}\n` : `${pretty(value)}\n`);
  switch (verb) {
    case 'status':
      return isJson
        ? show(await readStatus(context))
        : context.out.write(storeStatusText(await readStatus(context)));
    case 'members':
      if (rest.length > 0) return show(await changeMembers(rest, context));
      if (isJson) return show((await readStatus(context)).members);
      return context.out.write(storeMembersText(await readStatus(context)));
    case 'keys':
      return show(await changeKeys(rest[0], context));
    case 'backup':
      if (options['stopped'] === true)
        return show(await offline(['backup', dir, absolutePath(rest[0] ?? '', context.cwd)], context));
      await running(context);
      if (rest[0] === undefined) return show(await (await inRepository()).backUpStore(context, options));
      // NOTE: only this client prints the daemon's warnings.
      return show(
        await (
          await context.daemon()
        ).call(backupStore, { body: { path: absolutePath(rest[0] ?? '', context.cwd) } }),
      );
    case 'restore': {
      const wait = waitOf(options['wait']);
      const restore = (path: string): Promise<unknown> =>
        offline(['restore', dir, path, ...wait], context);
      const restored = await (rest[0] === undefined
        ? (await inRepository()).withStoreSnapshot(context, options, restore)
        : restore(absolutePath(rest[0], context.cwd)));
      return isJson ? show(restored) : context.out.write(restoredText(restored, dir));
    }
    case 'verify':
      return show(await offline(['verify', dir], context));
    default:
      if (options['rejoin'] === true) {
        show(await offline(['rejoin', dir], context));
        return isJson ? undefined : context.err.write(afterRejoin);
      }
      if (options['yes'] !== true) {
        throw new AppError({
          code: 'CLI_USAGE',
          message:
            'recover makes this the only manager of the cluster; the others can only come back as workers, ' +
            'without their copies of the store',
          hint: 'if the majority is permanently lost: flotilla store recover --yes',
        });
      }
      show(await offline(['recover', dir], context));
      return isJson ? undefined : context.err.write(`This is now the only manager.\n${afterRecovery}`);
  }
}

const inRepository = () => import('./backups/store-repository.ts');

const afterRecovery =
  'Start the daemon: systemctl start flotilla\n' +
  'The other managers return as workers. Promote them again: flotilla node promote NODE\n';

const recoverySteps =
  '\nOnly recover if the other managers are lost, because changes that only they have are lost, too.\n' +
  'Stop the daemon, which leaves containers running: systemctl stop flotilla\n' +
  `Make this the only manager: flotilla store recover --yes\n${afterRecovery}`;

const afterRejoin =
  'The store is set aside. To continue from a backup: flotilla store restore FILE\n' +
  'Otherwise, start the daemon. If the swarm has other managers, demote this node there, and promote it again.\n';

/** '' for the store of this machine's daemon, which is in one of two places. */
function otherDir(given: unknown, { cwd, env }: CliContext): string {
  if (typeof given !== 'string') return '';
  const dir = resolve(cwd, given);
  return ['store', 'cluster/store'].some(
    (one) => resolve(cwd, rootDirOf(localDaemon(env).env), one) === dir,
  )
    ? ''
    : dir;
}

function waitOf(given: unknown): readonly string[] {
  if (typeof given !== 'string') return [];
  const ms = durationMs(given) ?? -1;
  if (ms >= 0 && ms <= waitMsMax) return [String(ms)];
  throw usage(
    `--wait takes a duration of up to an hour, such as 10m, not "${given}"`,
    'flotilla store --help',
  );
}

const waitMsMax = 60 * 60 * 1000;

async function readStatus(context: CliContext): Promise<StoreStatus> {
  return (await running(context)).call(storeStatus, {});
}

/** NOTE: this never starts the daemon: that would create a store where there is none. */
async function running(context: CliContext): Promise<ApiClient> {
  const client = await context.daemonIfRunning('local');
  if (client !== null) return client;
  throw new AppError({
    code: 'WIRE_NO_DAEMON',
    message: 'the daemon is not running, and this command needs it',
    hint:
      'start it: sudo systemctl start flotilla, or sudo flotilla daemon; ' +
      'on the store of a stopped daemon, use flotilla store verify or flotilla store backup --stopped',
  });
}

async function changeMembers(
  [verb, memberId = '', byMemberId = '']: readonly string[],
  context: CliContext,
): Promise<unknown> {
  const kind = (['promote', 'remove', 'transfer'] as const).find((one) => one === verb);
  const body =
    kind === undefined ? ({ kind: 'replace', memberId, byMemberId } as const) : { kind, memberId };
  return (await running(context)).call(changeStoreMembers, { body });
}

/** NOTE: the unlock key is shown only here, in the response to `lock`. */
async function changeKeys(kind: string | undefined, context: CliContext): Promise<unknown> {
  switch (kind) {
    case 'rotate':
      return (await running(context)).call(rotateStoreKeys, {});
    case 'lock':
      return (await running(context)).call(lockStoreKeys, {});
    case 'unlock':
      return (await running(context)).call(unlockStoreKeys, {});
    default:
      throw usage(`keys takes rotate, lock or unlock, not "${kind ?? ''}"`, 'flotilla store --help');
  }
}

/** Runs the script next to our own, in the bundle or in the sources. */
async function offline(args: readonly string[], context: CliContext): Promise<unknown> {
  const { env, isRootless } = localDaemon(context.env);
  if (args[1] === '' && (await context.daemonIfRunning('local')) !== null)
    throw new AppError({
      code: 'OS_DATA_DIR_LOCKED',
      message: `the daemon is running, and its store in ${rootDirOf(env)} is in use`,
      hint: isRootless
        ? 'stop it first: flotilla rootless stop'
        : 'stop it first, which leaves containers running: systemctl stop flotilla; ' +
          `without systemd: kill $(cat ${runDirOf(env)}/daemon.pid)`,
    });
  const own = process.argv[1] ?? '';
  const here = dirname(own);
  const script = own.endsWith('.ts') ? `${here}/../daemon/store-ops.ts` : `${here}/store-ops.js`;
  const key = context.env['FLOTILLA_UNLOCK_KEY'];
  const result = await run([process.execPath, script, ...args], {
    environment: {
      PATH: context.env['PATH'] ?? '/usr/bin:/bin',
      FLOTILLA_ROOT: resolve(context.cwd, rootDirOf(env)),
      ...(key === undefined ? {} : { FLOTILLA_UNLOCK_KEY: key }),
    },
  });
  if (result.code === 0) return JSON.parse(result.stdout);
  throw failureOf(result.stderr);
}

function failureOf(stderr: string): AppError {
  const value = parseJson(stderr.trim().split('\n').at(-1) ?? '');
  if (isErrorEnvelope(value)) {
    const { code, message, hint } = errorFromEnvelope(value);
    return new AppError({ code, message, hint });
  }
  return new AppError({
    code: 'BASE_INTERNAL',
    message: `the operation failed without an error message: ${stderr.slice(0, 500)}`,
  });
}

function pretty(value: unknown): string {
  if (typeof value !== 'object' || value === null)
    return value === undefined || value === null ? 'done' : String(value);
  if (Array.isArray(value)) return value.map((one) => pretty(one)).join('\n\n');
  return Object.entries(value)
    .map(
      ([name, one]) =>
        `${name}: ${typeof one === 'object' && one !== null ? JSON.stringify(one) : String(one)}`,
    )
    .join('\n');
}
