import { inspectNode, listNodes, removeNode, updateNode } from '../../api/nodes.ts';
import { listTasks, type TaskSummary } from '../../api/tasks.ts';
import { moveNodeData } from '../../api/volume-data.ts';
import { formatFlag, textList, usage, wordOf } from '../compose/options.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { cleanPath } from '../../base/clean-path.ts';
import { realClock } from '../../os/real-clock.ts';
import type { ApiClient, CliContext } from '../context.ts';
import { eachName } from '../each-name.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { inspectEach } from '../inspect-each.ts';
import { inspectedNode, nodeColumns, nodeRow, prettyNode } from '../print/node-text.ts';
import { formatRows } from '../print/rows.ts';
import { defineGroup } from '../define-group.ts';
import { readPairs } from '../read-pairs.ts';
import { printTasks, taskFilterNames, taskFlags } from '../task-list.ts';
import { collectText, readFilters } from '../filters.ts';
import { matchesNode, nodeFilters } from '../../docker/swarm/nodes.ts';
import { reportDrain } from './swarm/drain.ts';

/** `flotilla node …`, with the flags, columns and messages of `docker node`. */
export const nodeCommand: Definition = defineGroup({
  name: 'node',
  about: 'Manage the nodes of the cluster',
  commands: {
    add: async () => (await import('./remote/over-ssh.ts')).addCommand,
    demote: async () => roleCommand('demote'),
    inspect: async () => inspectCommand,
    ls: async () => lsCommand,
    promote: async () => roleCommand('promote'),
    ps: async () => psCommand,
    rm: async () => rmCommand,
    update: async () => updateCommand,
  },
  aliases: { list: 'ls', remove: 'rm' },
});

const lsCommand = defineCommand('node ls', runLs, (command) =>
  command
    .description('List nodes in the swarm')
    .option('-f, --filter <filter>', `Filter output: ${nodeFilters.join(', ')}`, collectText)
    .option(...formatFlag)
    .option('-q, --quiet', 'Only display IDs'),
);

async function runLs({ options }: Parsed, context: CliContext): Promise<void> {
  const filters = readFilters(options['filter'], nodeFilters);
  const format = String(options['format']);
  const client = await context.daemon();
  const nodes = (await client.call(listNodes, {})).filter((one) => matchesNode(one, filters));
  nodes.sort((a, b) =>
    a.hostname < b.hostname ? -1 : a.hostname > b.hostname ? 1 : a.id < b.id ? -1 : 1,
  );
  if (options['quiet'] === true) return context.out.write(nodes.map((one) => `${one.id}\n`).join(''));
  const shown = ['ID', 'Hostname', 'Status', 'Availability', 'ManagerStatus', 'EngineVersion'];
  const rows = nodes.map((one) => {
    const row = nodeRow(one);
    // The node that responds is marked, as in Docker's table.
    return format === 'table' ? { ...row, ID: `${one.id}${one.isSelf ? ' *' : ''}` } : row;
  });
  context.out.write(formatRows(format, { columns: nodeColumns, shown, rows }));
}

const inspectCommand = defineCommand('node inspect', runInspect, (command) =>
  command
    .description('Display detailed information on one or more nodes')
    .argument('<self|node...>')
    .option('-f, --format <format>', "json or 'TEMPLATE', a Go template")
    .option('--pretty', 'Print the information in a human friendly format'),
);

function runInspect(parsed: Parsed, context: CliContext): Promise<void> {
  return inspectEach(parsed, context, {
    read: (client, node) => client.call(inspectNode, { node }),
    pretty: prettyNode,
    inspected: inspectedNode,
  });
}

const updateCommand = defineCommand('node update', runUpdate, (command) =>
  command
    .description('Update a node')
    .argument('<node>')
    .option('--availability <string>', 'Availability of the node ("active", "pause", "drain")')
    .option(
      '--forget-data <name>',
      'Let services start without a path, or the anonymous volumes of a service, on this node',
      collectText,
    )
    .option('--label-add <list>', 'Add or update a node label ("key=value")', collectText)
    .option('--label-rm <list>', 'Remove a node label if exists', collectText)
    .option(
      '--move-data',
      'With a drain: also move its volumes to other nodes, and fail if any data stays',
    )
    .option('--role <string>', 'Role of the node ("worker", "manager")')
    .option('--wait', 'With a drain: wait until its containers have moved, and fail if one is stuck'),
);

async function runUpdate({ args: names, options }: Parsed, context: CliContext): Promise<void> {
  const [node = ''] = names;
  const availability = wordOf('--availability', options['availability'], ['active', 'pause', 'drain']);
  const role = wordOf('--role', options['role'], ['worker', 'manager']);
  const forgottenData = textList(options['forgetData']).map(cleanPath);
  const client = await context.daemon();
  const isMoving = options['moveData'] === true;
  const isWaiting = options['wait'] === true;
  if (
    (isMoving || isWaiting) &&
    (availability ?? (await client.call(inspectNode, { node })).availability) !== 'drain'
  )
    throw usage(`${isMoving ? '--move-data' : '--wait'} needs --availability drain`);
  const updated = await client.call(updateNode, {
    node,
    body: {
      availability,
      role,
      addedLabels: readPairs('label', options['labelAdd']),
      removedLabels: textList(options['labelRm']),
      ...(forgottenData.length === 0 ? {} : { forgottenData }),
    },
  });
  if (isMoving)
    await (
      await import('./backups/volume-data.ts')
    ).followData(context, 'move', (_, signal) =>
      client.events(moveNodeData, { node: updated.id }, signal),
    );
  if (updated.availability === 'drain') await reportDrain(context, updated.id, isWaiting);
  context.out.write(`${node}\n`);
}

function roleCommand(verb: 'promote' | 'demote'): Definition {
  return defineCommand(`node ${verb}`, changeRole.bind(null, verb), (command) =>
    command
      .description(
        verb === 'promote'
          ? 'Promote one or more nodes to manager in the swarm'
          : 'Demote one or more nodes from manager in the swarm',
      )
      .argument('<node...>'),
  );
}

async function changeRole(
  verb: 'promote' | 'demote',
  { args: names }: Parsed,
  context: CliContext,
): Promise<void> {
  const role = verb === 'promote' ? 'manager' : 'worker';
  const client = await context.daemon();
  await eachName(context, names, async (node) => {
    const before = await client.call(inspectNode, { node });
    if (before.role === role) return void context.out.write(`Node ${node} is already a ${role}.\n`);
    await client.call(updateNode, { node, body: { role } });
    if (verb === 'demote') await leftManagers(client, node);
    context.out.write(
      verb === 'promote'
        ? `Node ${node} promoted to a manager in the swarm.\n`
        : `Manager ${node} demoted in the swarm.\n`,
    );
  });
}

/**
 * Waits until a demoted manager has no vote any more: if it were lost before, the others might have no majority.
 * Errors: DAEMON_TIMEOUT.
 */
async function leftManagers(client: ApiClient, node: string): Promise<void> {
  const untilMs = realClock.monotonicMs() + leavingMsMax;
  while (await isVoting(client, node)) {
    if (realClock.monotonicMs() > untilMs)
      throw new AppError({
        code: 'DAEMON_TIMEOUT',
        message: `${node} was demoted, but still has a vote as a manager`,
        hint: 'keep it running until `flotilla node ls` shows no manager status for it',
      });
    await realClock.sleep(leavingPollMs);
  }
}

const leavingMsMax = 20_000;
const leavingPollMs = 100;

async function isVoting(client: ApiClient, node: string): Promise<boolean> {
  try {
    return (await client.call(inspectNode, { node })).managerStatus !== null;
  } catch (error) {
    if (!isAppError(error)) throw error;
    // It is this node: its daemon restarts, and is a worker's then.
    return error.code !== 'DAEMON_NOT_MANAGER';
  }
}

const rmCommand = defineCommand('node rm', runRm, (command) =>
  command
    .description('Remove one or more nodes from the swarm')
    .argument('<node...>')
    .option('-f, --force', 'Force remove a node from the swarm, including data that only exists there'),
);

async function runRm({ args: names, options }: Parsed, context: CliContext): Promise<void> {
  const client = await context.daemon();
  await eachName(context, names, async (node) => {
    await client.call(removeNode, { node, force: options['force'] === true });
    context.out.write(`${node}\n`);
  });
}

const psCommand = defineCommand('node ps', runPs, (command) =>
  taskFlags(
    command
      .description('List tasks running on one or more nodes, defaults to current node')
      .argument('[self|node...]'),
  ),
);

async function runPs({ args: names, options }: Parsed, context: CliContext): Promise<void> {
  const filters = readFilters(options['filter'], taskFilterNames);
  const client = await context.daemon();
  const tasks: TaskSummary[] = [];
  try {
    await eachName(context, names.length === 0 ? ['self'] : names, async (node) => {
      tasks.push(...(await client.call(listTasks, { node, former: true })));
    });
  } finally {
    printTasks(context, tasks, options, filters);
  }
}
