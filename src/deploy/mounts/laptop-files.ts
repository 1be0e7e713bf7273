import { join, relative } from 'node:path';
import { shellWord } from '../../base/shell-word.ts';
import { firstOf } from '../../base/units.ts';
import { isDatabaseMount } from '../../model/data/database-files.ts';
import { mountName } from '../../model/data/mount-table.ts';
import { ignoredNames, trackedNames } from '../../os/paths/project-entries.ts';
import { statFileSync } from '../../os/sync-files.ts';
import type { Access } from '../access.ts';
import type { Reporting } from '../events.ts';
import type { LoadedProject } from '../load-project.ts';
import { mountsOf } from './project-mounts.ts';
import { compare } from './sending.ts';
import { screen, type Screened, type Withheld } from './withheld.ts';

/* Decides what the mounts of a laptop's project leave out, and tells the user what stays and what travels. */

/** The files of one mounted path that reach the nodes. `isCopy`: services only read the path. */
export type Travelling = {
  readonly path: string;
  readonly names: readonly string[];
  readonly isCopy: boolean;
};

/** Each question is a call, and a project may have hundreds of small databases. */
const askedMax = 20;

/** Screens a writable path. An env file that has a mount of its own is sent anyway. */
export function screenWritable({ deployment }: LoadedProject, path: string): readonly Withheld[] {
  const mounts = mountsOf(deployment);
  const databaseDirs = mounts
    .filter((one) =>
      isDatabaseMount(deployment.project.services[one.serviceName]?.image ?? '', one.target),
    )
    .map((one) => one.source);
  return screen(path, databaseDirs).withheld.filter(
    (one) => one.kind === 'database' || mounts.every(({ source }) => source !== one.path),
  );
}

/** Screens a path that services only read. A database there is sent if it is the mount itself, or if Git tracks it. */
export async function screenCopy(
  { deployment, source }: LoadedProject,
  path: string,
): Promise<Screened> {
  const { withheld, names } = screen(path);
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
  return {
    withheld: withheld.flatMap((one) =>
      isSent(one) ? [] : { ...one, isMountPoint: isCovered(one.path) },
    ),
    names: [...names, ...withheld.filter(isSent).map((one) => relative(path, one.path))],
  };
}

/** Names what is withheld from writable paths, unless the nodes have files of their own there. */
export async function* reportWithheld(
  { deployment, source }: LoadedProject,
  withheld: readonly Withheld[],
  access: Access,
): Reporting {
  const lacking: string[] = [];
  for (const [index, path] of [...new Set(withheld.map((one) => one.path))].entries()) {
    const offer = { path, entries: [], isComplete: false, isGlobal: false, isLocal: false };
    const answers = index < askedMax ? await compare(deployment, offer, access) : [];
    if (answers.every(({ result }) => result?.wasEmpty !== false)) lacking.push(path);
  }
  if (lacking.length === 0) return;
  const { workingDir, project } = deployment;
  const words = lacking.map((path) =>
    shellWord(mountName(path, source.cwd === workingDir ? workingDir : '')),
  );
  const hasDirectory = lacking.some((path) => statFileSync(path)?.isDirectory === true);
  const when = hasDirectory ? ' while the server has no database of its own there' : '';
  yield {
    kind: 'warning',
    message:
      `${staysText(lacking, workingDir)}. To send ${lacking.length === 1 ? 'it' : 'them'}${when}: ` +
      `flotilla compose -p ${project.name} send ${words.join(' ')}`,
  };
}

/** Names what is withheld from copies. `compose send` can't change a copy. */
export async function* reportWithheldFromCopies(
  { deployment }: LoadedProject,
  withheld: readonly Withheld[],
): Reporting {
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
  travelling: readonly Travelling[],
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

/** `a/b` → ``, `a`, `a/b` */
function withParents(name: string): string[] {
  return ['', ...name.split('/').map((_, index, parts) => parts.slice(0, index + 1).join('/'))];
}

function staysText(paths: readonly string[], workingDir: string): string {
  const names = firstOf(
    paths.map((path) => mountName(path, workingDir)),
    askedMax,
  );
  return `${names} ${paths.length === 1 ? 'stays' : 'stay'} on this machine, as databases and env files do`;
}
