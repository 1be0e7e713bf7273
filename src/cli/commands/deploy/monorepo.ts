import { dirname, join, relative } from 'node:path';
import type { KnownCode } from '../../../api/uploads.ts';
import { isWithin, withParents } from '../../../base/absolute-path.ts';
import { shellWord } from '../../../base/shell-word.ts';
import { pathExistsSync } from '../../../os/sync-files.ts';
import type { Target } from '../../application/application.ts';
import { possibleTops } from '../../application/directory.ts';
import { knownCodeOf } from '../../application/known-code.ts';
import type { CliContext } from '../../context.ts';

/** Moves a target to the repository's top if the remembered `--file` or `--dir` leads from there into its directory. */
export async function whereOptionsHold(context: CliContext, target: Target): Promise<Target> {
  const { name, directory } = target;
  const top = possibleTops(context, directory).find((one) => pathExistsSync(join(one, '.git')));
  if (top === undefined || top === directory) return target;
  const { files, options } = await knownCodeOf(context, name);
  const isFromTop = (path: string): boolean =>
    isWithin(directory, join(top, path)) &&
    pathExistsSync(join(top, path)) &&
    !pathExistsSync(join(directory, path));
  return [...files, options?.dir ?? '.'].some(isFromTop) ? { ...target, directory: top } : target;
}

/** Warns a checkout's first deployment if the user is in one project, and the only compose file is another one's. */
export async function siblingWarnings(
  { cwd }: CliContext,
  { directory, link }: Target,
  { files, options }: KnownCode,
): Promise<string[]> {
  if (cwd === directory || link?.application != null || (files[0] ?? options?.dir) !== undefined)
    return [];
  const { composeFilesIn } = await import('../../../deploy/commit/commit-files.ts');
  const { sourceFolder } = await import('../../../deploy/source-folder.ts');
  const { hasProject } = await import('../../../init/other-compose.ts');
  const top = sourceFolder(directory);
  const [file, other] = composeFilesIn(top);
  if (file === undefined || other !== undefined || top.text(file)?.includes('..') !== false) return [];
  const [own, theirs] = [relative(directory, cwd), join(directory, dirname(file))];
  const isApart = (dir: string): boolean => !isWithin(dir, theirs) && !isWithin(theirs, dir);
  const part = withParents(own).find(
    (one) => isApart(join(directory, one)) && hasProject(sourceFolder(join(directory, one))),
  );
  if (part === undefined) return [];
  return [
    `${part} has no compose file, so the whole repository is sent, whose only one is ${file}; ` +
      `to deploy ${part} instead, add --dir ${shellWord(part)}`,
  ];
}
