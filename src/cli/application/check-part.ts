import { join, relative } from 'node:path';
import { listProjects } from '../../api/projects.ts';
import type { KnownCode } from '../../api/uploads.ts';
import { isWithin } from '../../base/absolute-path.ts';
import { AppError } from '../../base/app-error.ts';
import { isUnknownOrigin, relationOf, unknownOrigin } from '../../model/code-origin.ts';
import type { CliContext } from '../context.ts';
import { note } from '../remote/announce.ts';
import { targetOf } from './application.ts';
import { originOfCheckout } from './check-origin.ts';
import { knownCodeOf } from './known-code.ts';
import { orNull } from './or-null.ts';

/**
 * Refuses a change without `-p` in a part of a monorepo that another application is deployed from with `--dir`. If the
 * other one may come from another repository, this only warns. Errors: CLI_OTHER_APPLICATION.
 */
export async function checkPart(context: CliContext): Promise<void> {
  if (context.application?.isGiven !== false) return;
  const { name, directory } = await targetOf(context, {});
  const here = join('/', relative(directory, context.cwd));
  if (here === '/') return;
  const own = (await originOfCheckout(context, directory)) ?? unknownOrigin;
  // How much of the working directory's path an application's `--dir` has.
  const depthOf = ({ options: { dir = '.' } = {} }: KnownCode): number =>
    dir !== '.' && isWithin(`/${dir}`, here) ? dir.length : 0;
  const ownDepth = depthOf(await knownCodeOf(context, name));
  const all = (await (await context.daemon()).call(listProjects, {}).catch(orNull)) ?? [];
  for (const other of all.filter((one) => one.name !== name)) {
    const code = await knownCodeOf(context, other.name);
    const { origin = unknownOrigin, options } = code;
    const relation = [origin, own].every(isUnknownOrigin) ? 'related' : relationOf(origin, own);
    if (depthOf(code) <= ownDepth || relation === 'unrelated') continue;
    const message = `${other.name} is deployed from ${options?.dir}, but this command would change ${name}`;
    const hint = `add -p ${other.name}, or -p ${name}`;
    if (relation === 'related')
      throw new AppError({
        code: 'CLI_OTHER_APPLICATION',
        message: `${message}; nothing was changed`,
        hint,
      });
    note(context, `warning: ${message}; to choose one, ${hint}`);
  }
}
