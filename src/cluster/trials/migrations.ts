import type { ServiceObject } from '../../model/objects.ts';
import { beginningOf } from '../../model/revisions/trial.ts';
import type { RunningTrial } from '../decide/releases/running-trial.ts';
import { lastMigrationOf } from '../decide/releases/one-offs.ts';
import type { View } from '../state/view.ts';
import { containersOf } from './disturbances.ts';
import type { Visit } from './requests.ts';

/** The former code has run on the migrated data from `migratedMs` until `replacedMs`. */
type Overlap = { readonly migratedMs: number; readonly replacedMs: number };

const failuresMin = 2;

/** Says why a return would make things worse, if anything shows that. In: the service's visits, oldest first. */
export function reasonToStay(
  view: View,
  { release, trial }: RunningTrial,
  { service, visits }: { readonly service: ServiceObject; readonly visits: readonly Visit[] },
): string | undefined {
  const migration = lastMigrationOf(view, service.projectName, release);
  const containers = containersOf(view, service);
  const staysUp = containers.every(({ status }) => status.state === 'running' && status.restarts === 0);
  if (migration === undefined || !staysUp) return undefined;
  const replacedMs = Math.min(
    beginningOf(trial),
    ...containers.flatMap((one) => one.rollout?.readyMs ?? []),
  );
  return hasBrokenFormerCode(visits, { migratedMs: migration.finishedMs, replacedMs })
    ? `the former code kept failing after ${migration.name} had run`
    : undefined;
}

/** Whether an address has kept failing from the migration until the new version took over, which serves it. */
export function hasBrokenFormerCode(
  visits: readonly Visit[],
  { migratedMs, replacedMs }: Overlap,
): boolean {
  const answered = visits.filter((one) => one.outcome !== 'refused');
  return Map.groupBy(answered, (one) => one.address)
    .values()
    .some((own) => {
      const between = own.filter(({ timeMs }) => timeMs >= migratedMs && timeMs < replacedMs);
      return (
        own.some((one) => one.timeMs < migratedMs && one.outcome === 'served') &&
        between.length >= failuresMin &&
        between.every((one) => one.outcome === 'failed') &&
        own.at(-1)?.outcome === 'served'
      );
    });
}
