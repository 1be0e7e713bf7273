import type { ReactNode } from 'react';
import { useClusterStatus } from '../data/cluster.ts';
import { sizeText } from '../data/format.ts';

/** What all programs of the machine use. */
export function NodeLoad({ id }: { readonly id: string }): ReactNode {
  const usage = useClusterStatus().data?.nodes.find((one) => one.id === id)?.usage;
  if (usage == null)
    return usage === null && <small>This node does not report its use of resources.</small>;
  const meterOf = (title: string, all: number, free: number) =>
    [title, 1 - free / (all || 1), `${sizeText(all - free)} of ${sizeText(all)}`] as const;
  const meters = [
    ['CPU', usage.cpuShare, `${Math.round(usage.cpuShare * 100)}%`] as const,
    meterOf('Memory', usage.memoryBytes, usage.memoryFreeBytes),
    meterOf('Disk', usage.diskBytes, usage.diskFreeBytes),
  ];
  return meters.map(([title, share, text]) => (
    <label key={title} className="meter">
      {title} <span>{text}</span>
      <progress value={share} max={1} />
    </label>
  ));
}
