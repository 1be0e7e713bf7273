import type { Diagnostic } from '../../../base/diagnostic.ts';
import { isEqual } from '../../../base/record.ts';
import type { PreparedDeployment } from '../../../model/deployment.ts';
import { routesOf } from '../../../model/ingress/routes.ts';
import type { Change } from '../../../model/transaction.ts';
import { get, type View } from '../../state/view.ts';
import { placesWrittenInFile } from '../locations/written-places.ts';
import { problem } from '../stack-objects.ts';
import { changeOf, type Harm, onlyWarns } from './change.ts';
import { droppedMounts } from './dropped-mounts.ts';
import { hiddenData } from './hidden-data.ts';
import { ignoredDumps } from './ignored-dumps.ts';
import { lockouts } from './lockouts.ts';
import { lostProtection } from './lost-protection.ts';
import { formerSettings } from './former-settings.ts';
import { movedDirectories } from './moved-directories.ts';

export type Comparison = {
  /** The deployment, with the parts that a rollback spares left as they are. */
  readonly deployment: PreparedDeployment;
  /** An error stops the change. */
  readonly diagnostics: readonly Diagnostic[];
};

/** Compares what runs with what would run, and decides what each harm means for this way of deploying. */
export function compareChange(view: View, deployment: PreparedDeployment): Comparison {
  const change = changeOf(view, deployment);
  const ofSettings = formerSettings(view, deployment);
  if (change === null) return { deployment, diagnostics: ofSettings };
  const ofData = [hiddenData, movedDirectories, droppedMounts, ignoredDumps, lostProtection].flatMap(
    (find) => find(change),
  );
  if (onlyWarns(deployment))
    return {
      deployment,
      diagnostics: [...ofData, ...lockouts(change, [])].map(asWarning).concat(ofSettings),
    };
  const spared = [...new Set(ofData.flatMap(({ spare, path }) => (spare === undefined ? [] : path)))];
  return {
    deployment: ofData.reduce<PreparedDeployment>((one, { spare }) => spare?.(one) ?? one, {
      ...deployment,
      spared,
      declinedPlaces: [...change.next.keys()]
        .filter((name) => spared.includes(`services.${name}`))
        .flatMap((name) => placesWrittenInFile(view, deployment.project, name).map((one) => one.source)),
    }),
    diagnostics: [...ofData, ...lockouts(change, spared)].map(asVerdict),
  };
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
    message: `nothing is left to roll back: ${one.message}`,
  }));
}

function asWarning({ code, path, message }: Harm): Diagnostic {
  return problem({ severity: 'warning', code, path, message });
}

function asVerdict({ spare, isAllowed, ...harm }: Harm): Diagnostic {
  if (isAllowed === true) return problem({ ...harm, severity: 'warning' });
  if (spare === undefined) return problem(harm);
  return problem({
    ...harm,
    severity: 'warning',
    message: `${harm.path} stays as it is, because ${harm.message}`,
  });
}
