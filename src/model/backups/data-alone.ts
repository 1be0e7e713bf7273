import { cleanPath } from '../../base/clean-path.ts';
import { pathOf } from '../data/mount-kinds.ts';
import type { Project } from '../project.ts';
import type { Part } from './manifest.ts';

/** The place of a saved part in another revision or application; null if that has none. */
export function partIn(target: Project, part: Part, saved: Project): Part | null {
  const { kind, name, owner, dump } = part;
  const service = target.services[owner?.serviceName ?? ''];
  if (kind === 'anonymous') return service === undefined ? null : part;
  if (kind === 'path') {
    const before = saved.services[owner?.serviceName ?? '']?.volumes?.find(
      (one) => pathOf(one) === name,
    );
    const now = service?.volumes?.find(
      (one) => pathOf(one) !== null && one.read_only !== true && one.target === before?.target,
    );
    return now?.source === undefined ? null : { ...part, name: cleanPath(now.source) };
  }
  const key = Object.entries(saved.volumes ?? {}).find(([, one]) => one.name === name)?.[0] ?? '';
  const isLoadable =
    dump === undefined ||
    target.services[dump.service]?.volumes?.some((one) => key === '' || one.source === key) === true;
  if (!isLoadable) return null;
  const found = target.volumes?.[key]?.name;
  if (found !== undefined) return { ...part, name: found };
  return target.name === saved.name ? part : null;
}

/** The volumes and the paths that the services of a project can write to. */
export function writtenBy({ services, volumes }: Project): {
  readonly volumes: string[];
  readonly paths: string[];
} {
  const mounts = Object.values(services)
    .flatMap((one) => one.volumes ?? [])
    .filter((one) => one.read_only !== true);
  return {
    volumes: mounts.flatMap(({ type, source = '' }) =>
      type === 'volume' ? (volumes?.[source]?.name ?? []) : [],
    ),
    paths: mounts.flatMap((one) => pathOf(one) ?? []),
  };
}
