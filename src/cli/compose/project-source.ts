import { lastOf } from '../../deploy/events.ts';
import { builtInVariables } from '../../model/generated-keys.ts';
import { type LoadedProject, loadProject, type ProjectSource } from '../../deploy/load-project.ts';
import type { CliContext } from '../context.ts';
import { readDockerConfig } from '../docker-config.ts';
import { followDeploy } from '../follow-deploy.ts';
import { printModes } from '../print/modes.ts';
import type { ComposeFlags } from './flags.ts';
import { withStored } from '../stored-source.ts';

/** The project that the flags select, with the `proxies` of Docker's configuration. */
export function sourceOf({ cwd, env }: CliContext, flags: ComposeFlags): ProjectSource {
  return {
    ...flags,
    cwd,
    env: flags.isOfRevision === true ? {} : env,
    proxyVariables: readDockerConfig(env).proxyVariables,
  };
}

/** Loads it without its secrets, configs and env files, and prints its warnings and errors. */
export async function projectOf(
  context: CliContext,
  flags: ComposeFlags,
  services: readonly string[],
): Promise<LoadedProject> {
  const modes = printModes(context, flags);
  const source = await withStored(context, { ...sourceOf(context, flags), needsFiles: true });
  const loaded = await followDeploy(loadProject(source, { services, skipsEnvFiles: true }), {
    context,
    modes,
  });
  // Such a build gets the variables of the env files.
  const needsVariables = Object.values(loaded.deployment.project.services).some(
    (one) => builtInVariables(one.build) !== null,
  );
  return needsVariables ? lastOf(loadProject(source, { services })) : loaded;
}
