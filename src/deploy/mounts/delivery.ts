import { join } from 'node:path';
import { isWithin } from '../../base/absolute-path.ts';
import { AppError } from '../../base/app-error.ts';
import { limits } from '../../base/limits.ts';
import { type ReadMount, sourcesOf } from '../../model/data/mount-kinds.ts';
import { fillKey, type SentEntry } from '../../model/data/sent-files.ts';
import type { PlannedFiles } from '../../model/plan.ts';
import { packTexts } from '../../os/packed-files.ts';
import { trackedNames } from '../../os/paths/project-entries.ts';
import { mountName } from '../../model/data/mount-table.ts';
import type { Access } from '../access.ts';
import type { DeployEvent, Reporting } from '../events.ts';
import type { LoadedProject } from '../load-project.ts';
import { type Files, inParts, packPaths, tooLarge } from './copies.ts';
import { type Finding, reportFindings } from './findings.ts';
import {
  reportIgnored,
  reportWithheld,
  reportWithheldFromCopies,
  screenCopy,
  type ScreenedCopy,
  screenWritable,
} from './laptop-files.ts';
import { isOfProject, type Mounting, mountsOf, type Way } from './project-mounts.ts';
import {
  type Answer,
  compare,
  emptyFileAt,
  entriesAt,
  hasFiles,
  type Offer,
  send,
  withContents,
} from './sending.ts';
import { typedEntries } from './typed-files.ts';
import { type Withheld, without } from './withheld.ts';

export type Delivery = {
  readonly files: Files;
  /** What has to be sent right before the deployment. */
  readonly offers: readonly Offer[];
  /** For a plan: the files of the offers, and those of a laptop's copies. */
  readonly travelling: readonly PlannedFiles[];
};

type Delivering = {
  readonly loaded: LoadedProject;
  readonly way: Way;
  /** The services that are deployed. */
  readonly names: readonly string[];
  readonly access: Access;
  /** The files are a developer's own, so its databases and env files are withheld. */
  readonly isLaptop: boolean;
  /** Nothing is deployed, so nothing is refused. */
  readonly isLenient?: boolean;
};

/** Packs the files of a project on this disk, and finds out what its writable paths lack. Errors: ProjectError. */
export async function* prepareDelivery(delivering: Delivering): Reporting<Delivery> {
  const { loaded, way, names, isLaptop } = delivering;
  const all = mountsOf(loaded.deployment);
  const mounts = all.filter((one) => names.includes(one.serviceName));
  const { findings, withheld } = await compareWritable(delivering, way === 'checkout' ? all : mounts);
  const copies = new Map<string, ScreenedCopy>();
  for (const path of isLaptop ? sourcesOf(all, 'source') : [])
    copies.set(path, await screenCopy(loaded, path, delivering.access));
  const filling = way === 'checkout' ? findings.filter((one) => hasFiles(one.offer.entries)) : [];
  const { files, unsent } = packPaths(
    [...sourcesOf(all, 'source'), ...filling.map((one) => fillKey(one.offer.path))],
    new Map([...copies].map(([path, one]) => [path, one.withheld])),
  );
  for (const path of sourcesOf(mounts, 'source').filter((one) => files[one] === undefined)) {
    const offer = offerOf(delivering, all, path);
    findings.push({ offer, answers: await compare(loaded.deployment, offer, delivering.access) });
  }
  // A commit that has removed the last file of a path still has to remove it from the node.
  const emptied = findings
    .filter(
      ({ offer, answers }) =>
        way === 'checkout' &&
        !hasFiles(offer.entries) &&
        answers.some((one) => one.result?.removed.length),
    )
    .map(({ offer }) => [fillKey(offer.path), inParts(packTexts(new Map()))]);
  const { offers, all: judged } = withinLimit(
    findings.map((one) => ({ unsent: unsent.get(one.offer.path), ...one })),
    way,
  );
  yield* reportFindings(judged, { ...delivering, mounts });
  const used = [...copies].filter(
    ([path]) => path in files && mounts.some((one) => one.source === path),
  );
  const travelling = [
    ...judged.filter(({ offer }) => offers.some(({ path }) => path === offer.path)).map(travellingOf),
    ...used.map(([path, one]) => ({ path, names: one.names, isCopy: true })),
  ].filter((one) => one.names.length > 0);
  const isOnlyEdits = delivering.isLenient === true;
  yield* reportWithheld(loaded, withheld, { access: delivering.access, isOnlyEdits });
  if (isLaptop && !isOnlyEdits) {
    yield* reportWithheldFromCopies(
      loaded,
      used.map(([, one]) => one),
    );
    yield* reportIgnored(loaded, travelling);
  }
  return { files: { ...files, ...Object.fromEntries(emptied) }, offers, travelling };
}

/** The same for a project whose files are those of the editor or of a revision. It only warns. */
export async function* checkTypedFiles(delivering: Delivering, files: Files): Reporting {
  const { loaded, access } = delivering;
  const mounts = mountsOf(loaded.deployment).filter(isOfProject);
  const findings: Finding[] = [];
  for (const path of sourcesOf(mounts, 'source', 'project-data').filter(
    (one) => files[one] === undefined,
  )) {
    const offer = {
      ...offerOf(delivering, mounts, path),
      entries: typedEntries(loaded, path),
      isComplete: false,
    };
    if (offer.entries.length > 0 || files[fillKey(path)] === undefined)
      findings.push({ offer, answers: await compare(loaded.deployment, offer, access) });
  }
  yield* reportFindings(findings, { ...delivering, mounts });
}

/** Sends the offers, and says what has arrived. Errors: CLI_REMOTE_MOUNT. */
export async function* sendOffers(
  deployment: Mounting,
  offers: readonly Offer[],
  access: Access,
): Reporting {
  for (const offer of offers)
    for (const answer of await send(deployment, offer, access)) {
      const shown = mountName(offer.path, deployment.workingDir);
      if (answer.result === null)
        throw new AppError({
          code: 'CLI_REMOTE_MOUNT',
          message: `${answer.hostname} did not get the files in ${shown}: ${answer.error ?? ''}`,
          hint: 'run the command again, which completes the transfer',
        });
      yield* sentEvent(shown, offer.entries, answer);
    }
}

function* sentEvent(
  shown: string,
  entries: readonly SentEntry[],
  { hostname, result }: Answer,
): Generator<DeployEvent> {
  const written = new Set(result?.written);
  const count = entries.filter(({ kind, name }) => kind !== 'dir' && written.has(name)).length;
  const removed = result?.removed.length ?? 0;
  if (count + removed === 0) return;
  const removal = removed > 0 ? `; ${removed} removed` : '';
  const details = `${count} ${count === 1 ? 'file' : 'files'} to ${hostname}${removal}`;
  yield {
    kind: 'progress',
    step: 'change',
    event: { kind: 'progress', id: `Path ${shown}`, status: 'done', text: 'Sent', details },
  };
}

async function compareWritable(
  delivering: Delivering,
  mounts: readonly ReadMount[],
): Promise<{ readonly findings: Finding[]; readonly withheld: readonly Withheld[] }> {
  const { loaded, way, access, isLaptop } = delivering;
  const all = mountsOf(loaded.deployment);
  const findings: Finding[] = [];
  const withheld: Withheld[] = [];
  for (const path of sourcesOf(mounts, 'project-data')) {
    const empty = offerOf(delivering, all, path);
    // Usually this node has the path itself, and reading its files would take long.
    if (way === 'here' && (await compare(loaded.deployment, empty, access)).length === 0) continue;
    const own = isLaptop ? screenWritable(loaded, path) : [];
    withheld.push(...own);
    const isWhole = own.some((one) => one.path === path);
    findings.push(
      await (isWhole ? offerNothing(delivering, empty) : offerFiles(delivering, empty, own)),
    );
  }
  return { findings, withheld };
}

/** For a path that is a database itself. One that is a single file starts empty on a node that lacks it. */
async function offerNothing({ loaded, access }: Delivering, empty: Offer): Promise<Finding> {
  const answers = await compare(loaded.deployment, empty, access);
  const isLacking = answers.every(({ result }) => result?.wasEmpty === true);
  const entries = isLacking ? emptyFileAt(empty.path) : [];
  if (entries.length === 0) return { offer: empty, answers };
  const offer = { ...empty, entries };
  return { offer, answers: await compare(loaded.deployment, offer, access) };
}

async function offerFiles(
  { loaded, way, access }: Delivering,
  empty: Offer,
  withheld: readonly Withheld[],
): Promise<Finding> {
  const { path } = empty;
  const written = mountsOf(loaded.deployment).flatMap((one) =>
    one.kind === 'project-data' && one.isWritable ? one.source : [],
  );
  const tracked = way === 'checkout' ? null : await trackedNames(path, loaded.source.env);
  const isTracked = (name: string): boolean =>
    tracked === null || tracked.has(name) || !written.some((one) => isWithin(one, join(path, name)));
  const claimOf = (name: string): SentEntry['claim'] => (isTracked(name) ? 'tracked' : 'untracked');
  const isWanted = without(withheld, path);
  const whole = entriesAt(path, claimOf, isWanted);
  const entries =
    whole ??
    (tracked?.size ? entriesAt(path, claimOf, (name) => tracked.has(name) && isWanted(name)) : null);
  // Without a repository, nothing says that a missing file was removed on purpose.
  const offer = {
    ...empty,
    entries: entries ?? [],
    isComplete: entries !== null && tracked?.size !== 0,
  };
  const unsent = whole === null ? { unsent: `it is too large, or can't be read; ${tooLarge}` } : {};
  const answers = await compare(loaded.deployment, offer, access);
  const kept = new Set(
    answers.flatMap(({ result }) => result?.removed ?? []).filter((name) => !isWanted(name)),
  );
  if (kept.size === 0) return { offer, answers, ...unsent };
  // The node has got these withheld files earlier, and must not take them for files that were removed from the project.
  const guarded = { ...offer, entries: [...offer.entries, ...[...kept].sort().map(standInFor)] };
  const next = await compare(loaded.deployment, guarded, access);
  if (next.every(({ result }) => result?.written.every(isWanted) !== false))
    return { offer: guarded, answers: next, ...unsent };
  // A node that lacks the path, or was interrupted while it wrote such a file, would write the stand-in.
  const partial = { ...offer, isComplete: false };
  return { offer: partial, answers: await compare(loaded.deployment, partial, access), ...unsent };
}

/** An entry that keeps what a node has under this name: an untracked directory replaces nothing, and never differs. */
function standInFor(name: string): SentEntry {
  return { name, kind: 'dir', digest: '', mode: 0o755, uid: 0, gid: 0, claim: 'untracked' };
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

function offerOf({ loaded, way }: Delivering, mounts: readonly ReadMount[], path: string): Offer {
  const { services } = loaded.deployment.project;
  const isGlobal = mounts.some(
    (one) =>
      one.source === path && services[one.serviceName]?.deploy?.mode?.startsWith('global') === true,
  );
  return { path, entries: [], isComplete: false, isGlobal, isLocal: way === 'here' };
}

/** Reads the contents that the nodes want, up to the limit for one deployment. */
function withinLimit(
  findings: readonly Finding[],
  way: Way,
): { readonly offers: Offer[]; readonly all: Finding[] } {
  const offers: Offer[] = [];
  let leftBytes = limits.deployedFilesBytesMax;
  const all = findings.map((finding) => {
    const { offer, answers } = finding;
    const reached = answers.flatMap((one) => one.result ?? []);
    const isDue = reached.some(
      (one) => one.removed.length > 0 || (one.written.length > 0 && hasFiles(offer.entries)),
    );
    if (way === 'checkout' || !isDue) return finding;
    const { sizeBytes, ...filled } = withContents(offer, answers);
    if (sizeBytes > leftBytes) return { ...finding, unsent: tooLarge };
    leftBytes -= sizeBytes;
    offers.push(filled);
    return finding;
  });
  return { offers, all };
}
