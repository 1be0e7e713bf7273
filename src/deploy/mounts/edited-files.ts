import { dirname, join, relative, resolve } from 'node:path';
import { listProjects } from '../../api/projects.ts';
import { readRevision, readVariables } from '../../api/revisions.ts';
import { inspectRevision } from '../../api/sources.ts';
import { isWithin } from '../../base/absolute-path.ts';
import { AppError } from '../../base/app-error.ts';
import { limits } from '../../base/limits.ts';
import { projectDirOf, sourcesOf } from '../../model/data/mount-kinds.ts';
import type { SentEntry } from '../../model/data/sent-files.ts';
import type { Project } from '../../model/project.ts';
import { pathExistsSync, statFileSync } from '../../os/sync-files.ts';
import { mountName } from '../../model/data/mount-table.ts';
import { firstOf } from '../../base/units.ts';
import type { Access } from '../access.ts';
import type { Reporting } from '../events.ts';
import { loadProject } from '../load-project.ts';
import { fromRevision } from '../revisions/from-revision.ts';
import { tooLarge } from './copies.ts';
import { placesFiles } from '../older-leader.ts';
import { prepareDelivery } from './delivery.ts';
import { type Mounting, mountsOf } from './project-mounts.ts';
import { type Answer, compare, entriesAt, sendOffers, withContents } from './sending.ts';
import { databaseDirsOf, screen, without } from './withheld.ts';
import { filledPathOf } from '../../model/data/file-keys.ts';
import { originOf } from '../origin.ts';

/** Files that were edited after their application was deployed. */

type Caller = {
  readonly projectName: string;
  readonly cwd: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly isDryRun: boolean;
};

/**
 * On one machine, a container that starts again sees edited files. Elsewhere, this sends those of writable paths, and
 * names the copies that only a deployment replaces. `services`: those that start; empty: all.
 */
export async function* bringEditedFiles(
  caller: Caller,
  services: readonly string[],
  access: Access,
): Reporting {
  const { client } = access;
  const { projectName, cwd, env } = caller;
  const { revision } = await client.call(readRevision, { project: projectName });
  // The files of a push or of the editor are in no directory.
  if (!revision?.source || revision.commit !== undefined || !pathExistsSync(revision.source.workingDir))
    return;
  const origin = await originOf({ hasPaths: true }, client);
  if (origin.directory === 'node' && revision.source.isRemote === true) return;
  if (
    !isWithin(revision.source.workingDir, cwd) &&
    !(origin.directory === 'node' && revision.hasDirectory)
  )
    return;
  const variables = await client.call(readVariables, { project: projectName });
  const loading = loadProject(fromRevision(revision, { cwd, env: {}, projectName, variables }), {
    services: [],
  });
  // The deployment has shown the warnings of these files.
  let step = await loading.next();
  while (step.done !== true) step = await loading.next();
  const deployment = { ...step.value.deployment, isConfined: revision.isConfined };
  const loaded = { ...step.value, deployment, source: { ...step.value.source, env } };
  const names = services.length > 0 ? services : Object.keys(deployment.project.services);
  const { files, offers } = yield* prepareDelivery({
    loaded,
    origin,
    names,
    access,
    isPlaced: (await placesFiles(projectName, access)) === true,
    isLenient: true,
  });
  if (!caller.isDryRun) yield* sendOffers(deployment, offers, access);
  const mounts = mountsOf(deployment).filter((one) => names.includes(one.serviceName));
  const stale = sourcesOf(mounts, 'source', 'project-data').filter((path) => {
    const deployed = revision.mounted[path];
    return deployed !== undefined && deployed.digest !== files[path]?.digest;
  });
  if (stale.length === 0) return;
  const shown = firstOf(stale.map((path) => mountName(path, deployment.workingDir)));
  yield {
    kind: 'warning',
    message:
      `${shown} ${stale.length === 1 ? 'has' : 'have'} changed, and the containers keep the deployed copy. ` +
      'To deploy the change: flotilla compose up -d',
  };
}

/**
 * Replaces files in writable paths of a deployed application. In a directory, those that a container has written stay.
 * Outside the project's directory, `cwd` stands for that directory. Errors: CLI_REMOTE_MOUNT, CLI_FILE_UNREADABLE.
 */
export async function* sendNamedFiles(
  caller: Caller,
  paths: readonly string[],
  access: Access,
): Reporting {
  const { deployed, writable } = await deployedProject(caller.projectName, access);
  const offers = [];
  const refusals: AppError[] = [];
  for (const given of paths) {
    const local = resolve(caller.cwd, given);
    const path = isWithin(projectDirOf(deployed), local)
      ? local
      : join(deployed.workingDir, relative(caller.cwd, local));
    const mount = writable.find((one) => isWithin(one, path));
    if (mount === undefined)
      throw new AppError({
        code: 'CLI_REMOTE_MOUNT',
        message: `${given} is in no writable path of ${caller.projectName}`,
        hint:
          "`flotilla compose up` deploys the project's files that services only read; " +
          "a path outside the project's directory is never sent",
      });
    const name = relative(mount, path);
    const databaseDirs = databaseDirsOf(deployed).map((dir) => join(local, relative(path, dir)));
    const { withheld } = screen(local, { databaseDirs });
    const inner = withheld.filter((one) => one.path !== local);
    const entries = entriesWithParents(local, name, without(inner, local));
    const from = local.slice(0, name === '' ? undefined : -name.length - 1);
    const offer = { path: mount, from, entries, isComplete: false, isGlobal: false, isLocal: false };
    const answers = await compare(deployed, offer, access);
    const { sizeBytes, ...filled } = withContents(offer, answers);
    if (sizeBytes > limits.deployedFilesBytesMax) throw unreadable(local, tooLarge(false));
    const kept = answers.flatMap(({ result }) => result?.differing ?? []);
    const shown = firstOf(kept.map((one) => mountName(join(mount, one), deployed.workingDir)));
    if (kept.length > 0 && inner.length < withheld.length) {
      refusals.push(hasOwnDatabase(given, answers));
      continue;
    }
    offers.push(filled);
    const left = inner.map((one) => mountName(one.path, caller.cwd));
    if (left.length > 0)
      yield {
        kind: 'warning',
        message: `not sent, because a database or an env file has to be named by itself: ${firstOf(left)}`,
      };
    if (kept.length > 0)
      yield {
        kind: 'warning',
        message: `not sent, because a container has its own: ${shown}; name a file to replace it`,
      };
  }
  if (!caller.isDryRun) yield* sendOffers(deployed, offers, access);
  if (refusals[0] !== undefined) throw refusals[0];
}

/**
 * Reads the deployed project and its writable paths. If it came from another machine, the paths are those of that
 * machine, and the daemon finds their places.
 */
async function deployedProject(
  name: string,
  { client }: Access,
): Promise<{ deployed: Mounting; writable: string[] }> {
  const { revision } = await client.call(readRevision, { project: name });
  const { project } = await client.call(inspectRevision, {
    project: name,
    revision: revision?.number ?? 1,
  });
  const { checkoutDir, isRemote, packed = {}, workingDir: remoteDir = '' } = revision?.source ?? {};
  const { workingDir = '' } =
    isRemote === true
      ? { workingDir: remoteDir }
      : ((await client.call(listProjects, {})).find((one) => one.name === name) ?? {});
  // NOTE: the daemon has checked it when it was deployed.
  const deployed = {
    project: project as Project,
    workingDir,
    ...(checkoutDir && { checkoutDir }),
    ...(isRemote && { isRemote }),
  };
  const filled = Object.keys(packed).flatMap((key) => filledPathOf(key) ?? []);
  const inPlace = sourcesOf(mountsOf(deployed), 'project-data').filter((one) => !(one in packed));
  return { deployed, writable: [...new Set([...filled, ...inPlace])].sort() };
}

/** The entries of `local`, which has this name in its mounted path. */
function entriesWithParents(
  local: string,
  name: string,
  isWanted: (name: string) => boolean,
): SentEntry[] {
  const isFile = statFileSync(local)?.isFile;
  if (isFile === undefined) throw unreadable(local, 'it does not exist');
  const own = entriesAt(local, () => (isFile ? 'forced' : 'tracked'), { isWanted });
  if (own === null) throw unreadable(local, `it is too large, or can't be read; ${tooLarge(false)}`);
  const parentsOf = (below: string): string[] =>
    below === '.' ? [''] : [...parentsOf(dirname(below)), below];
  const dir = {
    kind: 'dir',
    digest: '',
    mode: 0o755,
    uid: own[0]?.uid ?? 0,
    gid: own[0]?.gid ?? 0,
    claim: 'tracked',
  } as const;
  return [
    ...(name === '' ? [] : parentsOf(dirname(name))).map((one) => ({ ...dir, name: one })),
    ...own.map((one) => ({ ...one, name: [name, one.name].filter(Boolean).join('/') })),
  ];
}

/** The refusal to send a database to a node that has its own, because their files must never mix. */
function hasOwnDatabase(path: string, answers: readonly Answer[]): AppError {
  const nodes = answers.map((one) => one.hostname).join(', ');
  return new AppError({
    code: 'CLI_REMOTE_MOUNT',
    message: `${path} is not sent, because ${nodes} has a database of its own there`,
    hint: 'load a dump into that database; or stop its service, move its directory away on the node, and send again',
  });
}

function unreadable(path: string, reason: string): AppError {
  return new AppError({ code: 'CLI_FILE_UNREADABLE', message: `${path} can't be sent: ${reason}` });
}
