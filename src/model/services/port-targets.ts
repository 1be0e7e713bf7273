import type { Port } from '../project.ts';

/** Leaves each published port only its last target, because connections would go to any of them. */
export function withLastTargets(ports: readonly Port[]): Port[] {
  const keyOf = ({ published, protocol = 'tcp', host_ip }: Port): string =>
    [published, protocol, host_ip].join();
  const last = new Map(ports.map((one) => [keyOf(one), one.target]));
  return ports.filter(
    (one) => !/^[1-9]\d*$/.test(one.published ?? '') || last.get(keyOf(one)) === one.target,
  );
}
