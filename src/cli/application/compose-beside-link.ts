import { findProject, newReader, runLoader } from '../../deploy/read-project.ts';
import { loadProjectName } from '../../spec/load.ts';
import type { ComposeFlags } from '../compose/flags.ts';
import type { CliContext } from '../context.ts';
import { note } from '../remote/announce.ts';
import { findLink } from './links.ts';
import { serverOf } from './server.ts';

/** Warns if `compose` goes to the linked server, but the directory's files name another application than the link. */
export function warnOfOtherName(context: CliContext, flags: ComposeFlags): void {
  if (flags.projectName !== undefined || [...(flags.file ?? []), ...(flags.envFile ?? [])].length > 0)
    return;
  const link = findLink(context);
  if (link?.application == null || link.server === null || link.server !== serverOf(context).name)
    return;
  const { input, typedFiles } = findProject(context, flags);
  // A named file may be a pipe, which can only be read once.
  if (typedFiles.length > 0) return;
  const names = runLoader(newReader([]), ({ provided, links }) =>
    loadProjectName({ ...input, provided, links }),
  );
  if (names.kind === 'failed' || names.projectName === link.application) return;
  note(
    context,
    `warning: compose works on ${names.projectName}, but this checkout is linked to ${link.application}; ` +
      `for that, write compose -p ${link.application}`,
  );
}
