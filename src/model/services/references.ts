import type { PinnedImage } from '../objects.ts';
import type { FileReference } from '../project.ts';
import type { TaskObject } from '../task-object.ts';

type Named = Pick<TaskObject, 'id' | 'containerName' | 'containerId'>;

/** Swarm calls a container `SERVICE.SLOT.TASK`. Returns the ID of the task in such a name. */
export function taskIdIn(reference: string): string | null {
  return /^.+\.\w+\.(\w+)$/.exec(reference)?.[1] ?? null;
}

/**
 * The tasks whose container has this name or ID, or else the only one whose ID begins so. During a replacement, two
 * tasks can have the same name.
 */
export function tasksNamed<Task extends Named>(tasks: readonly Task[], reference: string): Task[] {
  const taskId = taskIdIn(reference);
  const exact = tasks.filter(
    (one) => one.containerName === reference || one.containerId === reference || one.id === taskId,
  );
  if (exact.length > 0) return exact;
  const byPrefix = tasks.filter((one) => one.containerId.startsWith(reference));
  return byPrefix.length === 1 ? byPrefix : [];
}

/** Where a container has the file of a secret or config. */
export function filePathOf(
  kind: 'secret' | 'config',
  { source = '', target = source }: FileReference,
): string {
  return target.startsWith('/') ? target : `${kind === 'secret' ? '/run/secrets' : ''}/${target}`;
}

/** Of the images that have had one name, the one that was chosen last. */
export function newestPin(pins: readonly PinnedImage[]): PinnedImage | null {
  return pins.toSorted((a, b) => (b.chosenMs ?? 0) - (a.chosenMs ?? 0))[0] ?? null;
}
