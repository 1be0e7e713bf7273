import type { PreparedDeployment } from '../../../model/deployment.ts';
import type { RevisionObject, ServiceVersion } from '../../../model/objects.ts';
import { asTried, type Release, type ReleaseFailure } from '../../../model/revisions/release.ts';
import type { Change } from '../../../model/transaction.ts';
import { get, type View } from '../../state/view.ts';
import { type IdGenerator, patch } from '../draft.ts';
import { mayHaveRun, projectGraph, type ProjectGraph } from '../facts.ts';
import { hasFailed, noteFailure, versionsOf } from '../revisions.ts';
import { deploymentOf } from '../rollback.ts';
import { decideStack } from '../stack.ts';
import { reasonAgainstRollback, sharedDataOpened, writtenData } from '../updates/opened-data.ts';
import { knownVersions } from '../versions.ts';
import { changedSince, scaleByHand } from './begin-release.ts';
import { isMigrating, oneOffsOf } from './one-offs.ts';
import { keepsProgramSince } from './same-program.ts';

type Failing = Pick<ReleaseFailure, 'error' | 'serviceName' | 'trial' | 'wasDownBefore'> & {
  readonly idGenerator: IdGenerator;
  readonly nowMs: number;
  /** Why all services stay on the new version. */
  readonly reasonToStay?: string | undefined;
};
type Return = Pick<ReleaseFailure, 'returned' | 'held'> & { readonly changes: readonly Change[] };

/**
 * Ends a release that is open or on trial as failed, and returns its services to the previous revision. No old
 * version is put on data that a new one has opened. Out: nothing if the application has no such release.
 */
export function failRelease(view: View, projectName: string, failing: Failing): Change[] {
  const project = get(view, 'project', projectName);
  const { trial } = failing;
  if (project?.release?.state !== (trial === undefined ? 'open' : 'succeeded')) return [];
  const { trial: _, ...release } = trial === undefined ? project.release : asTried(project.release);
  // Somebody may have scaled a service during the trial.
  const previousScale = { ...release.previousScale, ...(trial && scaleByHand(view, projectName)) };
  const previous = get(view, 'revision', release.previousId ?? '');
  const { changes, ...result }: Return =
    previous === undefined
      ? { changes: [], returned: [], held: {} }
      : returnTo(view, { release: { ...release, previousScale }, previous }, failing);
  const restores = get(view, 'revision', release.revisionId)?.deployment?.restores;
  const failure: ReleaseFailure = {
    error: failing.error,
    ...(failing.serviceName === undefined ? {} : { serviceName: failing.serviceName }),
    ...(trial && { trial }),
    ...(failing.wasDownBefore === true && { wasDownBefore: true }),
    ...(restores !== undefined && release.revisionId !== release.previousId && { restores }),
    failedMs: failing.nowMs,
    fromRevision: view.revision,
    returnedTo: previous?.number ?? null,
    ...result,
  };
  const { workingDir, configFiles } = previous ?? project;
  return [
    ...changes,
    ...(release.revisionId === release.previousId
      ? []
      : noteFailure(view, projectName, trial ? `its trial has failed: ${trial.evidence}` : null)),
    patch<'project'>(project, {
      workingDir,
      configFiles,
      release: { ...release, state: 'failed', failure },
    }),
  ];
}

function returnTo(
  view: View,
  { release, previous }: { readonly release: Release; readonly previous: RevisionObject },
  { idGenerator, reasonToStay }: Failing,
): Return {
  const versions = versionsOf(view, previous);
  const changed = changedSince(view, previous);
  const staying = (reason: string): Return => ({
    changes: [],
    returned: [],
    held: Object.fromEntries(changed.map((name) => [name, reason])),
  });
  if (reasonToStay !== undefined) return staying(reasonToStay);
  const held = heldServices(projectGraph(view, previous.projectName), previous, changed);
  // A service that has failed may have begun to return by itself.
  const all = [...new Set([...changed, ...release.services])].sort();
  const returned = all.filter((name) => held[name] === undefined);
  const services = returned.filter((name) => versions[name] !== undefined);
  const whole = deploymentOf(view, previous);
  const deployment: PreparedDeployment = {
    ...whole,
    disabledServices: Object.keys(held),
    // The previous revision keeps its number, and the failed one stays the newest.
    isReturn: true,
    options: {
      ...whole.options,
      scale: { ...whole.options.scale, ...release.previousScale },
      services,
      noDeps: true,
    },
  };
  // NOTE: no services would mean all.
  if (services.length === 0) return { changes: [], returned: [], held };
  const decision = decideStack(view, deployment, idGenerator);
  if (!decision.isRefused) return { changes: decision.changes, returned, held };
  const refusal = decision.diagnostics.find((one) => one.severity === 'error')?.message ?? '';
  return staying(`the previous revision can't be deployed any more: ${refusal}`);
}

/** Service → why it stays on the new version. */
function heldServices(
  project: ProjectGraph,
  previous: RevisionObject,
  changed: readonly string[],
): Record<string, string> {
  const versions = versionsOf(project.view, previous);
  const held = changed.flatMap((name) => {
    const reason = reasonToHold(project, name, { previous, former: versions[name] });
    return reason === null ? [] : [[name, reason] as const];
  });
  // A return doesn't run a one-off. It only stays for the sake of other services that stay, which wait for its result.
  const oneOffs = hasFailed(previous) ? [] : oneOffsOf(project, versions);
  const isOver = (name: string): boolean => {
    const service = project.services.get(name);
    if (service === undefined || service.spec.deploy?.update_config?.failure_action !== undefined)
      return false;
    return oneOffs.includes(name) && !isMigrating(project, service);
  };
  if (held.every(([name]) => isOver(name))) return {};
  const needed = changed
    .filter((name) => versions[name] === undefined)
    .map((name) => [name, 'it is new, and the services that stay may need it'] as const);
  // A one-off stays while held services wait for it. Its former version counts as completed, so after its return, they
  // would start their new version without it.
  const isAwaited = (name: string): boolean =>
    project.tasks.get(name)?.some((task) => task.isDone) !== true &&
    held.some(([other]) => project.services.get(other)?.spec.depends_on?.[name] !== undefined);
  const awaited = changed
    .filter((name) => oneOffs.includes(name) && isAwaited(name))
    .map((name) => [name, 'it has not completed, and the services that stay wait for it'] as const);
  return Object.fromEntries([...awaited, ...needed, ...held]);
}

function reasonToHold(
  project: ProjectGraph,
  name: string,
  {
    previous,
    former,
  }: { readonly previous: RevisionObject; readonly former: ServiceVersion | undefined },
): string | null {
  const service = project.services.get(name);
  if (service === undefined) {
    // The release has removed it, and may have given its data to a service with another name.
    const projectName = [...project.services.values()][0]?.projectName ?? '';
    return former === undefined ? null : sharedDataOpened(project, { name, projectName }, former);
  }
  if (isMigrating(project, service)) return 'it is still running, and may be converting data';
  if (former === undefined) return null;
  const asked = service.spec.deploy?.update_config?.failure_action;
  if (asked === 'rollback') return null;
  const tasks = project.tasks.get(name) ?? [];
  const hasStarted = tasks.some((task) => task.specHash === service.specHash && mayHaveRun(task));
  if (asked !== undefined && hasStarted) return `its file says failure_action: ${asked}`;
  // A program can read what it has written with other settings.
  if (keepsProgramSince(project.view, previous, name)) return null;
  // A version that the service no longer knows was followed by one that has reached all containers.
  const isOnData = writtenData(former.spec, tasks[0]?.status.image) !== null;
  const known = knownVersions(service).find((one) => one.specHash === former.specHash);
  return reasonAgainstRollback(project, service, known ?? { ...former, isSuperseded: isOnData });
}
