import { Archive } from 'lucide-react';
import type { ReactNode } from 'react';
import * as api from '../../../api/schedules.ts';
import { keepText, rehearsalText } from '../../../model/schedules/backup-settings.ts';
import { isOpen, runText } from '../../../model/schedules/schedules.ts';
import { startChange } from '../../data/changes.ts';
import { client } from '../../data/client.ts';
import { type Result, useQuery } from '../../data/query.ts';
import { RemoveButton } from '../../parts/dialog.tsx';
import { Empty, Loaded, Page } from '../../parts/page.tsx';
import { Table } from '../../parts/table.tsx';
import { LastRun } from '../jobs.tsx';
import { EditSchedule, NewSchedule } from './schedule-form.tsx';
import { NewStorage, Storages } from './storages.tsx';
import { dateText } from '../../data/format.ts';

type Schedule = api.ListedBackupSchedule;

export function useSchedules(): Result<readonly Schedule[]> {
  return useQuery(api.listBackupSchedules, {}, { kinds: ['record'] });
}

export function BackupsPage(): ReactNode {
  return (
    <Page
      title="Backups"
      about="To restore an application, open its tab Backups. To restore a volume, open the page Volumes."
      actions={
        <>
          <NewStorage />
          <NewSchedule />
        </>
      }
    >
      <Loaded result={useSchedules()}>
        {(all) =>
          all.length === 0 ? (
            <Empty icon={Archive} title="No backups are scheduled">
              Press “New schedule” to back up an application, a volume or the state of the cluster every
              night.
            </Empty>
          ) : (
            <Schedules schedules={all} />
          )
        }
      </Loaded>
      <Storages />
    </Page>
  );
}

export function Schedules({ schedules }: { readonly schedules: readonly Schedule[] }): ReactNode {
  return (
    <Table
      label="Backup schedules"
      rows={schedules}
      keyOf={(one) => one.name}
      columns={[
        {
          title: 'Name',
          cell: (one) => (
            <>
              {one.name} <small>{one.source}</small>
            </>
          ),
        },
        {
          title: 'To',
          kind: 'wide',
          cell: (one) => (
            <>
              <span title={one.target}>{one.storage ?? one.target}</span>{' '}
              <small>keeps {keepText(one.keep, one.plan)}</small>
            </>
          ),
        },
        {
          title: 'Schedule',
          kind: 'wide',
          cell: ({ schedule, nextMs }) => (
            <>
              {schedule} {nextMs !== null && <small>next: {dateText(nextMs)}</small>}
            </>
          ),
        },
        { title: 'Rehearses', kind: 'wide', cell: (one) => rehearsalText(one.plan) },
        {
          title: 'Last run',
          cell: ({ runs: [last] }) =>
            last && (
              <>
                <LastRun run={last} /> {last.state === 'failed' && <small>{runText(last)}</small>}
              </>
            ),
        },
        { title: 'Actions', kind: 'actions', cell: (one) => <ScheduleActions schedule={one} /> },
      ]}
    />
  );
}

function ScheduleActions({
  schedule: { name, plan, storage, pausedMs, runs },
}: {
  readonly schedule: Schedule;
}): ReactNode {
  const verb = pausedMs === undefined ? 'Run' : 'Resume';
  const call = (): Promise<unknown> =>
    verb === 'Run'
      ? client.call(api.runBackupSchedule, { name })
      : client.call(api.resumeBackupSchedule, { name });
  return (
    <>
      <button
        aria-label={`${verb} ${name}`}
        disabled={runs.some(isOpen)}
        onClick={() => startChange(`${verb === 'Run' ? 'Start' : verb} ${name}`, call())}
      >
        {verb}
      </button>
      {plan && <EditSchedule name={name} plan={plan} storage={storage} />}
      <RemoveButton
        what={`schedule ${name}`}
        onConfirm={() => startChange(`Remove ${name}`, client.call(api.removeBackupSchedule, { name }))}
      >
        <p>The schedule makes no more backups. Those that it has made are kept.</p>
      </RemoveButton>
    </>
  );
}
