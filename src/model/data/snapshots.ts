import type { ClusterObject } from '../objects.ts';

/** Whose a restic snapshot is, and which one a restore takes. */

type Tagged = {
  readonly id: string;
  readonly time: string;
  readonly tags: readonly string[];
  readonly sizeBytes?: number | undefined;
};

/** What the tags `KEY=VALUE` of a snapshot say. Snapshots of 0.2.0 have no installation and no origin. */
export type SnapshotFacts = {
  readonly volume?: string | undefined;
  readonly schedule?: string | undefined;
  readonly installation?: string | undefined;
  /** Tells a volume from earlier and later ones with the same name. */
  readonly origin?: string | undefined;
  /** Of all snapshots in the backup of an application: its name, and the ID of that backup. */
  readonly application?: string | undefined;
  readonly set?: string | undefined;
  /** `COUNT:OLDEST:NEWEST`: how many files it has, and when they were last changed. */
  readonly times?: string | undefined;
  /** Of an image, or of the contents of a project's files. Frequent backups share such snapshots. */
  readonly digest?: string | undefined;
  /** Of the manifest of a frequent backup: `ID:ID` of the snapshots that it may share, and its encoded parts. */
  readonly shares?: string | undefined;
  readonly parts?: string | undefined;
  /** Of every manifest. */
  readonly revision?: string | undefined;
  readonly size?: string | undefined;
};

type Choice = Pick<SnapshotFacts, 'installation'> & {
  readonly id?: string | undefined;
  readonly nowMs: number;
};

/** The clocks of two machines may differ by this much without a warning. */
const skewMsMax = 10 * 60_000;

/** The tag of a snapshot of the store, and the name of its file. */
export const storeTag = 'store';
/** The same for the last snapshot in the backup of an application. */
export const manifestTag = 'manifest';
/** On a manifest whose backup lacks data that could not be reached. */
export const partialTag = 'partial';

export function tagsOf(facts: SnapshotFacts): string[] {
  return Object.entries(facts).flatMap(([key, value]) =>
    value === undefined ? [] : [`${key}=${value}`],
  );
}

export function factOf({ tags }: Tagged, key: keyof SnapshotFacts): string | undefined {
  return tags.find((one) => one.startsWith(`${key}=`))?.slice(key.length + 1);
}

/**
 * An installation is named by the millisecond in which its store was created: the store's ID changes in a restore.
 * A restored store is another installation, because the one that it was copied from may still be running.
 */
export function installationOf({ createdMs, restore }: ClusterObject): string {
  const id = createdMs.toString(36);
  return restore === undefined ? id : `${id}.${restore.timeMs.toString(36)}`;
}

/** Whether this installation has made the snapshot, or one that shares its past through a restore of the store. */
export function isRelated(snapshot: Tagged, installation: string | undefined): boolean {
  return clusterOf(factOf(snapshot, 'installation')) === clusterOf(installation);
}

function clusterOf(installation: string | undefined): string | undefined {
  return installation?.split('.')[0];
}

/** On a volume that was moved: its origin, which a move does not change. */
export const originLabel = 'io.flotilla.origin';

/** In: a volume as its node has it. */
export function originOf(volume: {
  readonly createdMs: number;
  readonly labels: Readonly<Record<string, string>>;
}): string {
  return volume.labels[originLabel] ?? String(volume.createdMs);
}

/** `4f2a9c01 of 2026-03-01T02:30:00Z` */
export function snapshotText({ id, time }: Tagged): string {
  return `${id.slice(0, 8)} of ${new Date(time).toISOString().slice(0, 19)}Z`;
}

/** The time in such a text. */
export function timeMsIn(text: string): number | undefined {
  const timeMs = Date.parse(text.split(' of ')[1] ?? '');
  return Number.isNaN(timeMs) ? undefined : timeMs;
}

/**
 * The snapshot to restore: the one with this ID, or the last one of this installation, or of the store that it was
 * restored from, or of any. In: those of one volume name, oldest first.
 */
export function chooseSnapshot<T extends Tagged>(
  all: readonly T[],
  { id, installation, nowMs }: Choice,
): { readonly snapshot: T; readonly warnings: readonly string[] } | null {
  const own = all.filter((one) => factOf(one, 'installation') === installation);
  const related = all.filter((one) => isRelated(one, installation));
  const isKnown = installation !== undefined;
  const snapshot =
    id !== undefined || !isKnown
      ? all.findLast((one) => one.id.startsWith(id ?? ''))
      : (own.at(-1) ?? related.at(-1) ?? all.at(-1));
  if (snapshot === undefined) return null;
  const warnings: string[] = [];
  const maker = factOf(snapshot, 'installation');
  if (isKnown && maker !== undefined && !related.includes(snapshot))
    warnings.push(`snapshot ${snapshotText(snapshot)} was made by another installation (${maker})`);
  if (id !== undefined) return { snapshot, warnings };
  const offer = (one: T): string =>
    `${snapshotText(one)} (to restore that one: --snapshot ${one.id.slice(0, 8)})`;
  const last = all.at(-1) ?? snapshot;
  if (last !== snapshot) warnings.push(`another installation has a newer snapshot: ${offer(last)}`);
  // An empty machine can't tell production from staging.
  const rival = all.findLast(
    (one) => factOf(one, 'installation') !== undefined && !isRelated(one, maker),
  );
  if (rival !== undefined && related.length === 0)
    warnings.push(
      `several installations have snapshots with this name. Another one has made ${offer(rival)}`,
    );
  const past = all.findLast((one) => isRelated(one, maker) && Date.parse(one.time) <= nowMs);
  if (past !== undefined && Date.parse(snapshot.time) > nowMs + skewMsMax)
    warnings.push(
      `snapshot ${snapshotText(snapshot)} is dated in the future. If a wrong clock has dated it, ` +
        `the newest one may be ${offer(past)}`,
    );
  const former = all.findLast(
    (one) =>
      isRelated(one, maker) &&
      sizeOf(one) !== 0 &&
      factOf(one, 'origin') !== factOf(snapshot, 'origin') &&
      all.indexOf(one) < all.indexOf(snapshot),
  );
  // An unknown size fails this comparison, so that snapshot is offered.
  const hasAsMuch = former !== undefined && sizeOf(snapshot) >= sizeOf(former);
  if (former !== undefined && !hasAsMuch)
    warnings.push(
      'a restore, promotion or removal has replaced this data before, which is usually fine. ' +
        `If data has been missing since then, choose the older snapshot ${offer(former)}`,
    );
  return { snapshot, warnings };
}

/** The tag of a manifest has the size of its whole backup. NaN: older versions of restic don't list sizes. */
function sizeOf(snapshot: Tagged): number {
  return Number(factOf(snapshot, 'size') ?? snapshot.sizeBytes);
}

/** The snapshots that this installation has made for a schedule. */
export function ofSchedule<T extends Tagged>(
  all: readonly T[],
  { schedule, installation }: Pick<SnapshotFacts, 'schedule' | 'installation'>,
): T[] {
  return all.filter(
    (one) => factOf(one, 'schedule') === schedule && factOf(one, 'installation') === installation,
  );
}

/** The last complete snapshot that a schedule had made before its store was restored. In: oldest first. */
export function inheritedSnapshot<T extends Tagged>(
  all: readonly T[],
  { schedule, installation }: Pick<SnapshotFacts, 'schedule' | 'installation'>,
): T | undefined {
  if (installation === clusterOf(installation)) return undefined;
  // The former installation may still be running.
  const [first] = ofSchedule(all, { schedule, installation });
  return all
    .slice(0, first === undefined ? 0 : all.indexOf(first))
    .findLast(
      (one) =>
        factOf(one, 'schedule') === schedule &&
        isRelated(one, installation) &&
        !one.tags.includes(partialTag),
    );
}

/** The tag of a snapshot with a command's output, and the name of its file; other snapshots have the tag `files`. */
export const dumpTag = 'dump';
