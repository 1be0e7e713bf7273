import { isWithin } from '../../../base/absolute-path.ts';
import { cleanPath } from '../../../base/clean-path.ts';
import type { PreparedDeployment } from '../../../model/deployment.ts';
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
  isWrittenIn,
  placesLeftBy,
  successorOf,
} from './data-switches.ts';
import { dataDirOf } from './moved-directories.ts';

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
  const isThere = ({ target = '' }: Mount): boolean => cleanPath(target) === from.target;
  const mount = service.spec.volumes?.find(isThere);
  const nextMount = next.get(service.name)?.volumes?.find((one) => isThere(one) && one.source);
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

/** Finds the dropped mounts that have data. A rollback gives them to the former code, and a deployment warns. */
export function droppedMounts(change: ComparedChange): Harm[] {
  return droppedMountsOf(change).flatMap((dropped): Harm | [] => {
    const { service, from } = dropped;
    const path = `services.${service.name}.volumes[${from.target}]`;
    if (!change.spared.includes(path) && !hasData(change, dropped)) return [];
    const message =
      `without its present mount at ${from.target}, ` +
      `service ${service.name} lacks the data in ${placeText(from)}`;
    const harm = { code: 'CLUSTER_DATA_HIDDEN', path, message } as const;
    const wayBack = `flotilla compose -p ${service.projectName} rollback ${change.history[0]?.number}`;
    // A path that also has code would keep the former code from running.
    if (
      !change.isRollbackOf(path) ||
      dropped.isReplaced ||
      codePlacedMsOf(change.view, service, from) !== null
    )
      return { ...harm, hint: `to use that data again: ${wayBack}`, isAllowed: true };
    return {
      ...harm,
      hint: 'to remove the mount, deploy a compose file without it',
      spare: (deployment) => withMount(change, deployment, dropped),
    };
  });
}

/** Whether the place has more than the code has put there: later files, or those of a backup or an anonymous volume. */
function hasData(
  { view, deployment, next, history }: ComparedChange,
  { service, from }: DroppedMount,
): boolean {
  const writtenMs = deployment.harmFacts?.uses.get(from.source)?.writtenMs;
  const first = history.findLast((revision) => isWrittenIn(view, revision, { service, place: from }));
  if (writtenMs == null || first === undefined) return false;
  const placedMs = codePlacedMsOf(view, service, from);
  // Restored files have been placed at the time 0, so any of them may be data.
  if (placedMs !== null) return writtenMs > placedMs;
  if (first.deployment?.restoredFrom !== undefined) return true;
  const anonymous = anonymousTargets(next.get(service.name) ?? {}, factsOf(view, service).imageCommand);
  return writtenMs > first.createdMs || anonymous.some((one) => isWithin(one, from.target));
}

function withMount(
  { history }: ComparedChange,
  deployment: PreparedDeployment,
  { service: { name }, from, mount }: DroppedMount,
): PreparedDeployment {
  const { project, versions } = deployment;
  const spec = project.services[name];
  // The whole service may have been spared already.
  if (spec === undefined || versions?.[name] !== undefined) return deployment;
  const { [name]: _outdated, ...serviceHashes } = deployment.serviceHashes;
  const others = (spec.volumes ?? []).filter(({ target = '' }) => cleanPath(target) !== from.target);
  const declared = Object.entries(history[0]?.volumes ?? {}).filter(([key]) => key === mount.source);
  return {
    ...deployment,
    serviceHashes,
    project: {
      ...project,
      services: { ...project.services, [name]: { ...spec, volumes: [...others, mount] } },
      volumes: { ...project.volumes, ...Object.fromEntries(declared) },
    },
  };
}
