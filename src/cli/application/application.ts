import type { Command } from 'commander';
import { text, usage } from '../compose/options.ts';
import type { CliContext } from '../context.ts';
import type { Parsed } from '../define-command.ts';
import { currentContextName, defaultContext, remoteOf } from '../remote/contexts.ts';
import { findLink, followLink, storeLink } from './links.ts';

/** The application that a command works on, and the directory of its code on this machine. */
export type Checkout = { readonly name: string; readonly directory: string };

/** Declares `-p`. */
export function withApplication(command: Command): Command {
  return command.option('-p, --project-name <app>', 'The application (default: that of this directory)');
}

/**
 * Names the application: `-p`, or else the link of the checkout, or else the directory as Compose names it.
 * Afterwards, `context.daemon()` reaches its server. `files`: the compose files that the user has named.
 */
export async function checkoutOf(
  context: CliContext,
  options: Parsed['options'],
  files: readonly string[] = [],
): Promise<Checkout> {
  followLink(context);
  const given = givenName(options);
  const link = findLink(context);
  if (link?.application != null) return { name: given ?? link.application, directory: link.directory };
  const { directoryOf, nameOfDirectory } = await import('./directory.ts');
  return { name: given ?? (await nameOfDirectory(context, files)), directory: directoryOf(context) };
}

/**
 * Links a checkout to the application and the server that it was deployed to, and says so. What a link already has
 * stays, so that one deployment with `-p` or `--context` does not redirect the next ones.
 */
export async function linkCheckout(context: CliContext, { name, directory }: Checkout): Promise<void> {
  const before = findLink({ env: context.env, cwd: directory });
  const chosen = serverOf(context.env);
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

/** Names the application as `checkoutOf` does. With `-p`, it doesn't look at the directory. */
export async function applicationOf(context: CliContext, options: Parsed['options']): Promise<string> {
  followLink(context);
  return givenName(options) ?? (await checkoutOf(context, options)).name;
}

function givenName(options: Parsed['options']): string | undefined {
  // An unset variable in a script must not mean the application of the directory.
  if (options['projectName'] === '') throw usage('-p needs the name of an application');
  return text(options['projectName'])?.toLowerCase();
}

function serverOf(env: CliContext['env']): string | null {
  const remote = remoteOf(env);
  if (remote === null) return null;
  const name = currentContextName(env);
  return name === defaultContext ? remote.address : name;
}
