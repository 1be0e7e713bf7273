import { Archive, ArchiveRestore } from 'lucide-react';
import type { ReactNode } from 'react';
import { backUpProject, listProjectBackups, restoreProject } from '../../../api/app-backups.ts';
import { type Started, startChange } from '../../data/changes.ts';
import { client } from '../../data/client.ts';
import { useRead } from '../../data/query.ts';
import { useCan } from '../../data/session.ts';
import { DialogButton, fieldOf } from '../../parts/dialog.tsx';
import { Ago } from '../../parts/marks.tsx';
import { Empty, Loaded } from '../../parts/page.tsx';
import { Table } from '../../parts/table.tsx';
import { NewSchedule } from './schedule-form.tsx';
import { Protection } from './protection.tsx';
import { Schedules, useSchedules } from './schedules.tsx';
import { SnapshotChoice } from './snapshot-choice.tsx';
import { nullWithoutSchedule, repositoryOf, StorageChoice } from './storage-choice.tsx';
import { sizeText } from '../../data/format.ts';

type Props = { readonly project: string };

export function ApplicationBackups({ project }: Props): ReactNode {
  const isAdmin = useCan('admin');
  const backUp = (form: FormData): Started => {
    const body = { ...repositoryOf(form), isToCreate: form.has('create') };
    return startChange(`Back up ${project}`, client.events(backUpProject, { project, body }), {
      isKept: true,
    });
  };
  const restore = (form: FormData): Started => {
    const body = { ...repositoryOf(form), snapshot: fieldOf(form, 'snapshot') };
    return startChange(`Restore ${project}`, client.events(restoreProject, { project, body }), {
      isKept: true,
    });
  };
  return (
    <>
      <div className="toolbar">
        <span className="muted grow">
          A backup has the data, the files, the variables and the built images.
        </span>
        <DialogButton
          label={
            <>
              <Archive /> Back up
            </>
          }
          title={`Back up ${project}`}
          verb="Back up"
          onConfirm={backUp}
        >
          {isAdmin ? <AdminStorage project={project} /> : <StorageChoice hasSchedule canCreate />}
        </DialogButton>
        <DialogButton
          label={
            <>
              <ArchiveRestore /> Restore
            </>
          }
          title={`Restore ${project}`}
          verb="Restore"
          isDestructive
          onConfirm={restore}
        >
          <p>
            This replaces the data and the services of <strong>{project}</strong>. The present data is
            kept in other volumes. Leave this tab open until the restore is done.
          </p>
          <SnapshotChoice list={(body) => client.call(listProjectBackups, { project, body })} />
        </DialogButton>
        {isAdmin && <NewSchedule project={project} />}
      </div>
      {isAdmin ? <WithSchedules project={project} /> : <Backups project={project} />}
      <Protection project={project} />
    </>
  );
}

/** Begins with the storage of the application's schedule. */
function AdminStorage({ project }: Props): ReactNode {
  const own = useSchedules().data?.find((one) => one.source === `application ${project}`);
  return <StorageChoice present={own?.storage} canCreate />;
}

function WithSchedules({ project }: Props): ReactNode {
  return (
    <Loaded result={useSchedules()}>
      {(all) => {
        // Up to 0.4.0, a leader doesn't name the application.
        const own = all.filter(
          (one) => one.projectName === project || one.source === `application ${project}`,
        );
        return (
          <>
            {own.length > 0 && <Schedules schedules={own} />}
            <Backups
              project={project}
              basis={own.map(({ name, runs }) => `${name} ${runs[0]?.endedMs}`).join()}
            />
          </>
        );
      }}
    </Loaded>
  );
}

/** Each list starts restic, so it is only read again when `basis` changes. */
function Backups({ project, basis = '' }: Props & { readonly basis?: string }): ReactNode {
  const read = (signal: AbortSignal) =>
    client.call(listProjectBackups, { project, body: {} }, signal).catch(nullWithoutSchedule);
  return (
    <Loaded result={useRead(`backups ${project} ${basis}`, read, {})}>
      {(backups) =>
        backups === null || backups.length === 0 ? (
          <Empty
            icon={Archive}
            title={backups === null ? 'No schedule for the whole application' : 'No backups yet'}
          >
            The backups in the repository of its schedule appear here. “Restore” lists those of any
            repository.
          </Empty>
        ) : (
          <Table
            label="Backups"
            rows={backups}
            keyOf={(one) => one.id}
            columns={[
              { title: 'Snapshot', cell: (one) => <span className="mono">{one.id}</span> },
              { title: 'Made', cell: (one) => <Ago timeMs={one.timeMs} /> },
              {
                title: 'Size',
                cell: (one) => sizeText(one.sizeBytes) + (one.isPartial ? ' (partial)' : ''),
              },
              { title: 'Revision', kind: 'wide', cell: (one) => one.revision },
              { title: 'Schedule', kind: 'wide', cell: (one) => one.schedule },
            ]}
          />
        )
      }
    </Loaded>
  );
}
