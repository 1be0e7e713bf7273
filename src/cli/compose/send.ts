import { isAppError } from '../../base/app-error.ts';
import type { Access } from '../../deploy/access.ts';
import { bringEditedFiles, sendNamedFiles } from '../../deploy/mounts/edited-files.ts';
import type { CliContext } from '../context.ts';
import { followDeploy } from '../follow-deploy.ts';
import { printModes } from '../print/modes.ts';
import type { ComposeFlags } from './flags.ts';
import { projectNameOf } from './project-name.ts';

/** `compose send`. */
export async function send(
  context: CliContext,
  flags: ComposeFlags,
  paths: readonly string[],
): Promise<void> {
  const { name } = await projectNameOf(context, flags);
  const access: Access = { client: await context.daemon() };
  const events = sendNamedFiles(callerOf(context, flags, name), paths, access);
  await followDeploy(events, { context, modes: printModes(context, flags) });
}

/** Before `start` and `restart`. These still work if the files can't be compared. */
export async function beforeStart(
  context: CliContext,
  flags: ComposeFlags,
  { name, services }: { readonly name: string; readonly services: readonly string[] },
): Promise<void> {
  const access: Access = { client: await context.daemon() };
  async function* events(): ReturnType<typeof bringEditedFiles> {
    try {
      yield* bringEditedFiles(callerOf(context, flags, name), services, access);
    } catch (error) {
      if (!isAppError(error)) throw error;
      // The command itself fails in the same way, or an older daemon can't compare files.
      if (/^(?:DAEMON_(?:NOT_PERMITTED|NODE_OUTDATED)|CLUSTER_PROJECT_NOT_FOUND)$/.test(error.code))
        return;
      yield {
        kind: 'warning',
        message: `edited files of the project may not take effect: ${error.message}`,
      };
    }
  }
  await followDeploy(events(), { context, modes: printModes(context, flags) });
}

function callerOf(
  { cwd, env }: CliContext,
  flags: ComposeFlags,
  projectName: string,
): Parameters<typeof sendNamedFiles>[0] {
  return { projectName, cwd, env, isDryRun: flags.dryRun === true };
}
