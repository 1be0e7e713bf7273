import type { Diagnostic } from '../../../base/diagnostic.ts';
import { isEqual } from '../../../base/record.ts';
import type { PreparedDeployment } from '../../../model/deployment.ts';
import { routesOf } from '../../../model/ingress/routes.ts';
import type { Change } from '../../../model/transaction.ts';
import { get, type View } from '../../state/view.ts';
import { placesWrittenInFile } from '../locations/written-places.ts';
import { problem } from '../stack-objects.ts';
import { changeOf, type Harm } from './change.ts';
import { droppedMounts } from './dropped-mounts.ts';
import { hiddenData } from './hidden-data.ts';
import { ignoredDumps } from './ignored-dumps.ts';
import { isGuarded } from './intent.ts';
import { lockouts } from './lockouts.ts';
import { lostProtection } from './lost-protection.ts';
import { formerSettings } from './former-settings.ts';
import { movedDirectories } from './moved-directories.ts';
import { otherVersions } from './other-versions.ts';
import { isMountOf } from './sparing.ts';

export type Comparison = {
  /** The deployment, with the parts that a rollback spares left as they are. */
  readonly deployment: PreparedDeployment;
  /** An error stops the change. */
  readonly diagnostics: readonly Diagnostic[];
};

/** Compares what runs with what would run, and decides what each harm means for this way of deploying. */
export function compareChange(view: View, deployment: PreparedDeployment): Comparison {
  const change = changeOf(view, deployment);
  const ofData = [
    ...[hiddenData, movedDirectories, droppedMounts, ignoredDumps, lostProtection].flatMap((find) =>
      change === null ? [] : find(change),
    ),
    ...otherVersions(view, deployment, change),
  ];
  const ofLogins = (spared: readonly string[]): Harm[] =>
    change === null ? [] : lockouts(change, spared);
  if (!isGuarded(deployment))
    return {
      deployment,
      diagnostics: [...ofData, ...ofLogins([])].map(asWarning).concat(formerSettings(view, deployment)),
    };
  const sparing = ofData.reduce((one, { spare }) => spare?.apply(one) ?? one, deployment);
  // A service also stays if a spared one needs it.
  const staying = Object.keys(sparing.versions ?? {}).map((name) => `services.${name}`);
  const harms = ofData.filter(({ spare, path }) => spare !== undefined || !staying.includes(path));
  const spared = [...new Set([...harms.flatMap(({ spare, path }) => (spare ? path : [])), ...staying])];
  const declinedPlaces = Object.keys(deployment.project.services)
    .filter((name) => spared.some((path) => path === `services.${name}` || isMountOf(name, path)))
    .flatMap((name) => placesWrittenInFile(view, deployment.project, name).map((one) => one.source));
  return {
    deployment: { ...sparing, spared, declinedPlaces },
    diagnostics: [...harms, ...ofLogins(spared)].map(asVerdict),
  };
}

/** Explains the errors of a rollback that would work without the parts that it has spared. */
export function blameSparing(
  { deployment, diagnostics }: Comparison,
  errors: readonly Diagnostic[],
): Diagnostic[] {
  const reasons = diagnostics.filter(({ path = '' }) => deployment.spared?.includes(path));
  const reasonText = reasons.map(({ message }) => message).join('; ');
  return errors.map((one) =>
    // The errors of `checkRemainder` are these reasons.
    one.severity === 'error' && !reasons.some(({ code, path }) => code === one.code && path === one.path)
      ? {
          ...one,
          message: `the rollback can't work: ${one.message}. The reason: ${reasonText}`,
          hint: wholeRollbackHint(deployment),
        }
      : one,
  );
}

/** Returns the errors of a rollback that has spared all that it would have changed. */
export function checkRemainder(
  view: View,
  { deployment, diagnostics }: Comparison,
  changes: readonly Change[],
): Diagnostic[] {
  const { restores, spared = [], completed = [] } = deployment;
  if (restores === undefined || spared.length === 0) return [];
  const hasRemainder = changes.some((change) => {
    if (change.kind !== 'put' || change.object.kind !== 'service') return false;
    const { id, name, specHash, desired, replicas, spec } = change.object;
    const before = get(view, 'service', id);
    const [now, next] = [
      [before?.specHash, before?.desired, before?.replicas, routesOf(before?.spec)],
      [specHash, desired, replicas, routesOf(spec)],
    ];
    return !completed.includes(name) && !isEqual(now, next);
  });
  if (hasRemainder) return [];
  return diagnostics.map((one) => ({
    ...one,
    severity: 'error',
    message: `this rollback would change nothing: ${one.message}`,
    hint: wholeRollbackHint(deployment),
  }));
}

function wholeRollbackHint({ project, restores }: PreparedDeployment): string {
  return `to roll back everything anyway: flotilla compose -p ${project.name} rollback ${restores}`;
}

function asWarning({ code, path, message, hint }: Harm): Diagnostic {
  // The other hints are about a refusal, or about a spared part.
  return problem({
    severity: 'warning',
    code,
    path,
    message,
    ...(code === 'CLUSTER_DATABASE_VERSION' && { hint }),
  });
}

function asVerdict({ spare, isAllowed, ...harm }: Harm): Diagnostic {
  if (isAllowed === true) return problem({ ...harm, severity: 'warning' });
  if (spare === undefined) return problem(harm);
  return problem({
    ...harm,
    severity: 'warning',
    message: `${spare.part} stays as it is, because ${harm.message}`,
  });
}
