import type { NodeObject } from '../../../model/objects.ts';
import { get, type View } from '../../state/view.ts';
import { copiedName, copyOf, standbysOf } from './groups.ts';

/**
 * Why a node must not be removed yet: its services would start empty although a copy is ready, or it has the only
 * files that are left. `heirVolumes`: if its machine has joined again as a new node, the volumes of that node.
 */
export function standbyRefusalOf(
  view: View,
  node: NodeObject,
  {
    isForced,
    heirVolumes = [],
  }: { readonly isForced: boolean; readonly heirVolumes: readonly string[] | undefined },
): { readonly reason: string; readonly hint: string } | null {
  for (const standby of standbysOf(view)) {
    const { group } = standby;
    const name = copiedName(view, standby);
    if (name === undefined) continue;
    const copy = copyOf(view, standby);
    if (group.nodeId === node.id && copy?.node.status === 'ready' && !heirVolumes.includes(name))
      return {
        reason:
          `has volume ${name}, whose services would start empty ` +
          `although ${copy.node.hostname} has a standby copy`,
        hint:
          node.status === 'ready'
            ? `move the volume first: flotilla volume move ${name} ${copy.node.hostname}`
            : `start them on the copy first: flotilla volume promote ${name}`,
      };
    if (copy?.nodeId === node.id && !isForced && get(view, 'node', group.nodeId)?.status !== 'ready')
      return {
        reason: `has the standby copy of volume ${name}, whose own node is down, too`,
        hint: `start one of the two nodes; or, to give up the copy: flotilla node rm --force ${node.id}`,
      };
    if (copy?.nodeId === node.id && !isForced && standby.record.emptied !== undefined)
      return {
        reason: `has the standby copy of volume ${name}, with data that the volume's own node has lost`,
        hint: `start the node; or, to give up the copy: flotilla volume accept-loss ${name}`,
      };
  }
  return null;
}
