import { listProjects } from '../../api/projects.ts';
import { listVolumes } from '../../api/volumes.ts';
import { isAppError } from '../../base/app-error.ts';
import { findProject } from '../../deploy/read-project.ts';
import { resolvedPath } from '../../os/sync-files.ts';
import type { CliContext } from '../context.ts';
import type { ComposeFlags } from './flags.ts';

/**
 * After `cd current`, a project is named after that symbolic link, as in Docker Compose. But if the link's target has
 * given its name to an application or a volume, that name stays: under another one, services would lose their data.
 */
export async function linkedName(
  context: CliContext,
  flags: ComposeFlags,
  command: string,
): Promise<Pick<ComposeFlags, 'defaultName'>> {
  const shown = context.env['PWD'] ?? '';
  if (['ls', 'version'].includes(command) || !isPathOf(shown, context.cwd)) return {};
  const [real, linked] = [context.cwd, shown].map(
    (cwd) => findProject({ env: context.env, cwd }, flags).input,
  );
  const [name, defaultName] = [real?.projectName?.name, linked?.projectName?.name];
  if (
    name === defaultName ||
    !defaultName ||
    !isPathOf(linked?.workingDir ?? '', real?.workingDir ?? '')
  )
    return {};
  const client = await (['config', 'bridge'].includes(command)
    ? context.daemonIfRunning()
    : context.daemon());
  if (client === null) return { defaultName };
  try {
    const [projects, volumes] = await Promise.all([
      client.call(listProjects, {}),
      client.call(listVolumes, {}),
    ]);
    const isInUse =
      projects.some((one) => one.name === name) ||
      volumes.some((one) => one.labels['com.docker.compose.project'] === name);
    return isInUse ? {} : { defaultName };
  } catch (error) {
    if (!isAppError(error, 'DAEMON_NOT_MANAGER')) throw error;
    return { defaultName };
  }
}

function isPathOf(path: string, directory: string): boolean {
  return path.startsWith('/') && resolvedPath(path) === directory;
}
