import { GitBranch } from 'lucide-react';
import type { ReactNode } from 'react';
import { type GitSource, listGitSources, readGitLog, syncGitSource } from '../../api/git.ts';
import type { GitRun } from '../../model/git.ts';
import { startChange } from '../data/changes.ts';
import { client } from '../data/client.ts';
import { useQuery, useRead } from '../data/query.ts';
import { useCan } from '../data/session.ts';
import type { Status } from '../data/status.ts';
import { DialogButton } from '../parts/dialog.tsx';
import { Ago, ApplicationLink, Badge } from '../parts/marks.tsx';
import { Empty, Loaded, Page } from '../parts/page.tsx';
import { Table } from '../parts/table.tsx';

const statuses: Readonly<Record<GitRun['state'], Status>> = {
  waiting: { tone: 'busy', label: 'Waiting' },
  running: { tone: 'busy', label: 'Running' },
  deployed: { tone: 'good', label: 'Deployed' },
  failed: { tone: 'bad', label: 'Failed' },
  superseded: { tone: 'idle', label: 'Superseded' },
  unchanged: { tone: 'idle', label: 'Unchanged' },
};

export function RepositoriesPage(): ReactNode {
  const canChange = useCan('change');
  return (
    <Page title="Repositories" about="Applications that are deployed after each push.">
      <Loaded result={useQuery(listGitSources, {}, { everyMs: 2000 })}>
        {(all) =>
          all.length === 0 ? (
            <Empty icon={GitBranch} title="No repositories">
              Add one with <code>flotilla git add NAME URL</code>.
            </Empty>
          ) : (
            <Table
              label="Repositories"
              rows={all}
              keyOf={(one) => one.project}
              columns={[
                { title: 'Application', cell: (one) => <ApplicationLink name={one.project} /> },
                {
                  title: 'Repository',
                  kind: 'wide',
                  cell: (one) => one.problem ?? `${one.url} ${one.branch}`,
                },
                {
                  title: 'Last run',
                  cell: ({ lastRun }) => lastRun && <Badge status={statuses[lastRun.state]} />,
                },
                {
                  title: 'Commit',
                  kind: 'wide',
                  cell: ({ lastRun }) =>
                    `${lastRun?.commit?.slice(0, 7) ?? ''} ${lastRun?.subject ?? ''}`,
                },
                {
                  title: 'Started',
                  kind: 'wide',
                  cell: ({ lastRun }) => lastRun && <Ago timeMs={lastRun.createdMs} />,
                },
                canChange && {
                  title: 'Actions',
                  kind: 'actions',
                  cell: (one) => <RunButton source={one} />,
                },
              ]}
            />
          )
        }
      </Loaded>
    </Page>
  );
}

function RunButton({ source: { project, lastRun } }: { readonly source: GitSource }): ReactNode {
  return (
    <DialogButton
      label="Output"
      title={`Last run of ${project}`}
      verb="Deploy again"
      onConfirm={() => startChange(`Queue a run of ${project}`, client.call(syncGitSource, { project }))}
    >
      {lastRun === null ? <p>There has been no run yet.</p> : <Output project={project} />}
    </DialogButton>
  );
}

function Output({ project }: { readonly project: string }): ReactNode {
  const read = async (signal: AbortSignal): Promise<string> => {
    const lines: string[] = [];
    for await (const event of client.events(readGitLog, { project }, signal))
      if (event.kind === 'line') lines.push(event.text);
    return lines.slice(-200).join('\n');
  };
  return (
    <Loaded result={useRead(`git-log ${project}`, read, { everyMs: 2000 })}>
      {(text) => (
        <pre className="card listing" tabIndex={0}>
          {text}
        </pre>
      )}
    </Loaded>
  );
}
