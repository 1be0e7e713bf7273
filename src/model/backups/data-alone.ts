import { cleanPath } from '../../base/clean-path.ts';
import { pathOf } from '../data/mount-kinds.ts';
import type { Mount, Project, Service } from '../project.ts';
import type { Part } from './manifest.ts';
import { databaseOf } from '../data/database-server.ts';
import { usersOf } from './backup-key.ts';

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
  if (!isLoadable) {
    const successor = successorOf(saved.services[dump.service], target.services[dump.service], key);
    const renamed = target.volumes?.[successor ?? '']?.name;
    return renamed === undefined ? null : { ...part, name: renamed };
  }
  const [formerUser] = usersOf(saved, key);
  if (dump === undefined && formerUser !== undefined && usersOf(target, key).length === 0) {
    const [before, now] = [saved.services[formerUser], target.services[formerUser]];
    const renamed = target.volumes?.[successorOf(before, now, key) ?? '']?.name;
    // Another version of a database may not read these files.
    const isOtherServer =
      now !== undefined &&
      now.image !== before?.image &&
      databaseOf({ projectName: target.name, spec: now }) !== undefined;
    if (renamed !== undefined)
      return isOtherServer && renamed !== name ? null : { ...part, name: renamed };
  }
  const found = target.volumes?.[key]?.name;
  if (found !== undefined) return { ...part, name: found };
  return target.name === saved.name ? part : null;
}

/** The key of the volume that a service has in place of a former one: at the same mount point, or its only one. */
function successorOf(
  before: Service | undefined,
  now: Service | undefined,
  key: string,
): string | undefined {
  const volumesOf = (service: Service | undefined): Mount[] =>
    (service?.volumes ?? []).filter(
      (one) => one.type === 'volume' && one.source && one.read_only !== true,
    );
  const [former, present] = [volumesOf(before), volumesOf(now)];
  const target = former.find((one) => one.source === key)?.target;
  const isOnly = former.length === 1 && present.length === 1;
  return present.find((one) => isOnly || one.target === target)?.source;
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
