import { AppError } from '../../base/app-error.ts';
import { shellWord } from '../../base/shell-word.ts';
import type { CliContext } from '../context.ts';
import {
  currentContextName,
  defaultContext,
  findContext,
  isMachineGiven,
  remoteOf,
} from '../remote/contexts.ts';
import { findLink } from './links.ts';
import { note } from '../remote/announce.ts';

/** The machine that a command goes to. */
export type Server = {
  /** A context or an address; null for this machine. */
  readonly name: string | null;
  /** `default`: `context use` has chosen it, or nothing has. */
  readonly source: 'option' | 'variable' | 'link' | 'default';
};

/** The machine that the command's calls go to now. Errors: CLI_CONTEXT. */
export function serverOf({
  env,
  typed,
  isLinkFollowed,
}: Pick<CliContext, 'env' | 'typed' | 'isLinkFollowed'>): Server {
  const [remote, current] = [remoteOf(env), currentContextName(env)];
  const name = remote === null ? null : current === defaultContext ? remote.address : current;
  if (isLinkFollowed === true) return { name, source: 'link' };
  if (typed?.context || typed?.host) return { name, source: 'option' };
  return { name, source: isMachineGiven(env) ? 'variable' : 'default' };
}

/** Sends the command's later calls to the server of the checkout, if it has one. Errors: CLI_CONTEXT, CLI_USAGE. */
export function followLink(context: CliContext): void {
  const link = isMachineGiven(context.env) ? null : findLink(context);
  if (link?.server == null) return;
  checkEmptyOption(context, link.server);
  if (
    !isAddress(link.server) &&
    link.server !== defaultContext &&
    findContext(context.env, link.server) === null
  )
    throw new AppError({
      code: 'CLI_CONTEXT',
      message: `${link.directory} is linked to the context "${link.server}", which does not exist`,
      hint: 'flotilla context link CONTEXT, or flotilla context unlink',
    });
  context.isLinkFollowed = true;
  // NOTE: this is the environment of the process, which `--context` changes in the same way.
  Object.assign(context.env, {
    [isAddress(link.server) ? 'DOCKER_HOST' : 'DOCKER_CONTEXT']: link.server,
  });
}

/** The commands that follow a link, and remove or replace data. */
const takingData = /^(?:(?:app|database|node) (?:rm|remove)|(?:backup|volume) restore)$/;

/** Warns that an unset variable in a script means the linked server. Errors: CLI_USAGE if data would go. */
function checkEmptyOption(context: CliContext, server: string): void {
  const empty = (['context', 'host'] as const).find((one) => context.typed?.[one] === '');
  if (empty === undefined) return;
  const message = `--${empty} is empty, and this checkout is linked to ${server}`;
  if (takingData.test(`${context.commandName} ${context.words?.[0]}`))
    throw new AppError({ code: 'CLI_USAGE', message, hint: 'name a server, or leave the option out' });
  note(context, `warning: ${message}, so the command goes there`);
}

/** Undoes `followLink`. */
export function leaveLink(context: CliContext): void {
  if (context.isLinkFollowed !== true) return;
  context.isLinkFollowed = false;
  for (const name of ['DOCKER_HOST', 'DOCKER_CONTEXT']) Reflect.deleteProperty(context.env, name);
}

/** Says so if a command of Docker's goes to another machine than the checkout's server. Out: whether it has said so. */
export async function noteIgnoredLink(context: CliContext): Promise<boolean> {
  const { env, isCalledDocker } = context;
  const server = isMachineGiven(env) || isCalledDocker === true ? null : findLink(context)?.server;
  if (server == null || server === defaultContext) return false;
  const address = isAddress(server) ? server : findContext(env, server)?.host;
  const remote = remoteOf(env);
  if (address === undefined || address === remote?.address) return false;
  await context.err.write(
    `note: this command works on ${remote?.origin ?? 'this machine'}; ` +
      `for the server of this checkout, put ${optionFor(server)} before the command's name\n`,
  );
  return true;
}

/** The option that sends a command to a context or an address. */
export function optionFor(server: string): string {
  return `${isAddress(server) ? '--host' : '--context'} ${shellWord(server)}`;
}

function isAddress(server: string): boolean {
  return server.includes('://');
}
