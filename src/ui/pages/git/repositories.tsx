import { GitBranch, Plus } from 'lucide-react';
import type { ReactNode } from 'react';
import { Link } from 'wouter';
import { useCan } from '../../data/session.ts';
import { Ago } from '../../parts/marks.tsx';
import { Empty, Loaded, Page } from '../../parts/page.tsx';
import { Table } from '../../parts/table.tsx';
import { applicationPath } from '../../paths.ts';
import { RunBadge, useGitSources } from './controls.tsx';

export function RepositoriesPage(): ReactNode {
  const add = useCan('change') && (
    <Link className="button primary" href="/new?from=repository">
      <Plus /> New repository
    </Link>
  );
  return (
    <Page title="Repositories" about="Applications that are deployed after each push." actions={add}>
      <Loaded result={useGitSources()}>
        {(all) =>
          all.length === 0 ? (
            <Empty icon={GitBranch} title="No repositories">
              Flotilla can build and deploy any Git repository that has a compose file.
            </Empty>
          ) : (
            <Table
              label="Repositories"
              rows={all}
              keyOf={(one) => one.project}
              columns={[
                {
                  title: 'Application',
                  cell: ({ project }) => (
                    <Link href={`${applicationPath(project)}/repository`}>{project}</Link>
                  ),
                },
                {
                  title: 'Repository',
                  kind: 'wide',
                  cell: (one) => one.problem ?? `${one.url} ${one.tags ?? one.branch}`,
                },
                {
                  title: 'Last run',
                  cell: ({ lastRun, pausedMs }) => (
                    <>
                      <RunBadge run={lastRun} />{' '}
                      {pausedMs !== undefined && <span className="tag">Pushes paused</span>}
                    </>
                  ),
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
              ]}
            />
          )
        }
      </Loaded>
    </Page>
  );
}
