import { listServices } from '../../api/services.ts';
import { listTasks, type TaskSummary } from '../../api/tasks.ts';
import { isAppError } from '../../base/app-error.ts';
import { runCompose } from '../compose/program.ts';
import type { CliContext } from '../context.ts';
import { eachName } from '../each-name.ts';
import { readFilters } from '../filters.ts';
import { declareIgnored } from '../refuse-flags.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { inspectEach } from '../inspect-each.ts';
import { prettyService } from '../print/service-pretty.ts';
import { inspectedService } from '../print/service-text.ts';
import { defineGroup } from '../define-group.ts';
import { printServices, serviceFlags } from '../service-list.ts';
import { describeService, findService, findTask } from '../service-names.ts';
import { printTasks, taskFilterNames, taskFlags } from '../task-list.ts';
import { serviceFilters } from '../../docker/swarm/services.ts';

/** `flotilla service …`, with the flags, columns and texts of `docker service`. */
export const serviceCommand: Definition = defineGroup({
  name: 'service',
  about: 'Manage the services of applications',
  commands: {
    create: async () => (await import('../service/change-service.ts')).createCommand,
    inspect: async () => inspectCommand,
    logs: async () => logsCommand,
    ls: async () => lsCommand,
    ps: async () => psCommand,
    rebalance: async () => (await import('../service/rebalance.ts')).rebalanceCommand,
    rm: async () => rmCommand,
    rollback: async () => (await import('../service/change-service.ts')).rollbackCommand,
    scale: async () => (await import('../service/change-service.ts')).scaleCommand,
    update: async () => (await import('../service/change-service.ts')).updateCommand,
  },
  aliases: { list: 'ls', remove: 'rm' },
});

const lsCommand = defineCommand('service ls', runLs, (command) =>
  serviceFlags(command.description('List services')),
);

async function runLs({ options }: Parsed, context: CliContext): Promise<void> {
  const filters = readFilters(options['filter'], serviceFilters);
  const client = await context.daemon();
  printServices(context, await client.call(listServices, {}), options, filters);
}

const psCommand = defineCommand('service ps', runPs, (command) =>
  taskFlags(command.description('List the tasks of one or more services').argument('<service...>')),
);

async function runPs({ args: names, options }: Parsed, context: CliContext): Promise<void> {
  const filters = readFilters(options['filter'], taskFilterNames);
  const client = await context.daemon();
  const tasks: TaskSummary[] = [];
  let isAnyFound = false;
  try {
    await eachName(context, names, async (name) => {
      const { projectName: project, serviceName: service } = await findService(client, name);
      tasks.push(...(await client.call(listTasks, { project, service, former: true })));
      isAnyFound = true;
    });
  } finally {
    if (isAnyFound) printTasks(context, tasks, options, filters);
  }
}

const inspectCommand = defineCommand('service inspect', runInspect, (command) =>
  command
    .description('Display detailed information on one or more services')
    .argument('<service...>')
    .option('-f, --format <format>', "json or 'TEMPLATE', a Go template")
    .option('--pretty', 'Print the information in a human friendly format'),
);

function runInspect(parsed: Parsed, context: CliContext): Promise<void> {
  return inspectEach(parsed, context, {
    read: describeService,
    pretty: prettyService,
    inspected: inspectedService,
  });
}

const byName = "lines begin with the container's name, not with IDs";

const logsCommand = defineCommand('service logs', runLogs, (command) =>
  declareIgnored(command, {
    details: 'log lines have no further attributes',
    'no-resolve': byName,
    'no-task-ids': byName,
    'no-trunc': byName,
  })
    .description('Fetch the logs of a service or task')
    .argument('<service|task>')
    .option('-f, --follow', 'Follow log output')
    .option('--previous', 'Show the output of containers that were replaced')
    .option('--raw', 'Do not neatly format logs')
    .option('--since <string>', 'Show logs since a timestamp, or a time ago ("42m")')
    .option('-n, --tail <string>', 'Number of lines to show from the end of the logs', 'all')
    .option('-t, --timestamps', 'Show timestamps'),
);

async function runLogs({ args: names, options }: Parsed, context: CliContext): Promise<void> {
  const client = await context.daemon();
  const name = names[0] ?? '';
  const found = await findService(client, name).catch(async (error: unknown) => {
    const task = isAppError(error, 'CLI_NO_SUCH_OBJECT')
      ? await findTask(client, name, { former: false })
      : null;
    if (task === null) throw error;
    return task;
  });
  const flags = [
    ...(options['follow'] === true ? ['--follow'] : []),
    ...(options['previous'] === true ? ['--previous'] : []),
    ...(options['raw'] === true ? ['--no-log-prefix'] : []),
    ...(options['timestamps'] === true ? ['--timestamps'] : []),
    ...(options['since'] === undefined ? [] : ['--since', String(options['since'])]),
    ...['--tail', String(options['tail'])],
    ...('slot' in found ? ['--index', String(found.slot)] : []),
  ];
  await runCompose(['-p', found.projectName, 'logs', ...flags, found.serviceName], context, {});
}

const rmCommand = defineCommand('service rm', runRm, (command) =>
  command.description('Remove one or more services').argument('<service...>'),
);

async function runRm({ args: names }: Parsed, context: CliContext): Promise<void> {
  const client = await context.daemon();
  await eachName(context, names, async (name) => {
    const { projectName, serviceName, isAlone } = await findService(client, name);
    // `service create` also made a network, which nothing else uses.
    const chosen = isAlone === true ? [] : [serviceName];
    await runCompose(['-p', projectName, 'down', ...chosen], context, {});
    context.out.write(`${name}\n`);
  });
}
