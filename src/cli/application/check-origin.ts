import { join, relative } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { type KnownCode, noteCodeOrigin } from '../../api/uploads.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { sha256Hex } from '../../base/sha256.ts';
import {
  type CodeOrigin,
  originAfter,
  relationOf,
  remoteName,
  unknownOrigin,
} from '../../model/code-origin.ts';
import { ancestryOf } from '../../os/paths/checkout-files.ts';
import type { CliContext } from '../context.ts';
import { note } from '../remote/announce.ts';
import type { Target } from './application.ts';
import { orNull } from './or-null.ts';
import { pathExistsSync } from '../../os/sync-files.ts';

/**
 * Refuses the first deployment from a repository that is unrelated to the application's, unless `-p` has named it.
 * Out: the checkout's origin, if the server has yet to learn it. Errors: CLI_OTHER_APPLICATION.
 */
export async function checkOrigin(
  context: CliContext,
  { name, nameSource, directory, link, server }: Target,
  { origin: known }: KnownCode,
): Promise<CodeOrigin | null> {
  const isLinked = nameSource === 'link' && (server.source === 'link' || link?.server === server.name);
  if (known === undefined) return null;
  const ancestry = await ancestryOf(directory, context.env).catch(orNull);
  if (ancestry === null) return null;
  const own = {
    remotes: ancestry.urls.map((url) => sha256Hex(remoteName(url))),
    roots: ancestry.roots,
    dir: ancestry.prefix,
  };
  // A link belongs to a path, which may hold another repository by now.
  const isChosen = nameSource === 'option' || isDeepStrictEqual(known, unknownOrigin);
  const relation = isChosen ? 'related' : relationOf(known, own);
  if (relation === 'unrelated')
    throw new AppError({
      code: 'CLI_OTHER_APPLICATION',
      message:
        `${name} was deployed from a repository that shares no remote ` +
        `and no commit with this one; nothing was changed`,
      hint:
        `add -p with a new name for a second application, ` +
        `or -p ${name} to give this code the domains, variables and data of ${name}`,
    });
  if (!isChosen && !isLinked && relation === 'related' && hasNeighbour(directory, own.dir, known.dir))
    throw new AppError({
      code: 'CLI_OTHER_APPLICATION',
      message: `${name} was deployed from ${known.dir}, another directory of this repository; nothing was changed`,
      hint: `add -p with a new name for a second application, or -p ${name} to replace ${name}`,
    });
  if (!isLinked && relation === 'unknown')
    note(context, `warning: this replaces ${name}, whose code may have come from another repository`);
  return isDeepStrictEqual(originAfter(known, own), known) ? null : own;
}

/** Whether the application's directory is still there, beside this one. If it is gone, it has only been moved. */
function hasNeighbour(directory: string, own: string = '', known: string = ''): boolean {
  if (own.startsWith(known) || known.startsWith(own)) return false;
  return pathExistsSync(join(directory, relative(`/${own}`, `/${known}`)));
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
