import { AppError } from '../../base/app-error.ts';
import { timeout } from '../../base/clock.ts';
import { isRecord, parseJson, textIn } from '../../base/record.ts';
import { expectCgroupMove } from '../../os/cgroup-move.ts';
import { commandLineOf, processId } from '../../os/process-handle.ts';
import type { ProcessId } from '../../os/process-handle.ts';
import {
  appendTextSync,
  pathExistsSync,
  makeDirSync,
  readTextSync,
  writeFresh,
} from '../../os/sync-files.ts';
import { spawnDetached } from '../../os/spawn-detached.ts';
import type { DetachedProcess } from '../../os/spawn-detached.ts';
import { endOfRunRecord } from '../logs/log-format.ts';
import type { EngineContext } from './engine-context.ts';
import type { ManagedContainer } from './managed-container.ts';
import { encodeOci } from './oci-resources.ts';
import type { OciConfig } from './oci-types.ts';
import type { Runtime } from './runtime.ts';
import { filterAnnotation } from './seccomp/filter-cache.ts';
import { hideInProgram } from '../../base/hide-secrets.ts';
import { projectLabel } from '../../model/services/compose-labels.ts';

const messageBytesMax = 64 * 1024;
const launchMsMax = 60_000;

/**
 * Starts the monitor, which runs the runtime's `create`; resolves when the container's first process is
 * waiting to be released. The monitor is conmon, which daemonizes itself, so it survives this process.
 * Errors: ENGINE_COMMAND_NOT_FOUND, ENGINE_RUNTIME_FAILED.
 */
export async function launch(
  context: EngineContext,
  container: ManagedContainer,
  config: OciConfig,
): Promise<ProcessId> {
  const { layout } = context;
  const runtime = await context.runtimes.of(container.spec);
  const filters = runtime.name === 'crun' ? context.filters : null;
  const bundle = layout.bundle(container.id);
  makeDirSync(bundle);
  makeDirSync(layout.logs(container.id));
  endLastRun(layout.log(container.id), context.clock.nowMs());
  writeFresh(`${bundle}/config.json`, encodeOci(withFilter(filters, config)));
  context.failpoint('launch:config');
  const complaints = `${bundle}/complaints`;
  void expectCgroupMove(context.cgroups);
  const monitor = await startMonitor({ layout, runtime, clock: context.clock }, container, complaints);
  context.failpoint('launch:spawned');
  const line = await monitor.answer.catch(() =>
    JSON.stringify({ data: -1, message: `no response after ${launchMsMax / 1000} s` }),
  );
  const { data, message } = parseAnswer(line);
  const process = data > 0 ? processId(data) : null;
  if (process !== null) {
    if (config.linux.seccomp !== undefined)
      filters?.keep(config.linux.seccomp, layout.runtimeState(container.id));
    return process;
  }
  if (data > 0) throw launchError(container, runtime.name, 'its init process exited immediately');
  const why = message || line || readTextSync(complaints)?.slice(0, messageBytesMax);
  throw launchError(container, runtime.name, why || 'conmon exited without an error message');
}

/**
 * Ends a line that the last run left without a newline, so that the output of this run starts on a new one.
 */
function endLastRun(logPath: string, nowMs: number): void {
  if (pathExistsSync(logPath)) appendTextSync(logPath, endOfRunRecord(new Date(nowMs).toISOString()));
}

type Launcher = Pick<EngineContext, 'layout' | 'clock'> & { readonly runtime: Runtime };

async function startMonitor(
  context: Launcher,
  container: ManagedContainer,
  complaintsPath: string,
): Promise<DetachedProcess> {
  try {
    return await spawnDetached(monitorCommand(context, container), {
      environment: {
        PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
        _OCI_SYNCPIPE: '3',
      },
      cwd: context.layout.bundle(container.id),
      complaintsPath,
      signal: timeout(context.clock, launchMsMax),
    });
  } catch (error) {
    throw launchError(container, context.runtime.name, String(error));
  }
}

/** Whether the monitor is running, which waits for the container's exit and writes its code. */
export function hasMonitor(layout: EngineContext['layout'], id: string): boolean {
  const pid = Number(readTextSync(layout.monitorPid(id)) ?? 0);
  return pid > 0 && (commandLineOf(pid) ?? []).includes(id);
}

/** The filter also stays in the document, which describes what was requested. */
function withFilter(filters: EngineContext['filters'], config: OciConfig): OciConfig {
  const filter =
    config.linux.seccomp === undefined ? null : (filters?.find(config.linux.seccomp) ?? null);
  return filter === null
    ? config
    : { ...config, annotations: { ...config.annotations, [filterAnnotation]: filter } };
}

function monitorCommand(context: Launcher, container: ManagedContainer): string[] {
  const { layout, runtime } = context;
  const { spec, id } = container;
  const bundle = layout.bundle(id);
  return [
    runtime.monitorPath,
    '--api-version',
    '1',
    '-c',
    id,
    '-u',
    id,
    '-n',
    spec.name,
    '-r',
    runtime.program.path(),
    '--runtime-arg',
    `--root=${layout.runtimeRoot}`,
    '-b',
    bundle,
    '-p',
    `${bundle}/pid`,
    '-P',
    layout.monitorPid(id),
    '--exit-dir',
    layout.exits,
    '--full-attach',
    '--no-sync-log',
    '--log-level',
    'error',
    ...(spec.logging.driver === 'none'
      ? ['-l', 'none']
      : ['-l', `k8s-file:${layout.log(id)}`, '--log-size-max', String(spec.logging.maxSizeBytes)]),
    ...(spec.tty ? ['-t'] : []),
    ...(spec.stdinOpen ? ['-i'] : []),
    // NOTE: the monitor would close a terminal in both directions.
    ...(spec.stdinOpen && (spec.tty || spec.hasInputOnce !== true) ? ['--leave-stdin-open'] : []),
  ];
}

const missingProgram: readonly RegExp[] = [
  /executable file .*not found/i,
  /no such file or directory.*exec/i,
  /exec.*no such file or directory/i,
  /stat .*: no such file or directory/i,
];

/**
 * The error is derived from the runtime's message, which differs between crun and runc but has been stable
 * for years.
 */
function launchError(container: ManagedContainer, runtime: string, why: string): AppError {
  const program =
    container.spec.entrypoint?.[0] ??
    container.spec.command?.[0] ??
    container.state.image.config.entrypoint[0] ??
    container.state.image.config.cmd[0] ??
    '';
  // The viewers of an application read this error.
  const hide = (one: string): string =>
    projectLabel in container.spec.labels ? hideInProgram(one, program) : one;
  const command = hide(program);
  const text = hide(why).replace(/\s+/g, ' ').trim().slice(0, 600);
  if (missingProgram.some((one) => one.test(text))) {
    return new AppError({
      code: 'ENGINE_COMMAND_NOT_FOUND',
      message:
        `container ${container.spec.name}: ${JSON.stringify(command)} is not in the image ` +
        `${container.spec.image}`,
      hint: 'check the command and the entrypoint',
      fact: {
        kind: 'program-missing',
        container: container.spec.name,
        program: command,
        image: container.spec.image,
      },
      cause: text,
    });
  }
  // NOTE: since 1.15, crun reports for a directory that the path is not a regular file.
  if (
    /the path .* is not a regular file/i.test(text) ||
    (/permission denied|operation not permitted|exec format error|is a directory/i.test(text) &&
      /exec/i.test(text))
  ) {
    return new AppError({
      code: 'ENGINE_COMMAND_NOT_FOUND',
      message: `container ${container.spec.name}: ${JSON.stringify(command)} can't be executed: ${text}`,
      fact: { kind: 'not-executable' },
      hint: 'check the command and the entrypoint: it must be an executable file',
      cause: text,
    });
  }
  return new AppError({
    code: 'ENGINE_RUNTIME_FAILED',
    message: `container ${container.spec.name}: ${runtime} refused: ${text}`,
    fact: text.includes('cpuset.cpus') ? { kind: 'cpus-missing' } : undefined,
  });
}

/** conmon's answer: `{"data": pid}` or `{"data": -1, "message": "…"}`. */
function parseAnswer(line: string): { readonly data: number; readonly message: string } {
  const value = parseJson(line);
  // If it is not JSON, the text itself is the error message.
  if (!isRecord(value)) return { data: -1, message: line };
  const pid = value['data'] ?? value['pid'];
  return { data: typeof pid === 'number' ? pid : -1, message: textIn(value, 'message') };
}
