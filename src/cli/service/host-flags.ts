import { isEqual } from '../../base/record.ts';
import type { Service } from '../../model/project.ts';
import { hostNetwork, withHostMode } from '../../model/services/host-network.ts';

/** To `--network-add` and `--network-rm`, the host's network is one of the service's networks. */
export function asJoined(spec: Service): Service {
  const { network_mode: mode, ...rest } = spec;
  return mode === 'host' ? { ...rest, networks: { [hostNetwork]: null } } : spec;
}

/** Undoes `asJoined` after the flags. A service that only leaves the host's network joins the default one. */
export function withJoinedHost(before: Service, next: Service): Service {
  const { networks, ...rest } = next;
  if (before.network_mode !== next.network_mode && isEqual(networks, {})) return rest;
  // A compose file may have the key `host` for another network.
  return withHostMode(next, (key) => (Object.hasOwn(before.networks ?? {}, key) ? undefined : key));
}
