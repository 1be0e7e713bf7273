import type { ReactNode } from 'react';
import { Link } from 'wouter';
import type { NodeSummary } from '../../api/nodes.ts';
import { counted } from '../../base/units.ts';
import { isRehearsalName } from '../../model/backups/rehearsal-name.ts';
import { useApplications, useNodes, useProblems, useReplicas } from '../data/cluster.ts';
import { staleness } from '../data/live.ts';
import { useCan } from '../data/session.ts';
import { type Application, nodeStatus } from '../data/status.ts';
import { useStore } from '../data/store.ts';
import { Badge } from '../parts/marks.tsx';
import { NodeLoad } from '../parts/node-load.tsx';
import { Note } from '../parts/notes.tsx';
import { Loaded, Page, Section } from '../parts/page.tsx';
import { ProblemCards } from '../parts/problems.tsx';
import { ApplicationList, NewButton } from './applications.tsx';
import { RecentBackups, RecentDeployments } from './recent.tsx';

export function OverviewPage(): ReactNode {
  const nodes = useNodes().data ?? [];
  const isAdmin = useCan('admin');
  return (
    <Page title="Overview" actions={<NewButton />}>
      <Loaded result={useApplications()}>
        {(all) => {
          const applications = all.filter((one) => !isRehearsalName(one.name));
          return (
            <>
              <Attention applications={applications} nodes={nodes} />
              <Section title="Applications">
                <ApplicationList applications={applications} />
              </Section>
              <div className="columns">
                <Section title="Deployments">
                  <RecentDeployments applications={applications} />
                </Section>
                {isAdmin && (
                  <Section title="Backups">
                    <RecentBackups />
                  </Section>
                )}
              </div>
              <Section title="Nodes">
                <NodeList nodes={nodes} />
              </Section>
            </>
          );
        }}
      </Loaded>
    </Page>
  );
}

function Attention(props: {
  readonly applications: readonly Application[];
  readonly nodes: readonly NodeSummary[];
}): ReactNode {
  const isStale = useStore(staleness) !== null;
  const services = props.applications.flatMap((one) => one.services);
  const problems = useProblems();
  if (problems.length === 0)
    return (
      services.length > 0 &&
      !isStale && (
        <Note tone="good">
          <strong>Nothing needs attention.</strong> {counted(services.length, 'service')} on{' '}
          {counted(props.nodes.length, 'node')}.
        </Note>
      )
    );
  return (
    <Section title="Needs attention">
      <ProblemCards problems={problems} services={services} />
    </Section>
  );
}

function NodeList({ nodes }: { readonly nodes: readonly NodeSummary[] }): ReactNode {
  const running = (useReplicas().data ?? []).filter(
    (one) => one.state === 'running' && one.error === null,
  );
  const problems = useProblems();
  const byNode = Map.groupBy(running, (one) => one.nodeId);
  return (
    <ul className="card rows loads">
      {nodes.map((node) => (
        <li key={node.id}>
          <span className="grow">
            <Link href="/cluster">{node.hostname}</Link>
            <small>{counted(byNode.get(node.id)?.length ?? 0, 'container')}</small>
          </span>
          <div className="meters">
            <NodeLoad id={node.id} />
          </div>
          <Badge status={nodeStatus(node, problems)} />
        </li>
      ))}
    </ul>
  );
}
