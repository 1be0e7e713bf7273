import type { NodeObject } from '../../../model/objects.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import { get, type View } from '../../state/view.ts';

/** For a task that fits on no node: the node that is down, and would take it. */
export function nodeWithRoomFor(view: View, { status }: TaskObject): NodeObject | undefined {
  const fact = status.error?.fact;
  return fact?.kind === 'fits-lost-node' ? downNode(view, fact.nodeId) : undefined;
}

export function downNode(view: View, nodeId: string | null): NodeObject | undefined {
  const node = get(view, 'node', nodeId ?? '');
  return node?.status === 'down' ? node : undefined;
}
