import { isAppError } from '../base/app-error.ts';
import type { ChangeEvent } from '../model/progress.ts';
import { planProject } from '../api/deploy.ts';
import { inspectFilePlacing } from '../api/project-files.ts';
import type { RegistryLogin } from '../api/image-transfers.ts';
import type { Deployment } from '../model/deployment.ts';
import type { Plan } from '../model/plan.ts';
import type { Access } from './access.ts';

/**
 * Makes a call that says when to resolve images, or the same call without that if the leader doesn't know it: the
 * leader may be upgraded last.
 */
export async function* resolvingIfKnown(
  call: (isKnown: boolean) => AsyncIterable<ChangeEvent>,
): AsyncGenerator<ChangeEvent, void, undefined> {
  try {
    yield* call(true);
  } catch (error) {
    if (!isAppError(error, 'DAEMON_NODE_OUTDATED') || !error.message.includes('resolveImage'))
      throw error;
    const message =
      "the leader runs an older version, which doesn't ask registries whether a tag has moved";
    yield { kind: 'warning', code: 'DAEMON_IMAGE_NOT_RESOLVED', message };
    yield* call(false);
  }
}

/** The same for the fields that guard against a simultaneous write. Up to 0.2.0, a leader takes none: the last wins. */
export async function* guardedIfKnown<Guard extends object>(
  guard: Guard,
  call: (fields: Partial<Guard>) => AsyncIterable<ChangeEvent>,
): AsyncGenerator<ChangeEvent, void, undefined> {
  try {
    yield* call(guard);
  } catch (error) {
    if (!isAppError(error, 'DAEMON_NODE_OUTDATED') && !isAppError(error, 'DAEMON_UNKNOWN_KEY'))
      throw error;
    yield* call({});
  }
}

/** A plan. Up to 0.2.0, a leader takes no logins for it. */
export async function planWithLogins(
  { client, signal }: Pick<Access, 'client' | 'signal'>,
  deployment: Deployment,
  logins: readonly RegistryLogin[] = [],
): Promise<Plan> {
  const project = deployment.project.name;
  try {
    if (logins.length > 0)
      return await client.call(planProject, { project, body: { deployment, logins } }, signal);
  } catch (error) {
    if (!isAppError(error, 'DAEMON_NODE_OUTDATED') && !isAppError(error, 'DAEMON_UNKNOWN_KEY'))
      throw error;
  }
  return client.call(planProject, { project, body: { deployment } }, signal);
}

/** Asks whether the daemon and all nodes have the feature `placedFiles`. null: the leader is 0.5.0 or older. */
export async function placesFiles(project: string, { client, signal }: Access): Promise<boolean | null> {
  const placing = await client.call(inspectFilePlacing, { project }, signal).catch(nullIfUnknown);
  return placing?.isSupported ?? null;
}

/** Leaves out the lists of mounted files for a leader up to 0.5.0, which would refuse them. */
export async function withKnownLists(
  deployment: Deployment,
  placing: () => Promise<boolean | null>,
): Promise<Deployment> {
  if (deployment.loadedFrom === undefined) return deployment;
  const { inPlace, inWritable, ...loadedFrom } = deployment.loadedFrom;
  if ((inPlace ?? inWritable) === undefined) return deployment;
  return (await placing()) === null ? { ...deployment, loadedFrom } : deployment;
}

/** For a call that an older daemon doesn't have. */
export function nullIfUnknown(error: unknown): null {
  if (isAppError(error, 'WIRE_NO_ROUTE') || isAppError(error, 'DAEMON_NODE_OUTDATED')) return null;
  throw error;
}
