import { unlistedPaths } from '../../../cluster/lower/project-files.ts';
import { fillKey } from '../../../model/data/file-keys.ts';
import type { DeploymentFacts } from '../../../model/data/harm-facts.ts';
import type { UnlistedChange } from '../../../model/data/placed-files.ts';
import type { PreparedDeployment } from '../../../model/deployment.ts';
import type { ManagerContext } from '../../context.ts';
import { sameInPlaceOf } from '../../project-files/in-place.ts';
import { findContestedDatabases } from '../contested-databases.ts';
import { imageCommandsOf } from '../deployed-images.ts';
import { findHarmFacts } from '../harm-facts.ts';
import { missingFilesOf } from '../missing-files.ts';

/** Collects the facts for the decision about a deployment or a rollback. A node is only asked if its answer matters. */
export async function factsFor(
  context: ManagerContext,
  deployment: PreparedDeployment,
  signal: AbortSignal,
): Promise<DeploymentFacts> {
  const imageCommands = await imageCommandsOf(context, deployment);
  return {
    imageCommands,
    missingFiles: await missingFilesOf(context, deployment, signal),
    foundDatabases: await findContestedDatabases(context, deployment, signal),
    sameInPlace: await sameInPlaceOf(context, deployment, signal),
    unlistedChanges: await unlistedChangesOf(context, deployment, signal),
    harmFacts: await findHarmFacts(context, { ...deployment, imageCommands }, signal),
  };
}

/** Finds out what the deployment changes in the paths for which the running services have no list of files. */
async function unlistedChangesOf(
  context: ManagerContext,
  deployment: PreparedDeployment,
  signal: AbortSignal,
): Promise<UnlistedChange[]> {
  // A check before a build has no contents.
  const isListed = (path: string): boolean => (deployment.files?.[fillKey(path)]?.parts[0] ?? '') !== '';
  const paths = unlistedPaths(context.queries.services(deployment.project.name)).filter(isListed);
  if (paths.length === 0) return [];
  const { findChanges } = await import('../../project-files/unlisted.ts');
  return findChanges(context, deployment, { paths, signal });
}
