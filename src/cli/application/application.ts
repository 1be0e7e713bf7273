import type { Command } from 'commander';
import { text, usage } from '../compose/options.ts';
import type { CliContext } from '../context.ts';
import type { Parsed } from '../define-command.ts';
import { findLink, type Link, storeLink } from './links.ts';
import { followLink, type Server, serverOf } from './server.ts';
import { plainLine } from '../print/plain-text.ts';

/** The application that a command works on, and the directory of its code on this machine. */
export type Checkout = { readonly name: string; readonly directory: string };

/** What a command means, and what has decided that. */
export type Target = Checkout & {
  readonly server: Server;
  readonly nameSource: 'option' | 'link' | 'directory';
  readonly link: Link | null;
};

/** Declares `-p`. */
export function withApplication(command: Command): Command {
  return command.option('-p, --project-name <app>', 'The application (default: that of this directory)');
}

/**
 * Resolves the server, the application and the directory of a command. The application is that of `-p`, or else of
 * the checkout's link, or else of the directory as Compose names it. Afterwards, `context.daemon()` reaches the
 * server, and hints mean this target. `files`: the compose files that the user has named.
 */
export async function targetOf(
  context: CliContext,
  options: Parsed['options'],
  files: readonly string[] = [],
): Promise<Target> {
  followLink(context);
  const [given, link] = [givenName(options), findLink(context)];
  const linked = link?.application ?? undefined;
  const { directoryOf, nameOfDirectory, nameOfVariable } = await import('./directory.ts');
  const directory = link?.application == null ? directoryOf(context) : link.directory;
  const name = given ?? linked ?? (await nameOfDirectory(context, files));
  const nameSource = given !== undefined ? 'option' : linked === undefined ? 'directory' : 'link';
  const ignored =
    nameSource === 'link' && context.application === undefined
      ? nameOfVariable(context, directory)
      : null;
  if (ignored !== null && ignored !== name)
    await context.err.write(
      `warning: COMPOSE_PROJECT_NAME is ${plainLine(ignored)}, ` +
        `but this command works on the linked application ${name}; ` +
        '-p chooses another\n',
    );
  context.application = { name, isGiven: given !== undefined };
  return { name, nameSource, directory, link, server: serverOf(context) };
}

/**
 * Links a checkout to the application and the server that it was deployed to, and says so. What a link already has
 * stays, so that one deployment with `-p` or `--context` does not redirect the next ones.
 */
export async function linkCheckout(context: CliContext, { name, directory }: Checkout): Promise<void> {
  const before = findLink({ env: context.env, cwd: directory });
  const chosen = serverOf(context).name;
  const [application, server] = [before?.application ?? name, before?.server ?? chosen];
  if (application !== name || server !== chosen) return;
  if (application === before?.application && server === before.server) return;
  try {
    storeLink(context.env, { directory, server, application });
  } catch (error) {
    // A pipeline may have no home directory, and its deployment has succeeded.
    if (!(error instanceof Error && 'code' in error)) throw error;
    return context.err.write(`warning: ${directory} is not linked to ${name}: ${error.message}\n`);
  }
  await context.err.write(`Linked ${directory} to ${name}${server === null ? '' : ` on ${server}`}\n`);
}

/** Gives the checkout another server, and says so. Without `name`, it keeps its application. */
export async function linkServer(
  context: CliContext,
  server: string,
  name: string | null,
): Promise<void> {
  const before = findLink(context);
  const directory =
    before?.application == null
      ? (await import('./directory.ts')).directoryOf(context)
      : before.directory;
  const application = name?.toLowerCase() ?? before?.application ?? null;
  storeLink(context.env, { directory, server, application });
  await context.err.write(
    `Linked ${directory} to ${application === null ? '' : `${application} on `}${server}\n`,
  );
}

/** Names the application as `targetOf` does. With `-p`, it doesn't look at the directory. */
export async function applicationOf(context: CliContext, options: Parsed['options']): Promise<string> {
  const name = givenName(options);
  if (name === undefined) return (await targetOf(context, options)).name;
  followLink(context);
  context.application = { name, isGiven: true };
  return name;
}

function givenName(options: Parsed['options']): string | undefined {
  // An unset variable in a script must not mean the application of the directory.
  if (options['projectName'] === '') throw usage('-p needs the name of an application');
  return text(options['projectName'])?.toLowerCase();
}
