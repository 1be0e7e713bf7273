import type { ReactNode } from 'react';
import { getStatus } from '../../../api/status.ts';
import { mountKindTexts } from '../../../model/data/mount-table.ts';
import { useQuery } from '../../data/query.ts';
import { Table } from '../../parts/table.tsx';

/** The paths and volumes of an application, with their kinds and nodes. */
export function Mounts({ project }: { readonly project: string }): ReactNode {
  const mounts = useQuery(getStatus, { project }, { kinds: ['service'], everyMs: 15_000 }).data?.mounts;
  if (mounts === undefined) return null;
  return (
    <Table
      label="Mounts"
      rows={mounts}
      keyOf={(one) => `${one.name} ${one.kind}`}
      columns={[
        { title: 'Mount', cell: (one) => <code className="breaks">{one.name}</code> },
        { title: 'Kind', cell: (one) => mountKindTexts[one.kind] },
        { title: 'Nodes', kind: 'wide', cell: (one) => one.nodes.join(', ') },
        { title: 'Used by', kind: 'wide', cell: (one) => one.services.join(', ') },
      ]}
    />
  );
}
