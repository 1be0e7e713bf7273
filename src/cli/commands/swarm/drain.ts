import { inspectNode, type NodeSummary, listNodes } from '../../../api/nodes.ts';
import { listStandbyCopies } from '../../../api/standby.ts';
import { listTasks } from '../../../api/tasks.ts';
import { AppError, isAppError } from '../../../base/app-error.ts';
import { dataText } from '../../../model/data/data-record.ts';
import { realClock } from '../../../os/real-clock.ts';
import type { CliContext } from '../../context.ts';
import { plainLine } from '../../print/plain-text.ts';
import { forShell } from '../../application/hints.ts';
import { clusterGap, nodeGap, type VersionGap } from '../../../model/node-version.ts';
import type { StandbyStatus } from '../../../model/standby/standby.ts';

const pollMs = 250;

/**
 * Says what is left on a drained node. The user has to know that before turning it off.
 * Errors, only with `isWaiting`: CLUSTER_NOT_MOVED, DAEMON_NODE_OUTDATED.
 */
export async function reportDrain(
  context: CliContext,
  nodeId: string,
  isWaiting: boolean,
): Promise<void> {
  const client = await context.daemon();
  const say = (line: string): void => void context.err.write(forShell(context, `${plainLine(line)}\n`));
  let node = await client.call(inspectNode, { node: nodeId });
  const { hostname } = node;
  const moving = (): string =>
    (node.remaining ?? [])
      .flatMap((one) => (one.state === 'moving' ? one.containerName : []))
      .join(', ');
  if (moving() !== '')
    say(
      isWaiting
        ? `waiting for ${moving()}`
        : `still moving: ${moving()}; to wait for that: flotilla node update --wait ${hostname}`,
    );
  if (isWaiting)
    while (moving() !== '') {
      await realClock.sleep(pollMs);
      node = await client.call(inspectNode, { node: nodeId });
    }
  const reasons = new Map(
    node.remaining
      ?.filter((one) => one.state !== 'moving')
      .map((one) => [one.containerName, one.reason]),
  );
  const bound = (await client.call(listTasks, { node: nodeId })).filter((one) => one.isBound);
  for (const task of bound) reasons.set(task.containerName, 'its data is there');
  for (const [name, reason] of reasons) say(`${name} stays on ${hostname}: ${reason}`);
  const { data = [] } = node;
  if (data.length > 0)
    say(`draining does not move the data on ${hostname}: ${data.map(dataText).join(', ')}`);
  if (data.some((one) => one.kind !== 'path'))
    say(`to move its volumes: flotilla node update --move-data ${hostname}`);
  const copies = await standbyCopies(client);
  const own = copies.filter((one) => one.from === hostname && one.node !== null);
  if (own.length > 0) {
    const gap =
      nodeGap(node, 'lastCopies') ?? clusterGap(await client.call(listNodes, {}), 'lastCopies');
    for (const line of new Set(own.map((one) => shutdownText(one, gap)))) say(line);
  } else if (bound.length > 0) say(`while ${hostname} is off, the services with this data wait for it`);
  const copied = copies.flatMap((one) => (one.node === hostname ? one.volume : []));
  if (copied.length > 0)
    say(
      `${hostname} has the standby copy of ${copied.join(', ')}, until the next copy is made on another node ` +
        '(see flotilla volume ls --all-nodes)',
    );
  if (isWaiting) requireMoved(node);
}

/** Says what a shutdown of their node does to volumes with a standby copy. */
function shutdownText({ volumes, from, node, failover }: StandbyStatus, gap: VersionGap | null): string {
  const names = volumes.join(', ');
  const copy =
    gap === null
      ? `when ${from} shuts down, it sends a last copy of ${names} to ${node}`
      : `when ${from} shuts down, the copy of ${names} on ${node} may lack the last writes (${gap.message})`;
  if (failover === 'manual')
    return `${copy}; the services wait for ${from}, unless you promote the copy`;
  const takeover = `${copy}; that copy takes over once ${from} has been off for its \`failover_after\``;
  return gap === null
    ? `${takeover}. If the last copy fails, the older one waits for at least five minutes`
    : takeover;
}

/** A leader before version 0.3.0 makes none. */
function standbyCopies(
  client: Awaited<ReturnType<CliContext['daemon']>>,
): Promise<readonly StandbyStatus[]> {
  return client
    .call(listStandbyCopies, {})
    .catch((error: unknown) => (isAppError(error, 'DAEMON_NODE_OUTDATED') ? [] : Promise.reject(error)));
}

function requireMoved({ hostname, availability, remaining }: NodeSummary): void {
  const hint = `flotilla node ps ${hostname}`;
  if (availability !== 'drain')
    throw new AppError({ code: 'CLUSTER_NOT_MOVED', message: `${hostname} is no longer drained`, hint });
  if (remaining === undefined)
    throw new AppError({
      code: 'DAEMON_NODE_OUTDATED',
      message: `${hostname} is being drained, but the leader's version can't say how far that is`,
      hint,
    });
  const stuck = remaining.filter((one) => one.state === 'stuck').map((one) => one.containerName);
  if (stuck.length > 0)
    throw new AppError({
      code: 'CLUSTER_NOT_MOVED',
      message: `${stuck.join(', ')} could not leave ${hostname}`,
      hint: 'flotilla status',
    });
}
