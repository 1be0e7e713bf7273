import { ListChecks } from 'lucide-react';
import type { ReactNode } from 'react';
import { Link } from 'wouter';
import { removeContainer } from '../../api/containers.ts';
import { type ListedJob, runJob } from '../../api/schedules.ts';
import { isOpen, type Run, runText } from '../../model/schedules/schedules.ts';
import { startChange } from '../data/changes.ts';
import { client } from '../data/client.ts';
import { useApplications, useJobs } from '../data/cluster.ts';
import { useCan } from '../data/session.ts';
import type { Service, Tone } from '../data/status.ts';
import { DialogButton } from '../parts/dialog.tsx';
import { Ago, ApplicationLink, Badge, replicasText } from '../parts/marks.tsx';
import { Empty, Loaded, Page } from '../parts/page.tsx';
import { Table } from '../parts/table.tsx';
import { containerPath, servicePath } from '../paths.ts';
import { dateText } from '../data/format.ts';

export function JobsPage(): ReactNode {
  const listed = useJobs();
  const services = (useApplications().data ?? [])
    .flatMap((one) => one.services)
    .filter(({ mode, tasks }) => mode.endsWith('job') || tasks.some((one) => one.isDone === true));
  return (
    <Page title="Jobs" about="Containers that run to completion: on a schedule, on demand or once.">
      <Loaded result={listed}>
        {(jobs) => (
          <>
            {jobs.length > 0 && <Jobs jobs={jobs} />}
            {services.length > 0 && <Services services={services} />}
            {jobs.length + services.length === 0 && (
              <Empty icon={ListChecks} title="No jobs">
                The <code>jobs</code> of a compose file appear here, and so do services that run to
                completion.
              </Empty>
            )}
          </>
        )}
      </Loaded>
    </Page>
  );
}

export function Jobs({ jobs }: { readonly jobs: readonly ListedJob[] }): ReactNode {
  const canChange = useCan('change');
  return (
    <Table
      label="Jobs"
      rows={jobs}
      keyOf={(one) => `${one.projectName}/${one.name}`}
      columns={[
        { title: 'Name', cell: (one) => one.name },
        {
          title: 'Application',
          kind: 'wide',
          cell: (one) => <ApplicationLink name={one.projectName} />,
        },
        { title: 'Schedule', kind: 'wide', cell: (one) => one.schedule ?? 'On demand' },
        {
          title: 'Next run',
          kind: 'wide',
          cell: ({ nextMs, state }) =>
            nextMs !== null ? dateText(nextMs) : state !== 'active' && state,
        },
        { title: 'Last run', cell: ({ runs: [last] }) => last && <LastRun run={last} /> },
        canChange && {
          title: 'Actions',
          kind: 'actions',
          cell: (one) => <JobAction job={one} />,
        },
      ]}
    />
  );
}

function JobAction({ job }: { readonly job: ListedJob }): ReactNode {
  const { projectName: project, name, isManual, state, runs } = job;
  const container = runs.find(isOpen)?.container;
  if (container !== undefined)
    return (
      <DialogButton
        key={container}
        label="Cancel"
        name={`Cancel the run of ${name}`}
        title={`Cancel the run of ${name}?`}
        verb="Cancel the run"
        isDestructive
        onConfirm={() =>
          startChange(
            `Cancel the run of ${name}`,
            client.call(removeContainer, { name: container, force: true }),
          )
        }
      >
        <p>This kills its container, and deletes its log.</p>
      </DialogButton>
    );
  if (!isManual || state === 'not deployed') return null;
  return (
    <button
      type="button"
      aria-label={`Run ${name}`}
      disabled={runs.some(isOpen)}
      onClick={() => startChange(`Start ${name}`, client.call(runJob, { project, job: name }))}
    >
      Run
    </button>
  );
}

const tones: Readonly<Record<Run['state'], Tone>> = {
  waiting: 'busy',
  running: 'busy',
  succeeded: 'good',
  failed: 'bad',
  skipped: 'warn',
  missed: 'warn',
};

export function LastRun({ run }: { readonly run: Run }): ReactNode {
  return (
    <span title={runText(run)}>
      <Badge status={{ tone: tones[run.state], label: run.state }} /> <Ago timeMs={run.timeMs} />{' '}
      {run.container !== undefined && run.startedMs !== undefined && (
        <Link href={containerPath(run.container)}>Logs</Link>
      )}
    </span>
  );
}

/** The kept runs of these jobs, newest first. */
export function JobRuns({ jobs }: { readonly jobs: readonly ListedJob[] }): ReactNode {
  const rows = jobs.flatMap(({ name, runs }) => runs.map((run) => ({ name, run })));
  if (rows.length === 0) return null;
  return (
    <Table
      label="Runs of jobs"
      rows={rows.sort((a, b) => b.run.timeMs - a.run.timeMs)}
      keyOf={({ name, run }) => `${name} ${run.id}`}
      columns={[
        { title: 'Run of', cell: (one) => one.name },
        { title: 'Result', cell: ({ run }) => <LastRun run={run} /> },
        {
          title: 'Details',
          kind: 'wide',
          cell: ({ run }) => (runText(run) === run.state ? null : runText(run)),
        },
      ]}
    />
  );
}

function Services({ services }: { readonly services: readonly Service[] }): ReactNode {
  return (
    <Table
      label="Services that run to completion"
      rows={services}
      keyOf={(one) => one.id}
      columns={[
        { title: 'Service', cell: (one) => <Link href={servicePath(one)}>{one.serviceName}</Link> },
        { title: 'Application', cell: (one) => <ApplicationLink name={one.projectName} /> },
        { title: 'Status', cell: (one) => <Badge status={one.status} /> },
        { title: 'Containers', kind: 'wide', cell: replicasText },
        {
          title: 'Last run',
          kind: 'wide',
          cell: ({ tasks }) => <Ago timeMs={Math.max(0, ...tasks.map((one) => one.sinceMs))} />,
        },
      ]}
    />
  );
}
