import { isEveryAddress } from '../../base/ports.ts';
import type { Project } from '../../model/project.ts';
import type { Contradiction } from './consistency.ts';

/**
 * Finds host ports that several services publish. These are warnings, since the file is
 * valid as long as only one of them runs. Port ranges and automatic ports never conflict.
 */
export function findSamePorts(services: Project['services']): Contradiction[] {
  const found: Contradiction[] = [];
  const owners = new Map<string, { readonly name: string; readonly ip: string }[]>();
  for (const [name, service] of Object.entries(services)) {
    service.ports?.forEach((port, index) => {
      if (port.published === undefined || !/^\d+$/.test(port.published) || port.published === '0')
        return;
      const key = `${Number(port.published)}/${port.protocol ?? 'tcp'}`;
      const ip = port.host_ip ?? '';
      const earlier = owners.get(key) ?? [];
      const other = earlier.find(
        (one) => one.name !== name && (isEveryAddress(one.ip) || isEveryAddress(ip) || one.ip === ip),
      );
      const path = ['services', name, 'ports', String(index)];
      const hint = 'publish another host port, or omit it to get a free one';
      if (other !== undefined)
        found.push({
          path,
          code: 'SPEC_SAME_PORT',
          message: `services \`${other.name}\` and \`${name}\` both publish host port ${key}`,
          hint,
        });
      earlier.push({ name, ip });
      owners.set(key, earlier);
    });
  }
  return found;
}
