import type { Port } from '../project.ts';

/** Leaves each published port only its last target, because connections would go to any of them. */
export function withLastTargets(ports: readonly Port[]): Port[] {
  const keyOf = ({ published, protocol = 'tcp', host_ip }: Port): string =>
    [published, protocol, host_ip].join();
  const isReplaced = (port: Port, index: number): boolean =>
    /^[1-9]\d*$/.test(port.published ?? '') &&
    ports.slice(index + 1).some((one) => keyOf(one) === keyOf(port) && one.target !== port.target);
  return ports.filter((one, index) => !isReplaced(one, index));
}
