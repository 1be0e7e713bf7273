import {
  killContainer,
  listContainerProcesses,
  pauseContainer,
  renameContainer,
  restartContainer,
  stopContainer,
  unpauseContainer,
  waitForContainer,
} from '../../api/containers.ts';
import { secondsFlag, text, usage } from '../compose/options.ts';
import type { CliContext } from '../context.ts';
import { eachName } from '../each-name.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { formatTable } from '../print/table.ts';
import { withApplication } from '../application/application.ts';
import { applicationOfServices } from '../application/or-service.ts';

export const stopCommand: Definition = stopOrRestart('stop', 'Stop one or more running containers');
export const restartCommand: Definition = stopOrRestart('restart', 'Restart one or more containers');

function stopOrRestart(name: 'stop' | 'restart', about: string): Definition {
  return defineCommand(name, runStop.bind(null, name), (command) =>
    (name === 'stop'
      ? command.argument('<container...>')
      : withApplication(command).argument(
          '[container...]',
          'Containers, or services of the application (default: all its services)',
        )
    )
      .description(about)
      .option('-s, --signal <signal>', 'Signal to send to the container')
      .option('-t, --timeout <seconds>', 'Seconds to wait before killing the container')
      .addOption(command.createOption('--time <seconds>', 'The same as --timeout').hideHelp()),
  );
}

async function runStop(
  name: 'stop' | 'restart',
  { args: names, options }: Parsed,
  context: CliContext,
): Promise<void> {
  const timeout = options['timeout'] ?? options['time'];
  const graceMs = secondsFlag('--timeout', timeout);
  const signal = text(options['signal']);
  // In a script, the names may be an empty list of containers.
  if (names.length === 0 && options['projectName'] === undefined && !context.err.isTty)
    throw usage(
      "missing required argument 'container'",
      'name a container or a service, or a whole application with -p',
    );
  const projectName = name === 'stop' ? null : await applicationOfServices(context, names, options);
  if (projectName !== null) {
    if (signal !== null)
      throw usage('--signal only applies to containers; a service has its stop_signal');
    return (await import('../compose/change.ts')).change(context, { projectName }, name, names, {
      timeout,
    });
  }
  const client = await context.daemon();
  await eachName(context, names, async (one) => {
    const input = {
      name: one,
      ...(graceMs === null ? {} : { graceMs }),
      ...(signal === null ? {} : { signal }),
    };
    await client.call(name === 'stop' ? stopContainer : restartContainer, input);
    context.out.write(`${one}\n`);
  });
}

export const killCommand: Definition = defineCommand('kill', runKill, (command) =>
  command
    .description('Kill one or more running containers')
    .argument('<container...>')
    .option('-s, --signal <signal>', 'Signal to send to the container', 'KILL'),
);

async function runKill({ args: names, options }: Parsed, context: CliContext): Promise<void> {
  const client = await context.daemon();
  await eachName(context, names, async (name) => {
    await client.call(killContainer, { name, signal: text(options['signal']) ?? 'KILL' });
    context.out.write(`${name}\n`);
  });
}

export const pauseCommand: Definition = pauseOrUnpause(true);
export const unpauseCommand: Definition = pauseOrUnpause(false);

function pauseOrUnpause(isPaused: boolean): Definition {
  return defineCommand(isPaused ? 'pause' : 'unpause', setPaused.bind(null, isPaused), (command) =>
    command
      .description(`${isPaused ? 'Pause' : 'Unpause'} all processes within one or more containers`)
      .argument('<container...>'),
  );
}

async function setPaused(
  isPaused: boolean,
  { args: names }: Parsed,
  context: CliContext,
): Promise<void> {
  const client = await context.daemon();
  await eachName(context, names, async (name) => {
    await client.call(isPaused ? pauseContainer : unpauseContainer, { name });
    context.out.write(`${name}\n`);
  });
}

export const topCommand: Definition = defineCommand('top', runTop, (command) =>
  command
    .description('Display the running processes of a container')
    .argument('<container>')
    .argument('[ps-options...]')
    .passThroughOptions(),
);

async function runTop({ args: words }: Parsed, context: CliContext): Promise<void> {
  const [name = '', ...option] = words;
  const client = await context.daemon();
  const { titles, processes } = await client.call(listContainerProcesses, { name, option });
  context.out.write(formatTable(titles, processes, { leastWidth: 20, gap: 3 }));
}

export const waitCommand: Definition = defineCommand('wait', runWait, (command) =>
  command
    .description('Block until one or more containers stop, then print their exit codes')
    .argument('<container...>'),
);

async function runWait({ args: names }: Parsed, context: CliContext): Promise<void> {
  const client = await context.daemon();
  await eachName(context, names, async (name) => {
    for await (const { exitCode } of client.events(waitForContainer, { name }))
      context.out.write(`${exitCode}\n`);
  });
}

export const renameCommand: Definition = defineCommand('rename', runRename, (command) =>
  command.description('Rename a container').argument('<container>').argument('<new-name>'),
);

async function runRename({ args: names }: Parsed, context: CliContext): Promise<void> {
  const [name = '', to = ''] = names;
  const client = await context.daemon();
  await client.call(renameContainer, { name, to });
}
