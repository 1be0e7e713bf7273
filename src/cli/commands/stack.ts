import { listServices } from '../../api/services.ts';
import { listProjects } from '../../api/projects.ts';
import { listTasks } from '../../api/tasks.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { orNull } from '../application/or-null.ts';
import { formatFlag, textList, wordOf } from '../compose/options.ts';
import { runCompose } from '../compose/program.ts';
import type { ApiClient, CliContext } from '../context.ts';
import { eachName } from '../each-name.ts';
import { collectText, readFilters } from '../filters.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { listText } from '../print/rows.ts';
import { declareIgnored } from '../refuse-flags.ts';
import { defineGroup } from '../define-group.ts';
import { printServices, serviceFlags } from '../service-list.ts';
import { printTasks, taskFilterNames, taskFlags } from '../task-list.ts';
import { serviceFilters } from '../../docker/swarm/services.ts';

/** `flotilla stack …`, with the flags and columns of `docker stack`. It has the same effects as `compose`. */
export const stackCommand: Definition = defineGroup({
  name: 'stack',
  about: 'Manage applications as `docker stack` does; `flotilla compose` manages the same ones',
  commands: {
    config: async () => configCommand,
    deploy: async () => deployCommand,
    ls: async () => lsCommand,
    ps: async () => psCommand,
    rm: async () => rmCommand,
    services: async () => servicesCommand,
  },
  aliases: { up: 'deploy', list: 'ls', down: 'rm', remove: 'rm' },
});

const fileFlag = [
  '-c, --compose-file <file>',
  'Path to a Compose file, or "-" to read from stdin',
  collectText,
] as const;

const deployCommand = defineCommand('stack deploy', runDeploy, (command) =>
  command
    .description('Deploy a new stack or update an existing stack')
    .argument('<stack>')
    .option(...fileFlag)
    .option(
      '-d, --detach',
      'Exit when the containers are started, without waiting until they are healthy and jobs have completed',
      true,
    )
    .option('--prune', 'Prune services that are no longer referenced')
    .option('-q, --quiet', 'Suppress progress output')
    .option(
      '--resolve-image <string>',
      'Query the registry to resolve image digests ("always", "changed", "never"; default: "always")',
    )
    .option('--with-registry-auth', 'Send registry authentication details to Swarm agents'),
);

async function runDeploy({ args: names, options }: Parsed, context: CliContext): Promise<void> {
  const resolveImage =
    wordOf('--resolve-image', options['resolveImage'], ['always', 'changed', 'never']) ?? 'always';
  if (names[0] === '')
    context.err.write("warning: the stack's name is empty, so it is named like a Compose project\n");
  const up = [
    ...(options['quiet'] === true ? ['--progress', 'quiet'] : []),
    ...['-p', names[0] ?? ''],
    ...filesOf(options['composeFile']),
    ...['up', '--detach'],
    ...(options['detach'] === false ? ['--wait'] : []),
    ...(options['prune'] === true ? ['--remove-orphans'] : []),
  ];
  await runCompose([...up, '--no-rerun'], context, { resolveImage }).catch((error: unknown) => {
    // The leader may be upgraded last.
    if (!isAppError(error, 'DAEMON_NODE_OUTDATED') || !/noRerun|resolveImage/.test(error.message))
      throw error;
    context.err.write(
      'warning: the leader runs an older version, which runs completed containers again, ' +
        'and may miss a tag that has moved\n',
    );
    const pull = options['resolveImage'] === 'always' ? ['--pull', 'always'] : [];
    return runCompose([...up, ...pull], context, {});
  });
}

function filesOf(given: unknown): readonly string[] {
  return textList(given).flatMap((file) => ['-f', file]);
}

const configCommand = defineCommand('stack config', runConfig, (command) =>
  command
    .description('Outputs the final config file, after doing merges and interpolations')
    .option(...fileFlag)
    .option('--skip-interpolation', 'Skip interpolation and output only merged config'),
);

async function runConfig({ options }: Parsed, context: CliContext): Promise<void> {
  const flags = options['skipInterpolation'] === true ? ['--no-interpolate'] : [];
  await runCompose([...filesOf(options['composeFile']), 'config', ...flags], context, {});
}

const lsCommand = defineCommand('stack ls', runLs, (command) =>
  command.description('List stacks').option(...formatFlag),
);

async function runLs({ options }: Parsed, context: CliContext): Promise<void> {
  const client = await context.daemon();
  const [projects, services] = await Promise.all([
    client.call(listProjects, {}),
    client.call(listServices, {}),
  ]);
  const rows = projects.flatMap(({ name }) => {
    const own = services.filter((one) => one.projectName === name);
    return own.some((one) => one.isAlone) ? [] : [{ Name: name, Services: String(own.length) }];
  });
  const columns = { Name: 'NAME', Services: 'SERVICES' };
  context.out.write(listText(options, { columns, rows }));
}

const psCommand = defineCommand('stack ps', runPs, (command) =>
  taskFlags(command.description('List the tasks in the stack').argument('<stack>')),
);

async function runPs({ args: names, options }: Parsed, context: CliContext): Promise<void> {
  const filters = readFilters(options['filter'], taskFilterNames);
  const client = await context.daemon();
  const project = await existing(client, names[0] ?? '');
  printTasks(context, await client.call(listTasks, { project, former: true }), options, filters);
}

const servicesCommand = defineCommand('stack services', runServices, (command) =>
  serviceFlags(command.description('List the services in the stack').argument('<stack>')),
);

async function runServices({ args: names, options }: Parsed, context: CliContext): Promise<void> {
  const filters = readFilters(options['filter'], serviceFilters);
  const client = await context.daemon();
  const project = await existing(client, names[0] ?? '');
  printServices(context, await client.call(listServices, { project }), options, filters);
}

const rmCommand = defineCommand('stack rm', runRm, (command) =>
  declareIgnored(command, { '-d, --detach': 'the command always waits until the stack is gone' })
    .description('Remove one or more stacks')
    .argument('<stack...>'),
);

async function runRm({ args: names }: Parsed, context: CliContext): Promise<void> {
  await eachName(context, names, async (name) => {
    // To Compose, an empty name means the project of the directory.
    if (name === '') await existing(await context.daemon(), name);
    const services = await (await context.daemon()).call(listServices, { project: name }).catch(orNull);
    if (services?.some((one) => one.isAlone) === true)
      await context.err.write(
        `warning: ${name} is a service, not a stack, so it stays; to remove it: flotilla service rm ${name}\n`,
      );
    else await runCompose(['-p', name, 'down'], context, {});
  });
}

async function existing(client: ApiClient, name: string): Promise<string> {
  const projects = await client.call(listProjects, {});
  if (projects.some((one) => one.name === name)) return name;
  throw new AppError({
    code: 'CLI_NO_SUCH_OBJECT',
    message: `nothing found in stack: ${name}`,
    hint: 'flotilla stack ls',
  });
}
