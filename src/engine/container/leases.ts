import { renewLease } from '../../os/standby/watchdog.ts';
import { pathExistsSync, removeTreeSync } from '../../os/sync-files.ts';
import type { Containers } from '../engine.ts';
import type { EngineContext } from './engine-context.ts';
import { isRunning, type ManagedContainer } from './managed-container.ts';

/** See `Containers.renewLeases`. Leases of a former daemon last until the first call. */
export function leasesOf(
  { layout, cgroups, log }: EngineContext,
  entries: ReadonlyMap<string, ManagedContainer>,
): Containers['renewLeases'] {
  let leased: readonly string[] = [...entries.keys()].filter((id) => pathExistsSync(layout.lease(id)));
  return (byId) => {
    for (const id of leased) if (!byId.has(id)) removeTreeSync(layout.lease(id));
    leased = [...byId.keys()];
    for (const [id, lease] of byId) {
      const container = entries.get(id);
      if (container === undefined || !isRunning(container)) continue;
      try {
        renewLease(layout.lease(id), { layout: cgroups, path: layout.cgroup(id) }, lease);
      } catch (error) {
        log.warn('engine.lease-not-renewed', { container: id, error: String(error) });
      }
    }
  };
}
