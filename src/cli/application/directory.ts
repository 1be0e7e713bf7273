import { invalidProject } from '../../deploy/project-error.ts';
import { findProject, newReader, runLoader } from '../../deploy/read-project.ts';
import { loadProjectName } from '../../spec/load.ts';
import { linkedName } from '../compose/linked-name.ts';
import { usage } from '../compose/options.ts';
import type { CliContext } from '../context.ts';
import { refuse } from '../project-diagnostics.ts';

/** The directory of the nearest compose file, or else the current one. */
export function directoryOf(context: CliContext): string {
  return findProject(context, {}).input.workingDir;
}

/** The name that Compose gives to the current directory, which needs no compose file for it. */
export async function nameOfDirectory(context: CliContext, file: readonly string[]): Promise<string> {
  const flags = { file, ...(file.length > 0 ? { projectDirectory: directoryOf(context) } : {}) };
  const { input, typedFiles } = findProject(context, {
    ...flags,
    ...(await linkedName(context, flags, 'up')),
  });
  if (input.files.length === 0) {
    if (input.projectName?.name) return input.projectName.name;
    throw usage(`the directory ${input.workingDir} gives no name to an application`, 'add -p NAME');
  }
  const reader = newReader(typedFiles);
  const names = runLoader(reader, ({ provided, links }) =>
    loadProjectName({ ...input, provided, links }),
  );
  return names.kind === 'failed'
    ? refuse(context, invalidProject(names.diagnostics, reader))
    : names.projectName;
}
