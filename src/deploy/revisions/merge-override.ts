import type { Client } from '../../api/client.ts';
import { AppError } from '../../base/app-error.ts';
import { withStoredRecipes } from '../../model/backups/backup-key.ts';
import { sourcesOf } from '../../model/data/mount-kinds.ts';
import type { Deployment } from '../../model/deployment.ts';
import type { StoredRevision } from '../../model/revisions/stored-revision.ts';
import { asStack } from '../as-stack.ts';
import { withBuiltImageIds } from '../built-images.ts';
import { lastOf } from '../events.ts';
import { withBuiltNames } from '../images.ts';
import { mountsOf } from '../mounts/project-mounts.ts';
import { fromRevision } from './from-revision.ts';
import { loadGenerating } from './generated-variables.ts';
import { withSource } from './keep-source.ts';
import { deliveredAgain } from '../mounts/shared-below.ts';
import type { MergeJob } from '../../model/source-jobs.ts';

/**
 * Loads a deployment again from the files that came with it, and merges the override file that it lacks. It reads no
 * disk, builds nothing and runs no program. Errors: those of `loadGenerating`; CLUSTER_SETTINGS_UNFIT.
 */
export async function withOverride(job: MergeJob, client: Client<unknown>): Promise<Deployment> {
  const { projectName, sent, variables, override, isDryRun } = job;
  const { options } = sent;
  const isStack = sent.loadedFrom?.isStack === true;
  const source = fromRevision(asRevision(sent), { cwd: '/', env: {}, projectName, variables, override });
  const loading = { ...options, isStack, contents: { withDependencies: !options.noDeps } };
  const loaded = await lastOf(loadGenerating(source, loading, { client, isDryRun }));
  requireComplete(sent, loaded.deployment);
  const { deployment, notes } = deliveredAgain(loaded, sent.files ?? {});
  const { project } = isStack ? asStack(deployment.project) : deployment;
  const merged = { ...sent, ...deployment, project: withStoredRecipes(withBuiltNames(project)) };
  return lastOf(
    withSource({ deployment: await withBuiltImageIds(merged, { client }), notes }, loaded, isStack),
  );
}

export function asRevision({
  loadedFrom,
  project,
  workingDir,
  secretData,
  configData,
}: Deployment): StoredRevision {
  const definition = { project, workingDir, isStack: false, secretData, configData };
  return {
    number: 0,
    newest: 0,
    isConfined: false,
    isAmended: false,
    hasDirectory: false,
    ...(loadedFrom === undefined ? { source: null, definition } : { source: loadedFrom }),
    mounted: {},
    inPlace: [],
    images: {},
    lacks: [],
  };
}

/** Refuses a merged project that has a provider or mounts further files, because only the command can handle those. */
function requireComplete(sent: Deployment, merged: Omit<Deployment, 'options'>): void {
  const known = mountsOf(sent).map((one) => one.source);
  const [message] = [
    ...sourcesOf(mountsOf(merged), 'source').flatMap((path) =>
      known.includes(path) ? [] : `the file mounts ${path}, which the command has not sent`,
    ),
    ...Object.entries(merged.project.services).flatMap(([name, { provider }]) =>
      provider === undefined ? [] : `service ${name} has a provider, which only the command can run`,
    ),
  ];
  if (message !== undefined) throw new AppError({ code: 'CLUSTER_SETTINGS_UNFIT', message });
}
