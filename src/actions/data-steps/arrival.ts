import { dirname } from 'node:path';
import { humanSize } from '../../base/units.ts';
import { singleFileLabel } from '../../model/data/path-volume.ts';
import type { PlaceFacts } from '../../model/data/place-facts.ts';
import type { VolumeStepResult } from '../../api/volume-data.ts';
import type { Node } from '../node.ts';
import { takeStep } from './steps.ts';

type Obstacle = NonNullable<PlaceFacts['refusal']>;
/** Surveys a path on the node that has the data. */
type Measure = (path: string) => Promise<VolumeStepResult>;

/**
 * Says why a node could not put the files of another node in place; null if it could. Moves and standby copies ask this
 * before they copy. `places`: from the survey of the new node. A node of 0.5.0 reports none.
 */
export async function arrivalObstacle(
  from: Node,
  { places = [] }: VolumeStepResult,
  signal: AbortSignal,
): Promise<Obstacle | null> {
  const measured = new Map<string, VolumeStepResult>();
  const measure: Measure = async (path) => {
    const step = { kind: 'survey', names: [path], slots: [], isSized: true } as const;
    const found = measured.get(path) ?? (await takeStep(from, step, { signal }));
    measured.set(path, found);
    return found;
  };
  for (const place of places) {
    const obstacle = place.refusal ?? userObstacle(place) ?? (await mountObstacle(place, measure));
    if (obstacle !== null) return obstacle;
  }
  return spaceObstacle(places, measure);
}

function userObstacle({ name, users }: PlaceFacts): Obstacle | null {
  return users.length === 0
    ? null
    : { message: `${name} is in use there by ${users.join(', ')}`, hint: 'remove that container' };
}

/** Finds a mount of the new node that would hide a part of the data. */
async function mountObstacle(
  { name, disks, untouched }: PlaceFacts,
  measure: Measure,
): Promise<Obstacle | null> {
  for (const { path } of disks.filter((one) => one.isFixed)) {
    const found = await measure(path);
    const kind = found.places?.[0]?.entry?.kind ?? 'dir';
    if (isFile(found) || (path !== name && kind !== 'dir'))
      return {
        message: `a disk is mounted at or below ${path}, where the data has a file or a link`,
        hint: 'mount that disk elsewhere',
      };
  }
  for (const path of untouched) {
    // What both hosts mount in this way is their own, such as shared media.
    if ((await measure(name)).places?.[0]?.untouched.includes(path) === true) continue;
    const found = await measure(path);
    if (isFile(found) || (found.fileCount ?? 0) > 0)
      return {
        message: `${path} is mounted read-only, or as a single file, so it can't get its part of the data`,
        hint: 'unmount it, or mount a writable directory there',
      };
  }
  return null;
}

/** Finds a disk that is too small for its parts of all paths. Its present files stay, so they free nothing. */
async function spaceObstacle(places: readonly PlaceFacts[], measure: Measure): Promise<Obstacle | null> {
  const bytesByDevice = new Map<string, number>();
  for (const { disks } of places)
    for (const { path, room } of disks) {
      if (room === undefined) continue;
      let partBytes = bytesOf(await measure(path));
      for (const inner of disks)
        if (dirname(inner.path) === path) partBytes -= bytesOf(await measure(inner.path));
      const neededBytes = (bytesByDevice.get(room.device) ?? 0) + Math.max(0, partBytes);
      bytesByDevice.set(room.device, neededBytes);
      if (neededBytes > room.freeBytes)
        return {
          message:
            `the disk of ${path} has ${humanSize(room.freeBytes)} free, ` +
            `and the data needs ${humanSize(neededBytes)}`,
          hint: 'make room there: former files may be in that path, or in `flotilla volume kept`',
        };
    }
  return null;
}

function isFile({ volumes = [] }: VolumeStepResult): boolean {
  return volumes.some(({ labels }) => singleFileLabel in labels);
}

function bytesOf(found: VolumeStepResult): number {
  return (isFile(found) ? found.places?.[0]?.entry?.sizeBytes : found.sizeBytes) ?? 0;
}
