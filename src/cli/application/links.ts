import { dirname } from 'node:path';
import { AppError } from '../../base/app-error.ts';
import { isRecord, textIn } from '../../base/record.ts';
import { namesIn } from '../../os/compose-host.ts';
import { makeDirSync, removeTreeSync, replaceFileSync } from '../../os/sync-files.ts';
import { chooseFiles, foldersUpwards } from '../../spec/discover.ts';
import type { CliContext } from '../context.ts';
import { readJson } from '../docker-config.ts';
import { defaultContext, findContext, isMachineGiven, ownFileOf, remoteOf } from '../remote/contexts.ts';

type Place = Pick<CliContext, 'env' | 'cwd'>;

/** Ties a checkout to its server and its application. It is stored beside the user's contexts. */
export type Link = {
  readonly directory: string;
  /** The name of a context, or an address. null: none was chosen yet. */
  readonly server: string | null;
  /** null: the checkout has not been deployed yet. */
  readonly application: string | null;
};

/** Finds the link of a directory or a parent. A repository or a compose file on the way begins another checkout. */
export function findLink({ env, cwd }: Place): Link | null {
  for (const directory of foldersUpwards(cwd)) {
    const stored = readJson(ownFileOf(env, 'links', directory));
    if (isRecord(stored) && textIn(stored, 'directory') === directory) {
      const [server, application] = [textIn(stored, 'server'), textIn(stored, 'application')];
      return { directory, server: server || null, application: application || null };
    }
    if (isTopOfCheckout(directory)) break;
  }
  return null;
}

export function isTopOfCheckout(directory: string): boolean {
  const names = namesIn(directory);
  return names.has('.git') || chooseFiles(directory, names) !== undefined;
}

export function storeLink(env: Place['env'], link: Link): void {
  const path = ownFileOf(env, 'links', link.directory);
  makeDirSync(dirname(path));
  replaceFileSync(path, `${JSON.stringify(link)}\n`);
}

export function removeLink(env: Place['env'], { directory }: Link): void {
  removeTreeSync(ownFileOf(env, 'links', directory));
}

/** Sends the command's later calls to the server of the checkout, if it has one. Errors: CLI_CONTEXT. */
export function followLink(context: CliContext): void {
  const link = isMachineGiven(context.env) ? null : findLink(context);
  if (link?.server == null) return;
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
  if (link.server !== defaultContext)
    context.linkNote =
      "note: Docker's commands, such as compose and volume rm, " +
      `only reach this server with ${optionFor(link.server)}\n`;
  // NOTE: this is the environment of the process, which `--context` changes in the same way.
  Object.assign(context.env, {
    [isAddress(link.server) ? 'DOCKER_HOST' : 'DOCKER_CONTEXT']: link.server,
  });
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

function optionFor(server: string): string {
  return `${isAddress(server) ? '--host' : '--context'} ${server}`;
}

function isAddress(server: string): boolean {
  return server.includes('://');
}
