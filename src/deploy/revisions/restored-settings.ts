import { nullIfRefused } from '../../base/app-error.ts';
import type { Deployment } from '../../model/deployment.ts';
import type { RestoredSettings, RestoreJob } from '../../model/source-jobs.ts';
import { mountEndsIn, withDatabasesOf, withRemovedDatabases } from '../../spec/print/edit-databases.ts';
import { followingRoutesIn, hostsIn } from '../../spec/print/edit-routes.ts';
import { lastOf } from '../events.ts';
import { fromRevision, overrideIn } from './from-revision.ts';
import { loadGenerating } from './generated-variables.ts';
import { asRevision } from './merge-override.ts';

/** Reads what a restore needs from the compose files of a backup, and from the present override file. */
export async function restoredSettings({
  saved,
  passwords,
  override,
  isDeployed,
}: RestoreJob): Promise<RestoredSettings> {
  const savedOverride = (saved.loadedFrom && overrideIn(saved.loadedFrom)) ?? '';
  return {
    hosts: hostsIn(override),
    followingRoutes: followingRoutesIn(override),
    mountEnds: Object.keys(saved.project.services).map((name) => [name, mountEndsIn(override, name)]),
    // An application without an override file gets the whole file of the backup.
    override: override && withDatabasesOf(withRemovedDatabases(override, savedOverride), savedOverride),
    ...(Object.keys(passwords).length > 0 && { reloaded: await reload(saved, passwords) }),
    // The override file may need a service or a variable that the backup lacks.
    merged: isDeployed ? null : await reload(saved, passwords, override).catch(nullIfRefused),
  };
}

async function reload(
  saved: Deployment,
  passwords: RestoreJob['passwords'],
  override?: string,
): Promise<Omit<Deployment, 'options'>> {
  const { stored, shadowed, isStack } = saved.loadedFrom ?? {};
  const values = Object.entries({ ...shadowed, ...stored, ...passwords });
  const source = fromRevision(asRevision(saved), {
    cwd: '/',
    env: {},
    projectName: saved.project.name,
    override,
    variables: Object.fromEntries(values.map(([name, value]) => [name, { value }])),
  });
  const options = { services: [], isStack, contents: { withDependencies: true } };
  return (await lastOf(loadGenerating(source, options, { client: null }))).deployment;
}
