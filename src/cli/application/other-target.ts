import { inMainWorktree } from '../../os/paths/checkout-files.ts';
import type { CliContext } from '../context.ts';
import { defaultContext, remoteContextNames } from '../remote/contexts.ts';
import type { Target } from './application.ts';
import { findLink } from './links.ts';
import { orNull } from './or-null.ts';
import { optionFor } from './server.ts';
import { shellWord } from '../../base/shell-word.ts';

/**
 * Says what else a `deploy` without a linked server may have meant: the link of the repository's main worktree, or a
 * server instead of this machine.
 */
export async function otherTargetNotes(
  { env, words = [] }: CliContext,
  { name, nameSource, directory, link, server }: Target,
): Promise<string[]> {
  if (link?.server != null) return [];
  const cwd = await inMainWorktree(directory, env).catch(orNull);
  const main = cwd === null ? null : findLink({ env, cwd });
  const meant = nameSource === 'option' ? name : (main?.application ?? name);
  if (server.name !== null || server.source !== 'default')
    return meant === name
      ? []
      : [
          `warning: this worktree deploys ${name}, but its repository is linked to ${meant}; for that, add -p ${meant}`,
        ];
  const project = meant === name ? [] : ['-p', meant];
  return (main?.server == null ? remoteContextNames(env) : [main.server])
    .filter((one) => one !== defaultContext)
    .map(
      (one) =>
        `To deploy to ${one} instead: ` +
        ['flotilla', optionFor(one), 'deploy', ...project, ...words.map(shellWord)].join(' '),
    );
}
