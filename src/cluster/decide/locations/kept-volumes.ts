import { isOldCopy } from '../../../model/data/data-hold.ts';
import type { NodeVolume } from '../../../model/data/data-record.ts';
import type { VolumeObject } from '../../../model/objects.ts';
import { allOf, get, servicesOfProject, type View } from '../../state/view.ts';
import { standbyNamed } from '../standby/groups.ts';
import { slotOf } from './groups.ts';
import { allHolds } from './holds.ts';
import { serviceLabel } from './node-data.ts';
import { locationsOf } from './record.ts';
import { applicationScheduleOf, backupScheduleOf } from './rescue.ts';
import { databaseOf } from '../../../model/data/database-server.ts';
import { factsOf } from './service-facts.ts';

/** Whether the cluster counts a volume as data even if no container mounts it. No cleanup may remove such a volume. */
export function isKeptVolume(view: View, volume: NodeVolume): boolean {
  const { name, slot } = volume;
  if (slot !== undefined && allHolds(view).some((hold) => hold.slots.includes(slot))) return true;
  return (
    ownerOfAnonymous(view, volume) !== null ||
    isOfProtectedService(view, volume) ||
    allOf(view, 'volume').some((one) => one.name === name && isKeptByName(view, one))
  );
}

/** The service whose next container gets this anonymous volume, as `service ls` names it; null if there is none. */
export function ownerOfAnonymous(view: View, { nodeId, slot }: NodeVolume): string | null {
  const service = get(view, 'service', slot?.split('/')[0] ?? '');
  if (service === undefined) return null;
  const record = locationsOf(view, service.projectName).find(
    (one) => one.kind === 'anonymous' && one.nodeId === nodeId && slotOf(one) === slot,
  );
  return record === undefined ? null : serviceLabel(view, record);
}

/** Whether a database, or a service with backups, has had this anonymous volume, and could mount it again. */
function isOfProtectedService(view: View, { slot }: NodeVolume): boolean {
  const service = get(view, 'service', slot?.split('/')[0] ?? '');
  if (service === undefined) return false;
  if (applicationScheduleOf(view, service.projectName) !== undefined) return true;
  const database = databaseOf(factsOf(view, service));
  return database?.isServer === true && database.isCache !== true;
}

/** As in Docker, `prune --all` may remove the volumes of an application after `down`. */
function isKeptByName(view: View, volume: VolumeObject): boolean {
  const { id, name, projectName, desired } = volume;
  if (desired !== 'present') return false;
  return (
    servicesOfProject(view, projectName ?? '').some((one) => one.run === undefined) ||
    isOldCopy(volume) ||
    standbyNamed(view, name)?.record.copy !== undefined ||
    backupScheduleOf(view, name) !== undefined ||
    applicationScheduleOf(view, projectName) !== undefined ||
    allHolds(view).some((hold) => hold.volumeIds.includes(id))
  );
}
