import { join } from 'node:path';
import { AppError, isAppError } from '../../base/app-error.ts';
import { randomHexId } from '../../base/ids.ts';
import type { RunStep } from '../../model/build-plan.ts';
import { freeBytes } from '../../os/files.ts';
import type { BuiltLayer } from './build-store.ts';
import { keyOf } from './chain.ts';
import { freeSpaceHint } from './full-disk.ts';
import { missingPlaces, removeMountPoints } from './mount-places.ts';
import { runContainer } from './run-container.ts';
import type { RunOptions } from './run-options.ts';
import { runSpec } from './run-spec.ts';
import { openMounts } from './step-mounts.ts';
import { isUnchanged, keepKernelFolders } from './written.ts';

/** With less space than this, a program was probably unable to write. */
const fullBytes = 1024 * 1024;

/**
 * The cache key of a RUN: the files below, its command, variables and mounts, but not secrets, proxies and
 * which cache a mount has, or what is in it.
 */
export async function runKey({ step, chain, request, digestOf }: RunOptions): Promise<string> {
  const mounts = await Promise.all(
    step.mounts.map(async (mount) => {
      if (mount.kind === 'bind')
        return [mount.kind, mount.target, mount.readOnly, await digestOf(mount.from, mount.source)];
      return mount.kind === 'cache'
        ? [mount.kind, mount.target, mount.readOnly]
        : mount.kind === 'tmpfs'
          ? [mount.kind, mount.target]
          : [mount.kind, mount.id, mount.target];
    }),
  );
  return keyOf(
    chain.key,
    'run',
    step.argv,
    step.env,
    step.cwd,
    step.user,
    step.network,
    step.script,
    mounts,
    request.extraHosts,
    request.network,
    request.shmSizeBytes,
    request.ulimits,
  );
}

/**
 * Runs the program in a container with the files so far, and keeps its changes. Errors: ENGINE_BUILD_RUN,
 * ENGINE_BUILD_SECRET, ENGINE_USER_UNKNOWN.
 */
export async function makeRun(options: RunOptions, signal: AbortSignal): Promise<BuiltLayer | null> {
  const { chain, containers, network, random, roots, snapshots, step, store } = options;
  const id = randomHexId(random);
  const reference = `build:${id}`;
  const dirs = options.dirs(chain);
  const mounts = await openMounts(options, signal);
  try {
    const mountPoints =
      mounts.targets.length === 0 ? [] : await placesBelow(options, dirs, mounts.targets);
    const joined = await network.join(
      id,
      step.network === 'default' ? options.request.network : step.network,
    );
    roots.add(reference, dirs);
    const exitCode = await runContainer(options, {
      id,
      spec: runSpec({ ...options, reference, mounts, joined }),
      signal,
    });
    if (exitCode !== 0)
      throw new AppError({
        code: 'ENGINE_BUILD_RUN',
        message: `process "${step.argv.join(' ')}" did not complete successfully: exit code: ${exitCode}`,
        fact: { kind: 'run-failed', command: step.argv.join(' '), exitCode: String(exitCode) },
        hint: await shortageOf(options, id),
      });
    const { layer, dir } = store.newLayer();
    const files = join(dir, 'files');
    snapshots.takeChanges(id, files);
    removeMountPoints(files, mountPoints);
    keepKernelFolders(files, dirs);
    return isUnchanged(files) ? null : layer;
  } catch (error) {
    throw explained(error, step);
  } finally {
    await containers.remove(id, { force: true, volumes: true });
    roots.remove(reference);
    await network.leave(id);
    await mounts.close();
  }
}

async function placesBelow(
  { snapshots, random }: RunOptions,
  dirs: readonly string[],
  targets: readonly string[],
): Promise<readonly string[]> {
  const id = randomHexId(random);
  try {
    await snapshots.prepare(id, dirs);
    return missingPlaces(
      (await snapshots.mount(id, { hasDevices: false, changes: 'temporary' })).rootfs,
      targets,
    );
  } finally {
    await snapshots.remove(id);
  }
}

/** What a failed step has run out of. Its own words may be missing: it was killed, or its log is on the full disk. */
async function shortageOf({ containers, store }: RunOptions, id: string): Promise<string | undefined> {
  if (containers.get(id)?.oomKilled === true)
    return 'the step has run out of memory: for a push, flotilla git update APP --build-memory sets its limit';
  return (await freeBytes(store.workDir(''))) < fullBytes
    ? `the disk is full: ${freeSpaceHint}`
    : undefined;
}

function explained(error: unknown, step: RunStep): unknown {
  if (isAppError(error, 'ENGINE_USER_UNKNOWN'))
    return new AppError({
      code: error.code,
      message: `unable to find user ${step.user}: ${error.message}`,
      hint: 'create the user in an earlier RUN, or use IDs: USER 1000:1000',
      cause: error,
    });
  // NOTE: like in Docker, the exit code is 1 if the program does not exist.
  if (isAppError(error, 'ENGINE_COMMAND_NOT_FOUND'))
    return new AppError({
      code: 'ENGINE_BUILD_RUN',
      message:
        `process "${step.argv.join(' ')}" did not complete successfully: exit code: 1: ` +
        `${error.message}`,
      cause: error,
    });
  return error;
}
