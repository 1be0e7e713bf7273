import { isEqual } from '../../base/record.ts';
import { configKeysOf, secretKeysOf } from '../../model/ingress/routes.ts';
import { AppError } from '../../base/app-error.ts';
import { autoscaleOf } from '../../model/services/autoscale.ts';
import { plainDeploymentOptions, type PreparedDeployment } from '../../model/deployment.ts';
import type { DeploymentFacts } from '../../model/data/harm-facts.ts';
import type { RevisionObject } from '../../model/objects.ts';
import type { Project, Service } from '../../model/project.ts';
import {
  causeAndDetails,
  type DeploymentRecord,
  updateFailedText,
} from '../../model/revisions/deployment-record.ts';
import { get, revisionsOfProject, type View } from '../state/view.ts';
import type { Reader } from '../../model/services/field-change.ts';
import { versionChanges } from './changed-fields.ts';
import { secretValuesOf } from './revisions/hidden-secrets.ts';
import type { IdGenerator } from './draft.ts';
import { isGlobal } from './neighbours.ts';
import { deployedMsOf, hasFailed, isSameContent, presentRevision, versionsOf } from './revisions.ts';
import { problem } from './stack-objects.ts';
import { decideStack, type StackDecision } from './stack.ts';
import { projectGraph } from './facts.ts';
import { oneOffsOf } from './releases/one-offs.ts';
import { differenceOf } from './revisions/code-and-settings.ts';
import { logOf } from './revisions/deployment-log.ts';
import { resultOf } from './revisions/deployment-result.ts';
import { rollbackWarnings } from './harms/former-settings.ts';
import { copiedFilesOf } from './revisions/kept-source.ts';
import { filesAfterMove } from './revisions/rollback-files.ts';
import { runningTrial } from './releases/running-trial.ts';

export type Rollback = Pick<PreparedDeployment, keyof DeploymentFacts | 'request'> & {
  readonly projectName: string;
  readonly number: number | null;
  /** The caller may not mount the project's files where they are, so the services get the revision's copies. */
  readonly usesCopies?: boolean | undefined;
};

/**
 * `compose rollback`: restores a revision of the application, by default the one before the last deployment.
 * Services that it did not have are removed. If the last deployment was rolled back automatically, that
 * revision is already there, and nothing changes.
 * Errors: CLUSTER_PROJECT_NOT_FOUND, CLUSTER_REVISION_NOT_FOUND.
 */
export function decideRollback(
  view: View,
  { projectName, number, usesCopies, ...rest }: Rollback,
  idGenerator: IdGenerator,
): StackDecision & { readonly revision: RevisionObject } {
  const restored = number === null ? restoredRevision(view, projectName) : null;
  if (restored !== null) return restored;
  const revision = chosenRevision(view, projectName, number);
  const deployment = {
    ...deploymentOf(view, revision, { usesCopies }),
    ...rest,
    restores: revision.number,
  };
  return { ...decideStack(view, deployment, idGenerator), revision };
}

/** What `decideRollback` would deploy; null if nothing changes. Errors: the same. */
export function rollbackDeployment(
  view: View,
  { projectName, number, usesCopies }: Rollback,
): PreparedDeployment | null {
  if (number === null && restoredRevision(view, projectName) !== null) return null;
  const revision = chosenRevision(view, projectName, number);
  return { ...deploymentOf(view, revision, { usesCopies }), restores: revision.number };
}

export function deploymentOf(
  view: View,
  revision: RevisionObject,
  { usesCopies }: Pick<Rollback, 'usesCopies'> = {},
): PreparedDeployment {
  const { projectName } = revision;
  const versions = versionsOf(view, revision);
  const services: Record<string, Service> = {};
  for (const [name, { spec }] of Object.entries(versions)) services[name] = spec;
  const files = {
    ...filesAfterMove(view, revision),
    ...(usesCopies === true && copiedFilesOf(view, revision).files),
  };
  const scale = Object.entries(revision.services).map(([name, { replicas }]) => [name, replicas]);
  return {
    project: {
      name: projectName,
      services,
      networks: revision.networks,
      volumes: revision.volumes,
    },
    workingDir: revision.workingDir,
    configFiles: revision.configFiles,
    serviceHashes: {},
    secretData: {},
    configData: {},
    kept: revision.kept ?? null,
    versions,
    completed: skippedOneOffs(view, revision),
    options: {
      ...plainDeploymentOptions,
      scale: Object.fromEntries(scale),
      removeOrphans: true,
      noRerun: true,
      pull: 'never',
    },
    ...(Object.keys(files).length > 0 && { files }),
  };
}

/** An old migration may refuse a newer schema. Those of a failed revision may never have completed. */
export function skippedOneOffs(view: View, revision: RevisionObject): string[] {
  return hasFailed(revision)
    ? []
    : oneOffsOf(projectGraph(view, revision.projectName), versionsOf(view, revision));
}

/** The present revision, if later ones failed and were rolled back automatically. */
function restoredRevision(view: View, projectName: string): ReturnType<typeof decideRollback> | null {
  const revisions = revisionsOfProject(view, projectName);
  const [failed] = revisions;
  const revision = presentRevision(view, projectName);
  if (failed === undefined || revision === null || revision === failed) return null;
  const former = revisionBefore(revisions, revision);
  const warning = problem({
    code: 'CLUSTER_ROLLED_BACK',
    severity: 'warning',
    message:
      `revision ${failed.number} of ${projectName} failed and was rolled back automatically: ` +
      `revision ${revision.number} is already running`,
    ...(former === undefined
      ? {}
      : { hint: `to go back further: flotilla rollback -p ${projectName} ${former.number}` }),
    path: 'services',
  });
  return { isRefused: false, changes: [], diagnostics: [warning], services: [], revision };
}

/** The last revision before this one that has worked, and that differs from it. */
function revisionBefore(
  all: readonly RevisionObject[],
  revision: RevisionObject,
): RevisionObject | undefined {
  return all.find(
    (one) => one.number < revision.number && !hasFailed(one) && !isSameContent(one, revision),
  );
}

export function chosenRevision(view: View, projectName: string, number: number | null): RevisionObject {
  const revisions = revisionsOfProject(view, projectName);
  const [last] = revisions;
  if (last === undefined)
    throw new AppError({
      code: 'CLUSTER_PROJECT_NOT_FOUND',
      message: `${projectName} has no revisions to return to`,
      hint: 'its next deployment makes the first one',
    });
  const found =
    number === null ? revisionBefore(revisions, last) : revisions.find((one) => one.number === number);
  if (found !== undefined) return found;
  throw new AppError({
    code: 'CLUSTER_REVISION_NOT_FOUND',
    message:
      number === null
        ? `${projectName} has no revision before ${last.number}`
        : `${projectName} has no revision ${number}`,
    hint: `flotilla app history -p ${projectName} lists them`,
  });
}

/**
 * A revision as a project that could be deployed. The store does not know where its secrets and configs came from, so
 * they are external. Errors: as `decideRollback`.
 */
export function revisionProject(view: View, projectName: string, number: number): Project {
  const revision = chosenRevision(view, projectName, number);
  const versions = Object.entries(versionsOf(view, revision));
  const sourcesOf = (kind: 'secret' | 'config'): NonNullable<Project['secrets']> =>
    Object.fromEntries(
      versions.flatMap(([, { spec, refs }]) =>
        (kind === 'secret' ? secretKeysOf(spec) : configKeysOf(spec)).map((source) => [
          source,
          { name: get(view, kind, refs[`${kind}s`][source] ?? '')?.name ?? source, external: true },
        ]),
      ),
    );
  return {
    name: projectName,
    services: Object.fromEntries(versions.map(([name, { spec }]) => [name, spec])),
    networks: revision.networks,
    volumes: revision.volumes,
    secrets: sourcesOf('secret'),
    configs: sourcesOf('config'),
  };
}

type ShownRecord = Omit<
  DeploymentRecord,
  | 'awaited'
  | 'startedMs'
  | 'log'
  | 'error'
  | 'undelivered'
  | 'failingBefore'
  | 'spared'
  | 'declinedPlaces'
  | 'editedFiles'
  | 'savedMs'
>;

export type RevisionSummary = ShownRecord & {
  readonly number: number;
  readonly deployedMs: number;
  readonly isPresent: boolean;
  readonly commit?: string;
  readonly trialEndsMs?: number;
  readonly hasNewCode?: boolean;
  readonly newSettings?: readonly string[];
  /** The differences from the previous revision: `web: image: web:1 → web:2`. */
  readonly changes: readonly string[];
};

/** The revisions, newest first. */
export function summarizeRevisions(
  view: View,
  projectName: string,
  { isViewer }: Pick<Reader, 'isViewer'> = {},
): RevisionSummary[] {
  const reader = { isViewer, secrets: secretValuesOf(view, projectName) };
  const revisions = revisionsOfProject(view, projectName);
  const present = presentRevision(view, projectName);
  const trialEndsMs = runningTrial(view, projectName, view.timeMs)?.trial.endsMs;
  return revisions.map((revision, index) => ({
    number: revision.number,
    deployedMs: deployedMsOf(revision),
    isPresent: revision === present,
    ...(index === 0 && trialEndsMs !== undefined && { trialEndsMs }),
    ...shownRecord(revision),
    ...newsOf(
      view,
      { after: revision, before: revisions.slice(index + 1).find((one) => !hasFailed(one)) },
      reader,
    ),
    ...(revision.commit === undefined ? {} : { commit: revision.commit }),
    changes: [
      ...changesOf(view, { revision, earlier: revisions.slice(index + 1) }, reader),
      ...(hasFailed(revision) && resultOf(revision) === 'failed'
        ? [revision.rejection ?? [], updateFailedText].flat()
        : []),
    ],
  }));
}

export type DeploymentDetails = Readonly<
  Record<'log' | 'rollbackWarnings' | 'failedOutput', readonly string[]>
>;

/** Errors: as `decideRollback`. */
export function deploymentDetails(view: View, projectName: string, number: number): DeploymentDetails {
  const revision = chosenRevision(view, projectName, number);
  const error = revision.deployment?.error;
  return {
    log: logOf(view, revision),
    failedOutput: error === undefined ? [] : causeAndDetails(error).details,
    rollbackWarnings: rollbackWarnings(view, revision).map((one) => one.message),
  };
}

/** Whether the code or the settings differ from the last revision that has run. A viewer gets no names of variables. */
function newsOf(
  view: View,
  { before, after }: { readonly before: RevisionObject | undefined; readonly after: RevisionObject },
  { isViewer }: Reader,
): Pick<RevisionSummary, 'hasNewCode' | 'newSettings'> {
  if (before === undefined) return {};
  const { hasOtherCode, variables, hasOtherOverride } = differenceOf(view, { before, after });
  const names = isViewer === true && variables.length > 0 ? ['variables'] : variables;
  return {
    hasNewCode: hasOtherCode,
    newSettings: [...names, ...(hasOtherOverride ? ['the override file'] : [])],
  };
}

function shownRecord(revision: RevisionObject): ShownRecord {
  const {
    awaited: _awaited,
    startedMs: _startedMs,
    log: _log,
    undelivered: _undelivered,
    failingBefore: _failingBefore,
    spared: _spared,
    declinedPlaces: _declinedPlaces,
    editedFiles: _editedFiles,
    savedMs: _savedMs,
    error: _error,
    ...shown
  } = revision.deployment ?? {};
  return { ...shown, result: resultOf(revision) };
}

/** Another attempt at the same content has the changes of the first one. `earlier`: the newest first. */
function changesOf(
  view: View,
  {
    revision,
    earlier,
  }: { readonly revision: RevisionObject; readonly earlier: readonly RevisionObject[] },
  reader: Reader,
): string[] {
  const before = earlier.find((one) => !isSameContent(one, revision));
  const changes = changesBetween(view, { before, after: revision }, reader);
  const [last] = earlier;
  if (last === undefined || last === before) return changes;
  const hasWorked = !hasFailed(last) && resultOf(last) === 'succeeded';
  return hasWorked ? [] : [...changes, `another attempt at revision ${last.number}`];
}

function changesBetween(
  view: View,
  { before, after }: { readonly before: RevisionObject | undefined; readonly after: RevisionObject },
  reader: Reader,
): string[] {
  if (before === undefined) return [];
  const ofServices = serviceChanges(view, { before, after }, reader);
  if (ofServices.length > 0) return ofServices;
  return (['network', 'volume'] as const).flatMap((kind) =>
    Object.entries(after[`${kind}s`])
      .filter(([key, one]) => !isEqual(one, before[`${kind}s`][key] ?? null))
      .map(([key]) => `${kind} ${key}: ${Object.hasOwn(before[`${kind}s`], key) ? 'changed' : 'added'}`),
  );
}

function serviceChanges(
  view: View,
  { before, after }: Readonly<Record<'before' | 'after', RevisionObject>>,
  reader: Reader,
): string[] {
  const [old, next] = [versionsOf(view, before), versionsOf(view, after)];
  return [...new Set([...Object.keys(old), ...Object.keys(next)])].sort().flatMap((name) => {
    const [from, to] = [old[name], next[name]];
    if (from === undefined) return [`${name}: added`];
    if (to === undefined) return [`${name}: removed`];
    // The number of a global service's containers is that of the nodes; an autoscaled one follows its load.
    const [fromCount, toCount] = [before, after].map((one) =>
      isGlobal(to) || autoscaleOf(to.spec) !== null ? 0 : (one.services[name]?.replicas ?? 0),
    );
    return [
      ...versionChanges(from, to, reader).map((one) => `${name}: ${one}`),
      ...(fromCount === toCount ? [] : [`${name}: scale: ${fromCount} → ${toCount}`]),
    ];
  });
}
