import { basename } from 'node:path';
import { AppError, isAppError } from '../../base/app-error.ts';
import type { Log } from '../../base/log.ts';
import type { ContainerSpec } from '../../model/container-spec.ts';
import {
  hiddenControllers,
  mountControllers,
  strayControllers,
  unmountControllers,
} from '../../os/cgroup.ts';
import type { CgroupLayout } from '../../os/cgroup.ts';
import { readFromFifo, writeToFifo } from '../../os/fifo.ts';
import type { FifoOutcome } from '../../os/fifo.ts';
import { findProgram } from '../../os/machine.ts';
import { type SealedProgram, sealedProgram } from '../../os/sealed-program.ts';
import { run } from '../../os/spawn.ts';
import { statFileSync } from '../../os/sync-files.ts';

/** The OCI runtime and the monitor on this machine. */
export type Runtime = {
  readonly name: 'crun' | 'runc';
  readonly path: string;
  /** What to start: a copy of `path` that containers can't change, so that the runtime needs no copy of its own. */
  readonly program: SealedProgram;
  readonly version: string;
  readonly monitorPath: string;
  readonly monitorVersion: string;
  /** Lets the process of a created container continue with the user's program. */
  readonly release: (stateDir: string, signal: AbortSignal) => Promise<FifoOutcome>;
};

export type RuntimeChoice = 'auto' | 'crun' | 'runc';

/** The runtime of the engine, and the other one once a container has asked for it. */
export type Runtimes = {
  readonly of: (spec: Pick<ContainerSpec, 'runtime'>) => Promise<Runtime>;
  /** The runtime that has made this state directory. The usual one changes if crun is installed beside runc. */
  readonly ofRun: (stateDir: string) => Promise<Runtime>;
  readonly all: () => readonly Runtime[];
};

const stateFiles = { crun: 'status', runc: 'state.json' } as const;

/** Both runtimes do the same, so a container whose runtime can't be used gets the engine's. */
export function runtimesOf(
  usual: Runtime,
  find: (choice: RuntimeChoice) => Promise<Runtime>,
  log: Log,
): Runtimes {
  const all = [usual];
  let other: Promise<Runtime> | undefined;
  const findOther = async (name: RuntimeChoice): Promise<Runtime> => {
    try {
      const found = await find(name);
      all.push(found);
      return found;
    } catch (error) {
      if (!isAppError(error, 'ENGINE_RUNTIME_MISSING')) throw error;
      log.warn('engine.runtime-replaced', { wanted: name, used: usual.name, why: error.message });
      return usual;
    }
  };
  const of: Runtimes['of'] = async ({ runtime = usual.name }) =>
    runtime === usual.name ? usual : await (other ??= findOther(runtime));
  return {
    of,
    ofRun: (stateDir) => {
      const runtime = usual.name === 'crun' ? 'runc' : 'crun';
      return of(statFileSync(`${stateDir}/${stateFiles[runtime]}`) === null ? {} : { runtime });
    },
    all: () => all,
  };
}

const missingHint = 'apt-get install crun conmon';

/**
 * Finds a runtime that works on this machine. crun is much faster, but does not support a hybrid cgroup
 * layout with a controller in its v2 tree, so the usual v1 hierarchy is mounted for such a controller; if
 * that is impossible, runc is used.
 * Errors: ENGINE_RUNTIME_MISSING.
 */
export async function findRuntime(options: {
  readonly choice: RuntimeChoice;
  readonly layout: CgroupLayout;
  readonly runtimeRoot: string;
  readonly log: Log;
}): Promise<Runtime> {
  const monitorPath = findProgram(['conmon']);
  if (monitorPath === null)
    throw new AppError({
      code: 'ENGINE_RUNTIME_MISSING',
      message: 'conmon is not installed',
      hint: missingHint,
    });
  const monitorVersion =
    /version ([\d.]+)/.exec((await run([monitorPath, '--version'])).stdout)?.[1] ?? 'unknown';
  const names = options.choice === 'auto' ? (['crun', 'runc'] as const) : ([options.choice] as const);
  const refusals: string[] = [];
  for (const name of names) {
    const path = findProgram([name]);
    if (path === null) {
      refusals.push(`${name} is not installed`);
      continue;
    }
    const refusal = name === 'crun' ? await crunRefusal(path, options) : null;
    if (refusal !== null) {
      refusals.push(`${name}: ${refusal}`);
      options.log.info('engine.runtime-refused', { runtime: name, why: refusal });
      continue;
    }
    const text = (await run([path, '--version'])).stdout;
    return {
      name,
      path,
      program: name === 'crun' ? sealedProgram(path) : { path: () => path, close: () => undefined },
      version: /version ([\w.+~-]+)/.exec(text)?.[1] ?? 'unknown',
      monitorPath,
      monitorVersion,
      release: name === 'crun' ? releaseCrun : releaseRunc,
    };
  }
  throw new AppError({
    code: 'ENGINE_RUNTIME_MISSING',
    message: `no container runtime can be used: ${refusals.join('; ')}`,
    hint: missingHint,
  });
}

/** Why crun can't work on this machine; null if it can. */
async function crunRefusal(
  path: string,
  options: { readonly layout: CgroupLayout; readonly runtimeRoot: string },
): Promise<string | null> {
  if (options.layout.version === 2) return null;
  mountControllers(hiddenControllers());
  const stray = strayControllers();
  if (stray.length === 0) return null;
  const mounted = mountControllers(stray);
  if (strayControllers().length === 0) return null;
  unmountControllers(mounted);
  return (
    `${basename(path)} does not support a hybrid cgroup layout whose v2 tree contains ` +
    `${stray.join(', ')}`
  );
}

/*
 * In both runtimes, a created process waits at a named pipe in the state directory, but at opposite ends.
 * Using the pipe directly, like `start` does, saves a process per container (2 ms with crun, 30 ms with
 * runc).
 * Source: crun src/libcrun/status.c, runc libcontainer/container_linux.go (behaviour).
 */
async function releaseCrun(stateDir: string): Promise<FifoOutcome> {
  return writeToFifo(`${stateDir}/exec.fifo`);
}

async function releaseRunc(stateDir: string, signal: AbortSignal): Promise<FifoOutcome> {
  return await readFromFifo(`${stateDir}/exec.fifo`, signal);
}
