import { join, relative } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { type KnownCode, noteCodeOrigin } from '../../api/uploads.ts';
import { isWithin } from '../../base/absolute-path.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { sha256Hex } from '../../base/sha256.ts';
import {
  type CodeOrigin,
  isUnknownOrigin,
  originAfter,
  relationOf,
  remoteName,
} from '../../model/code-origin.ts';
import { ancestryOf, unignoredFiles } from '../../os/paths/checkout-files.ts';
import type { CliContext } from '../context.ts';
import { pauseBefore } from '../pause.ts';
import { note } from '../remote/announce.ts';
import type { Target } from './application.ts';
import { orNull } from './or-null.ts';
import { pathExistsSync } from '../../os/sync-files.ts';

type Comparison = {
  readonly own: CodeOrigin;
  /** Where the application's code has come from, if that is certainly not this checkout. */
  readonly otherPlace: string | null;
  readonly isInDoubt: boolean;
};

/**
 * Refuses to deploy from an unrelated repository, or another part of a monorepo, unless `-p` has named the application.
 * Out: the checkout's origin, if the server has yet to learn it. Errors: CLI_OTHER_APPLICATION.
 */
export async function checkOrigin(
  context: CliContext,
  target: Target,
  { origin: known, options, next }: KnownCode & { readonly next: KnownCode },
): Promise<CodeOrigin | null> {
  if (known === undefined) return null;
  const found = await compare(context, target, known);
  if (found === null) return null;
  const { name } = target;
  const nextDir = next.options?.dir;
  const otherPlace =
    found.otherPlace ??
    (isUnknownOrigin(known) ? null : await otherPartOf(context, target, { dir: options?.dir, nextDir }));
  if (otherPlace !== null)
    throw new AppError({
      code: 'CLI_OTHER_APPLICATION',
      message: `${name} was deployed from ${otherPlace}; nothing was changed`,
      hint:
        `add -p with a new name for a second application, ` +
        `or -p ${name} to give this code the domains, variables and data of ${name}`,
    });
  const part = relative(`/${found.own.dir ?? ''}`, `/${known.dir ?? ''}`);
  if (found.isInDoubt)
    note(context, `warning: this replaces ${name}, whose code may have come from another repository`);
  else if (await leavesItsPart(context, target, { ...next, part }))
    note(
      context,
      `warning: ${name} was deployed from ${known.dir}, but this command sends a directory above it; ` +
        `to keep its code, deploy in ${part}`,
    );
  return isDeepStrictEqual(originAfter(known, found.own), known) ? null : found.own;
}

/** Warns if settings are changed from an unrelated checkout. That is allowed, as they may have their own repository. */
export async function warnOfOtherOrigin(
  context: CliContext,
  target: Target,
  { origin: known }: KnownCode,
): Promise<void> {
  if (known === undefined || isUnknownOrigin(known)) return;
  const place = (await compare(context, target, known))?.otherPlace;
  if (place == null) return;
  note(
    context,
    `warning: this changes ${target.name}, which was deployed from ${place}; -p names the application that you mean`,
  );
  if (context.err.isTty) await pauseBefore(context, 'The change');
}

/** Reads the repository of a directory. null: Git can't read it. */
export async function originOfCheckout(
  { env }: CliContext,
  directory: string,
): Promise<CodeOrigin | null> {
  const ancestry = await ancestryOf(directory, env).catch(orNull);
  if (ancestry === null) return null;
  const remotes = ancestry.urls.map((url) => sha256Hex(remoteName(url)));
  return { remotes, roots: ancestry.roots, dir: ancestry.prefix };
}

/** Compares the checkout with the application's origin. null: Git can't read it. */
async function compare(
  context: CliContext,
  { nameSource, directory, link, server }: Target,
  known: CodeOrigin,
): Promise<Comparison | null> {
  const own = await originOfCheckout(context, directory);
  if (own === null) return null;
  const same = { own, otherPlace: null, isInDoubt: false };
  if (nameSource === 'option' || isUnknownOrigin(known)) return same;
  const relation = relationOf(known, own);
  // A link belongs to a path, which may hold another repository by now.
  if (relation === 'unrelated')
    return { ...same, otherPlace: 'a repository that shares no remote and no commit with this one' };
  const isLinked = nameSource === 'link' && (server.source === 'link' || link?.server === server.name);
  const hasOtherHistory =
    own.roots.length > 0 && known.roots.length > 0 && own.remotes.length + known.remotes.length > 0;
  if (relation === 'unknown') return { ...same, isInDoubt: !isLinked || hasOtherHistory };
  if (isLinked) return same;
  return (await hasNeighbour(context, directory, own.dir, known.dir))
    ? { ...same, otherPlace: partText(known.dir) }
    : same;
}

/** Describes the application's `--dir`, if the command names another part of the monorepo; otherwise null. */
async function otherPartOf(
  context: CliContext,
  { nameSource, directory }: Target,
  { dir = '.', nextDir = '.' }: Readonly<Record<'dir' | 'nextDir', string | undefined>>,
): Promise<string | null> {
  if (nameSource === 'option' || [dir, nextDir].includes('.')) return null;
  const isOther = await hasNeighbour(context, join(directory, nextDir), `${nextDir}/`, `${dir}/`);
  return isOther ? partText(dir) : null;
}

/** Whether Git still tracks an application's former directory below this one, and no option leads there. */
async function leavesItsPart(
  context: CliContext,
  { directory }: Target,
  { part, files, options }: KnownCode & { readonly part: string },
): Promise<boolean> {
  const isNamed = [...files, options?.dir ?? '.'].some((one) => isWithin(`/${part}`, `/${one}`));
  if (part === '' || part.startsWith('..') || isNamed) return false;
  return (await trackedPaths(context, join(directory, part))).some((one) => pathExistsSync(one));
}

function partText(dir: string | undefined): string {
  return `${dir}, another directory of this repository`;
}

/** Whether Git still tracks the application's directory, beside this one. A move may leave untracked files there. */
async function hasNeighbour(
  context: CliContext,
  directory: string,
  own: string = '',
  known: string = '',
): Promise<boolean> {
  if (own.startsWith(known) || known.startsWith(own)) return false;
  const neighbour = join(directory, relative(`/${own}`, `/${known}`));
  return (await trackedPaths(context, neighbour)).some((one) => pathExistsSync(one));
}

/** The absolute paths that Git tracks below a directory. */
export async function trackedPaths({ env }: CliContext, directory: string): Promise<string[]> {
  const files = pathExistsSync(directory) ? await unignoredFiles(directory, env).catch(orNull) : null;
  return files?.tracked.map((one) => join(directory, one.name)) ?? [];
}

/** Tells the server where deployed code has come from. The deployment has succeeded, so a failure only warns. */
export async function rememberOrigin(
  context: CliContext,
  project: string,
  body: CodeOrigin,
): Promise<void> {
  try {
    await (await context.daemon()).call(noteCodeOrigin, { project, body });
  } catch (error) {
    if (!isAppError(error)) throw error;
    note(context, `warning: the server has not noted the repository of ${project}: ${error.message}`);
  }
}
