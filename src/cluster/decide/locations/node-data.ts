import { AppError } from '../../../base/app-error.ts';
import { compareText } from '../../../base/compare-text.ts';
import { isOldCopy } from '../../../model/data/data-hold.ts';
import type { DataRecord, NodeData } from '../../../model/data/data-record.ts';
import type { NodeObject } from '../../../model/objects.ts';
import type { Change } from '../../../model/transaction.ts';
import { allOf, get, tasksOfNode, type View } from '../../state/view.ts';
import { patch } from '../draft.ts';
import { isLeaving } from '../facts.ts';
import { isLocalVolume } from './mounts.ts';
import { locationsOf, writtenBy } from './record.ts';
import { serviceNameOf } from '../../../model/services/names.ts';

/** All data that only this node has, also of applications that were removed. Sorted by kind and name. */
export function dataOnNode(view: View, node: NodeObject): NodeData[] {
  const projects = new Set(
    [...(node.data ?? []), ...tasksOfNode(view, node.id)].map((one) => one.projectName),
  );
  const records = [...projects]
    .flatMap((name) => locationsOf(view, name))
    .filter((one) => one.nodeId === node.id);
  const copies = new Set(records.filter((one) => one.kind === 'volume').map((one) => one.source));
  const volumes = allOf(view, 'volume').filter(
    (one) =>
      one.desired === 'present' && isLocalVolume(one) && (one.nodeId === node.id || copies.has(one.id)),
  );
  const others = Map.groupBy(
    records.filter((one) => one.kind !== 'volume'),
    (one) => dataName(view, one),
  );
  return [
    ...volumes.map(({ name }): NodeData => ({ kind: 'volume', name, services: [] })),
    ...[...others].map(([name, same]): NodeData => ({
      kind: same[0]?.kind ?? 'path',
      name,
      services: [...new Set(same.map((one) => serviceLabel(view, one)))].sort(),
    })),
  ].sort((a, b) => compareText(b.kind, a.kind) || compareText(a.name, b.name));
}

/** The same without the old copies that moves and restores have left. */
export function currentData(view: View, node: NodeObject): NodeData[] {
  const copies = new Set(allOf(view, 'volume').flatMap((one) => (isOldCopy(one) ? [one.name] : [])));
  return dataOnNode(view, node).filter((one) => one.kind !== 'volume' || !copies.has(one.name));
}

/** How `node inspect` and `node update --forget-data` name it. */
export function dataName(view: View, record: DataRecord): string {
  if (record.kind === 'path') return record.source;
  return record.kind === 'volume'
    ? (get(view, 'volume', record.source)?.name ?? '')
    : serviceLabel(view, record);
}

/** As in `service ls`. `service create` makes an application with the name of its service. */
export function serviceLabel(
  view: View,
  { projectName, serviceName }: Pick<DataRecord, 'projectName' | 'serviceName'>,
): string {
  const isAlone =
    serviceName === projectName && (get(view, 'project', projectName)?.workingDir ?? '') === '';
  return serviceNameOf({ projectName, serviceName, isAlone });
}

/**
 * `node update --forget-data`: services may start on other nodes without these paths or anonymous volumes. Nothing is
 * deleted. Returns the records that are left. Errors: CLUSTER_DATA_UNKNOWN, CLUSTER_DATA_MOUNTED.
 */
export function withoutData(view: View, node: NodeObject, names: readonly string[]): DataRecord[] {
  const isNamed = (one: DataRecord, name: string): boolean =>
    one.kind !== 'volume' && dataName(view, one) === name;
  for (const name of names) {
    const user = tasksOfNode(view, node.id).find((task) => {
      const service = get(view, 'service', task.serviceId);
      return (
        !isLeaving(task) &&
        service !== undefined &&
        writtenBy(view, service, task).some((one) => isNamed(one, name))
      );
    });
    if (user !== undefined)
      throw new AppError({
        code: 'CLUSTER_DATA_MOUNTED',
        message: `${user.containerName} on node ${node.hostname} still has this data: ${name}`,
        hint: `remove its containers first, for example: flotilla service scale ${serviceLabel(view, user)}=0`,
      });
    if (!(node.data ?? []).some((one) => isNamed(one, name))) throw unknownData(view, node, name);
  }
  return (node.data ?? []).filter((one) => !names.some((name) => isNamed(one, name)));
}

function unknownData(view: View, node: NodeObject, name: string): AppError {
  const isVolume = allOf(view, 'volume').some((one) => one.name === name);
  return new AppError({
    code: 'CLUSTER_DATA_UNKNOWN',
    message: isVolume
      ? `${name} is a volume, which can only be given up by removing it`
      : `node ${node.hostname} has no path and no anonymous volumes with the name ${name}`,
    hint: isVolume
      ? `flotilla volume rm ${name}`
      : `flotilla node inspect --pretty ${node.hostname} lists its data`,
  });
}

/** A machine that has joined again as another node still has its data. */
export function inheritData(view: View, node: NodeObject, heir: NodeObject): Change[] {
  const data = [...(node.data ?? []), ...(heir.data ?? [])];
  return [
    ...(data.length === 0 ? [] : [patch<'node'>(heir, { data })]),
    ...allOf(view, 'project')
      .filter((one) => one.nodeId === node.id || one.homeNodeId === node.id)
      .map((one) =>
        patch<'project'>(one, {
          ...(one.nodeId === node.id && { nodeId: heir.id }),
          ...(one.homeNodeId === node.id && { homeNodeId: heir.id }),
        }),
      ),
  ];
}
