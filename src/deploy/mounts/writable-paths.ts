import { join, relative } from 'node:path';
import { isWithin } from '../../base/absolute-path.ts';
import { fillKey, seedKey } from '../../model/data/file-keys.ts';
import { type ReadMount, sourcesOf } from '../../model/data/mount-kinds.ts';
import { hasFiles, isCode, type SentEntry } from '../../model/data/sent-files.ts';
import { checkoutOf, trackedNames } from '../../os/paths/project-entries.ts';
import type { LoadedProject } from '../load-project.ts';
import type { Packer } from './copies.ts';
import type { Finding } from './findings.ts';
import { screenWritable } from './laptop-files.ts';
import { allMountsOf, type Delivering, mountsOf } from './project-mounts.ts';
import { compare, emptyFileAt, entriesAt, type Offer } from './sending.ts';
import { type Withheld, without } from './withheld.ts';
import { isShell } from '../origin.ts';

/* Lists the writable paths of a project, compares them with the nodes, and packs them for the revision. */

/** `isListed`: the entries are all that the revision needs of the path. */
export type Listing = Finding & { readonly withheld: readonly Withheld[]; readonly isListed: boolean };

const emptyDir = {
  name: '',
  kind: 'dir',
  digest: '',
  mode: 0o755,
  uid: 0,
  gid: 0,
  claim: 'tracked',
} as const;

/** An offer without files. */
export function offerOf(
  { loaded, origin, isPlaced }: Delivering,
  mounts: readonly ReadMount[],
  path: string,
): Offer {
  const own = mounts.filter((one) => one.source === path);
  const specs = own.flatMap((one) => loaded.deployment.project.services[one.serviceName]?.deploy ?? []);
  const isGlobal = specs.some((one) => one.mode?.startsWith('global') === true);
  // A service also follows the constraints of those with which it shares data.
  const hasConstraints =
    origin.directory === 'node' &&
    Object.values(loaded.deployment.project.services).some(
      (one) => (one.deploy?.placement?.constraints ?? []).length > 0,
    );
  const mount = isPlaced ? { target: own[0]?.target ?? '', hasConstraints } : undefined;
  return { path, entries: [], isComplete: false, isGlobal, isLocal: origin.directory === 'node', mount };
}

/** Lists a writable path, and compares it with the nodes. null: the containers mount the caller's own files. */
export async function listWritable(
  delivering: Delivering,
  path: string,
  packer: Packer,
): Promise<Listing | null> {
  const { loaded, origin, access } = delivering;
  const empty = offerOf(delivering, allMountsOf(loaded), path);
  const ask = (offer: Offer): ReturnType<typeof compare> => compare(loaded.deployment, offer, access);
  let asked: ReturnType<typeof compare> | undefined;
  const isLacking = async (): Promise<boolean> =>
    (await (asked ??= ask(empty))).some((one) => one.result?.wasEmpty);
  // Usually this node has the path itself, and reading its files would take long.
  const isOnlyHere = origin.directory === 'node' && (await (asked ??= ask(empty))).length === 0;
  if (isOnlyHere) return listForMoves(delivering, empty, packer);
  const screened = origin.directory === 'snapshot' ? [] : screenWritable(loaded, path);
  // A database in the directory of a shell keeps its service on this node, whatever the constraints say.
  if (
    !origin.withholdsData &&
    !empty.isGlobal &&
    screened.some((one) => one.kind === 'database') &&
    (await isLacking())
  )
    return null;
  const withheld = origin.withholdsData ? screened : [];
  const below = origin.directory === 'node' && delivering.isPlaced ? writtenBelow(loaded, path) : [];
  const { entries, unsent } = withheld.some((one) => one.path === path)
    ? { entries: await asWithheldWhole(path, isLacking), unsent: undefined }
    : await listFiles(delivering, { path, withheld: [...withheld, ...below], packer, isLacking });
  // Files that are too large to travel keep the service here, too.
  if (isShell(origin) && !empty.isGlobal && unsent !== undefined && (await isLacking())) return null;
  // An older daemon can't be told which entries are withheld, and would take them for removed ones.
  const isComplete =
    entries !== null &&
    (delivering.isPlaced || (withheld.length === 0 && entries.some((one) => one.claim === 'tracked')));
  const known = (entries ?? []).filter((one) => delivering.isPlaced || one.claim !== 'withheld');
  const offer = { ...empty, entries: known, isComplete };
  return { offer, answers: await ask(offer), unsent, withheld, isListed: entries !== null };
}

/**
 * Lists a path in a shell's directory that the running services only read, such as the parent of a written path. It is
 * no data, so it doesn't move with them, and their next node needs it from the revision. null: the path is written, or
 * can't travel.
 */
async function listForMoves(
  delivering: Delivering,
  empty: Offer,
  packer: Packer,
): Promise<Listing | null> {
  const { loaded, isPlaced, origin, isLenient } = delivering;
  const { path } = empty;
  const isOfShell = isShell(origin) && loaded.deployment.isConfined !== true;
  if (!isOfShell || !isPlaced || isLenient === true) return null;
  if (writtenPaths(loaded).some((one) => isWithin(one, path))) return null;
  const withheld = writtenBelow(loaded, path);
  const isWanted = without(withheld, path);
  if (
    screenWritable(loaded, path).some(
      (one) => one.kind === 'database' && isWanted(relative(path, one.path)),
    )
  )
    return null;
  const { entries, unsent } = await listFiles(delivering, {
    path,
    withheld,
    packer,
    isLacking: async () => true,
  });
  if (entries === null || unsent !== undefined) return null;
  return { offer: { ...empty, entries }, answers: [], withheld: [], isListed: true };
}

function writtenPaths({ deployment }: LoadedProject): string[] {
  return sourcesOf(
    mountsOf(deployment).filter((one) => one.isWritable),
    'project-data',
  );
}

/** The written paths in a path that is only read. Each has a list of its own. */
function writtenBelow(loaded: LoadedProject, path: string): Pick<Withheld, 'path'>[] {
  const written = writtenPaths(loaded);
  if (written.some((one) => isWithin(one, path))) return [];
  return written.flatMap((one) => (isWithin(path, one) ? { path: one } : []));
}

/** The entries for a path that is itself a database. A single file starts empty on a node that lacks it. */
async function asWithheldWhole(path: string, isLacking: () => Promise<boolean>): Promise<SentEntry[]> {
  const file = emptyFileAt(path);
  if (!(await isLacking())) return [{ ...emptyDir, claim: 'withheld' }];
  return file.length > 0 ? file : (entriesAt(path, () => 'untracked', { isWanted: () => false }) ?? []);
}

async function listFiles(
  { loaded, origin, isPlaced }: Delivering,
  listing: {
    path: string;
    withheld: readonly Pick<Withheld, 'path'>[];
    packer: Packer;
    isLacking: () => Promise<boolean>;
  },
): Promise<{ readonly entries: SentEntry[] | null; readonly unsent: string | undefined }> {
  const { path, withheld, packer } = listing;
  const { env } = loaded.source;
  const tracked = origin.directory === 'snapshot' ? null : await trackedNames(path, env);
  const hasNoGit =
    isPlaced && tracked?.size === 0 && (await checkoutOf(loaded.deployment.workingDir, env)) === null;
  const written = sourcesOf(
    allMountsOf(loaded).filter((one) => one.isWritable),
    'project-data',
  );
  // In the directory of a shell, a read-only path can lie above a written one. What no container writes is code.
  const isTracked = (name: string): boolean =>
    tracked === null || tracked.has(name) || !written.some((one) => isWithin(one, join(path, name)));
  const claimOf = (name: string): SentEntry['claim'] =>
    isTracked(name) ? 'tracked' : hasNoGit ? 'unversioned' : 'untracked';
  const isWanted = without(withheld, path);
  const { limits: most, cacheDir } = packer;
  // Large files outside version control are only read for a node that is going to get them.
  const whole =
    entriesAt(path, claimOf, { isWanted, cacheDir }) ??
    (tracked === null || hasNoGit || (await listing.isLacking())
      ? entriesAt(path, claimOf, { isWanted, most, cacheDir })
      : undefined);
  const entries =
    whole ??
    (tracked?.size || whole === undefined
      ? entriesAt(path, claimOf, {
          isWanted: (name) => isTracked(name) && isWanted(name),
          most,
          cacheDir,
        })
      : null);
  const kept = withheld.map(
    (one) => ({ ...emptyDir, name: relative(path, one.path), claim: 'withheld' }) as const,
  );
  return {
    entries: entries && (entries.length === 0 ? [] : [...entries, ...kept]),
    unsent:
      whole === null || entries === null
        ? `it is too large, or can't be read; ${packer.tooLarge}`
        : undefined,
  };
}

/** Adds a path to the files of the revision. Returns the reason if it can't travel. */
export function packWritable(
  delivering: Delivering,
  { offer, answers }: Listing,
  packer: Packer,
): string | undefined {
  const { loaded, origin } = delivering;
  const { path, entries } = offer;
  if (!hasFiles(entries) && !isCreated(loaded, path)) return undefined;
  const code = entries.filter(isCode);
  const unsent = packer.addFill(fillKey(path), path, code.length > 0 ? code : [emptyDir]);
  if (unsent !== undefined || origin.directory === 'snapshot' || entries.length === 0) return unsent;
  // A path that has files never gets those outside version control. It only has to know that they aren't removed.
  const isLacking = answers.length === 0 || answers.some((one) => one.result?.wasEmpty !== false);
  const seeded = entries.map((one): SentEntry =>
    isLacking || one.claim !== 'untracked' || one.kind === 'dir'
      ? one
      : { ...emptyDir, name: one.name, claim: 'withheld' },
  );
  const isLocal = isShell(origin) && loaded.deployment.isConfined !== true;
  return packer.addSeed(seedKey(path), path, { entries: seeded, ...(isLocal && { isLocal }) });
}

/** Whether a missing path becomes a directory of this very name. */
export function isCreated(loaded: LoadedProject, path: string): boolean {
  const mounts = Object.values(loaded.deployment.project.services).flatMap((one) => one.volumes ?? []);
  return (
    !path.includes('{{') &&
    mounts.every((one) => one.source !== path || one.bind?.create_host_path !== false)
  );
}
