import { oomKills } from '../../os/cgroup.ts';
import type { EngineContext } from './engine-context.ts';
import type { ManagedContainer } from './managed-container.ts';

/**
 * Notes the processes of a running container that the kernel has killed for memory. Out: whether there are new ones.
 * `timeMs` is null for a container that was just adopted, whose kills may be old.
 */
export function noteMemoryKills(
  { cgroups, layout }: EngineContext,
  container: ManagedContainer,
  timeMs: number | null,
): boolean {
  const count = oomKills(cgroups, layout.cgroup(container.id)) ?? 0;
  if (count <= (container.oomKills?.count ?? 0)) return false;
  container.oomKills = { count, lastMs: timeMs };
  return true;
}
