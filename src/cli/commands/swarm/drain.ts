import { inspectNode, type NodeSummary } from '../../../api/nodes.ts';
import { listStandbyCopies } from '../../../api/standby.ts';
import { listTasks } from '../../../api/tasks.ts';
import { AppError, isAppError } from '../../../base/app-error.ts';
import { dataText } from '../../../model/data/data-record.ts';
import { realClock } from '../../../os/real-clock.ts';
import type { CliContext } from '../../context.ts';
import { plainLine } from '../../print/plain-text.ts';
import { forShell } from '../../application/hints.ts';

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
  for (const task of await client.call(listTasks, { node: nodeId }))
    if (task.isBound) reasons.set(task.containerName, 'its data is there');
  for (const [name, reason] of reasons) say(`${name} stays on ${hostname}: ${reason}`);
  const { data = [] } = node;
  if (data.length > 0)
    say(`draining does not move the data on ${hostname}: ${data.map(dataText).join(', ')}`);
  if (data.some((one) => one.kind !== 'path'))
    say(`to move its volumes: flotilla node update --move-data ${hostname}`);
  const copied = await standbyCopiesOn(client, hostname);
  if (copied.length > 0)
    say(
      `${hostname} has the standby copy of ${copied.join(', ')}, until the next copy is made on another node ` +
        '(see flotilla volume ls --all-nodes)',
    );
  if (isWaiting) requireMoved(node);
}

/** A leader before version 0.3.0 makes none. */
async function standbyCopiesOn(
  client: Awaited<ReturnType<CliContext['daemon']>>,
  hostname: string,
): Promise<string[]> {
  const all = await client
    .call(listStandbyCopies, {})
    .catch((error: unknown) => (isAppError(error, 'DAEMON_NODE_OUTDATED') ? [] : Promise.reject(error)));
  return all.flatMap((one) => (one.node === hostname ? one.volume : []));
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
