import { isWithin } from '../../../base/absolute-path.ts';
import type { Protection } from '../../../model/backups/protection.ts';
import { type LastBackup, lastBackupRecords } from '../../../model/backups/records.ts';
import { dataText, type NodeData } from '../../../model/data/data-record.ts';
import { pathsOf } from '../../../model/data/mount-kinds.ts';
import { recordOf } from '../../state/records.ts';
import { servicesOfProject, type View } from '../../state/view.ts';
import { maskSecrets } from '../revisions/hidden-secrets.ts';
import { idlePathsOf } from './idle-paths.ts';
import { serviceLabel } from './node-data.ts';
import { applicationScheduleOf, backupScheduleOf, leavesOut, usersOf } from './rescue.ts';

/** What the last backups of an application's schedules lack, and what they have warned of. */
export function unsavedOf(
  view: View,
  projectName: string,
  mounted: readonly NodeData[],
): Pick<Protection, 'unsaved' | 'warnings'> {
  const lastOf = (key: string): LastBackup | undefined => recordOf(view, lastBackupRecords, key)?.value;
  const schedule = applicationScheduleOf(view, projectName);
  const whole = schedule && lastOf(`application/${projectName}`);
  const ownOf = ({ name }: NodeData): LastBackup | undefined =>
    backupScheduleOf(view, name) && lastOf(`volume/${name}`);
  const idle = idlePathsOf(view, projectName).map((one): NodeData => ({
    kind: 'path',
    name: one.source,
    services: [serviceLabel(view, one)],
  }));
  const isSaved = (data: NodeData): boolean =>
    has(view, ownOf(data), data) ||
    (has(view, whole, data) && !usersOf(view, data).some((one) => leavesOut(view, one, data)));
  const images = servicesOfProject(view, projectName).flatMap(({ name, run, image }) => {
    const isOnlyHere = run === undefined && image?.digest === null;
    const isInBackup = whole !== undefined && whole.content?.images.includes(image?.id ?? '') !== false;
    return isOnlyHere && !isInBackup ? `the image of ${name}` : [];
  });
  const mounts = servicesOfProject(view, projectName).flatMap((one) => pathsOf(one.spec));
  // No later backup is going to save a path that the services have stopped mounting.
  const inUse = mounted.filter((one) => one.kind !== 'path' || mounts.includes(one.name));
  const missing = [...[...inUse, ...idle].filter((one) => !isSaved(one)).map(dataText), ...images];
  const note =
    schedule !== undefined && whole === undefined
      ? ` (schedule ${schedule.name} has made none yet)`
      : '';
  const backups = [whole, ...mounted.map(ownOf)];
  const shown = (texts: readonly string[]): string[] =>
    [...new Set(texts)].map((one) => maskSecrets(view, projectName, one));
  return {
    unsaved: [
      ...new Set(missing.map((one) => one + note)),
      ...shown(backups.flatMap((one) => one?.lacks ?? [])),
    ],
    warnings: shown(backups.flatMap((one) => one?.warnings ?? [])),
  };
}

/** A backup from before 0.5.0 only names its volumes, and is trusted to have the rest. */
function has(view: View, backup: LastBackup | undefined, data: NodeData): boolean {
  if (backup === undefined) return false;
  const { origins, content } = backup;
  if (data.kind === 'volume') return Object.hasOwn(origins, data.name);
  if (content === undefined) return true;
  return data.kind === 'path'
    ? content.paths.some((one) => isWithin(one, data.name))
    : usersOf(view, data).every((one) => content.services.includes(one.name));
}
