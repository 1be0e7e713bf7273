import { AppError } from '../base/app-error.ts';
import { type CliContext, ExitWith, type Output } from './context.ts';
import { writeChunk } from '../os/backpressure.ts';
import { daemonUsage } from '../os/daemon-start.ts';
import { isCharacterDevice, writeNow } from '../os/output-fd.ts';
import { plainText } from './print/plain-text.ts';
import { errorLine, printError } from './print/error.ts';
import type { Command } from './run-group.ts';

/** The top-level commands. Each is in its own file, which is loaded when it is called. */
export const commands: Readonly<Record<string, Command>> = {
  compose: {
    summary: 'Run Compose applications',
    load: async () => (await import('./compose/program.ts')).runCompose,
  },
  run: {
    summary: 'Create and run a new container from an image',
    load: async () => (await import('./commands/run.ts')).runRun,
  },
  ps: { summary: 'List containers', load: async () => (await import('./commands/ps.ts')).runPs },
  logs: {
    summary: 'Fetch the logs of a container',
    load: async () => (await import('./commands/logs.ts')).runLogs,
  },
  exec: {
    summary: 'Run a command in a running container',
    load: async () => (await import('./commands/exec.ts')).runExec,
  },
  create: {
    summary: 'Create a new container',
    load: async () => (await import('./commands/run.ts')).runCreate,
  },
  start: {
    summary: 'Start one or more stopped containers',
    load: async () => (await import('./commands/attach.ts')).runStart,
  },
  stop: {
    summary: 'Stop one or more running containers',
    load: async () => (await import('./commands/container-commands.ts')).runStop,
  },
  restart: {
    summary: 'Restart one or more containers',
    load: async () => (await import('./commands/container-commands.ts')).runRestart,
  },
  kill: {
    summary: 'Kill one or more running containers',
    load: async () => (await import('./commands/container-commands.ts')).runKill,
  },
  pause: {
    summary: 'Pause all processes of containers',
    load: async () => (await import('./commands/container-commands.ts')).runPause,
  },
  unpause: {
    summary: 'Resume the processes of paused containers',
    load: async () => (await import('./commands/container-commands.ts')).runUnpause,
  },
  stats: {
    summary: 'Show the resource usage of containers',
    load: async () => (await import('./commands/stats.ts')).runStats,
  },
  events: {
    summary: 'Show what happens to containers, images, networks, volumes and services',
    load: async () => (await import('./commands/events.ts')).runEvents,
  },
  top: {
    summary: 'List the processes of a container',
    load: async () => (await import('./commands/container-commands.ts')).runTop,
  },
  port: {
    summary: 'Show where the ports of a container are published',
    load: async () => (await import('./commands/port.ts')).runPort,
  },
  wait: {
    summary: 'Wait until containers stop, and print their exit codes',
    load: async () => (await import('./commands/container-commands.ts')).runWait,
  },
  attach: {
    summary: 'Attach to the input and output of a running container',
    load: async () => (await import('./commands/attach.ts')).runAttach,
  },
  cp: {
    summary: 'Copy files between a container and this machine',
    load: async () => (await import('./commands/cp.ts')).runCp,
  },
  commit: {
    summary: "Create a new image from a container's changes",
    load: async () => (await import('./commands/commit.ts')).runCommit,
  },
  export: {
    summary: "Export a container's filesystem as a tar archive",
    load: async () => (await import('./commands/export.ts')).runExport,
  },
  diff: {
    summary: 'List the files that a container has changed',
    load: async () => (await import('./commands/diff.ts')).runDiff,
  },
  rename: {
    summary: 'Rename a container',
    load: async () => (await import('./commands/container-commands.ts')).runRename,
  },
  update: {
    summary: 'Change the limits and the restart policy of containers',
    load: async () => (await import('./commands/update.ts')).runUpdate,
  },
  why: {
    summary: 'Explain what a service waits for, and why it was restarted or replaced',
    load: async () => (await import('./commands/why.ts')).runWhy,
  },
  inspect: {
    summary: 'Show details of containers, images, volumes and networks',
    load: async () => (await import('./commands/inspect.ts')).runInspect,
  },
  rm: { summary: 'Remove containers', load: async () => (await import('./commands/rm.ts')).runRm },
  images: { summary: 'List images', load: async () => (await import('./commands/images.ts')).runImages },
  build: {
    summary: 'Build an image from a Dockerfile',
    load: async () => (await import('./commands/build.ts')).runBuildCommand,
  },
  pull: {
    summary: 'Download an image from a registry',
    load: async () => (await import('./commands/pull.ts')).runPull,
  },
  push: {
    summary: 'Upload an image to a registry',
    load: async () => (await import('./commands/push.ts')).runPush,
  },
  tag: {
    summary: 'Create a tag that refers to an image',
    load: async () => (await import('./commands/tag.ts')).runTag,
  },
  login: {
    summary: 'Log in to a registry',
    load: async () => (await import('./commands/login.ts')).runLogin,
  },
  logout: {
    summary: 'Log out from a registry',
    load: async () => (await import('./commands/login.ts')).runLogout,
  },
  save: {
    summary: 'Save images to an archive',
    load: async () => (await import('./commands/save.ts')).runSave,
  },
  load: {
    summary: 'Load images from an archive',
    load: async () => (await import('./commands/load.ts')).runLoad,
  },
  import: {
    summary: 'Create an image from a file system archive',
    load: async () => (await import('./commands/import.ts')).runImport,
  },
  history: {
    summary: 'Show the history of an image',
    load: async () => (await import('./commands/history.ts')).runHistory,
  },
  builder: {
    summary: 'Manage builds: build, prune',
    load: async () => (await import('./commands/builder.ts')).runBuilder,
  },
  buildx: {
    summary: 'The same as `builder`, for scripts that use this name',
    load: async () => (await import('./commands/builder.ts')).runBuildx,
  },
  image: {
    summary: 'Manage images',
    load: async () => (await import('./commands/image.ts')).runImage,
  },
  rmi: { summary: 'Remove images', load: async () => (await import('./commands/rmi.ts')).runRmi },
  container: {
    summary: 'Manage containers',
    load: async () => (await import('./commands/container.ts')).runContainer,
  },
  network: {
    summary: 'Manage networks',
    load: async () => (await import('./commands/network.ts')).runNetwork,
  },
  volume: {
    summary: 'Manage volumes',
    load: async () => (await import('./commands/volume.ts')).runVolume,
  },
  secret: {
    summary: 'Manage secrets',
    load: async () => (await import('./commands/data.ts')).runSecret,
  },
  config: {
    summary: 'Manage configs',
    load: async () => (await import('./commands/data.ts')).runConfig,
  },
  system: {
    summary: 'Manage this node: df, events, info, prune',
    load: async () => (await import('./commands/system.ts')).runSystem,
  },
  info: {
    summary: 'Show information about this node',
    load: async () => (await import('./commands/info.ts')).runInfo,
  },
  version: {
    summary: 'Show version information',
    load: async () => (await import('./commands/version.ts')).runVersion,
  },
  swarm: {
    summary:
      'Manage the cluster: init, join, join-token, access-token, leave, update, set-address, ca, unlock, unlock-key',
    load: async () => (await import('./commands/swarm.ts')).runSwarm,
  },
  service: {
    summary: 'Manage services: create, ls, ps, inspect, logs, scale, update, rollback, rm',
    load: async () => (await import('./commands/service.ts')).runService,
  },
  stack: {
    summary: 'Manage applications: deploy, ls, ps, services, rm, config',
    load: async () => (await import('./commands/stack.ts')).runStack,
  },
  node: {
    summary: 'Manage the nodes of the cluster: ls, ps, inspect, update, promote, demote, rm',
    load: async () => (await import('./commands/node.ts')).runNode,
  },
  store: {
    summary: 'Manage the replicated store',
    load: async () => (await import('./commands/store.ts')).runStore,
  },
  doctor: {
    summary: 'Check this machine and show how to fix what is missing',
    load: async () => (await import('./commands/doctor.ts')).runDoctor,
  },
};

/**
 * Runs a command line. Returns the exit code: 0 success, 1 failure, 3 usage error, 4 daemon not reachable,
 * 130 interrupted, or that of the command.
 */
export async function run(args: readonly string[]): Promise<number> {
  const out = outputOf(1, () => process.stdout);
  const err = outputOf(2, () => process.stderr);
  const exitCode = await runIn(makeContext(out, err), args);
  await Promise.all([out.written(), err.written()]);
  return exitCode;
}

async function runIn(context: CliContext, args: readonly string[]): Promise<number> {
  const { err } = context;
  try {
    await dispatch(args, context);
    return 0;
  } catch (error) {
    const reason: unknown = error instanceof ExitWith ? error.reason : error;
    if (reason !== undefined && context.messages.isJson) err.write(errorLine(reason));
    else if (reason !== undefined) printError(err, reason, context.messages);
    return error instanceof ExitWith ? error.exitCode : exitCodeOf(error);
  }
}

async function dispatch(args: readonly string[], context: CliContext): Promise<void> {
  const [name, ...rest] = args;
  if (name === 'help' && rest.length > 0) return dispatch([...rest, '--help'], context);
  if (name === undefined || name === 'help' || name === '-h' || name === '--help') {
    context.out.write(usage());
    if (name === undefined) throw new ExitWith(1);
    return;
  }
  // Only for its help: bin/flotilla starts the daemon itself.
  if (name === 'daemon') return context.out.write(daemonUsage);
  if (name === '-v' || name === '--version') {
    const { programVersion } = await import('../base/version.ts');
    return context.out.write(`Flotilla version ${programVersion}\n`);
  }
  if (name.startsWith('-')) {
    const { readGlobalFlags } = await import('./global-flags.ts');
    const { variables, rest: commandLine } = readGlobalFlags(args);
    // NOTE: the context refers to the same object.
    Object.assign(process.env, variables);
    return dispatch(commandLine, context);
  }
  const command = Object.hasOwn(commands, name) ? commands[name] : undefined;
  if (command === undefined)
    throw (await import('./unknown-command.ts')).unknownCommand(name, [
      ...Object.keys(commands),
      'daemon',
    ]);
  await (
    await command.load()
  )(rest, context);
}

function usage(): string {
  const width = Math.max(...Object.keys(commands).map((name) => name.length));
  const lines = [
    ...Object.entries(commands),
    ['daemon', { summary: 'Run the daemon in the foreground' }] as const,
  ].map(([name, { summary }]) => `  ${name.padEnd(width + 2)}${summary}`);
  return [
    'Usage: flotilla COMMAND [OPTIONS]',
    '',
    'A container engine and orchestrator for Compose applications.',
    '',
    'Commands:',
    ...lines,
    '',
    'Run `flotilla COMMAND --help` for more information on a command.',
    '',
  ].join('\n');
}

function exitCodeOf(error: unknown): number {
  if (!(error instanceof AppError)) return 1;
  if (
    error.code === 'WIRE_NO_DAEMON' ||
    error.code === 'WIRE_DENIED' ||
    error.code === 'CLI_DAEMON_NOT_STARTED' ||
    error.code === 'OS_DAEMON_START'
  )
    return 4;
  if (error.code === 'CLI_USAGE' || error.code === 'CLI_UNKNOWN_COMMAND') return 3;
  return 1;
}

function makeContext(out: Output, err: Output): CliContext {
  const warned = new Set<string>();
  const warnOnce = (warning: string): void => {
    if (!warned.has(warning)) err.write(`WARN ${plainText(warning)}\n`);
    warned.add(warning);
  };
  return {
    env: process.env,
    cwd: process.cwd(),
    out,
    err,
    daemon: async () => (await import('./daemon-client.ts')).connectOrStart(process.env, warnOnce),
    daemonIfRunning: async () => (await import('./daemon-client.ts')).connectIfRunning(process.env),
    onInterrupt: (listener) => {
      process.on('SIGINT', listener);
      process.on('SIGTERM', listener);
      return () => {
        process.off('SIGINT', listener);
        process.off('SIGTERM', listener);
      };
    },
    // Created on demand: the stream of a terminal takes milliseconds.
    get stdin() {
      return process.stdin;
    },
    nowMs: () => Date.now(),
    messages: { isJson: false, isColoured: err.isTty && (process.env['NO_COLOR'] ?? '') === '' },
  };
}

/** `written` resolves once all output is flushed. */
type OwnOutput = Output & { readonly written: () => Promise<void> };

/** Writes to files and pipes directly. Only a terminal needs a stream, which takes milliseconds to create. */
function outputOf(fd: 1 | 2, makeStream: () => NodeJS.WriteStream): OwnOutput {
  const isDevice = isCharacterDevice(fd);
  let made: NodeJS.WriteStream | undefined;
  const stream = (): NodeJS.WriteStream => {
    if (made !== undefined) return made;
    made = makeStream();
    made.on('error', ended);
    return made;
  };
  return {
    write: (text) => {
      if (isDevice || made !== undefined) return writeChunk(stream(), text);
      // A full non-blocking pipe takes the rest later: the stream of Node.js handles that.
      const rest = writeNow(fd, typeof text === 'string' ? Buffer.from(text) : text, ended);
      return rest.length === 0 ? undefined : writeChunk(stream(), rest);
    },
    written: () =>
      made === undefined || made.writableLength === 0
        ? Promise.resolve()
        : new Promise((resolve) => made?.write('', () => resolve())),
    get isTty() {
      return isDevice && stream().isTTY === true;
    },
    columns: () => (isDevice ? stream().columns || 80 : 80),
    rows: () => (isDevice ? stream().rows || 24 : 24),
  };
}

/** Ends the command quietly if its reader has exited (`| head`). */
function ended(error: unknown): void {
  if (error instanceof Error && 'code' in error && error.code === 'EPIPE') process.exit(0);
  throw error;
}
