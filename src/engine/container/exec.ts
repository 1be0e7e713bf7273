import type { Readable } from 'node:stream';
import { AppError } from '../../base/app-error.ts';
import { assert } from '../../base/assert.ts';
import type { Clock } from '../../base/clock.ts';
import { pipeChunks, type Backpressure, writeChunk } from '../../os/backpressure.ts';
import { expectCgroupMove } from '../../os/cgroup-move.ts';
import { withOomScoreAdj } from '../../os/oom-score.ts';
import { startChildOnFiles, startPipedChild } from '../../os/piped-child.ts';
import { isAlive, processId, signalProcess } from '../../os/process-handle.ts';
import { pipesOf, type Tree } from '../../os/process-tree.ts';
import { pathExistsSync, readTextSync, removeTreeSync, replaceFileSync } from '../../os/sync-files.ts';
import { closeRootfs, readTextInside } from '../../os/rootfs.ts';
import { signalNumber } from '../../os/spawn.ts';
import type { Child } from '../../os/spawn.ts';
import type { ExecOptions, ExecSession, OutputListener } from '../engine.ts';
import { appArmorOf } from './apparmor-profile.ts';
import { resolveCapabilities } from './capabilities.ts';
import { withDeviceSettings } from './device-settings.ts';
import type { EngineContext } from './engine-context.ts';
import { type RuntimeCall, startOnTerminal } from './exec-terminal.ts';
import { infoOf } from './managed-container.ts';
import type { ManagedContainer } from './managed-container.ts';
import {
  type ComplaintFilter,
  complaintFilter,
  type ExecFiles as Files,
  type NotRun,
} from './exec-complaint.ts';
import { encodeOci, rlimits } from './oci-resources.ts';
import { capabilitySets, containerHostname } from './oci-spec.ts';
import type { OciProcess } from './oci-types.ts';
import { environment, workingDir } from './process.ts';
import { openRootOfProcess, requireRunning } from './require-running.ts';
import { unmappedId } from './unmapped-id.ts';
import { resolveUser } from './user.ts';

export type StartedExec = Required<ExecSession> & {
  /** What tells the command's processes from the others in the container. */
  readonly traits: () => Pick<Tree, 'pipes' | 'hasFirstEnded'>;
};

/**
 * Runs a command in a running container, with the container's seccomp filter, capabilities and limits. The
 * runtime enters the namespaces; its descriptors are pipes or a pseudo-terminal.
 * Errors: ENGINE_CONTAINER_NOT_RUNNING, ENGINE_CONTAINER_PAUSED, ENGINE_USER_UNKNOWN, ENGINE_CONTAINER_SPEC.
 * If the command can't be started, the exit code is 126 or 127, and the session has a `failure`.
 */
export async function execInContainer(
  context: EngineContext,
  container: ManagedContainer,
  options: ExecOptions,
): Promise<StartedExec> {
  const { layout } = context;
  const runtime = await context.runtimes.ofRun(layout.runtimeState(container.id));
  const run = container.state.run;
  requireRunning(infoOf(container));
  assert(run !== null, 'a running container has a run');
  if (options.argv.length === 0 || options.argv[0] === '')
    throw new AppError({
      code: 'ENGINE_CONTAINER_SPEC',
      message: `container ${container.spec.name}: there is no command to execute`,
    });
  void expectCgroupMove(context.cgroups);
  const process = execProcess(context, container, options, run.pid);
  const base = `${layout.bundle(container.id)}/exec-${Buffer.from(context.random.bytes(8)).toString('hex')}`;
  const files = { process: `${base}.json`, pid: `${base}.pid`, log: `${base}.log` };
  replaceFileSync(files.process, encodeOci(process));
  const argv = [
    runtime.program.path(),
    `--root=${layout.runtimeRoot}`,
    `--log=${files.log}`,
    '--log-format=json',
    'exec',
    '--process',
    files.process,
    '--pid-file',
    files.pid,
  ];
  try {
    const filterOf: FilterOf = (pass) =>
      complaintFilter(
        context.clock,
        files,
        { container: container.spec.name, argv: options.argv, workingDir: process.cwd },
        pass,
      );
    const start = (): Session =>
      options.tty
        ? terminalSession(context.clock, { name: runtime.name, argv, id: container.id }, files, filterOf)
        : pipeSession(context.clock, [...argv, container.id], files, options, filterOf);
    const session = withOomScoreAdj(
      container.spec.oomScoreAdj ?? container.oomScore ?? context.machine.oomScoreAdj,
      start,
    );
    return {
      ...session,
      started: () => startedOrOver(context.clock, files, session.exitCode),
      pid: () => Number(readTextSync(files.pid)) || null,
    };
  } catch (error) {
    cleanUp(files);
    throw error;
  }
}

function execProcess(
  context: EngineContext,
  container: ManagedContainer,
  options: ExecOptions,
  pid: number,
): OciProcess {
  const spec = withDeviceSettings(context, container);
  const image = container.state.image.config;
  const root = openRootOfProcess(spec.name, pid);
  try {
    const wanted = options.user ?? spec.user ?? image.user;
    const user = resolveUser(wanted, spec.groupAdd, {
      passwd: readTextInside(root, 'etc/passwd'),
      group: readTextInside(root, 'etc/group'),
    });
    const unmapped = unmappedId(user, context.machine.rootless ?? null);
    if (unmapped !== null) throw unmapped;
    const capabilities = resolveCapabilities({
      add: spec.capAdd,
      drop: spec.capDrop,
      privileged: spec.privileged || options.privileged,
      lastCapability: context.machine.lastCapability,
      grantable: context.machine.grantable,
    });
    const merged = {
      name: spec.name,
      tty: options.tty,
      environment: { ...spec.environment, ...options.environment },
    };
    return {
      terminal: options.tty,
      user: { uid: user.uid, gid: user.gid, additionalGids: user.additionalGids },
      args: options.argv,
      env: environment(merged, image, {
        hostname: containerHostname(spec, container.id),
        home: user.home,
      }),
      cwd: workingDir(options.workingDir ?? spec.workingDir, image),
      capabilities: capabilitySets(capabilities),
      rlimits: rlimits(spec),
      noNewPrivileges: spec.noNewPrivileges,
      ...appArmorOf(spec, context.machine.hasAppArmor),
    };
  } finally {
    closeRootfs(root);
  }
}

/** How long the output of processes in the background is waited for, as in Docker. */
const backgroundMs = 2_000;
const startedPollMs = 5;
/** After this time, the runtime itself is killed. */
const startedMsMax = 1_000;

/**
 * NOTE: the runtime creates a file when the command is running. Only needed by callers that don't wait for
 * the end.
 */
async function startedOrOver(clock: Clock, files: Files, ended: Promise<unknown>): Promise<void> {
  let isOver = false;
  const over = ended
    .then(
      () => undefined,
      () => undefined,
    )
    .then(() => {
      isOver = true;
    });
  while (!isOver && !pathExistsSync(files.pid)) await Promise.race([over, clock.sleep(startedPollMs)]);
}

type Session = Omit<StartedExec, 'started' | 'pid'>;
type FilterOf = (pass: (chunk: Uint8Array) => Backpressure) => ComplaintFilter;

/**
 * NOTE: output waits in the pipe until there is a listener; if there is none in the next turn of the event
 * loop, it is discarded.
 */
function pipeSession(
  clock: Clock,
  argv: readonly string[],
  files: Files,
  options: ExecOptions,
  filterOf: FilterOf,
): Session {
  const child =
    options.files === undefined
      ? startPipedChild(argv, {
          hasInput: options.stdin,
          graceMs: options.leavesBackground === true ? backgroundMs : undefined,
        })
      : startChildOnFiles(argv, options.files);
  child.stdin?.on('error', () => undefined);
  let listener: OutputListener | null = null;
  const filter = filterOf((chunk) => listener?.('stderr', chunk));
  let notRun: NotRun | null = null;
  passOn(child.stdout, (chunk) => listener?.('stdout', chunk));
  passOn(child.stderr, filter.take);
  return {
    traits: traitsFinder(child),
    onOutput: (next) => void (listener = next),
    write: (chunk) => (child.stdin === null ? undefined : writeChunk(child.stdin, chunk)),
    endInput: () => child.stdin?.end(),
    resize: () => undefined,
    kill: (signal) => killProcess({ clock, child, files }, signal),
    exitCode: child.ended
      .then(({ code }) => {
        notRun = filter.end(code);
        listener = null;
        return notRun?.exitCode ?? code;
      })
      .finally(() => cleanUp(files)),
    failure: () => notRun?.error ?? null,
  };
}

/** Starts in the next turn of the event loop. */
function passOn(stream: Readable | null, sink: (chunk: Uint8Array) => Backpressure): void {
  if (stream === null) return;
  pipeChunks(stream, sink);
  stream.pause();
  setImmediate(() => stream.resume());
}

function terminalSession(clock: Clock, call: RuntimeCall, files: Files, filterOf: FilterOf): Session {
  const { child, takeTerminal, resize, close } = startOnTerminal(clock, call, files);
  let listener: OutputListener | null = null;
  const filter = filterOf((chunk) => listener?.('stdout', chunk));
  let notRun: NotRun | null = null;
  const terminal = startedOrOver(clock, files, child.ended).then(() => takeTerminal(filter.take));
  const write = (chunk: Uint8Array): Promise<void> =>
    terminal.then((one) => one.write(chunk)).catch(() => undefined);
  return {
    traits: traitsFinder(child),
    onOutput: (next) => void (listener = next),
    write,
    // On a terminal, the end of input is a character, as if the user pressed Ctrl-D.
    endInput: () => void write(new Uint8Array([4])),
    resize,
    kill: (signal) => killProcess({ clock, child, files }, signal),
    exitCode: terminal
      .then(() => child.ended)
      .finally(close)
      .then(({ code }) => {
        notRun = filter.end(code);
        return notRun?.exitCode ?? code;
      })
      .finally(() => cleanUp(files)),
    failure: () => notRun?.error ?? null,
  };
}

type Running = { readonly clock: Clock; readonly child: Child; readonly files: Files };

function killProcess({ clock, child, files }: Running, signal: string): void {
  const number = signalNumber(signal);
  if (number < 1)
    throw new AppError({
      code: 'ENGINE_CONTAINER_SPEC',
      message: `invalid signal: ${signal}`,
    });
  const send = (): boolean => {
    const pid = Number(readTextSync(files.pid) ?? '0');
    const process = pid > 1 ? processId(pid) : null;
    if (process !== null) signalProcess(process, number);
    else if (pid > 1) child.kill(signal);
    return pid > 1;
  };
  if (!send()) void sendLater(clock, send).then((isSent) => isSent || child.kill(signal));
}

/**
 * The runtime writes the process ID when the command is already running: if it were killed before, the command would
 * stay.
 */
async function sendLater(clock: Clock, send: () => boolean): Promise<boolean> {
  for (let waitedMs = 0; waitedMs < startedMsMax; waitedMs += startedPollMs) {
    await clock.sleep(startedPollMs);
    if (send()) return true;
  }
  return false;
}

function traitsFinder({ pid, pipes = [] }: Child & Partial<Pick<Tree, 'pipes'>>): StartedExec['traits'] {
  const runtime = processId(pid);
  // NOTE: runc gives the command pipes of its own, and copies from them.
  return () =>
    runtime !== null && isAlive(runtime)
      ? { hasFirstEnded: false, pipes: [...pipes, ...pipesOf(pid)] }
      : { hasFirstEnded: true, pipes };
}

function cleanUp(files: Files): void {
  removeTreeSync(files.process);
  removeTreeSync(files.pid);
  removeTreeSync(files.log);
}
