import { invalidProject } from '../../deploy/project-error.ts';
import { findProject, newReader, runLoader } from '../../deploy/read-project.ts';
import { loadProjectName } from '../../spec/load.ts';
import { linkedName } from '../compose/linked-name.ts';
import { usage } from '../compose/options.ts';
import type { CliContext } from '../context.ts';
import { refuse } from '../project-diagnostics.ts';
import { isWithin } from '../../base/absolute-path.ts';
import { namesIn } from '../../os/compose-host.ts';
import { resolvedPath } from '../../os/sync-files.ts';
import { chooseFiles, foldersUpwards } from '../../spec/discover.ts';
import { isTopOfCheckout } from './links.ts';
import { nullIfRefused } from '../../base/app-error.ts';

/** The nearest directory with a compose file or a repository, or else the current one. */
export function directoryOf(context: CliContext): string {
  return possibleTops(context, context.cwd).find(isTopOfCheckout) ?? context.cwd;
}

/** A directory and its parents. They end below the home directory, because `deploy` sends all that a top contains. */
export function possibleTops({ env }: CliContext, directory: string): string[] {
  const home = resolvedPath(env['HOME'] ?? '/') ?? '/';
  return foldersUpwards(directory).filter((one) => one !== '/' && !isWithin(one, home));
}

/** The name that Compose gives to the current directory, which needs no compose file for it. */
export async function nameOfDirectory(context: CliContext, file: readonly string[]): Promise<string> {
  const directory = directoryOf(context);
  const hasFiles = file.length > 0 || chooseFiles(directory, namesIn(directory)) !== undefined;
  if (!hasFiles && !context.env['COMPOSE_FILE']) return nameWithoutFiles(context, directory);
  const flags = { file, ...(file.length > 0 ? { projectDirectory: directory } : {}) };
  const { input, typedFiles } = findProject(context, {
    ...flags,
    ...(await linkedName(context, flags, 'up')),
  });
  const reader = newReader(typedFiles);
  const names = runLoader(reader, ({ provided, links }) =>
    loadProjectName({ ...input, provided, links }),
  );
  return names.kind === 'failed'
    ? refuse(context, invalidProject(names.diagnostics, reader))
    : names.projectName;
}

/** The value of COMPOSE_PROJECT_NAME, from the shell or from `.env`; null if there is none that can be read. */
export function nameOfVariable(context: CliContext, projectDirectory: string): string | null {
  try {
    const { projectName } = findProject(context, { projectDirectory }).input;
    return projectName?.isExplicit === true ? projectName.name : null;
  } catch (error) {
    return nullIfRefused(error);
  }
}

function nameWithoutFiles(context: CliContext, projectDirectory: string): string {
  const name = findProject(context, { projectDirectory }).input.projectName?.name;
  if (name) return name;
  throw usage(`the directory ${projectDirectory} gives no name to an application`, 'add -p NAME');
}
