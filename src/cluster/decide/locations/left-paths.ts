import { isWithin } from '../../../base/absolute-path.ts';
import { copyLabels } from '../../../model/data/data-hold.ts';
import type { DataRecord } from '../../../model/data/data-record.ts';
import type { NodeObject, VolumeObject } from '../../../model/objects.ts';

/*
 * A move or a promotion leaves the files of a path where they are, because the path is also a directory of the user's.
 * The former node only gets the record of a copy, which tells a restored store where the data has gone.
 */

const leftPathsMax = 100;

/** The records that a node is sent. A path that has become its data again is left out. */
export function leftPathsOf(node: NodeObject | undefined): VolumeObject[] {
  return (node?.leftPaths ?? []).filter((left) => !(node?.data ?? []).some(isInLeftPath(left)));
}

/** The node's records after a move. Only the last move of each path counts. */
export function withLeftPaths(node: NodeObject, added: readonly VolumeObject[]): VolumeObject[] {
  const keyOf = ({ ownerName, labels }: VolumeObject): string => `${ownerName} ${labels[copyLabels.of]}`;
  const keys = new Set(added.map(keyOf));
  const earlier = (node.leftPaths ?? []).filter((one) => !keys.has(keyOf(one)));
  return [...earlier, ...added].slice(-leftPathsMax);
}

export function isInLeftPath({ labels, ownerName }: VolumeObject): (record: DataRecord) => boolean {
  const path = labels[copyLabels.of] ?? '';
  return ({ kind, projectName, source }) =>
    kind === 'path' && projectName === ownerName && isWithin(path, source);
}
