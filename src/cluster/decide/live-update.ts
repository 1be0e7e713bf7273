import type { Service } from '../../model/project.ts';
import type { ServiceVersion } from '../../model/objects.ts';
import {
  filledPathsOf,
  isPartKey,
  mountedPathOf,
  pathOfPart,
  withoutSeeds,
  withPathsOf,
} from '../lower/project-files.ts';
import { reloadSignal } from '../lower/reload-signal.ts';
import { lowerResources } from '../lower/resources.ts';
import { stableText } from './stable-text.ts';
import { filledPathOf } from '../../model/data/file-keys.ts';

/** Keys that don't affect a container itself, only when and where it runs. */
const aboutContainers: readonly (keyof Service)[] = [
  'build',
  'depends_on',
  'develop',
  'env_file',
  'label_file',
  'profiles',
  'pull_policy',
  'restart',
  'scale',
];

/** Limits that the kernel can change for running processes. */
const limits: readonly (keyof Service)[] = [
  'cpu_period',
  'cpu_quota',
  'cpu_shares',
  'cpus',
  'cpuset',
  'mem_limit',
  'mem_reservation',
  'memswap_limit',
  'pids_limit',
];

/** With one of these, a node may refuse the limits. Only a new container can try them and be rolled back. */
const riskyLimits: readonly (keyof Service)[] = ['cpu_period', 'cpu_quota', 'cpuset', 'memswap_limit'];

const updatableKeys: ReadonlySet<string> = new Set([...aboutContainers, ...limits]);

/**
 * Whether a running container can be updated from one version to the other, without replacing it: they only
 * differ in limits, in keys that don't affect the container itself, or in the content of files that the
 * service reloads (`x-reload`).
 */
export function canUpdateInPlace(
  before: Pick<ServiceVersion, 'spec' | 'refs'>,
  after: Pick<ServiceVersion, 'spec' | 'refs'>,
): boolean {
  // A command of version 0.5 sends a laptop's files by themselves. A container that runs on those files can stay.
  const listed = new Set(filledPathsOf(before.refs)).intersection(new Set(filledPathsOf(after.refs)));
  return textOf(withPathsOf(before, after), after.spec, listed) === textOf(after, after.spec, listed);
}

function textOf(
  { spec, refs }: Pick<ServiceVersion, 'spec' | 'refs'>,
  now: Service,
  listed: ReadonlySet<string>,
): string {
  const { deploy, ...rest } = spec;
  const fields = Object.entries(rest).filter(
    ([key]) => !updatableKeys.has(key) && !key.startsWith('x-'),
  );
  const { networks, volumes } = refs;
  // Logins and the files of routes are not in the container.
  const configs = (spec.configs ?? []).map(({ source = '' }) => refs.configs[source] ?? null);
  const secrets = (spec.secrets ?? []).map(({ source = '' }) => refs.secrets[source] ?? null);
  // NOTE: the files of the project are mounted, and can't be replaced in a running container.
  const files = Object.entries(withoutSeeds(refs).configs).filter(
    ([key]) =>
      isPartKey(key) && (filledPathOf(pathOfPart(key)) === null || listed.has(mountedPathOf(key))),
  );
  const contents = reloadSignal(now) === null ? [secrets, configs] : [];
  return stableText([
    Object.fromEntries(fields),
    deploy?.placement ?? {},
    deploy?.endpoint_mode ?? null,
    deploy?.mode ?? null,
    networks,
    volumes,
    Object.fromEntries(files),
    ...contents,
    riskyLimits.some((key) => key in now) ? lowerResources(spec) : null,
  ]);
}
