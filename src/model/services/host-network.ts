import { badRequest } from '../../base/bad-request.ts';
import type { Service } from '../project.ts';

export const hostNetwork = 'host';

/**
 * Swarm has no `network_mode`: a service joins the network named `host` instead. Docker Compose refuses that.
 * `nameOf`: the name of the network with this key. Errors: DAEMON_BAD_REQUEST if the service has other networks, too.
 */
export function withHostMode(
  service: Service,
  nameOf: (key: string) => string | undefined,
  subject: string = 'a service',
): Service {
  const { networks = {}, ...rest } = service;
  const names = Object.keys(networks).map(nameOf);
  if (!names.includes(hostNetwork)) return service;
  if (names.length > 1) throw badRequest(`${subject} on the network host can't be on other networks`);
  return { ...rest, network_mode: 'host' };
}
