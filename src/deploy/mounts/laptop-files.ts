import { join, relative } from 'node:path';
import { readRevision } from '../../api/revisions.ts';
import { isWithin, withParents } from '../../base/absolute-path.ts';
import { isAppError } from '../../base/app-error.ts';
import { limits } from '../../base/limits.ts';
import { shellWord } from '../../base/shell-word.ts';
import { firstOf } from '../../base/units.ts';
import { mountName } from '../../model/data/mount-table.ts';
import type { PlannedFiles } from '../../model/plan.ts';
import { joinParts, openArchive } from '../../os/packed-files.ts';
import { emptyDigest, ignoredNames, trackedNames } from '../../os/paths/project-entries.ts';
import { statFileSync } from '../../os/sync-files.ts';
import type { Access } from '../access.ts';
import type { Reporting } from '../events.ts';
import type { LoadedProject } from '../load-project.ts';
import { mountsOf } from './project-mounts.ts';
import { compare, entriesAt } from './sending.ts';
import { databaseDirsOf, screen, type Screened, type Withheld } from './withheld.ts';
import { parseFileList } from '../../model/data/file-list.ts';
import type { SentEntry } from '../../model/data/sent-files.ts';
import { filesInCopy } from '../../model/revisions/copied-files.ts';
import type { StoredRevision } from '../../model/revisions/stored-revision.ts';

/* Decides what the mounts of a laptop's project leave out, and tells the user what stays and what travels. */

/** `stillSent`: the paths of the databases and env files that travel, because the deployed copy has them. */
export type ScreenedCopy = Screened & { readonly stillSent: readonly string[] };

/** How many withheld paths are compared or named. Each comparison is a call, and a project may have hundreds. */
const askedMax = 20;

/** Screens a writable path. An env file that has a mount of its own is sent anyway. */
export function screenWritable(
  { deployment, envFiles }: LoadedProject,
  path: string,
): readonly Withheld[] {
  const mounts = mountsOf(deployment);
  return screen(path, { databaseDirs: databaseDirsOf(deployment), envFiles }).withheld.filter(
    (one) => one.kind === 'database' || mounts.every(({ source }) => source !== one.path),
  );
}

/**
 * Screens a path that services only read. A database there is sent if it is the mount itself, or if Git tracks it. What
 * the deployed copy has is sent again, because the application may need it. `written`: paths that the copy lacks.
 */
export async function screenCopy(
  loaded: LoadedProject,
  { path, written }: { readonly path: string; readonly written: readonly string[] },
  access: Access,
): Promise<ScreenedCopy> {
  const { deployment, source, envFiles } = loaded;
  const screened = screen(path, { envFiles });
  const isCopied = (file: string): boolean => written.every((one) => !isWithin(one, file));
  const withheld = screened.withheld.filter((one) => isCopied(one.path));
  const names = screened.names.filter((name) => isCopied(join(path, name)));
  const tracked = withheld.length === 0 ? new Set() : await trackedNames(path, source.env);
  const isSent = (one: Withheld): boolean =>
    one.kind === 'database' && (one.path === path || tracked.has(relative(path, one.path)));
  const mounts = mountsOf(deployment);
  const isCovered = (file: string): boolean =>
    mounts.some(({ serviceName, source: outer, target }) => {
      const seenAt = join(target, relative(path, file));
      return (
        outer === path && mounts.some((one) => one.serviceName === serviceName && one.target === seenAt)
      );
    });
  const others = withheld.flatMap((one) =>
    isSent(one) ? [] : { ...one, isMountPoint: isCovered(one.path) },
  );
  const deployed = others.length === 0 ? [] : await deployedEntries(loaded, path, access);
  // An empty entry may only stand in for a withheld file, so it doesn't let a full one through.
  const filled = deployed.filter(({ kind, digest }) => kind === 'file' && digest !== emptyDigest);
  const isDeployed = (one: Withheld): boolean =>
    filled.some(({ name }) => isWithin(one.path, join(path, name))) ||
    (one.isMountPoint !== true &&
      deployed.some(({ name }) => name === relative(path, one.path)) &&
      statFileSync(one.path)?.sizeBytes === 0);
  const stillSent = others.filter(isDeployed);
  return {
    withheld: others.filter((one) => !stillSent.includes(one)),
    names: [
      ...names,
      ...[...withheld.filter(isSent), ...stillSent].map((one) => relative(path, one.path)),
    ],
    stillSent: stillSent.map((one) => one.path),
  };
}

/** The entries of the deployed copy of a path, which may have come from another directory. */
async function deployedEntries(
  { deployment: { project, workingDir } }: LoadedProject,
  path: string,
  access: Pick<Access, 'client' | 'signal'>,
): Promise<readonly Pick<SentEntry, 'name' | 'kind' | 'digest'>[]> {
  const revision = await runningRevision(project.name, access);
  const formerPath = join(revision?.source?.workingDir ?? workingDir, relative(workingDir, path));
  const { parts = [] } = revision?.mounted[path] ?? revision?.mounted[formerPath] ?? {};
  const opened =
    parts.length === 0 ? [] : await openArchive(joinParts(parts), 2 * limits.deployedFilesUnpackedMax);
  return typeof opened === 'string' ? parseFileList(opened).entries : opened;
}

/** Lists the files that the running revision has for a mounted path. */
export async function runningFiles(
  loaded: LoadedProject,
  path: string,
  access: Pick<Access, 'client' | 'signal'>,
): Promise<string[]> {
  return filesInCopy(await deployedEntries(loaded, path, access));
}

export async function runningRevision(
  project: string,
  { client, signal }: Pick<Access, 'client' | 'signal'>,
): Promise<StoredRevision | null> {
  try {
    return (await client.call(readRevision, { project }, signal)).revision;
  } catch (error) {
    if (!isAppError(error) || signal?.aborted === true) throw error;
    return null;
  }
}

/**
 * Names what is withheld from writable paths, if the nodes lack it, or have another version of an env file.
 * `isOnlyEdits`: what they lack is not named.
 */
export async function* reportWithheld(
  { deployment, source }: LoadedProject,
  withheld: readonly Withheld[],
  {
    access,
    isOnlyEdits,
    isStarted,
  }: { readonly access: Access; readonly isOnlyEdits: boolean; readonly isStarted: boolean },
): Reporting {
  const lacking: string[] = [];
  for (const [index, [path, kind]] of [
    ...new Map(withheld.map((one) => [one.path, one.kind])),
  ].entries()) {
    const entries = kind === 'env' ? (entriesAt(path, () => 'untracked') ?? []) : [];
    const offer = { path, entries, isComplete: false, isGlobal: false, isLocal: false };
    const answers = index < askedMax ? await compare(deployment, offer, access) : [];
    const isEdited = answers.some(({ result }) => result?.differing.includes(''));
    if (isEdited || (!isOnlyEdits && answers.every(({ result }) => result?.wasEmpty !== false)))
      lacking.push(path);
  }
  if (lacking.length === 0) return;
  const { workingDir, project } = deployment;
  // Once the server has made a database of its own, the directory of another one can't be sent.
  const sendable = lacking.filter((path) => !isStarted || statFileSync(path)?.isDirectory !== true);
  const words = sendable.map((path) =>
    shellWord(mountName(path, source.cwd === workingDir ? workingDir : '')),
  );
  const what = sendable.length < lacking.length ? 'the files' : sendable.length === 1 ? 'it' : 'them';
  const advice = [
    ...(words.length === 0
      ? []
      : [`To send ${what}: flotilla compose -p ${project.name} send ${words.join(' ')}`]),
    ...(sendable.length < lacking.length
      ? ["To bring a database's rows, load a dump into the server's database"]
      : []),
  ];
  yield { kind: 'warning', message: [staysText(lacking, workingDir), ...advice.reverse()].join('. ') };
}

/** Names what is withheld from copies, and what they still have. `compose send` can't change a copy. */
export async function* reportWithheldFromCopies(
  { deployment }: LoadedProject,
  copies: readonly ScreenedCopy[],
): Reporting {
  const stillSent = copies
    .flatMap((one) => one.stillSent)
    .map((one) => mountName(one, deployment.workingDir));
  if (stillSent.length > 0)
    yield {
      kind: 'warning',
      message:
        'still sending databases or env files, because the deployed application has them: ' +
        `${firstOf(stillSent, askedMax)}. ` +
        'To stop that, deploy once without them in the mounted directory',
    };
  const withheld = copies.flatMap((one) => one.withheld);
  const mounts = mountsOf(deployment);
  const paths = [...new Set(withheld.flatMap((one) => (one.isMountPoint === true ? [] : one.path)))];
  const [first] = paths;
  if (first === undefined) return;
  const outer = mounts.find((one) => one.kind === 'source' && first.startsWith(`${one.source}/`));
  const target = join(outer?.target ?? '/', relative(outer?.source ?? '/', first));
  yield {
    kind: 'warning',
    message:
      `${staysText(paths, deployment.workingDir)}. To send one that services only read, give it a mount of its own: ` +
      `${mountName(first, deployment.workingDir)}:${target}:ro`,
  };
}

/** Names the files that travel although Git ignores them. A directory stands for its files if Git has none of them. */
export async function* reportIgnored(
  { deployment, source }: LoadedProject,
  travelling: readonly PlannedFiles[],
): Reporting {
  const shown = new Set<string>();
  for (const { path, names } of travelling) {
    const ignored = await ignoredNames(path, source.env);
    const known = new Set(names.filter((name) => !ignored.has(name)).flatMap(withParents));
    for (const name of names.filter((one) => ignored.has(one))) {
      const top = withParents(name).find((one) => !known.has(one)) ?? name;
      shown.add(mountName(join(path, top), deployment.workingDir));
    }
  }
  if (shown.size > 0)
    yield {
      kind: 'warning',
      message: `sending files that Git ignores: ${firstOf([...shown], askedMax)}`,
    };
}

function staysText(paths: readonly string[], workingDir: string): string {
  const names = firstOf(
    paths.map((path) => mountName(path, workingDir)),
    askedMax,
  );
  return (
    'not sent, because ' +
    `${paths.length === 1 ? 'it is a database or an env file' : 'they are databases or env files'}: ${names}`
  );
}
