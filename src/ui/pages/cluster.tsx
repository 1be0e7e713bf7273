import type { ReactNode } from 'react';
import { Link } from 'wouter';
import { inspectNode, type NodeSummary, removeNode, updateNode } from '../../api/nodes.ts';
import { swarmStatus } from '../../api/swarm.ts';
import { counted } from '../../base/units.ts';
import { startChange } from '../data/changes.ts';
import { client } from '../data/client.ts';
import { useJobs, useNodes, useProblems, useReplicas } from '../data/cluster.ts';
import { useQuery } from '../data/query.ts';
import { useCan } from '../data/session.ts';
import { nodeStatus, type Replica } from '../data/status.ts';
import { Timeline } from '../inspect/views.ts';
import { DialogButton } from '../parts/dialog.tsx';
import { Choice } from '../parts/fields.tsx';
import { Ago, Badge } from '../parts/marks.tsx';
import { Note } from '../parts/notes.tsx';
import { Loaded, Page, Section } from '../parts/page.tsx';
import { containerPath } from '../paths.ts';
import { AddNodeButton, StartClusterButton } from './add-node.tsx';
import { FreeSpaceButton } from './free-space.tsx';
import { sizeText } from '../data/format.ts';
import { NodeLoad } from '../parts/node-load.tsx';

const chipsMax = 30;

export function ClusterPage(): ReactNode {
  const { state, etcdUrl } = useQuery(swarmStatus, {}, { kinds: ['cluster'] }).data ?? {};
  const ofJobs = new Set(useJobs().data?.flatMap(({ runs }) => runs.map((one) => one.container)));
  // The page Jobs has the runs that have ended.
  const tasks = (useReplicas().data ?? []).filter(
    (one) => one.state !== 'exited' || !ofJobs.has(one.containerName),
  );
  const byNode = Map.groupBy(tasks, (one) => one.nodeId);
  const isAdmin = useCan('admin');
  const canManage = isAdmin && state === 'active';
  return (
    <Page
      title="Cluster"
      actions={
        <>
          <FreeSpaceButton />
          {isAdmin && state === 'inactive' && <StartClusterButton />}
          {canManage && <AddNodeButton />}
        </>
      }
    >
      <Loaded result={useNodes()}>
        {(nodes) => (
          <>
            {state === 'inactive' && (
              <Note tone="info">
                This machine runs alone. Before others can join, an admin has to start a cluster.
              </Note>
            )}
            {state === 'active' && <Figures nodes={nodes} isOnEtcd={etcdUrl !== undefined} />}
            <div className="nodes">
              {nodes.map((node) => (
                <NodeCard
                  key={node.id}
                  node={node}
                  tasks={byNode.get(node.id) ?? []}
                  canManage={canManage}
                />
              ))}
            </div>
          </>
        )}
      </Loaded>
      <Section title="History">
        <Timeline />
      </Section>
    </Page>
  );
}

function Figures({
  nodes,
  isOnEtcd,
}: {
  readonly nodes: readonly NodeSummary[];
  readonly isOnEtcd: boolean;
}): ReactNode {
  const managers = nodes.filter((one) => one.managerStatus !== null);
  const reachable = managers.filter((one) => one.managerStatus !== 'unreachable').length;
  const spare = reachable - (isOnEtcd ? 1 : Math.floor(managers.length / 2) + 1);
  const ready = nodes.filter((one) => one.status === 'ready');
  const sum = (key: 'cpuCount' | 'memoryBytes'): number =>
    ready.reduce((total, one) => total + one[key], 0);
  const leader = nodes.find((one) => one.managerStatus === 'leader')?.hostname;
  const margin = spare <= 0 ? 'No manager may fail' : `${spare} may fail`;
  const figures = [
    [
      'Leader',
      leader ?? 'None',
      leader === undefined ? 'Waiting for an election' : 'Makes all decisions',
    ],
    leader === undefined
      ? ['Quorum', 'Lost', 'Nothing can be changed']
      : ['Quorum', `${reachable} of ${counted(managers.length, 'manager')}`, margin],
    [
      'Nodes',
      `${ready.length} of ${nodes.length} ready`,
      counted(nodes.length - managers.length, 'worker'),
    ],
    ['Capacity', counted(sum('cpuCount'), 'CPU'), `${sizeText(sum('memoryBytes'))} of memory`],
  ];
  return (
    <dl className="figures">
      {figures.map(([title, value, detail]) => (
        <div key={title} className="card">
          <dt>{title}</dt>
          <dd>
            <strong>{value}</strong>
            <small>{detail}</small>
          </dd>
        </div>
      ))}
    </dl>
  );
}

type NodeProps = {
  readonly node: NodeSummary;
  readonly tasks: readonly Replica[];
  readonly canManage: boolean;
};

function NodeCard({ node, tasks, canManage }: NodeProps): ReactNode {
  const { hostname, cpuCount, memoryBytes, lastContactMs } = node;
  const active = tasks.filter((one) => one.desired === 'running' && one.isDone !== true);
  const reserved = (key: 'nanoCpus' | 'memoryBytes'): number =>
    active.reduce((sum, one) => sum + (one.reserved?.[key] ?? 0), 0);
  const [cpus, bytes] = [reserved('nanoCpus') / 1e9, reserved('memoryBytes')];
  const role =
    node.managerStatus === 'leader' ? 'Leader' : node.role === 'manager' ? 'Manager' : 'Worker';
  return (
    <article className="card node" aria-label={hostname}>
      <div className="card-head">
        <h2>{hostname}</h2>
        <Badge status={nodeStatus(node, useProblems())} />
        <div className="actions">{canManage && <NodeActions node={node} count={active.length} />}</div>
      </div>
      <p className="muted">
        {[role, node.address, node.architecture, node.daemonVersion].filter(Boolean).join(' · ')}
        {lastContactMs !== null && (
          <>
            {' '}
            · last contact <Ago timeMs={lastContactMs} />
          </>
        )}
      </p>
      <NodeLoad id={node.id} />
      {(cpus > 0 || bytes > 0) && (
        <small>
          Reserved: {Number(cpus.toFixed(2))} of {counted(cpuCount, 'CPU')}, and {sizeText(bytes)} of{' '}
          {sizeText(memoryBytes)}
        </small>
      )}
      <div className="chips">
        {tasks.length === 0 && <span className="muted">No containers</span>}
        {tasks.slice(0, chipsMax).map(({ id, containerName, status }) => (
          <Link key={id} href={containerPath(containerName)} title={status.label}>
            <i className={`dot ${status.tone}`} role="img" aria-label={status.label} />
            {containerName}
          </Link>
        ))}
        {tasks.length > chipsMax && (
          <Link href={`/containers?search=${encodeURIComponent(hostname)}`}>
            {tasks.length - chipsMax} more
          </Link>
        )}
      </div>
    </article>
  );
}

function NodeActions({
  node,
  count,
}: {
  readonly node: NodeSummary;
  readonly count: number;
}): ReactNode {
  const { id, hostname } = node;
  const set = (verb: string, availability: 'active' | 'drain') =>
    startChange(`${verb} ${hostname}`, client.call(updateNode, { node: id, body: { availability } }));
  const remove = async (force: boolean): Promise<void> => {
    if (node.role === 'manager') await client.call(updateNode, { node: id, body: { role: 'worker' } });
    await client.call(removeNode, { node: id, force });
  };
  if (node.status === 'down')
    return (
      <DialogButton
        label="Remove"
        title={`Remove ${hostname} from the cluster?`}
        verb="Remove"
        isDestructive
        onConfirm={(form) => startChange(`Remove ${hostname}`, remove(form.has('force')))}
      >
        <p>It has to join again if it returns.</p>
        <NodeData id={id} text="This data is only there:">
          <p>
            If a volume has a standby copy, promote that first. If it has backups, stop its application
            first, and restore it afterwards.
          </p>
          <Choice name="force" required>
            Give the data up: services that are not stopped start with empty volumes
          </Choice>
        </NodeData>
      </DialogButton>
    );
  if (node.availability !== 'active')
    return <button onClick={() => set('Activate', 'active')}>Activate</button>;
  return (
    <DialogButton
      label="Drain"
      title={`Drain ${hostname}?`}
      verb="Drain"
      onConfirm={() => set('Drain', 'drain')}
    >
      <p>
        It gets no new containers, and those that it has ({count}) move to other nodes. Nothing is
        deleted.
      </p>
      <NodeData id={id} text="Services with this data stay, because no other node has it:" />
    </DialogButton>
  );
}

function NodeData({
  id,
  text,
  children,
}: {
  readonly id: string;
  readonly text: string;
  readonly children?: ReactNode;
}): ReactNode {
  const data = useQuery(inspectNode, { node: id }, { kinds: ['node'] }).data?.data ?? [];
  if (data.length === 0) return null;
  return (
    <>
      <Note tone="warn">
        {text} <strong>{data.map((one) => one.name).join(', ')}</strong>
      </Note>
      {children}
    </>
  );
}
