import { shellWord } from '../../../base/shell-word.ts';
import { type LostData, lostDataRecords } from '../../../model/backups/records.ts';
import type { NodeData } from '../../../model/data/data-record.ts';
import type { NodeObject, ServiceObject } from '../../../model/objects.ts';
import { isJobRun } from '../../../model/services/service-kinds.ts';
import type { Change } from '../../../model/transaction.ts';
import { putRecord, recordOf, recordsOf, removeRecord } from '../../state/records.ts';
import { get, servicesOfProject, type View } from '../../state/view.ts';
import { isGlobal } from '../neighbours.ts';
import type { Tie } from '../schedule/types.ts';
import { boundPaths, isOverlapping } from './mounts.ts';
import { dataName, serviceLabel } from './node-data.ts';
import { locationsOf, ownerName } from './record.ts';
import { isAwaited, restoreCommandOf, rescuesOf, usersOf } from './rescue.ts';
import { restoreObstacle } from './restoring.ts';
import { awaitsRestore } from '../../../model/data/data-hold.ts';

/* Like a lost volume, a lost path or anonymous volume that a backup has makes its services wait for a restore. */

/** The marks for the data of a node that is being removed. */
export function decideLostData(view: View, node: NodeObject): Change[] {
  const awaited = rescuesOf(view, node).flatMap((one) => (isAwaited(one) ? one.data : []));
  const projects = new Set(awaited.flatMap((one) => usersOf(view, one)).map((one) => one.projectName));
  return [...projects].flatMap((projectName) => {
    const lost = locationsOf(view, projectName).flatMap((one): LostData[] => {
      const { kind, source, serviceName, slot } = one;
      const name = dataName(view, one);
      const isMeant =
        one.nodeId === node.id && awaited.some((data) => data.kind === kind && data.name === name);
      return isMeant && kind !== 'volume' ? [{ kind, name, source, serviceName, slot }] : [];
    });
    return lost.length === 0
      ? []
      : putRecord(lostDataRecords, projectName, [...marksOf(view, projectName), ...lost]);
  });
}

/** `node update --forget-data`, on any node. `rest`: the names that are of no lost data. */
export function decideLostDataGivenUp(
  view: View,
  names: readonly string[],
): { readonly changes: readonly Change[]; readonly rest: readonly string[] } {
  const records = recordsOf(view, lostDataRecords);
  const changes = records.flatMap(({ key, value }) => {
    const left = value.filter((one) => !names.includes(one.name));
    if (left.length === value.length) return [];
    return left.length === 0
      ? removeRecord(lostDataRecords, key)
      : putRecord(lostDataRecords, key, left);
  });
  const known = records.flatMap(({ value }) => value.map((one) => one.name));
  return { changes, rest: names.filter((one) => !known.includes(one)) };
}

/** What a slot of a service waits for; without a slot, what any of them does. */
export function lostDataOf(view: View, service: ServiceObject, slot?: number): LostData[] {
  const marks = marksOf(view, service.projectName);
  // Containers of `run` are there to fill it, and those of a global service have the data of their own nodes.
  if (marks.length === 0 || isGlobal(service) || (service.run !== undefined && !isJobRun(service)))
    return [];
  const locations = locationsOf(view, service.projectName);
  return marks.filter((mark) => {
    const isOwn = mark.serviceName === ownerName(service) && mark.slot === (slot ?? mark.slot);
    if (mark.kind === 'anonymous') return isOwn && mark.source === service.id;
    const isMounted = boundPaths(service).some(({ source }) => isOverlapping(source, mark.source));
    // Replicas on other nodes may have files of their own at that path.
    return isMounted && (isOwn || !locations.some(({ source }) => source === mark.source));
  });
}

/** `/srv/db`, `the anonymous volumes of shop_db`: what the services of an application wait for. */
export function lostDataTexts(view: View, projectName: string): string[] {
  return [
    ...new Set(servicesOfProject(view, projectName).flatMap((one) => lostDataOf(view, one).map(textOf))),
  ];
}

export function lostDataTies(view: View, service: ServiceObject, slot: number): Tie[] {
  const [mark] = lostDataOf(view, service, slot);
  if (mark === undefined || restoreObstacle(view, { volumeIds: [], serviceIds: [service.id] }) !== null)
    return [];
  const { projectName } = service;
  const { kind, name, serviceName } = mark;
  const data: NodeData = { kind, name, services: [serviceLabel(view, { projectName, serviceName })] };
  const restore = restoreCommandOf(view, data) ?? `flotilla backup restore -p ${projectName}`;
  const reason =
    `its data in ${textOf(mark)} was lost with its node; restore it: ${restore}; ` +
    `or, to start without that backup: flotilla node update --forget-data ${shellWord(name)} self`;
  return [{ nodeIds: [], reason }];
}

function textOf({ kind, name }: LostData): string {
  return kind === 'path' ? name : `the anonymous volumes of ${name}`;
}

function marksOf(view: View, projectName: string): readonly LostData[] {
  return recordOf(view, lostDataRecords, projectName)?.value ?? [];
}

/** Whether a service waits for data that was lost with its node. */
export function awaitsLostData(view: View, service: ServiceObject): boolean {
  return (
    lostDataOf(view, service).length > 0 ||
    Object.values(service.refs.volumes).some((id) => awaitsRestore(get(view, 'volume', id)))
  );
}
