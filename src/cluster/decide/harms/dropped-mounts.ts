import { isWithin } from '../../../base/absolute-path.ts';
import { writtenPathOf } from '../../../model/generated-keys.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import type { Mount } from '../../../model/project.ts';
import { anonymousTargets, isProjectPath } from '../locations/mounts.ts';
import { factsOf } from '../locations/service-facts.ts';
import { placeText, type WrittenPlace } from '../locations/written-places.ts';
import type { ComparedChange, Harm } from './change.ts';
import {
  codePlacedMsOf,
  switchOf,
  isAbandoned,
  isLeftByRestore,
  isWrittenIn,
  placesLeftBy,
  successorOf,
} from './data-switches.ts';
import { keepHint } from './hidden-data.ts';
import { dataDirOf } from './moved-directories.ts';
import { contentOf } from './place-content.ts';
import { mountAt, mountPathOf, sparingMount } from './sparing.ts';

/** A service stays, but would lose a mount that nobody else writes to. */
export type DroppedMount = {
  readonly service: ServiceObject;
  readonly from: WrittenPlace;
  readonly mount: Mount;
  /** It gets a volume instead of a path, or the reverse. */
  readonly isReplaced: boolean;
};

export function droppedMountsOf(change: ComparedChange): DroppedMount[] {
  return change.present
    .filter((one) => change.next.has(one.name))
    .flatMap((service) =>
      placesLeftBy(change, service).flatMap((from) => asDropped(change, service, from) ?? []),
    );
}

/** Describes the mount of a place that a service leaves. null: the place stays in use, or another check reports it. */
function asDropped(
  change: ComparedChange,
  service: ServiceObject,
  from: WrittenPlace,
): DroppedMount | null {
  const { view, next } = change;
  const mount = mountAt(service.spec, from.target);
  const replacing = mountAt(next.get(service.name), from.target);
  const nextMount = replacing?.source ? replacing : undefined;
  if (mount === undefined || nextMount?.type === mount.type || !isAbandoned(change, from)) return null;
  const to = successorOf(change, service, from);
  if (to !== null) {
    const isReturn = switchOf(change, service, from) !== null;
    return isReturn || to.isLocalPath === from.isLocalPath
      ? null
      : { service, from, mount, isReplaced: true };
  }
  if (nextMount !== undefined) return null;
  const isOwn = mount.type === 'volume' || isProjectPath(view, service.projectName, from.source);
  const isOfDatabase = dataDirOf(factsOf(view, service), [from])?.mount === from.source;
  return isOwn && !isOfDatabase ? { service, from, mount, isReplaced: false } : null;
}

/**
 * Finds the dropped mounts that have data. A rollback gives them to the former code, and a deployment warns.
 * Two changes are refused:
 * - a deployment that drops what a restore has just brought back, because nobody has asked for that;
 * - a rollback to an image without the link of a linked file, because the mount is of no use to it.
 */
export function droppedMounts(change: ComparedChange): Harm[] {
  return droppedMountsOf(change).flatMap((dropped): Harm | [] => {
    const { service, from } = dropped;
    const path = mountPathOf(service, from.target);
    if (!change.spared.includes(path) && !hasData(change, dropped)) return [];
    const message =
      `without its present mount at ${from.target}, ` +
      `service ${service.name} lacks the data in ${placeText(from)}`;
    const harm = { code: 'CLUSTER_DATA_HIDDEN', path, message } as const;
    const rollback = `flotilla compose -p ${service.projectName} rollback`;
    const warning = {
      ...harm,
      hint: `to use that data again: ${rollback} ${change.history[0]?.number}`,
      isAllowed: true,
    };
    const content = contentOf(change, service, from);
    // A path that also has code would keep the former code from running.
    if (
      dropped.isReplaced ||
      (!change.spared.includes(path) && content === 'disposable') ||
      codePlacedMsOf(change.view, service, from) !== null
    )
      return warning;
    if (!change.isRollbackOf(path)) {
      const without = change.history.find(
        (one) => !isWrittenIn(change.view, one, { service, place: from }),
      );
      return without !== undefined && content !== 'cache' && isLeftByRestore(change, without)
        ? { ...harm, hint: keepHint(from, `${rollback} ${without.number}`) }
        : warning;
    }
    const file = writtenPathOf(from.target);
    if (file !== from.target && !change.spared.includes(path))
      return {
        ...harm,
        message:
          `the former image of ${service.name} has its own ${file}, ` +
          `and can't reach the one in ${placeText(from)}`,
        hint:
          'deploy the former code again, which keeps that file; to roll back without it: ' +
          `${rollback} ${change.deployment.restores}`,
      };
    return {
      ...harm,
      hint: 'to remove the mount, deploy a compose file without it',
      spare: sparingMount(change, dropped),
    };
  });
}

/** Whether the place has more than the code has put there: later files, or those of a backup or an anonymous volume. */
function hasData(
  { view, uses, next, history }: ComparedChange,
  { service, from }: DroppedMount,
): boolean {
  const writtenMs = uses.get(from.source)?.writtenMs;
  const first = history.findLast((revision) => isWrittenIn(view, revision, { service, place: from }));
  if (writtenMs == null || first === undefined) return false;
  const placedMs = codePlacedMsOf(view, service, from);
  // Restored files have been placed at the time 0, so any of them may be data.
  if (placedMs !== null) return writtenMs > placedMs;
  // A restored or linked file keeps its older modification time, so that time proves nothing.
  if (first.deployment?.restoredFrom !== undefined || writtenPathOf(from.target) !== from.target)
    return true;
  const anonymous = anonymousTargets(next.get(service.name) ?? {}, factsOf(view, service).imageCommand);
  return writtenMs > first.createdMs || anonymous.some((one) => isWithin(one, from.target));
}
