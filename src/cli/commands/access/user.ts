import type { Command } from 'commander';
import {
  createUser,
  createUserToken,
  inviteUser,
  listUsers,
  removeUser,
  revokeUserToken,
  updateUser,
} from '../../../api/users.ts';
import { AppError } from '../../../base/app-error.ts';
import { durationMs } from '../../../base/duration.ts';
import { roles } from '../../../model/access/user.ts';
import { formatFlag, text, textList, usage, wordOf } from '../../compose/options.ts';
import type { CliContext } from '../../context.ts';
import type { Definition, Parsed } from '../../define-command.ts';
import { defineGroup, verb } from '../../define-group.ts';
import { eachName } from '../../each-name.ts';
import { collectText } from '../../filters.ts';
import { listText } from '../../print/rows.ts';

const roleHelp = 'viewer, deployer or admin';
const forToken = (command: Command): Command =>
  command
    .argument('<user>')
    .option('--expires <duration>', 'Validity period of the token, such as 12h or 90d', '90d')
    .option('-q, --quiet', 'Only display the token');
const forList = (command: Command, quiet: string): Command =>
  command.option(...formatFlag).option('-q, --quiet', quiet);

const tokenCommand = defineGroup({
  name: 'user token',
  about: 'Manage the tokens of users',
  commands: {
    ...verb('user token create', 'Create another token for a user', runCreateToken, (command) =>
      forToken(command).option('--rotate', 'Revoke their other tokens'),
    ),
    ...verb('user token ls', 'List the tokens that have not expired', runListTokens, (command) =>
      forList(command.argument('[user]'), 'Only display IDs'),
    ),
    ...verb('user token rm', 'Revoke tokens, and end their streams', runRevoke, (command) =>
      command.argument('<id...>'),
    ),
  },
  aliases: { list: 'ls', remove: 'rm', revoke: 'rm' },
});

export const userCommand: Definition = defineGroup({
  name: 'user',
  about: 'Manage users. A request with the token of a user has only their rights',
  commands: {
    ...verb('user create', 'Create a user, and print their token', runCreate, (command) =>
      forToken(command)
        .option('--role <role>', roleHelp)
        .option('-p, --project <name>', 'Limit the role to this project; can be repeated', collectText),
    ),
    ...verb(
      'user invite',
      'Print a link with which a user signs in to the published web UI',
      runInvite,
      (command) =>
        command
          .argument('<user>')
          .option('--role <role>', `Create the user, as ${roleHelp}`)
          .option('-p, --project <name>', 'Limit the role to this project; can be repeated', collectText)
          .option('--expires <duration>', 'Validity period of the link, such as 12h or 7d', '3d'),
    ),
    ...verb('user ls', 'List users', runList, (command) => forList(command, 'Only display names')),
    ...verb('user update', 'Change the role or the projects of a user', runUpdate, (command) =>
      command
        .argument('<user>')
        .option('--role <role>', roleHelp)
        .option('-p, --project <name>', 'Replace the projects; can be repeated', collectText)
        .option('--project-add <name>', 'Add a project', collectText)
        .option('--project-rm <name>', 'Remove a project', collectText)
        .option('--all-projects', 'Give the role in all projects'),
    ),
    ...verb('user rm', 'Remove users, and revoke their tokens', runRemove, (command) =>
      command.argument('<user...>'),
    ),
    token: async () => tokenCommand,
  },
  aliases: { list: 'ls', remove: 'rm' },
});

async function runCreate({ args: [name = ''], options }: Parsed, context: CliContext): Promise<void> {
  const role = wordOf('--role', options['role'], roles);
  if (role === undefined) throw usage(`--role is required: ${roleHelp}`);
  const body = {
    name,
    role,
    projects: someOf(options['project']),
    lifetimeMs: lifetimeOf(options['expires']),
  };
  const created = await (await context.daemon()).call(createUser, { body });
  await printToken(created, options['quiet'] === true, context);
}

async function runInvite({ args: [name = ''], options }: Parsed, context: CliContext): Promise<void> {
  const body = {
    name,
    role: wordOf('--role', options['role'], roles),
    projects: someOf(options['project']),
    lifetimeMs: lifetimeOf(options['expires']),
  };
  const { url, expiresMs } = await (await context.daemon()).call(inviteUser, { body });
  await context.out.write(`${url}\n`);
  await context.err.write(`Send this link to ${name}. It works once, until ${timeText(expiresMs)}.\n`);
}

async function runCreateToken(
  { args: [name = ''], options }: Parsed,
  context: CliContext,
): Promise<void> {
  const body = { lifetimeMs: lifetimeOf(options['expires']), rotate: options['rotate'] === true };
  const created = await (await context.daemon()).call(createUserToken, { name, body });
  await printToken(created, options['quiet'] === true, context);
}

async function printToken(
  { id, token, expiresMs }: { readonly id: string; readonly token: string; readonly expiresMs: number },
  isQuiet: boolean,
  { out }: CliContext,
): Promise<void> {
  if (isQuiet) return out.write(`${token}\n`);
  await out.write(
    `Token ${id} is valid until ${timeText(expiresMs)}, and is only shown once. To use it:\n\n` +
      `    export FLOTILLA_ACCESS_TOKEN=${token}\n\n`,
  );
}

async function runUpdate({ args: [name = ''], options }: Parsed, context: CliContext): Promise<void> {
  const named = someOf(options['project']);
  if (named !== undefined && options['allProjects'] === true)
    throw usage('--project and --all-projects exclude each other');
  const body = {
    role: wordOf('--role', options['role'], roles),
    projects: options['allProjects'] === true ? null : named,
    addedProjects: someOf(options['projectAdd']),
    removedProjects: someOf(options['projectRm']),
  };
  if (Object.values(body).every((one) => one === undefined))
    throw usage('name what to change: --role, --project, --project-add, --project-rm or --all-projects');
  await (await context.daemon()).call(updateUser, { name, body });
  await context.out.write(`${name}\n`);
}

async function runRemove({ args: names }: Parsed, context: CliContext): Promise<void> {
  const client = await context.daemon();
  await eachName(context, names, async (name) => {
    await client.call(removeUser, { name });
    await context.out.write(`${name}\n`);
  });
}

async function runRevoke({ args }: Parsed, context: CliContext): Promise<void> {
  const client = await context.daemon();
  // Someone who has found a token can paste all of it.
  const ids = args.map((one) => /^FLTKU-1-(\w+)-/.exec(one)?.[1] ?? one);
  await eachName(context, ids, async (id) => {
    await client.call(revokeUserToken, { id });
    await context.out.write(`${id}\n`);
  });
}

async function runList({ options }: Parsed, context: CliContext): Promise<void> {
  const users = await (await context.daemon()).call(listUsers, {});
  const rows = users.map(({ name, role, projects, tokens }) => ({
    Name: name,
    Role: role,
    Projects: projects === null ? '(all)' : projects.join(',') || '(none)',
    Tokens: String(tokens.length),
    Expires: tokens.length === 0 ? '' : timeText(Math.max(...tokens.map((one) => one.expiresMs))),
  }));
  const columns = {
    Name: 'NAME',
    Role: 'ROLE',
    Projects: 'PROJECTS',
    Tokens: 'TOKENS',
    Expires: 'EXPIRES',
  };
  await context.out.write(listText(options, { columns, rows, key: 'Name' }));
}

async function runListTokens({ args: [name], options }: Parsed, context: CliContext): Promise<void> {
  const all = await (await context.daemon()).call(listUsers, {});
  const users = all.filter((one) => (name ?? one.name) === one.name);
  if (name !== undefined && users.length === 0)
    throw new AppError({
      code: 'MANAGER_USER_NOT_FOUND',
      message: `no such user: ${name}`,
      hint: 'flotilla user ls',
    });
  const rows = users.flatMap((user) =>
    user.tokens.map((one) => ({
      ID: one.id,
      User: user.name,
      Created: timeText(one.createdMs),
      Expires: timeText(one.expiresMs),
    })),
  );
  const columns = { ID: 'ID', User: 'USER', Created: 'CREATED', Expires: 'EXPIRES' };
  await context.out.write(listText(options, { columns, rows }));
}

function someOf(given: unknown): readonly string[] | undefined {
  const all = textList(given);
  return all.length === 0 ? undefined : all;
}

const dayMs = 24 * 60 * 60_000;

function lifetimeOf(given: unknown): number {
  const days = /^(\d+)d$/.exec(text(given) ?? '')?.[1];
  const ms = durationMs(days === undefined ? (text(given) ?? '') : `${Number(days) * 24}h`) ?? 0;
  if (ms >= 1_000 && ms <= 366 * dayMs) return ms;
  throw usage(
    `--expires takes a duration from one second to a year, such as 12h or 90d, not "${text(given)}"`,
  );
}

function timeText(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d+/, '');
}
