import { Layers, Network } from 'lucide-react';
import type { ReactNode } from 'react';
import { listImages, removeImage } from '../../api/images.ts';
import { listNetworks, removeNetwork } from '../../api/networks.ts';
import { listImageChecks } from '../../api/scans.ts';
import { projectLabel } from '../../model/services/compose-labels.ts';
import type { ImageInfo } from '../../model/container.ts';
import { startChange } from '../data/changes.ts';
import { client } from '../data/client.ts';
import { useQuery } from '../data/query.ts';
import { useCan, useIsLimited } from '../data/session.ts';
import { RemoveButton } from '../parts/dialog.tsx';
import { Ago, ApplicationLink, ImageName } from '../parts/marks.tsx';
import { Empty, Loaded, Page } from '../parts/page.tsx';
import { Table } from '../parts/table.tsx';
import { FreeSpaceButton, useClusterImages } from './free-space.tsx';
import { ScanButton, ScanMark, SignatureMark } from './image-checks.tsx';
import { sizeText } from '../data/format.ts';

const uses = [
  ['used', 'In use'],
  ['kept', 'Still needed'],
  ['unused', 'Unused'],
] as const;

export function ImagesPage(): ReactNode {
  const canChange = useCan('change');
  const checks = useQuery(listImageChecks, {}, { kinds: ['service'], everyMs: 30_000 }).data;
  const checksOf = (id: string) => checks?.find((one) => one.id === id);
  const isLimited = useIsLimited();
  const nodes = useClusterImages().data ?? [];
  const copies = nodes.flatMap(({ hostname, images }) =>
    (images ?? []).map((one) => ({ ...one, hostname })),
  );
  const copiesOf = Map.groupBy(copies, (one) => one.id);
  const rowsOf = (local: readonly ImageInfo[]) => {
    // The last one of each name and ID wins, and only those of this node can be scanned or removed.
    const rows = [...copies, ...local].flatMap((image) =>
      (image.tags.length > 0 ? image.tags : [image.id]).map(
        (name) => [`${name} ${image.id}`, { name, image }] as const,
      ),
    );
    return [...new Map(rows).values()].sort((a, b) => a.name.localeCompare(b.name));
  };
  const actionsOf = (name: string, image: ImageInfo): ReactNode => (
    <>
      <ScanButton name={name} />
      {(!isLimited || projectLabel in image.config.labels) &&
        !copiesOf.get(image.id)?.every((one) => one.use === 'used') && (
          <RemoveButton
            what={`image ${name}`}
            onConfirm={() => startChange(`Remove ${name}`, client.call(removeImage, { name }))}
          >
            <p>
              {image.tags.length > 1
                ? 'This only removes the name: the image has others. '
                : `This deletes up to ${sizeText(image.sizeBytes)} of layers from the node that serves this page. `}
              {image.repoDigests.length === 0 && 'No registry is known to have this image.'}
            </p>
          </RemoveButton>
        )}
    </>
  );
  const textOfUse = (id: string): string | undefined =>
    uses.find(([use]) => copiesOf.get(id)?.some((one) => one.use === use))?.[1];
  return (
    <Page
      title="Images"
      about={
        `On ${useCan('admin') ? 'all nodes' : 'the node that serves this page'}. ` +
        `Every node pulls what its containers need.`
      }
      actions={<FreeSpaceButton />}
    >
      <Loaded result={useQuery(listImages, {}, { kinds: ['service'], everyMs: 4_000 })}>
        {(images) =>
          images.length + copies.length === 0 ? (
            <Empty icon={Layers} title="No images">
              They are pulled or built when an application needs them.
            </Empty>
          ) : (
            <Table
              label="Images"
              rows={rowsOf(images)}
              keyOf={({ name, image }) => `${name} ${image.id}`}
              columns={[
                {
                  title: 'Name',
                  cell: ({ name, image }) => (
                    <>
                      <ImageName name={name} /> <SignatureMark name={name} checks={checksOf(image.id)} />
                    </>
                  ),
                },
                {
                  title: 'ID',
                  kind: 'wide',
                  cell: ({ image }) => <span className="mono">{image.id.slice(7, 19)}</span>,
                },
                { title: 'Size', cell: ({ image }) => sizeText(image.sizeBytes) },
                nodes.length > 0 && {
                  title: 'Use',
                  kind: 'wide',
                  cell: ({ image }) => textOfUse(image.id),
                },
                nodes.length > 1 && {
                  title: 'Nodes',
                  kind: 'wide',
                  cell: ({ image }) =>
                    copiesOf
                      .get(image.id)
                      ?.map((one) => one.hostname)
                      .join(', '),
                },
                {
                  title: 'Vulnerabilities',
                  kind: 'wide',
                  cell: ({ image }) => <ScanMark scan={checksOf(image.id)?.scan} />,
                },
                { title: 'Built', kind: 'wide', cell: ({ image }) => <Ago timeMs={image.createdMs} /> },
                canChange && {
                  title: 'Actions',
                  kind: 'actions',
                  cell: ({ name, image }) => 'config' in image && actionsOf(name, image),
                },
              ]}
            />
          )
        }
      </Loaded>
    </Page>
  );
}

export function NetworksPage(): ReactNode {
  const canChange = useCan('change');
  return (
    <Page title="Networks" about="Containers reach each other by name on the networks that they share.">
      <Loaded result={useQuery(listNetworks, {}, { kinds: ['network', 'service'] })}>
        {(networks) =>
          networks.length === 0 ? (
            <Empty icon={Network} title="No networks">
              Each application gets its own when it is deployed.
            </Empty>
          ) : (
            <Table
              label="Networks"
              rows={networks}
              keyOf={(one) => one.id}
              columns={[
                { title: 'Name', cell: (one) => one.name },
                {
                  title: 'Application',
                  kind: 'wide',
                  cell: (one) => <ApplicationLink name={one.projectName} />,
                },
                {
                  title: 'Subnet',
                  cell: ({ subnet }) => subnet && <span className="mono">{subnet}</span>,
                },
                {
                  title: 'Reach',
                  kind: 'wide',
                  cell: (one) =>
                    `${one.spansNodes ? 'All nodes' : 'One node'}${one.isInternal ? ', internal' : ''}`,
                },
                canChange && {
                  title: 'Actions',
                  kind: 'actions',
                  cell: ({ name, isInUse, subnet }) =>
                    isInUse || subnet === null ? (
                      <span className="muted">{isInUse && 'In use'}</span>
                    ) : (
                      <RemoveButton
                        what={`network ${name}`}
                        onConfirm={() =>
                          startChange(`Remove ${name}`, client.call(removeNetwork, { name }))
                        }
                      >
                        <p>Nothing uses it, and it holds no data. The subnet {subnet} becomes free.</p>
                      </RemoveButton>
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
