import { relative } from 'node:path';
import { limits } from '../../base/limits.ts';
import { fillKey } from '../../model/data/file-keys.ts';
import { sourcesOf } from '../../model/data/mount-kinds.ts';
import { mountName } from '../../model/data/mount-table.ts';
import { hasFiles } from '../../model/data/sent-files.ts';
import type { PlannedFiles } from '../../model/plan.ts';
import { cacheDirOf } from '../../os/cache-dir.ts';
import { checkoutOf, trackedNames } from '../../os/paths/project-entries.ts';
import { pathExistsSync } from '../../os/sync-files.ts';
import type { Reporting } from '../events.ts';
import type { LoadedProject } from '../load-project.ts';
import { type Files, Packer, tooLarge } from './copies.ts';
import { type Finding, reportFindings } from './findings.ts';
import {
  reportIgnored,
  reportWithheld,
  reportWithheldFromCopies,
  runningRevision,
  screenCopy,
  type ScreenedCopy,
} from './laptop-files.ts';
import { allMountsOf, isOfProject, mountsOf, partlyWritten, type Delivering } from './project-mounts.ts';
import { compare, type Offer, withContents } from './sending.ts';
import { type Delivered, warnOfNewlyVisibleData, withWrittenBelow } from './shared-below.ts';
import { typedEntries } from './typed-files.ts';
import { without } from './withheld.ts';
import { type Listing, listWritable, offerOf, packWritable } from './writable-paths.ts';
import { isShell } from '../origin.ts';

export type Delivery = Delivered & {
  readonly files: Files;
  /** Digest → path, for the files that are uploaded right before the deployment. */
  readonly contents: ReadonlyMap<string, string>;
  /** What is sent outside of a revision: the edits for a restart, or all for a cluster with an older node. */
  readonly offers: readonly Offer[];
  /** For a plan: the files that writable paths are going to get, and those of a laptop's copies. */
  readonly travelling: readonly PlannedFiles[];
};

/**
 * Marks a project as being on another machine. As for a push, its directory is the checkout that has its compose file.
 */
export async function asRemote(loaded: LoadedProject): Promise<LoadedProject> {
  const { workingDir, configFiles } = loaded.deployment;
  const { env } = loaded.source;
  const top = await checkoutOf(workingDir, env);
  const isBelow =
    top !== null && top !== workingDir && (await trackedNames(configFiles[0] ?? '', env)).size > 0;
  return {
    ...loaded,
    deployment: { ...loaded.deployment, isRemote: true, ...(isBelow && { checkoutDir: top }) },
  };
}

/** Packs the files of a project on this disk, and finds out what its writable paths lack. Errors: ProjectError. */
export async function* prepareDelivery(delivering: Delivering): Reporting<Delivery> {
  const { loaded, origin, names, access, isPlaced, isLenient = false } = delivering;
  const all = allMountsOf(loaded).filter((one) =>
    Object.hasOwn(loaded.deployment.project.services, one.serviceName),
  );
  const mounts = all.filter((one) => names.includes(one.serviceName));
  // The containers of a shell mount such a path where it is.
  const below = new Map(
    [...(isShell(origin) ? [] : partlyWritten(allMountsOf(loaded)))].filter(
      ([path]) => all.some((one) => one.source === path) && pathExistsSync(path),
    ),
  );
  const packer = new Packer({
    mayList: isPlaced && !isShell(origin),
    ...(origin.withholdsData && { cacheDir: cacheDirOf(loaded.source.env) }),
  });
  const copied = [...sourcesOf(all, 'source'), ...below.keys()];
  const { copies, unsent } = await packCopies(delivering, { copied, below, packer });
  const findings: Finding[] = [];
  for (const path of copied.filter(
    (one) => !(one in packer.files) && mounts.some(({ source }) => source === one),
  )) {
    const offer = offerOf(delivering, all, path);
    findings.push({
      offer,
      answers: await compare(loaded.deployment, offer, access),
      unsent: unsent.get(path),
    });
  }

  const shared = new Map([...below].filter(([path]) => path in packer.files));
  const isInRevision = !isLenient && (isPlaced || origin.directory === 'snapshot');
  const written = [
    ...sourcesOf(origin.directory === 'snapshot' ? all : mounts, 'project-data'),
    ...[...shared.values()].flat(),
  ];
  const listings: Listing[] = [];
  for (const path of new Set(written.filter((one) => !below.has(one)))) {
    const listing = await listWritable(delivering, path, packer);
    if (listing === null) continue;
    const reason =
      isInRevision && listing.isListed ? packWritable(delivering, listing, packer) : undefined;
    listings.push({ ...listing, unsent: listing.unsent ?? reason });
  }
  const { offers, all: judged } = isInRevision ? { offers: [], all: listings } : withinLimit(listings);
  yield* reportFindings([...findings, ...judged], { ...delivering, mounts, isInRevision });

  const used = [...copies].filter(
    ([path]) => path in packer.files && mounts.some((one) => one.source === path),
  );
  const isSent = ({ offer }: Finding): boolean =>
    origin.directory !== 'snapshot' &&
    (fillKey(offer.path) in packer.files || offers.some(({ path }) => path === offer.path));
  const travelling = [
    ...judged.filter(isSent).map(travellingOf),
    ...used.map(([path, one]) => ({ path, names: one.names, isCopy: true })),
  ].filter((one) => one.names.length > 0);
  yield* reportWithheld(
    loaded,
    listings.flatMap((one) => one.withheld),
    { access, isOnlyEdits: isLenient, isStarted: delivering.isStarted === true },
  );
  if (origin.withholdsData && !isLenient) {
    yield* reportWithheldFromCopies(
      loaded,
      used.map(([, one]) => one),
    );
    yield* reportIgnored(loaded, travelling);
  }
  const { project, workingDir } = loaded.deployment;
  if (shared.size > 0 && !isLenient)
    yield* warnOfNewlyVisibleData(workingDir, shared, await runningRevision(project.name, access));
  const undelivered = [...findings, ...judged].flatMap(({ offer, answers, unsent: reason }) =>
    reason !== undefined && answers.length > 0 && !isShell(origin)
      ? mountName(offer.path, workingDir)
      : [],
  );
  return {
    deployment: withWrittenBelow(loaded.deployment, shared),
    files: packer.files,
    contents: packer.contents,
    offers,
    travelling,
    notes: isPlaced
      ? {
          ...(undelivered.length > 0 && { undelivered }),
          ...(shared.size > 0 && { sharesWrites: true }),
        }
      : {},
  };
}

/** Packs the read-only paths. `unsent`: why a path can't travel. */
async function packCopies(
  { loaded, access, origin }: Delivering,
  {
    copied,
    below,
    packer,
  }: { copied: readonly string[]; below: ReadonlyMap<string, readonly string[]>; packer: Packer },
): Promise<{ readonly copies: Map<string, ScreenedCopy>; readonly unsent: Map<string, string> }> {
  const [copies, unsent] = [new Map<string, ScreenedCopy>(), new Map<string, string>()];
  for (const path of copied.filter((one) => pathExistsSync(one))) {
    const written = below.get(path) ?? [];
    const screened = origin.withholdsData ? await screenCopy(loaded, { path, written }, access) : null;
    if (screened !== null) copies.set(path, screened);
    const { withheld = [] } = screened ?? {};
    const points = [
      ...written,
      ...withheld.flatMap((one) => (one.isMountPoint === true ? one.path : [])),
    ];
    const mountPoints = points.map((one) => relative(path, one));
    const reason = packer.addCopy(path, { isWanted: without(withheld, path), mountPoints });
    if (reason !== undefined) unsent.set(path, reason);
  }
  return { copies, unsent };
}

/** The same for a project whose files are those of the editor or of a revision. It only warns. */
export async function* checkTypedFiles(delivering: Delivering, files: Files): Reporting {
  const { loaded, access } = delivering;
  const mounts = mountsOf(loaded.deployment).filter(isOfProject);
  const findings: Finding[] = [];
  for (const path of sourcesOf(mounts, 'source', 'project-data').filter(
    (one) => files[one] === undefined,
  )) {
    const offer = { ...offerOf(delivering, mounts, path), entries: typedEntries(loaded, path) };
    if (offer.entries.length > 0 || files[fillKey(path)] === undefined)
      findings.push({ offer, answers: await compare(loaded.deployment, offer, access) });
  }
  yield* reportFindings(findings, { ...delivering, mounts, isInRevision: true });
}

/** The files of a writable path that some node is going to get. */
function travellingOf({ offer: { path, entries }, answers }: Finding): PlannedFiles {
  const written = new Set(answers.flatMap(({ result }) => result?.written ?? []));
  // An entry that has its content already only stands in for a withheld file.
  const names = entries.flatMap(({ kind, name, content }) =>
    kind !== 'dir' && content === undefined && written.has(name) ? name : [],
  );
  return { path, names, isCopy: false };
}

/** Reads the contents that the nodes want, up to the limit for one command. */
function withinLimit(findings: readonly Finding[]): {
  readonly offers: Offer[];
  readonly all: Finding[];
} {
  const offers: Offer[] = [];
  let leftBytes = limits.deployedFilesBytesMax;
  const all = findings.map((finding) => {
    const { offer, answers } = finding;
    const reached = answers.flatMap((one) => one.result ?? []);
    const isDue = reached.some(
      (one) => one.removed.length > 0 || (one.written.length > 0 && hasFiles(offer.entries)),
    );
    if (!isDue) return finding;
    const { sizeBytes, ...filled } = withContents(offer, answers);
    if (sizeBytes > leftBytes) return { ...finding, unsent: tooLarge(false) };
    leftBytes -= sizeBytes;
    offers.push(filled);
    return finding;
  });
  return { offers, all };
}
