import { posix } from 'node:path';
import { randomBelow } from '../../../src/base/random.ts';
import { seededRandom } from '../../fakes/seeded-random.ts';
import { composeFile, toolService } from './compose-file.ts';
import type { Code } from './model.ts';

/** A story either stays in a shell on the server, or mixes the other ways. */
export const ways = ['shell', 'laptop', 'colleague', 'pipeline', 'push', 'editor'] as const;
export type Way = (typeof ways)[number];

const services = ['a', 'b', 'c'] as const;

/** The compose file is in a subfolder of its repository, as in a monorepo. */
export const repositoryDir = '/srv/repo';
export const projectDir = `${repositoryDir}/deploy`;
/** Where the others have the repository. */
export const otherCheckouts = { colleague: '/srv/colleague/work', pipeline: '/srv/pipeline/build' };
/** A directory of the system. Each machine has its own. */
export const systemDir = '/var/tmp';

export type Mount = {
  readonly name: string;
  readonly target: string;
  readonly place: 'project' | 'above' | 'elsewhere' | 'system' | 'volume' | 'anonymous';
  /** As the compose file has it. */
  readonly source: string;
  /** Where its files are on one machine, without links. Volumes have made-up paths. */
  readonly path: string;
  readonly isFile: boolean;
  readonly content: 'missing' | 'empty' | 'filled';
  readonly isReadOnly: boolean;
  readonly isLink: boolean;
  readonly users: readonly string[];
  /** A file of a public project has its x bit at first. */
  readonly isExecutable?: boolean;
  /** Only the files at its top are judged. */
  readonly isShallow?: boolean;
};

export type Layout = {
  readonly ways: readonly Way[];
  readonly mounts: readonly Mount[];
  /** Those that keep running. */
  readonly services: readonly string[];
  readonly composeFile: (code: Code) => string;
  readonly hasGit: boolean;
  /** The machines form a cluster before the first deployment. */
  readonly startsAsCluster: boolean;
  /** Its password is a variable of `x-generate`. */
  readonly hasGeneratedPassword?: boolean;
  /** All its data can move to another node. */
  readonly isMovable?: boolean;
  readonly hasStandby?: boolean;
  /** This service has to run on a worker. */
  readonly onWorker?: string | undefined;
  /** A directory with the other files of a public project. */
  readonly publicDir?: { readonly path: string; readonly copyAt: string };
  /** These have no restart policy, so the user starts them after a reboot. */
  readonly startedByHand?: readonly string[];
  /** The user creates these first. */
  readonly externalVolumes?: readonly string[];
};

/** `only`: the ways to choose from. `from`: the version of the release on which the story begins. */
export type Wishes = { readonly only?: readonly Way[]; readonly from?: string | undefined };

type Pick = <T>(...all: T[]) => T;

export function pickerOf(seed: number): Pick {
  const random = seededRandom(seed);
  return (...all) => all[randomBelow(random, all.length)];
}

export function waysOf(isShell: boolean, only: readonly Way[] = ways): Way[] {
  const others = only.filter((one) => one !== 'shell');
  return others.length === 0 || (isShell && only.includes('shell')) ? ['shell'] : others;
}

/** Six mounts of three services. A story that begins on a release only has what worked there. */
export function layoutOf(seed: number, { only, from }: Wishes = {}): Layout {
  const pick = pickerOf(seed);
  const chosen = waysOf(pick(true, false, false, false, false, false), only);
  const hasGit = pick(true, true, true, false) || chosen.every((one) => one === 'push');
  const isNew = from === undefined;
  const isMovable = pick(true, false);
  const hasStandby = isMovable && pick(true, false, false);
  const isTyped = chosen.every((one) => one === 'editor') || pick(true, false, false, false);
  const places: Mount['place'][] = [
    ...(['project', 'project', 'project', 'project', 'volume'] as const),
    ...(hasGit && !isTyped && isNew && !(isMovable && chosen.includes('shell'))
      ? (['above'] as const)
      : []),
    ...(hasStandby ? [] : (['anonymous'] as const)),
    ...(isMovable ? [] : (['elsewhere', 'system'] as const)),
  ];
  const all = mountsOf(pick, { places, hasLinks: !isTyped && isNew, isNested: from !== '0.4.0' });
  // Version 0.4.0 sends no files to a writable path.
  const isUnsent = ({ place, path }: Mount): boolean =>
    from === '0.4.0' && place === 'project' && all.some((one) => one.path === path && !one.isReadOnly);
  // A read-only directory that the project lacks is a path of one node. A move is refused then, which the story checks.
  const mayLack = !hasStandby && seed % 4 === 0;
  const isFilled = (mount: Mount): boolean =>
    isMovable &&
    !(mayLack && mount.content === 'missing') &&
    !mount.isFile &&
    all.some((one) => one.path === mount.path && one.isReadOnly);
  const mounts = all.map((one): Mount => {
    if (isUnsent(one)) return { ...one, content: 'missing', isFile: false };
    return isFilled(one) ? { ...one, content: 'filled' } : one;
  });
  // A tool that mounts the whole project doesn't make it data.
  const read = mounts.find(
    (one) => one.place === 'project' && one.isReadOnly && !one.isFile && one.source !== '.',
  );
  if (pick(true, false, false) && isNew && read !== undefined)
    mounts.push({ ...read, name: 'tool', target: '/mnt/tool', isReadOnly: false, users: [toolService] });
  const startsAsCluster = pick(true, false, false) || hasStandby;
  const isLacking = mounts.some((one) => one.isReadOnly && one.content === 'missing');
  const layout = {
    ways: chosen.filter((one) => hasGit || one !== 'push'),
    mounts,
    services,
    hasGit,
    startsAsCluster,
    isMovable,
    hasStandby,
    hasGeneratedPassword: pick(true, false) && isNew,
    hasMigration: pick(true, false, false, false),
    onWorker:
      pick(true, false) && startsAsCluster && isMovable && isNew && !isLacking
        ? pick(...services)
        : undefined,
    // Only root can give a file to another user.
    unprivileged: services.filter(() => pick(true, false, false) && isNew && process.getuid() === 0),
  };
  return { ...layout, composeFile: (code) => composeFile(layout, code) };
}

const parents = { project: '.', above: '..', elsewhere: '/srv/elsewhere' };

function mountsOf(
  pick: Pick,
  { places, hasLinks, isNested }: { places: Mount['place'][]; hasLinks: boolean; isNested: boolean },
): Mount[] {
  const mounts: Mount[] = [];
  for (const name of ['m1', 'm2', 'm3', 'm4', 'm5', 'm6']) {
    const chosen = pick(...places);
    const isTaken = chosen === 'system' && mounts.some((one) => one.place === 'system');
    const place = isTaken ? 'elsewhere' : chosen;
    const content = pick<Mount['content']>('missing', 'empty', 'filled', 'filled');
    const isFile = pick(true, false, false) && content !== 'missing';
    const isReadOnly = pick(true, false);
    const relation = pick('alone', 'shared', 'link', ...(isNested ? ['nested', 'again'] : []));
    const user = pick(...services);
    const users = relation === 'shared' ? services.filter((one) => one !== user) : [user];
    const plain = {
      name,
      target: `/mnt/${name}`,
      place,
      isFile,
      content,
      isReadOnly,
      isLink: false,
      users,
    };
    const outer = mounts.find((one) => one.place === place && !one.isFile && !one.isLink);
    const former = mounts.find((one) => one.place === place && one.source.includes('/m'));
    if (relation === 'again' && former !== undefined)
      mounts.push({ ...former, name, target: plain.target, isReadOnly: !former.isReadOnly, users });
    else if (relation === 'again' && place === 'project' && content === 'filled')
      mounts.push({ ...plain, source: '.', path: projectDir, isFile: false, isShallow: true });
    else if (place === 'volume' || place === 'anonymous') {
      const source = place === 'volume' ? name : '';
      const path = `/${place}/${name}`;
      mounts.push({
        ...plain,
        source,
        path,
        isFile: false,
        content: 'missing',
        isReadOnly: false,
        users: place === 'volume' ? users : [user],
      });
    } else if (place === 'system')
      mounts.push({ ...plain, source: systemDir, path: systemDir, isFile: false, content: 'filled' });
    else {
      const parent = relation === 'nested' && outer !== undefined ? outer.source : parents[place];
      const source = `${parent}/${name}`;
      const isLink = relation === 'link' && content === 'filled' && (hasLinks || place === 'elsewhere');
      mounts.push({
        ...plain,
        source,
        path: posix.resolve(projectDir, source) + (isLink ? '-real' : ''),
        isLink,
      });
    }
  }
  return mounts;
}

/** The file that the user puts into a mount, and edits later. */
export function givenFile({ path, isFile }: Mount): string {
  return isFile ? path : `${path}/given`;
}

export function isInRepository({ place }: Mount): boolean {
  return place === 'project' || place === 'above';
}

export function mountText({
  name,
  source,
  place,
  content,
  isFile,
  isReadOnly,
  isLink,
  users,
}: Mount): string {
  const traits = [
    place,
    `${content} ${isFile ? 'file' : 'directory'}`,
    isReadOnly && 'read-only',
    isLink && 'a link',
  ];
  return `${source || name} (${traits.filter(Boolean).join(', ')}; of ${users.join(' and ')})`;
}
