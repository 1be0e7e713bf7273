import { mountKindTexts, type MountRow } from '../../model/data/mount-table.ts';
import { plainLine } from './plain-text.ts';
import { formatTable } from './table.ts';

/** The lines of the table; none if there are no mounts. */
export function mountLines(mounts: readonly MountRow[] = []): string[] {
  if (mounts.length === 0) return [];
  const rows = mounts.map(({ name, kind, nodes, services }) =>
    [name, mountKindTexts[kind], nodes.join(', ') || '-', services.join(', ')].map(plainLine),
  );
  return formatTable(['MOUNT', 'KIND', 'NODES', 'SERVICES'], rows)
    .trimEnd()
    .split('\n')
    .map((line) => line.trimEnd());
}
