import type { Command } from 'commander';
import { AppError } from '../../../base/app-error.ts';
import { dockerSocketsOf, runDirOf } from '../../../base/daemon-dirs.ts';
import { recordIn } from '../../../base/record.ts';
import { ensureDir, readTextIfThere, removeTree, writeFileWhole } from '../../../os/files.ts';
import { readConfig, writeConfig } from '../../../os/registry-credentials.ts';
import { localDaemon } from '../../../os/rootless/own-daemon.ts';
import { pathExistsSync } from '../../../os/sync-files.ts';
import { formatFlag, text, usage } from '../../compose/options.ts';
import type { CliContext } from '../../context.ts';
import type { Definition, Parsed } from '../../define-command.ts';
import { defineGroup, verb } from '../../define-group.ts';
import { dockerConfigPath, readDockerConfig } from '../../docker-config.ts';
import { formatPrinter } from '../../print/go-template.ts';
import { formatRows } from '../../print/rows.ts';
import {
  caFileOf,
  contextDir,
  currentContextName,
  defaultContext,
  findContext,
  noSuchContext,
  storedContexts,
  type StoredContext,
} from '../../remote/contexts.ts';
import { endpointOf, storeCa } from '../../remote/endpoint.ts';
import { linkServer, withApplication } from '../../application/application.ts';
import { findLink, removeLink } from '../../application/links.ts';
import { readTextInput } from '../../open-input.ts';
import { prompt } from '../../prompt.ts';
import { storeToken, tokenOf } from '../../remote/tokens.ts';
import { forgetManagers } from '../../remote/managers.ts';

type Env = CliContext['env'];

const withEndpoint = (command: Command): Command =>
  command
    .argument('<context>')
    .option('--description <text>', 'What the context is for')
    .option(
      '--docker <endpoint>',
      'The address of its daemon: host=ssh://USER@HOST, or host=https://HOST:PORT[,ca=FILE]',
    )
    .option(
      '--token-file <file>',
      'A file with your access token for that server; - reads standard input',
    );

const copyHint = 'copy the output of `flotilla context ls`, and create the context on the other machine';

export const contextCommand: Definition = defineGroup({
  name: 'context',
  about: 'Choose the machine that commands go to. The contexts are those of `docker context`',
  commands: {
    ...verb('context create', 'Create a context', runCreate, (command) =>
      withEndpoint(command).option('--from <context>', 'Copy another context'),
    ),
    ...verb('context inspect', 'Show the settings of contexts', runInspect, (command) =>
      command
        .argument('[contexts...]')
        .option('-f, --format <format>', "json or 'TEMPLATE', a Go template"),
    ),
    ...verb('context link', "Send this checkout's everyday commands to a context", runLink, (command) =>
      withApplication(command.argument('<context>')),
    ),
    ...verb('context ls', 'List contexts', runList, (command) =>
      command.option(...formatFlag).option('-q, --quiet', 'Only print their names'),
    ),
    ...verb('context rm', 'Remove contexts', runRemove, (command) =>
      command
        .argument('<contexts...>')
        .option('-f, --force', 'Also the current one, and those that do not exist'),
    ),
    ...verb('context show', 'Print the name of the current context', async (_, { env, out }) =>
      out.write(`${currentContextName(env)}\n`),
    ),
    ...verb('context unlink', 'Forget the server and the application of this checkout', runUnlink),
    ...verb('context update', 'Change a context', runUpdate, (command) =>
      withEndpoint(command).option('--no-token', 'Forget its access token'),
    ),
    ...verb('context use', 'Make a context the current one', runUse, (command) =>
      command.argument('<context>'),
    ),
  },
  aliases: { list: 'ls', remove: 'rm' },
  notYet: { export: copyHint, import: copyHint },
});

async function runCreate({ args: [name = ''], options }: Parsed, context: CliContext): Promise<void> {
  const { env, cwd, out, err } = context;
  checkNewName(env, name);
  const [from, endpoint] = [text(options['from']), text(options['docker'])];
  if (from !== null && endpoint !== null) throw usage('--from and --docker exclude each other');
  const copied = endpoint === null ? contextNamed(env, from ?? currentContextName(env)) : null;
  const { host, ca } =
    copied === null
      ? await endpointOf(endpoint ?? '', cwd)
      : { ...copied, ca: await readTextIfThere(caFileOf(env, copied.name)) };
  const token = (await givenToken(options, context)) ?? (copied && tokenOf(env, copied.name));
  await storeCa(env, name, ca);
  await storeContext(env, { name, host, description: text(options['description']) ?? '', meta: {} });
  storeToken(env, name, token);
  await out.write(`${name}\n`);
  await err.write(
    `Created context "${name}". To use it in this checkout: flotilla context link ${name}\n`,
  );
}

async function runUpdate({ args: [name = ''], options }: Parsed, context: CliContext): Promise<void> {
  const { env, cwd, out } = context;
  const before = storedNamed(env, name);
  const given = text(options['docker']);
  const endpoint = given === null ? null : await endpointOf(given, cwd);
  const token =
    (await givenToken(options, context)) ?? (options['token'] === false ? null : tokenOf(env, name));
  if (endpoint !== null) await storeCa(env, name, endpoint.ca);
  await storeContext(env, {
    ...before,
    host: endpoint?.host ?? before.host,
    description: text(options['description']) ?? before.description,
  });
  storeToken(env, name, token);
  await out.write(`${name}\n`);
}

/** Errors: CLI_USAGE, CLI_CONTEXT. */
export function checkNewName(env: Env, name: string): void {
  if (!/^[a-zA-Z0-9][\w.+-]+$/.test(name))
    throw usage(`"${name}" is not a valid name: use two or more letters, digits and _ . + -`);
  if (name === defaultContext || findContext(env, name) !== null)
    throw failure(`context "${name}" exists already`, `flotilla context update ${name}`);
}

async function givenToken(options: Parsed['options'], context: CliContext): Promise<string | null> {
  const file = text(options['tokenFile']);
  if (file === null) return null;
  if (options['token'] === false) throw usage('--token-file and --no-token exclude each other');
  const given = await (file === '-' && context.stdin.isTTY
    ? prompt(context, 'Access token: ', { isHidden: true })
    : readTextInput(file, context, { what: 'a token', maxBytes: 4096 }));
  if (/^[\w-]+$/.test(given.trim())) return given.trim();
  throw usage(
    '--token-file takes an access token, and nothing else',
    'an admin gets one with: flotilla user token create --quiet USER',
  );
}

async function runLink({ args: [server = ''], options }: Parsed, context: CliContext): Promise<void> {
  contextNamed(context.env, server);
  await linkServer(context, server, text(options['projectName']));
}

async function runUnlink(_: Parsed, context: CliContext): Promise<void> {
  const link = findLink(context);
  if (link === null) throw failure(`${context.cwd} has no link`, 'run this in the linked checkout');
  removeLink(context.env, link);
  await context.out.write(`${link.directory}\n`);
}

/** What Docker has stored besides is kept. */
export async function storeContext(
  env: Env,
  { name, host, description, meta }: StoredContext,
): Promise<void> {
  const endpoints = recordIn(meta, 'Endpoints') ?? {};
  const content = {
    ...meta,
    Name: name,
    Metadata: {
      ...recordIn(meta, 'Metadata'),
      Description: description === '' ? undefined : description,
    },
    Endpoints: {
      ...endpoints,
      docker: { SkipTLSVerify: false, ...recordIn(endpoints, 'docker'), Host: host },
    },
  };
  await ensureDir(contextDir(env, 'meta', name));
  await writeFileWhole(`${contextDir(env, 'meta', name)}/meta.json`, JSON.stringify(content), 0o644);
}

async function runUse({ args: [name = ''] }: Parsed, { env, out, err }: CliContext): Promise<void> {
  contextNamed(env, name);
  await choose(env, name);
  await out.write(`${name}\n`);
  await err.write(`Current context is now "${name}"\n`);
  for (const variable of ['FLOTILLA_SOCKET', 'DOCKER_CONTEXT', 'DOCKER_HOST'])
    if ((env[variable] ?? '') !== '') await err.write(`WARN ${variable} is set, and overrides it\n`);
}

async function choose(env: Env, name: string): Promise<void> {
  const path = dockerConfigPath(env);
  await writeConfig(path, {
    ...readConfig(path),
    currentContext: name === defaultContext ? undefined : name,
  });
}

async function runRemove({ args: names, options }: Parsed, { env, out }: CliContext): Promise<void> {
  const isForced = options['force'] === true;
  const current = readDockerConfig(env).currentContext;
  for (const name of names) {
    if (!isForced || name === defaultContext) storedNamed(env, name);
    if (name === current && !isForced)
      throw failure(`context "${name}" is the current one`, 'first: flotilla context use default');
  }
  for (const name of names) {
    if (name === current) await choose(env, defaultContext);
    for (const part of ['meta', 'tls'] as const) await removeTree(contextDir(env, part, name));
    storeToken(env, name, null);
    forgetManagers(env, name);
    await out.write(`${name}\n`);
  }
}

async function runList({ options }: Parsed, context: CliContext): Promise<void> {
  const { env, out, err } = context;
  const all = [ownContext(env), ...storedContexts(env)];
  if (options['quiet'] === true) return out.write(all.map((one) => `${one.name}\n`).join(''));
  const format = String(options['format']);
  const current = currentContextName(env);
  const rows = all.map(({ name, description, host }) => ({
    Name: name === current && format === 'table' ? `${name} *` : name,
    Current: String(name === current),
    Description: description,
    DockerEndpoint: host,
    Error: '',
  }));
  if (format === 'json')
    return out.write(
      rows.map((row) => `${JSON.stringify({ ...row, Current: row.Current === 'true' })}\n`).join(''),
    );
  const columns = {
    Name: 'NAME',
    Current: 'CURRENT',
    Description: 'DESCRIPTION',
    DockerEndpoint: 'DOCKER ENDPOINT',
    Error: 'ERROR',
  };
  await out.write(
    formatRows(format, { columns, shown: ['Name', 'Description', 'DockerEndpoint'], rows }),
  );
  const link = format === 'table' && context.isCalledDocker !== true ? findLink(context) : null;
  if (link?.server == null) return;
  const application = link.application === null ? '' : `${link.application} on `;
  await err.write(
    `This checkout is linked to ${application}${link.server}. The star is for Docker's commands.\n`,
  );
}

async function runInspect({ args, options }: Parsed, { env, out }: CliContext): Promise<void> {
  const found = (args.length > 0 ? args : [currentContextName(env)]).map((one) => {
    const { name, description, host } = contextNamed(env, one);
    return {
      Name: name,
      Metadata: description === '' ? {} : { Description: description },
      Endpoints: { docker: { Host: host, SkipTLSVerify: false } },
      TLSMaterial: pathExistsSync(caFileOf(env, name)) ? { docker: ['ca.pem'] } : {},
      Storage: { MetadataPath: contextDir(env, 'meta', name), TLSPath: contextDir(env, 'tls', name) },
    };
  });
  const format = text(options['format']);
  if (format === null) return out.write(`${JSON.stringify(found, null, 4)}\n`);
  const print = formatPrinter(format);
  await out.write(found.map((one) => `${print(one)}\n`).join(''));
}

/** Scripts read its address to find Docker's API. */
function ownContext(env: Env): StoredContext {
  const host = env['DOCKER_HOST'] || `unix://${dockerSocketsOf(runDirOf(localDaemon(env).env)).full}`;
  return { name: defaultContext, host, description: 'This machine, or DOCKER_HOST', meta: {} };
}

function contextNamed(env: Env, name: string): StoredContext {
  return name === defaultContext ? ownContext(env) : storedNamed(env, name);
}

function storedNamed(env: Env, name: string): StoredContext {
  if (name === defaultContext)
    throw failure("the default context can't be changed or removed", 'flotilla context ls');
  const found = findContext(env, name);
  if (found === null) throw noSuchContext(name);
  return found;
}

function failure(message: string, hint: string): AppError {
  return new AppError({ code: 'CLI_CONTEXT', message, hint });
}
