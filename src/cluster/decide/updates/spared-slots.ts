import type { ServiceObject } from '../../../model/objects.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import type { Change } from '../../../model/transaction.ts';
import { put } from '../draft.ts';
import { isLeaving, isSettled } from '../facts.ts';
import type { ServiceContext } from '../slots.ts';
import { followsOwner } from '../stacks/gone-owners.ts';
import { versionOf } from '../versions.ts';

/** Whether `up --no-recreate` adds containers, which get the new definition while the others keep theirs. */
export function isGrowing(
  service: ServiceObject,
  tasks: readonly TaskObject[],
  replicas: number,
): boolean {
  return service.places === undefined && replicas > service.replicas && isSettled(service, tasks);
}

/** Lets the containers keep their versions when the service gets the one with `specHash`. */
export function sparing(tasks: readonly TaskObject[], specHash: string): Pick<ServiceObject, 'spared'> {
  const slots = tasks
    .filter((one) => !isLeaving(one) && one.specHash !== specHash)
    .map((one) => [one.slot, { specHash: one.specHash, forceCount: one.forceCount }] as const);
  return slots.length === 0 ? {} : { spared: { specHash, slots: Object.fromEntries(slots) } };
}

/**
 * The successor of a spared container gets the current version. So does one that follows its owner, unless that would
 * take away a newer image.
 */
export function releaseSpared({ view, service, tasks }: ServiceContext): Change[] {
  const { spared, ...rest } = service;
  if (spared === undefined) return [];
  const isRenewed = (task: TaskObject): boolean =>
    followsOwner(view, service, task) && versionOf(service, task)?.image?.id === service.image?.id;
  const staying = tasks.filter(
    (one) => spared.specHash === service.specHash && one.slot in spared.slots && !isRenewed(one),
  );
  const left = sparing(staying, service.specHash);
  const isSame = Object.keys(left.spared?.slots ?? {}).length === Object.keys(spared.slots).length;
  return isSame ? [] : [put({ ...rest, ...left })];
}
