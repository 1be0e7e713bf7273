import { Layers, Network } from 'lucide-react';
import type { ReactNode } from 'react';
import { listImages, removeImage } from '../../api/images.ts';
import { listNetworks, removeNetwork } from '../../api/networks.ts';
import { listImageChecks } from '../../api/scans.ts';
import { listedSize } from '../../base/units.ts';
import { projectLabel } from '../../model/compose-labels.ts';
import type { ImageInfo } from '../../model/container.ts';
import { startChange } from '../data/changes.ts';
import { client } from '../data/client.ts';
import { useQuery } from '../data/query.ts';
import { useCan, useIsLimited } from '../data/session.ts';
import { RemoveButton } from '../parts/dialog.tsx';
import { Ago, ApplicationLink, ImageName } from '../parts/marks.tsx';
import { Empty, Loaded, Page } from '../parts/page.tsx';
import { Table } from '../parts/table.tsx';
import { ScanButton, ScanMark, SignatureMark } from './image-checks.tsx';

export function ImagesPage(): ReactNode {
  const canChange = useCan('change');
  const checks = useQuery(listImageChecks, {}, { kinds: ['service'], everyMs: 30_000 }).data;
  const checksOf = (image: ImageInfo) => checks?.find((one) => one.id === image.id);
  const isLimited = useIsLimited();
  const rowsOf = (image: ImageInfo) =>
    (image.tags.length > 0 ? image.tags : [image.id]).map((name) => ({ name, image }));
  return (
    <Page
      title="Images"
      about="On the node that serves this page. Every node pulls what its containers need."
    >
      <Loaded result={useQuery(listImages, {}, { kinds: ['service'], everyMs: 4_000 })}>
        {(images) =>
          images.length === 0 ? (
            <Empty icon={Layers} title="No images">
              They are pulled or built when an application needs them.
            </Empty>
          ) : (
            <Table
              label="Images"
              rows={images.flatMap(rowsOf).sort((a, b) => a.name.localeCompare(b.name))}
              keyOf={(one) => one.name}
              columns={[
                {
                  title: 'Name',
                  cell: ({ name, image }) => (
                    <>
                      <ImageName name={name} /> <SignatureMark name={name} checks={checksOf(image)} />
                    </>
                  ),
                },
                {
                  title: 'ID',
                  kind: 'wide',
                  cell: ({ image }) => <span className="mono">{image.id.slice(7, 19)}</span>,
                },
                { title: 'Size', cell: ({ image }) => listedSize(image.sizeBytes) },
                {
                  title: 'Vulnerabilities',
                  kind: 'wide',
                  cell: ({ image }) => <ScanMark scan={checksOf(image)?.scan} />,
                },
                { title: 'Built', kind: 'wide', cell: ({ image }) => <Ago timeMs={image.createdMs} /> },
                canChange && {
                  title: 'Actions',
                  kind: 'actions',
                  cell: ({ name, image }) => (
                    <>
                      <ScanButton name={name} />
                      {(!isLimited || projectLabel in image.config.labels) && (
                        <RemoveButton
                          what={`image ${name}`}
                          onConfirm={() =>
                            startChange(`Remove ${name}`, client.call(removeImage, { name }))
                          }
                        >
                          <p>
                            {image.tags.length > 1
                              ? 'This only removes the name: the image has others.'
                              : `This deletes up to ${listedSize(image.sizeBytes)} of layers from this node. `}
                            {image.repoDigests.length === 0 &&
                              'No registry is known to have this image.'}
                          </p>
                        </RemoveButton>
                      )}
                    </>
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
