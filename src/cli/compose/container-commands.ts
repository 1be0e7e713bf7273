import type { Command } from 'commander';
import type { CliContext } from '../context.ts';
import { collectText } from '../filters.ts';
import { declareIgnored } from '../refuse-flags.ts';
import type { ComposeFlags } from './flags.ts';
import { formatFlag } from './options.ts';

/** Declares the commands on existing containers that need no deployment, and `scale`. */
export function addContainerCommands(
  program: Command,
  flags: () => ComposeFlags,
  context: CliContext,
): void {
  program
    .command('kill [services...]')
    .description('Force stop service containers')
    .option('--remove-orphans', 'Also signal containers of services not defined in the Compose file')
    .option('-s, --signal <signal>', 'Signal to send to the container', 'SIGKILL')
    .action(async (services: string[], options: Record<string, unknown>) =>
      (await import('./kill.ts')).kill(context, flags(), services, options),
    );
  declareIgnored(program.command('rm [services...]'), { '-a, --all': 'as in Docker Compose' })
    .description('Remove stopped service containers')
    .option('-f, --force', "Don't ask to confirm removal")
    .option('-s, --stop', 'Stop the containers, if required, before removing')
    .option('-v, --volumes', 'Remove any anonymous volumes attached to containers')
    .action(async (services: string[], options: Record<string, unknown>) =>
      (await import('./rm.ts')).rm(context, flags(), services, options),
    );
  program
    .command('scale <service=replicas...>')
    .description('Scale services')
    .option('--no-deps', "Don't start linked services")
    .action(async (scale: string[], options: Record<string, unknown>) => {
      const services = scale.map((one) => one.split('=')[0] ?? '');
      await (
        await import('./up.ts')
      ).up(context, flags(), services, { ...options, scale, detach: true });
    });
  program
    .command('port <service> <port>')
    .description('Print the public port for a port binding')
    .option('--index <n>', 'Index of the container if service has multiple replicas')
    .option('--protocol <protocol>', 'tcp or udp', 'tcp')
    .action(async (service: string, target: string, options: Record<string, unknown>) =>
      (await import('./port.ts')).port(context, flags(), { service, target }, options),
    );
  program
    .command('port-forward <service> <ports...>')
    .description('Forward ports of this machine to a service, each as [LOCAL:]PORT, until Ctrl-C')
    .option('--address <ip>', 'The address to listen on', '127.0.0.1')
    .option('--index <n>', 'Index of the container if service has multiple replicas')
    .action(async (service: string, ports: string[], options: Record<string, unknown>) =>
      (await import('./port-forward.ts')).portForward(context, flags(), { service, ports }, options),
    );
  program
    .command('images [services...]')
    .description('List images used by the created containers')
    .option('--format <format>', 'Format output: table or json', 'table')
    .option('-q, --quiet', 'Only display IDs')
    .action(async (services: string[], options: Record<string, unknown>) =>
      (await import('./images.ts')).images(context, flags(), services, options),
    );
  program
    .command('volumes [services...]')
    .description('List volumes')
    .option(...formatFlag)
    .option('-q, --quiet', 'Only display volume names')
    .action(async (services: string[], options: Record<string, unknown>) =>
      (await import('./volumes.ts')).volumes(context, flags(), services, options),
    );
  program
    .command('commit <service> [repository[:tag]]')
    .description("Create a new image from a service container's changes")
    .option('-a, --author <author>', 'Author')
    .option(
      '-c, --change <instruction>',
      'Apply Dockerfile instruction to the created image',
      collectText,
    )
    .option('--index <number>', 'Index of the container if the service has several')
    .option('-m, --message <message>', 'Commit message')
    .option('-p, --pause', 'Pause container during commit', true)
    .action(async (service: string, reference: string | undefined, options: Record<string, unknown>) =>
      (await import('./commit.ts')).commit(context, flags(), { service, reference }, options),
    );
  program
    .command('export <service>')
    .description("Export a service container's filesystem as a tar archive")
    .option('--index <number>', 'Index of the container if the service has several')
    .option('-o, --output <file>', 'Write to a file, instead of STDOUT')
    .action(async (service: string, options: Record<string, unknown>) =>
      (await import('./export.ts')).exportFiles(context, flags(), service, options),
    );
  program
    .command('cp <source> <target>')
    .usage(
      '[options] SERVICE:SRC_PATH DEST_PATH|-\n       flotilla compose cp [options] SRC_PATH|- SERVICE:DEST_PATH',
    )
    .description('Copy files/folders between a service container and the local filesystem')
    .option('--all', 'Include containers created by the run command')
    .option('-a, --archive', 'Archive mode (copy all uid/gid information)')
    .option('-L, --follow-link', 'Always follow symbol link in SRC_PATH')
    .option('--index <n>', 'Index of the container if service has multiple replicas')
    .action(async (source: string, target: string, options: Record<string, unknown>) =>
      (await import('./cp.ts')).cp(context, flags(), [source, target], options),
    );
  program
    .command('attach <service>')
    .description(
      "Attach local standard input, output, and error streams to a service's running container",
    )
    .option('--detach-keys <keys>', 'Override the key sequence for detaching from a container')
    .option('--index <n>', 'Index of the container if service has multiple replicas')
    .option('--no-stdin', 'Do not attach STDIN')
    .option('--sig-proxy', 'Proxy all received signals to the process', true)
    .action(async (service: string, options: Record<string, unknown>) =>
      (await import('./attach.ts')).attach(context, flags(), service, options),
    );
  program
    .command('pause [services...]')
    .description('Pause services')
    .action(async (services: string[]) =>
      (await import('./pause.ts')).setPaused(context, flags(), services, true),
    );
  program
    .command('unpause [services...]')
    .description('Unpause services')
    .action(async (services: string[]) =>
      (await import('./pause.ts')).setPaused(context, flags(), services, false),
    );
  program
    .command('stats [service]')
    .description("Display a live stream of containers' resource usage statistics")
    .option('-a, --all', 'Show all containers (default shows just running)')
    .option(...formatFlag)
    .option('--no-stream', 'Disable streaming stats and only pull the first result')
    .option('--no-trunc', 'Do not truncate output')
    .action(async (service: string | undefined, options: Record<string, unknown>) =>
      (await import('./stats.ts')).stats(context, flags(), service, options),
    );
  program
    .command('top [services...]')
    .description('Display the running processes')
    .action(async (services: string[]) => (await import('./top.ts')).top(context, flags(), services));
  program
    .command('watch [services...]')
    .description('Watch build context for service and rebuild/refresh containers when files are updated')
    .option('--no-up', 'Do not build & start services before watching')
    .option('--prune', "After a rebuild, remove the application's unused images that have no tag")
    .option('--quiet', 'Hide build output')
    .action(async (services: string[], options: Record<string, unknown>) =>
      (await import('./watch.ts')).watch(context, flags(), services, options),
    );
  program
    .command('events [services...]')
    .description('Receive real time events from containers')
    .option('--json', 'Output events as a stream of json objects')
    .option('--since <string>', 'Also show past events since a timestamp, or a time ago ("42m")')
    .option('--until <string>', 'Stream events until this timestamp')
    .action(async (services: string[], options: Record<string, unknown>) =>
      (await import('./events.ts')).events(context, flags(), services, options),
    );
  program
    .command('wait <services...>')
    .description('Block until the containers of the services stop')
    .option('--down-project', 'Remove the containers and networks of the project afterwards')
    .action(async (services: string[], options: Record<string, unknown>) =>
      (await import('./wait.ts')).wait(context, flags(), services, options),
    );
}
