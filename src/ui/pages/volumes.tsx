import { HardDrive } from 'lucide-react';
import type { ReactNode } from 'react';
import { inspectNode, listNodes, type NodeSummary } from '../../api/nodes.ts';
import { type ListedVolume, listVolumes, removeVolume } from '../../api/volumes.ts';
import { startChange } from '../data/changes.ts';
import { client } from '../data/client.ts';
import { useRead } from '../data/query.ts';
import { useCan, useIsLimited } from '../data/session.ts';
import { RemoveButton } from '../parts/dialog.tsx';
import { Ago, Badge } from '../parts/marks.tsx';
import { Empty, Loaded, Page } from '../parts/page.tsx';
import { Table } from '../parts/table.tsx';
import { BackupButtons, MoveButton } from './volume-data.tsx';

/** `local`: what else is known of a volume on the node that serves this page. */
type Volume = {
  readonly name: string;
  readonly node: NodeSummary | undefined;
  readonly local?: ListedVolume;
};

async function readVolumes(signal: AbortSignal): Promise<Volume[]> {
  const [own, listed] = await Promise.all([
    client.call(listVolumes, {}, signal),
    client.call(listNodes, {}, signal),
  ]);
  const others = await Promise.all(
    listed.filter((one) => !one.isSelf).map(({ id }) => client.call(inspectNode, { node: id }, signal)),
  );
  const self = listed.find((one) => one.isSelf);
  return [
    ...own.map((local) => ({ name: local.name, node: self, local })),
    ...others.flatMap((node) =>
      (node.data ?? []).filter((one) => one.kind === 'volume').map(({ name }) => ({ name, node })),
    ),
  ].sort((a, b) => a.name.localeCompare(b.name));
}

export function VolumesPage(): ReactNode {
  const canChange = useCan('change');
  return (
    <Page
      title="Volumes"
      about="Data that outlives containers. A service stays on the node that has its volume."
    >
      <Loaded
        result={useRead('volumes', readVolumes, {
          kinds: ['volume', 'service', 'node'],
          everyMs: 10_000,
        })}
      >
        {(volumes) =>
          volumes.length === 0 ? (
            <Empty icon={HardDrive} title="No volumes">
              Those under <code>volumes:</code> in a compose file appear here.
            </Empty>
          ) : (
            <Table
              label="Volumes"
              rows={volumes}
              keyOf={(one) => `${one.name} ${one.node?.id}`}
              columns={[
                { title: 'Name', cell: (one) => one.name },
                {
                  title: 'Node',
                  cell: ({ node }) => (
                    <>
                      {node?.hostname}{' '}
                      {node?.status === 'down' && <Badge status={{ tone: 'bad', label: 'Down' }} />}
                    </>
                  ),
                },
                volumes.some((one) => one.local) && {
                  title: 'Use',
                  kind: 'wide',
                  cell: ({ local }) => local && (local.isInUse ? 'In use' : 'Unused'),
                },
                volumes.some((one) => one.local) && {
                  title: 'Created',
                  kind: 'wide',
                  cell: ({ local }) => local && <Ago timeMs={local.createdMs} />,
                },
                canChange && {
                  title: 'Actions',
                  kind: 'actions',

                  // Calls only name the volume, so with a namesake on another node, they could hit the wrong one.
                  cell: (one) =>
                    volumes.every((other) => other === one || other.name !== one.name) && (
                      <VolumeActions volume={one} />
                    ),
                },
              ]}
            />
          )
        }
      </Loaded>
    </Page>
  );
}

function VolumeActions({ volume: { name, node, local } }: { readonly volume: Volume }): ReactNode {
  const isAdmin = useCan('admin');
  const isLimited = useIsLimited();
  return (
    <>
      {!isLimited && <MoveButton name={name} from={node?.id} />}
      {isAdmin && <BackupButtons name={name} />}
      {local?.isInUse !== true && (
        <RemoveButton
          what={`volume ${name}`}
          onConfirm={() => startChange(`Remove ${name}`, client.call(removeVolume, { name }))}
        >
          <p>
            This deletes all files in <strong>{name}</strong> on {node?.hostname}. It can't be undone. It
            is refused while a service uses the volume.
          </p>
        </RemoveButton>
      )}
    </>
  );
}
