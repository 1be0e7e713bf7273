import { HardDrive } from 'lucide-react';
import type { ReactNode } from 'react';
import { Link } from 'wouter';
import {
  type ClusterVolume,
  keptPathAsVolume,
  listClusterVolumes,
  listKeptPaths,
  removeKeptPath,
} from '../../../api/app-backups.ts';
import { listStandbyCopies } from '../../../api/standby.ts';
import { removeVolume } from '../../../api/volumes.ts';
import { isAppError } from '../../../base/app-error.ts';
import { formerPlaceOf, isOldCopy } from '../../../model/data/data-hold.ts';
import { isPathVolume } from '../../../model/data/path-volume.ts';
import type { StandbyStatus } from '../../../model/standby/standby.ts';
import { startChange } from '../../data/changes.ts';
import { client } from '../../data/client.ts';
import { useApplications, useNodes } from '../../data/cluster.ts';
import { useQuery, useRead } from '../../data/query.ts';
import { useCan, useIsLimited } from '../../data/session.ts';
import { RemoveButton } from '../../parts/dialog.tsx';
import { Ago, ApplicationLink, Badge } from '../../parts/marks.tsx';
import { Empty, Loaded, Page } from '../../parts/page.tsx';
import { Table } from '../../parts/table.tsx';
import { volumePath } from '../../paths.ts';
import { BackupButtons, MoveButton, PromoteButton, PutBackButton } from './volume-data.tsx';
import { sizeText } from '../../data/format.ts';

export function VolumesPage(): ReactNode {
  // Each call measures all volumes.
  const isAdmin = useCan('admin');
  const result = useRead(`volumes ${isAdmin}`, (signal) => readVolumes(isAdmin, signal), {
    kinds: ['volume', 'service'],
    everyMs: 60_000,
  });
  return (
    <Page
      title="Volumes"
      about="Data that outlives containers. A service stays on the node that has its volume."
    >
      <Loaded result={result}>
        {(volumes) =>
          volumes.length === 0 ? (
            <Empty icon={HardDrive} title="No volumes">
              Those under <code>volumes:</code> in a compose file appear here.
            </Empty>
          ) : (
            <Volumes volumes={volumes} />
          )
        }
      </Loaded>
    </Page>
  );
}

/** Only admins see the former files of paths, and a leader of version 0.4.0 has no list of them. */
async function readVolumes(isAdmin: boolean, signal: AbortSignal): Promise<ClusterVolume[]> {
  const volumes = await client.call(listClusterVolumes, {}, signal);
  const paths = isAdmin
    ? await client
        .call(listKeptPaths, {}, signal)
        .catch((error: unknown) =>
          isAppError(error, 'DAEMON_NODE_OUTDATED') ? [] : Promise.reject(error),
        )
    : [];
  return [...volumes, ...paths.map(keptPathAsVolume)];
}

function Volumes({ volumes }: { readonly volumes: readonly ClusterVolume[] }): ReactNode {
  const canChange = useCan('change');
  const nodes = useNodes().data ?? [];
  const standbys = useQuery(listStandbyCopies, {}, { kinds: ['record'], everyMs: 10_000 }).data ?? [];
  const standbyOf = ({ name, node }: ClusterVolume): StandbyStatus | undefined =>
    standbys.find(({ volume, from }) => volume === name && from === node);
  const isDown = (node: string | null): boolean =>
    nodes.some((one) => one.hostname === node && one.status === 'down');
  return (
    <Table
      label="Volumes"
      rows={volumes}
      keyOf={(one) => `${one.name} ${one.node}`}
      columns={[
        {
          title: 'Name',
          cell: (one) => {
            const name = isAnonymous(one) ? one.name.slice(0, 12) : one.name;
            return canChange && one.sizeBytes !== null && !isPathVolume(one.name) ? (
              <Link href={volumePath(one)}>{name}</Link>
            ) : (
              name
            );
          },
        },
        {
          title: 'Node',
          kind: 'wide',
          cell: ({ node }) =>
            node && (
              <>
                {node} {isDown(node) && <Badge status={{ tone: 'bad', label: 'Down' }} />}
              </>
            ),
        },
        {
          title: 'Application',
          kind: 'wide',
          cell: (one) => <ApplicationLink name={one.projectName} />,
        },
        { title: 'Size', cell: ({ sizeBytes }) => (sizeBytes === null ? null : sizeText(sizeBytes)) },
        {
          title: 'Use',
          kind: 'wide',
          cell: (one) => usageText(one),
        },
        {
          title: 'Last backup',
          kind: 'wide',
          cell: ({ lastBackupMs, formerBackupMs }) => (
            <>
              <Ago timeMs={lastBackupMs ?? formerBackupMs ?? 0} />
              {formerBackupMs !== undefined && ' (of its former files)'}
            </>
          ),
        },
        standbys.length > 0 && {
          title: 'Standby copy',
          kind: 'wide',
          cell: (one) => standbyCell(standbyOf(one)),
        },
        canChange && {
          title: 'Actions',
          kind: 'actions',
          // Calls only name the volume, so with a namesake on another node, they could hit the wrong one.
          cell: (one) =>
            volumes.every((other) => other === one || other.name !== one.name) && (
              <VolumeActions volume={one} hasStandby={standbyOf(one)?.timeMs != null} />
            ),
        },
      ]}
    />
  );
}

function usageText(volume: ClusterVolume): string {
  if (isOldCopy(volume)) return `Kept from ${formerPlaceOf(volume)}`;
  if (volume.isKept === true) return 'Kept';
  return volume.isInUse ? 'In use' : 'Unused';
}

function standbyCell(standby: StandbyStatus | undefined): ReactNode {
  if (standby === undefined) return null;
  const { node, timeMs, isTooOld, failure } = standby;
  return (
    <span title={failure ?? undefined}>
      {timeMs === null ? (
        'None yet'
      ) : (
        <>
          {node}, <Ago timeMs={timeMs} />
        </>
      )}{' '}
      {isTooOld && <Badge status={{ tone: 'bad', label: 'Too old' }} />}
    </span>
  );
}

function VolumeActions({
  volume,
  hasStandby,
}: {
  readonly volume: ClusterVolume;
  readonly hasStandby: boolean;
}): ReactNode {
  const { name, node, isInUse, projectName } = volume;
  const isAdmin = useCan('admin');
  const isLimited = useIsLimited();
  const isPath = isPathVolume(name);
  const isNamed = !isAnonymous(volume) && !isPath;
  const remove = (): Promise<unknown> =>
    isPath ? client.call(removeKeptPath, { body: { name } }) : client.call(removeVolume, { name });
  const hasServices = useApplications().data?.some((one) => one.name === projectName) === true;
  return (
    <>
      {hasStandby && !isLimited && <PromoteButton name={name} />}
      {isAdmin && isOldCopy(volume) && <PutBackButton name={name} place={formerPlaceOf(volume)} />}
      {isNamed && !isLimited && <MoveButton name={name} from={node} />}
      {isNamed && isAdmin && <BackupButtons name={name} />}
      {!(isInUse && hasServices) && (
        <RemoveButton what={`volume ${name}`} onConfirm={() => startChange(`Remove ${name}`, remove())}>
          <p>
            This deletes all files in <strong>{name}</strong> on {node}. It can't be undone. It is
            refused while a service uses the volume.
          </p>
        </RemoveButton>
      )}
    </>
  );
}

export function isAnonymous({ name }: ClusterVolume): boolean {
  return /^[0-9a-f]{64}$/.test(name);
}
