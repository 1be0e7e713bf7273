import { posix } from 'node:path';
import { randomBelow } from '../../../src/base/random.ts';
import { seededRandom } from '../../fakes/seeded-random.ts';

export const ways = ['shell', 'laptop', 'push', 'editor'] as const;
export type Way = (typeof ways)[number];

const services = ['a', 'b', 'c'] as const;

/** The compose file is in a subfolder of its repository, as in a monorepo. */
export const repositoryDir = '/srv/repo';
export const projectDir = `${repositoryDir}/deploy`;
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
  /** Only the files at its top are judged. */
  readonly isShallow?: boolean;
};

export type Layout = {
  readonly mounts: readonly Mount[];
  /** Those that keep running. */
  readonly services: readonly string[];
  /** A changed `version` replaces all containers. */
  readonly composeFile: (version: number) => string;
  /** On a laptop and in a shell: the user commits the files to a repository. */
  readonly hasGit: boolean;
  /** The machines form a cluster before the first deployment. */
  readonly startsAsCluster: boolean;
  /** A directory with the other files of a public project. */
  readonly publicDir?: string;
  /** These have no restart policy, so the user starts them after a reboot. */
  readonly startedByHand?: readonly string[];
  /** The user creates these first. */
  readonly externalVolumes?: readonly string[];
};

/** Six mounts of three services. A way only gets what its user can make: the editor has no links, for example. */
export function layoutOf(seed: number, way: Way): Layout {
  const random = seededRandom(seed);
  const pick = <T>(...all: T[]): T => all[randomBelow(random, all.length)];
  const mounts: Mount[] = [];
  for (const name of ['m1', 'm2', 'm3', 'm4', 'm5', 'm6']) {
    const chosen = pick<Mount['place']>(
      'project',
      'project',
      'project',
      'above',
      'elsewhere',
      'system',
      'volume',
      'anonymous',
    );
    const isTaken = chosen === 'system' && mounts.some((one) => one.place === 'system');
    const isOutOfReach = chosen === 'above' && (way === 'laptop' || way === 'editor');
    const place = isTaken || isOutOfReach ? 'elsewhere' : chosen;
    const content = pick<Mount['content']>('missing', 'empty', 'filled', 'filled');
    const isFile = pick(true, false) && content !== 'missing';
    const isReadOnly = pick(true, false);
    const relation = pick('alone', 'shared', 'nested', 'link', 'again');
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
      const isLink =
        relation === 'link' && content === 'filled' && (way !== 'editor' || place === 'elsewhere');
      mounts.push({
        ...plain,
        source,
        path: posix.resolve(projectDir, source) + (isLink ? '-real' : ''),
        isLink,
      });
    }
  }
  return {
    mounts,
    services,
    composeFile: (version) => composeFile(mounts, version),
    hasGit: pick(true, false),
    startsAsCluster: pick(true, false, false),
  };
}

const parents = { project: '.', above: '..', elsewhere: '/srv/elsewhere' };

function composeFile(mounts: readonly Mount[], version: number): string {
  const volumesOf = (service: string): string[] =>
    mounts
      .filter((one) => one.users.includes(service))
      .map(
        ({ target, source, isReadOnly }) =>
          `${source && `${source}:`}${target}${isReadOnly ? ':ro' : ''}`,
      );
  const common = {
    image: 'busybox:latest',
    command: 'sleep 1d',
    stop_signal: 'KILL',
    restart: 'always',
  };
  const project = {
    name: 'app',
    services: Object.fromEntries(
      services.map((name) => [
        name,
        { ...common, environment: { V: version }, volumes: volumesOf(name) },
      ]),
    ),
    volumes: Object.fromEntries(
      mounts.flatMap((one) => (one.place === 'volume' ? [[one.name, {}]] : [])),
    ),
  };
  return `${JSON.stringify(project, null, 2)}\n`;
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
