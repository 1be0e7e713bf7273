import { Download, FolderOpen } from 'lucide-react';
import type { ReactNode } from 'react';
import { Link } from 'wouter';
import { downloadFromVolume, listVolumeFiles, type VolumeEntry } from '../../../api/storage.ts';
import { startChange } from '../../data/changes.ts';
import { client } from '../../data/client.ts';
import { useQuery } from '../../data/query.ts';
import { downloadStream } from '../../parts/download.ts';
import { Ago } from '../../parts/marks.tsx';
import { Note } from '../../parts/notes.tsx';
import { Empty, Loaded, Page, useParameter } from '../../parts/page.tsx';
import { Table } from '../../parts/table.tsx';
import { volumePath } from '../../paths.ts';
import { sizeText } from '../../data/format.ts';

export function VolumeFilesPage({ name }: { readonly name: string }): ReactNode {
  const [node] = useParameter('node');
  const [path] = useParameter('path');
  const volume = { name, node: node === '' ? undefined : node };
  const parts = path.split('/').filter((one) => one !== '');
  const title = parts.at(-1) ?? name;
  const above = [name, ...parts]
    .slice(0, -1)
    .map((part, index) => [part, volumePath(volume, parts.slice(0, index).join('/'))] as const);
  const pathOf = (entry: VolumeEntry): string => [...parts, entry.name].join('/');
  const save = (file: string, from: string): void => {
    const chunks = client.bytes(downloadFromVolume, { ...volume, path: from });
    startChange(`Download ${file}`, downloadStream(file, chunks));
  };
  const nameOf = (one: VolumeEntry): ReactNode =>
    one.kind === 'dir' ? (
      <Link href={volumePath(volume, pathOf(one))}>{one.name}/</Link>
    ) : (
      <>
        {one.name} {one.target !== undefined && <span className="muted">→ {one.target}</span>}
      </>
    );
  const buttonOf = (one: VolumeEntry): ReactNode =>
    (one.kind === 'file' || one.kind === 'dir') && (
      <button
        className="quiet"
        aria-label={`Download ${one.name}`}
        title={`Download ${one.name}`}
        onClick={() => save(one.kind === 'dir' ? `${one.name}.tar` : one.name, pathOf(one))}
      >
        <Download />
      </button>
    );
  return (
    <Page
      title={title}
      parents={[['Volumes', '/volumes'], ...above]}
      about="Containers can change these files during a download. For a database, make a backup instead."
      actions={
        <button onClick={() => save(`${title}.tar`, path)}>
          <Download /> Download all
        </button>
      }
    >
      <Loaded result={useQuery(listVolumeFiles, { ...volume, path }, {})}>
        {({ entries, total }) =>
          total === 0 ? (
            <Empty icon={FolderOpen} title="This directory is empty" />
          ) : (
            <>
              {total > entries.length && (
                <Note tone="info">
                  These are the first {entries.length} of {total} entries. “Download all” has the others,
                  too.
                </Note>
              )}
              <Table
                label="Files"
                rows={entries.toSorted((a, b) => Number(b.kind === 'dir') - Number(a.kind === 'dir'))}
                keyOf={(one) => one.name}
                columns={[
                  { title: 'Name', cell: nameOf },
                  {
                    title: 'Size',
                    cell: (one) => (one.kind === 'file' ? sizeText(one.sizeBytes) : null),
                  },
                  { title: 'Changed', kind: 'wide', cell: (one) => <Ago timeMs={one.modifiedMs} /> },
                  { title: 'Actions', kind: 'actions', cell: buttonOf },
                ]}
              />
            </>
          )
        }
      </Loaded>
    </Page>
  );
}
