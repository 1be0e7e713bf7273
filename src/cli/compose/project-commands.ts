import { type Command, Option } from 'commander';
import { declareAttestations, noContainers } from '../build/other-flags.ts';
import type { CliContext } from '../context.ts';
import { collectText as collect } from '../filters.ts';
import { declareIgnored, declareRefused, declareUnlisted } from '../refuse-flags.ts';
import { declareScanFlags } from '../scan-flags.ts';
import { addContainerCommands } from './container-commands.ts';
import type { ComposeFlags } from './flags.ts';
import { formatFlag } from './options.ts';

export function addUp(program: Command, flags: () => ComposeFlags, context: CliContext): void {
  declareRefused(program.command('up [services...]'), {
    menu: 'there are no keyboard shortcuts: use --watch, or --menu=false',
  })
    .description('Create and start containers')
    .option('-d, --detach', 'Detached mode: Run containers in the background')
    .option(
      '--plan',
      'Show what would change and why, without changing anything. Exits with 2 if there are changes',
    )
    .option('--wait', 'Wait for services to be running|healthy. Implies detached mode.')
    .option('--atomic', 'If one service fails, return all to the previous revision. Implies --wait')
    .option(
      '--trial <duration>',
      'Also return if the new version fails within this time. Implies --atomic',
    )
    .option(
      '--wait-timeout <seconds>',
      'Maximum duration in seconds to wait for the project to be running|healthy',
    )
    .option('--scale <service=n>', 'Scale SERVICE to NUM instances', collect)
    .option(
      '--force-recreate',
      "Recreate containers even if their configuration and image haven't changed",
    )
    .option('--no-recreate', "If containers already exist, don't recreate them")
    .option('--always-recreate-deps', 'Recreate dependent containers')
    .option('--no-deps', "Don't start linked services")
    .option('--no-rerun', "Don't run completed containers again unless their service has changed")
    .option('--no-start', "Don't start the services after creating them; running ones keep running")
    .option('--remove-orphans', 'Remove containers for services not defined in the Compose file')
    .option(
      '-V, --renew-anon-volumes',
      'Recreate anonymous volumes instead of retrieving data from the previous containers',
    )
    .option('-t, --timeout <seconds>', 'Use this timeout in seconds for container shutdown')
    .option('--pull <policy>', 'Pull image before running ("always"|"missing"|"never")')
    .option('--quiet-pull', 'Pull without printing progress information')
    .option('--timestamps', 'Show timestamps')
    .option('--no-log-prefix', "Don't print prefix in logs")
    .option('--no-color', 'Produce monochrome output')
    .option('--attach <service>', 'Restrict attaching to the specified services', collect)
    .addOption(noAttach())
    .option('--attach-dependencies', 'Automatically attach to log output of dependent services')
    .option('--abort-on-container-exit', 'Stops all containers if any container was stopped')
    .option('--abort-on-container-failure', 'Stops all containers if any container exited with failure')
    .option('--exit-code-from <service>', 'Return the exit code of the selected service container')
    .option('--no-build', "Don't build an image, even if it's policy")
    .option('-y, --yes', 'Assume "yes" as answer to all prompts')
    .option('--build', 'Build images before starting containers')
    .option('--quiet-build', 'Suppress the build output')
    .option('-w, --watch', 'Watch source code and rebuild/refresh containers when files are updated.')
    .action(async (services: string[], options: Record<string, unknown>) =>
      (await import('./up.ts')).up(context, flags(), services, options),
    );
}

function addRun(program: Command, flags: () => ComposeFlags, context: CliContext): void {
  program
    .command('run <service> [command...]')
    .description('Run a one-off command on a service')
    .passThroughOptions()
    .option('--build', 'Build image before starting container')
    .option('--cap-add <capability>', 'Add Linux capabilities', collect)
    .option('--cap-drop <capability>', 'Drop Linux capabilities', collect)
    .option('-d, --detach', 'Run container in background and print container ID')
    .option('--entrypoint <command>', 'Override the entrypoint of the image')
    .option('-e, --env <key=value>', 'Set environment variables', collect)
    .option('--env-from-file <file>', 'Set environment variables from file', collect)
    .option('-i, --interactive', 'Keep STDIN open even if not attached', true)
    .option('-l, --label <name=value>', 'Add or override a label', collect)
    .addOption(new Option('--labels <name=value>', 'The same as --label').argParser(collect).hideHelp())
    .option('--name <name>', 'Assign a name to the container')
    .option('--no-deps', "Don't start linked services")
    .option('-T, --no-tty', 'Disable pseudo-TTY allocation')
    .addOption(new Option('--no-TTY', 'The same as --no-tty').hideHelp())
    .addOption(new Option('-t, --tty', 'Allocate a pseudo-TTY').hideHelp())
    .option('-p, --publish <ports>', "Publish a container's port(s) to the host", collect)
    .option('--pull <policy>', 'Pull image before running ("always"|"missing"|"never")')
    .option('-q, --quiet', "Don't print anything to STDOUT")
    .option('--quiet-build', 'Suppress progress output from the build process')
    .option('--quiet-pull', 'Pull without printing progress information')
    .option('--remove-orphans', 'Remove containers for services not defined in the Compose file')
    .option('--rm', 'Automatically remove the container when it exits')
    .option('-P, --service-ports', "Run command with all service's ports enabled and mapped to the host")
    .option(
      '--use-aliases',
      "Use the service's network aliases in the networks that the container connects to",
    )
    .option('-u, --user <user>', 'Run as specified username or uid')
    .option('-v, --volume <mount>', 'Bind mount a volume', collect)
    .addOption(new Option('--volumes <mount>', 'The same as --volume').argParser(collect).hideHelp())
    .option('-w, --workdir <dir>', 'Working directory inside the container')
    .action(async (service: string, command: string[], options: Record<string, unknown>) =>
      (await import('./run.ts')).run(context, flags(), { service, command, options }),
    );
}

/** NOTE: commander treats `--no-…` as the negation of another option, but this one takes a value. */
function noAttach(): Option {
  const option = new Option(
    '--no-attach <service>',
    'Do not attach (stream logs) to the specified services',
  ).argParser(collect);
  option.negate = false;
  return option;
}

const byDaemon = 'the daemon decides how many layers it pulls at a time';

function declareBuild(command: Command): Command {
  declareUnlisted(command, { '--progress <mode>': 'The same as before the command' });
  declareRefused(command, {
    print: 'there are no bake files: flotilla compose config shows what is built',
  });
  return declareIgnored(declareAttestations(command, '<mode>'), {
    'builder <name>': 'builds run on this node, to which all names refer',
    '-m, --memory <size>': 'as with BuildKit, it sets no limit',
    compress: 'the context is sent as it is',
    'force-rm': noContainers,
    'no-rm': noContainers,
    parallel: 'images are built at the same time anyway',
  });
}

export function addLifecycle(program: Command, flags: () => ComposeFlags, context: CliContext): void {
  declareBuild(program.command('build [services...]'))
    .description('Build or rebuild services')
    .option('--build-arg <name=value>', 'Set build-time variables for services', collect)
    .option('--check', 'Check build configuration')
    .option('--no-cache', 'Do not use cache when building the image')
    .option('--pull', 'Always attempt to pull a newer version of the image')
    .option('-q, --quiet', 'Suppress the build output')
    .option('--ssh <id[=socket]>', 'Set SSH authentications used when building service images', collect)
    .option('--with-dependencies', 'Also build dependencies (transitively)')
    .option('--push', 'Push the images afterwards')
    .action(async (services: string[], options: Record<string, unknown>) =>
      (await import('./build.ts')).build(context, flags(), services, options),
    );
  program
    .command('create [services...]')
    .description('Creates containers for a service')
    .option(
      '--force-recreate',
      "Recreate containers even if their configuration and image haven't changed",
    )
    .option('--no-recreate', "If containers already exist, don't recreate them")
    .option('--remove-orphans', 'Remove containers for services not defined in the Compose file')
    .option('--scale <service=n>', 'Scale SERVICE to NUM instances', collect)
    .option('--pull <policy>', 'Pull image before running')
    .option('--quiet-pull', 'Pull without printing progress information')
    .option('--build', 'Build images before starting containers')
    .option('--no-build', "Don't build an image, even if it's policy")
    .option('-y, --yes', 'Answer all questions with yes')
    .action(async (services: string[], options: Record<string, unknown>) =>
      (await import('./up.ts')).up(context, flags(), services, { ...options, start: false }),
    );
  addRun(program, flags, context);
  program
    .command('down [services...]')
    .description('Stop and remove containers, networks')
    .option('--remove-orphans', 'Remove containers for services not defined in the Compose file')
    .option('--rmi <type>', 'Remove images used by services ("local"|"all")')
    .option('-t, --timeout <seconds>', 'Specify a shutdown timeout in seconds')
    .option(
      '-v, --volumes',
      'Remove named volumes declared in the "volumes" section and anonymous volumes attached to containers',
    )
    .addOption(new Option('--volume', 'The same as --volumes').implies({ volumes: true }).hideHelp())
    .action(async (services: string[], options: Record<string, unknown>) =>
      (await import('./down.ts')).down(context, flags(), services, options),
    );
  for (const [name, text] of [
    ['stop', 'Stop services'],
    ['restart', 'Restart service containers'],
  ] as const) {
    const command = program
      .command(`${name} [services...]`)
      .description(text)
      .option('-t, --timeout <seconds>', 'Specify a shutdown timeout in seconds');
    if (name === 'restart') command.option('--no-deps', "Don't restart dependent services");
    command.action(async (services: string[], options: Record<string, unknown>) =>
      (await import('./change.ts')).change(context, flags(), name, services, options),
    );
  }
  program
    .command('send <paths...>')
    .description('Replace files in writable paths of the project on the node that has them')
    .action(async (paths: string[]) => (await import('./send.ts')).send(context, flags(), paths));
  program
    .command('rollback [revision]')
    .description('Restore a revision with its former settings, by default the previous one')
    .option('--wait', 'Wait for services to be running|healthy')
    .option(
      '--wait-timeout <seconds>',
      'Maximum duration in seconds to wait for the project to be running|healthy',
    )
    .action(async (revision: string | undefined, options: Record<string, unknown>) =>
      (await import('./rollback.ts')).rollback(context, flags(), revision, options),
    );
  program
    .command('start [services...]')
    .description('Start services')
    .option('--wait', 'Wait for services to be running|healthy')
    .option(
      '--wait-timeout <seconds>',
      'Maximum duration in seconds to wait for the project to be running|healthy',
    )
    .action(async (services: string[], options: Record<string, unknown>) =>
      (await import('./change.ts')).change(context, flags(), 'start', services, options),
    );
  addContainerCommands(program, flags, context);
  declareIgnored(program.command('pull [services...]'), { parallel: byDaemon, 'no-parallel': byDaemon })
    .description('Pull service images')
    .option('--ignore-buildable', 'Ignore images that can be built')
    .option('--ignore-pull-failures', 'Pull what it can and ignores images with pull failures')
    .option('--include-deps', 'Also pull services declared as dependencies')
    .option('--policy <policy>', 'Apply pull policy ("missing"|"always")')
    .option('-q, --quiet', 'Pull without printing progress information')
    .action(async (services: string[], options: Record<string, unknown>) =>
      (await import('./pull.ts')).pull(context, flags(), services, options),
    );
  program
    .command('push [services...]')
    .description('Push service images')
    .option('--ignore-push-failures', 'Push what it can and ignores images with push failures')
    .option('--include-deps', 'Also push images of services declared as dependencies')
    .option('-q, --quiet', 'Push without printing progress information')
    .action(async (services: string[], options: Record<string, unknown>) =>
      (await import('./push.ts')).push(context, flags(), services, options),
    );
  declareScanFlags(program.command('scan [services...]'))
    .description('List the known vulnerabilities of service images')
    .action(async (services: string[], options: Record<string, unknown>) =>
      (await import('./scan.ts')).scan(context, flags(), services, options),
    );
}

export function addReading(program: Command, flags: () => ComposeFlags, context: CliContext): void {
  program
    .command('ps [services...]')
    .description('List containers')
    .option('-a, --all', 'Show all stopped containers')
    .option(...formatFlag)
    .option('--filter <filter>', 'Filter services by a property (supported filters: status)', collect)
    .option('--status <status>', 'Filter services by status', collect)
    .option('--services', 'Display services')
    .option('-q, --quiet', 'Only display IDs')
    .option('--no-trunc', "Don't truncate output")
    .option('--orphans', 'Include orphaned services (not declared by project)', true)
    .option('--no-orphans', 'Exclude orphaned services')
    .action(async (services: string[], options: Record<string, unknown>) =>
      (await import('./ps.ts')).ps(context, flags(), services, options),
    );
  program
    .command('logs [services...]')
    .description('View output from containers')
    .option('--previous', 'Show the output of containers that were replaced')
    .option('-f, --follow', 'Follow log output')
    .option('--index <n>', 'Index of the container if service has multiple replicas')
    .option('--no-color', 'Produce monochrome output')
    .option('--no-log-prefix', "Don't print prefix in logs")
    .option(
      '--since <time>',
      'Show logs since timestamp (e.g. 2013-01-02T13:23:37Z) or relative (e.g. 42m for 42 minutes)',
    )
    .option(
      '-n, --tail <lines>',
      'Number of lines to show from the end of the logs for each container',
      'all',
    )
    .option('-t, --timestamps', 'Show timestamps')
    .option('--until <time>', 'Show logs before a timestamp or relative')
    .action(async (services: string[], options: Record<string, unknown>) =>
      (await import('./logs.ts')).logs(context, flags(), services, options),
    );
  program
    .command('exec <service> <command...>')
    .description('Execute a command in a running container')
    .passThroughOptions()
    .option('-d, --detach', 'Detached mode: Run command in the background')
    .option('-e, --env <key=value>', 'Set environment variables', collect)
    .option('--index <n>', 'Index of the container if service has multiple replicas')
    .option('-T, --no-tty', 'Disable pseudo-TTY allocation')
    .addOption(new Option('--no-TTY', 'The same as --no-tty').hideHelp())
    .addOption(new Option('-t, --tty', 'Allocate a pseudo-TTY').hideHelp())
    .option('-i, --interactive', 'Keep STDIN open even if not attached', true)
    .option('--privileged', 'Give extended privileges to the process')
    .option('-u, --user <user>', 'Run the command as this user')
    .option('-w, --workdir <dir>', 'Path to workdir directory for this command')
    .action(async (service: string, command: string[], options: Record<string, unknown>) =>
      (await import('./exec.ts')).exec(context, flags(), service, command, options),
    );
  program
    .command('why [services...]')
    .description('Explain what services wait for, and why they were restarted or replaced')
    .action(async (services: string[]) => (await import('./why.ts')).why(context, flags(), services));
  program
    .command('history [revision]')
    .description('List the last deployments and what they changed, or show the log of one')
    .option('--format <format>', 'Format output: table or json', 'table')
    .action(async (revision: string | undefined, options: Record<string, unknown>) =>
      (await import('./history.ts')).history(context, flags(), revision, options),
    );
  program
    .command('source [revision]')
    .description(
      'Write the files and variables of a revision to a directory; by default, of the one that runs',
    )
    .requiredOption('-o, --output <dir>', 'A directory that is empty or does not exist')
    .action(async (revision: string | undefined, { output }: { output: string }) =>
      (await import('./source.ts')).source(context, flags(), { revision, output }),
    );
  program
    .command('ls')
    .description('List running compose projects')
    .option('-a, --all', 'Show all stopped Compose projects')
    .option('--format <format>', 'Format output: table or json', 'table')
    .option('--filter <filter>', 'Only list some projects: name=REGEX', collect)
    .option('-q, --quiet', 'Only display project names')
    .action(async (options: Record<string, unknown>) => (await import('./ls.ts')).ls(context, options));
  program
    .command('version')
    .description('Show the version information')
    .option('-f, --format <format>', 'Format the output: pretty or json')
    .option('--short', 'Shows only the version number')
    .action(async (options: Record<string, unknown>) =>
      (await import('./version.ts')).version(context, options),
    );
}
