import { isSameVersion } from '../../../model/service-update.ts';
import type { Diagnostic } from '../../../base/diagnostic.ts';
import { databaseOf, type ServiceFacts } from '../../../model/data/database-server.ts';
import { isWrittenOutside, pathOf } from '../../../model/data/mount-kinds.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import { autoscaleKey, autoscaleOf } from '../../../model/services/autoscale.ts';
import type { Change } from '../../../model/transaction.ts';
import { get, type View } from '../../state/view.ts';
import { isGlobal } from '../neighbours.ts';
import { isOneOff } from '../run-once.ts';
import { problem } from '../stack-objects.ts';
import { isSharedInSlot, wouldShareDatabase } from '../update-config.ts';
import { isCopy } from './copies.ts';
import { isDeclaredShared, writtenPaths } from './mounts.ts';
import { writesBorrowedVolumes } from '../../../model/services/borrowed.ts';
import { factsOf } from './service-facts.ts';

/**
 * What several containers of a service would all write to: `volume shop_data`, `/srv/db`.
 * `nameOf`: the name of the volume with this ID.
 */
export function commonWrites(
  { spec, refs }: Pick<ServiceObject, 'spec' | 'refs'>,
  nameOf: (volumeId: string) => string | undefined,
): string[] {
  // A second container would run on another node, with its own files.
  if (isGlobal({ spec }) || isCopy('', spec, 2)) return [];
  return writesOf({ spec, refs }, nameOf).filter((one) => !/\{\{\s*\.Task\./.test(one));
}

function writesOf(
  { spec, refs }: Pick<ServiceObject, 'spec' | 'refs'>,
  nameOf: (volumeId: string) => string | undefined,
): string[] {
  const volumes = (spec.volumes ?? []).flatMap(({ type, source = '', read_only: isReadOnly }) =>
    type === 'volume' && source !== '' && isReadOnly !== true
      ? [`volume ${nameOf(refs.volumes[source] ?? '') ?? source}`]
      : [],
  );
  return [...new Set([...volumes, ...writtenPaths(spec).map((one) => one.source)])];
}

/**
 * Warns of each service in which several containers begin to write to the same files. A new service only counts if
 * it is in `counts`, the numbers that a command or the autoscaler has chosen: otherwise, its file asks for this.
 */
export function severalWriterWarnings(
  view: View,
  changes: readonly Change[],
  counts: Readonly<Record<string, number>>,
): Diagnostic[] {
  const objects = changes.flatMap((one) => (one.kind === 'put' ? [one.object] : []));
  const newVolumes = new Map(objects.filter((one) => one.kind === 'volume').map((one) => [one.id, one]));
  const nameOf = (id: string): string | undefined =>
    (newVolumes.get(id) ?? get(view, 'volume', id))?.name;
  const sharedBy = (service: ServiceObject | undefined): string[] =>
    service !== undefined && mostContainers(service) > 1 ? commonWrites(service, nameOf) : [];
  return objects.flatMap((next) => {
    if (next.kind !== 'service') return [];
    const before = get(view, 'service', next.id);
    const facts = { ...factsOf(view, before ?? next), spec: next.spec };
    if (sharedBy(next).length === 0)
      // An update lets a one-off container finish first.
      return isOneOff(view, next) || isMeantToShare(facts)
        ? []
        : overlapWarnings({ ...next, ...facts }, before, writesOf(next, nameOf));
    if (before === undefined && !Object.hasOwn(counts, next.name)) return [];
    const project =
      objects.find((one) => one.kind === 'project') ?? get(view, 'project', next.projectName);
    // These directories have the source code, which replicas are meant to share.
    const known = [...sharedBy(before), project?.workingDir, next.spec.build?.context];
    const added = sharedBy(next).filter((one) => !known.includes(one));
    return added.length === 0 ? [] : [warningOf(next, added)];
  });
}

/** Warns when a service gets `start-first`, and before each of its updates. */
function overlapWarnings(
  next: ServiceObject & ServiceFacts,
  before: ServiceObject | undefined,
  writes: readonly string[],
): Diagnostic[] {
  const { name, spec, run } = next;
  const isUpdated = before === undefined || !isSameVersion(before, next);
  const key = (['update_config', 'rollback_config'] as const).find(
    (one) =>
      spec.deploy?.[one]?.order === 'start-first' &&
      (isUpdated || before.spec.deploy?.[one]?.order !== 'start-first'),
  );
  const shared = (spec.volumes ?? []).flatMap((one) =>
    isDeclaredShared(one) && isWrittenOutside(one) ? (pathOf(one) ?? []) : [],
  );
  const borrowed = writesBorrowedVolumes(spec) ? ['the volumes of another container'] : [];
  const written = [...writes, ...shared, ...borrowed].filter(isSharedInSlot);
  if (key === undefined || run !== undefined || written.length === 0) return [];
  const overlap = `the old and the new container both write to ${written.join(' and ')}`;
  const text = wouldShareDatabase(next)
    ? {
        message: `service ${name} stops first, because it is a database: with start-first, ${overlap}`,
        hint: 'use order: stop-first',
      }
    : {
        message: `service ${name}: with order: start-first, ${overlap}`,
        hint: `this can destroy the files of a database; if ${name} is one, use stop-first`,
      };
  const path = `services.${name}.deploy.${key}.order`;
  return [problem({ severity: 'warning', code: 'CLUSTER_SEVERAL_WRITERS', ...text, path })];
}

/** With `failure_action: rollback`, the file says that its versions can use each other's data. No database can. */
function isMeantToShare(service: ServiceFacts): boolean {
  return (
    service.spec.deploy?.update_config?.failure_action === 'rollback' &&
    databaseOf(service) === undefined
  );
}

export function mostContainers({ spec, replicas }: ServiceObject): number {
  return autoscaleOf(spec)?.max ?? replicas;
}

function warningOf({ name, spec, replicas }: ServiceObject, written: readonly string[]): Diagnostic {
  const isAutoscaled = autoscaleOf(spec) !== null;
  const containers = isAutoscaled
    ? `all containers that ${autoscaleKey} adds`
    : `${replicas} containers`;
  const fix = isAutoscaled ? `remove ${autoscaleKey}` : 'run only one container';
  return problem({
    severity: 'warning',
    code: 'CLUSTER_SEVERAL_WRITERS',
    message: `service ${name}: ${containers} write to ${written.join(' and ')}`,
    hint: `this can destroy the files of a database; if ${name} is one, ${fix}`,
    path: `services.${name}.volumes`,
  });
}
