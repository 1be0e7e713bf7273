import { integer, object, text, textLike, type ValueOf } from '../../base/shape.ts';
import type { TaskObject } from '../task-object.ts';

/** The short ID of the container that had it first. */
export const generatedHostname: RegExp = /^[0-9a-f]{12}$/;

/** Programs such as RabbitMQ name their files after the host, so a container with data passes its host name on. */
export type SlotHostname = ValueOf<typeof slotHostname>;
export const slotHostname = object({
  serviceName: text,
  slot: integer,
  name: textLike('a generated host name', generatedHostname),
});

export type KeptHostname = SlotHostname & { readonly projectName: string };

/** Tags are arguments of restic. A volume with more writers is no database. */
const tagsMax = 16;

/** The host name of a container whose service sets none. */
export function defaultHostname(task: Pick<TaskObject, 'hostname' | 'containerId'>): string {
  return task.hostname ?? task.containerId.slice(0, 12);
}

/** For a snapshot of a volume, which can be restored without the manifest of its application. */
export function hostnameTags(volume: string, names: readonly KeptHostname[]): string[] {
  return names
    .slice(0, tagsMax)
    .map((one) => `writer=${volume}/${one.projectName}/${one.serviceName}/${one.slot}/${one.name}`);
}

export function hostnamesInTags(volume: string, tags: readonly string[]): KeptHostname[] {
  return tags.flatMap((tag) => {
    const [head, projectName = '', serviceName = '', slot = '', name = ''] = tag.split('/');
    return head === `writer=${volume}` && /^\d{1,9}$/.test(slot) && generatedHostname.test(name)
      ? { projectName, serviceName, slot: Number(slot), name }
      : [];
  });
}
