import { timeout } from '../../base/clock.ts';
import { isContainerId } from '../../model/services/borrowed.ts';
import type { InjectedFile } from '../../model/container-spec.ts';
import { removeTree } from '../../os/files.ts';
import { listCgroups } from '../../os/cgroup.ts';
import { findProcesses } from '../../os/machine.ts';
import { isAlive } from '../../os/process-handle.ts';
import {
  listDirSync,
  makeDirSync,
  readBytesSync,
  readTextSync,
  removeTreeSync,
  replaceFileSync,
} from '../../os/sync-files.ts';
import { unmountAll } from '../../os/mount.ts';
import { unpinAll } from '../volume/pinned-mount.ts';
import { clearFinishedRun, destroyRun } from './clear-run.ts';
import { clearFormerBoot } from './former-boot.ts';
import { newManagedContainer } from './managed-container.ts';
import type { ManagedContainer } from './managed-container.ts';
import type { EngineContext } from './engine-context.ts';
import { recordExit, saveExit, withRecords, writeState } from './exits.ts';
import { hasMonitor } from './launch.ts';
import { decodeSpec } from './stored-spec.ts';
import { parseState } from './stored-state.ts';
import type { StoredState } from './stored-state.ts';

const releaseMsMax = 1000;

/**
 * Reads all containers from disk and brings them into a consistent state: running ones are adopted unchanged,
 * those that have exited get their exit code, partially created or removed ones are removed, and so is
 * everything that belongs to no container.
 */
export async function adopt(context: EngineContext): Promise<Map<string, ManagedContainer>> {
  const { layout } = context;
  prepareRunRoot(context);
  const entries = new Map<string, ManagedContainer>();
  // The processes are read once, because hundreds of containers may have exited.
  const commandWords = new Set(findProcesses([]).flatMap((one) => one.argv));
  for (const id of listDirSync(layout.containers)) {
    const state = isContainerId(id) ? readState(context, id) : null;
    const container = state === null ? null : readContainer(context, id, state);
    if (container === null || container.state.phase !== 'ready')
      await removeEverything(context, id, state);
    else {
      await recoverRun(context, container, { isNamedByProcess: commandWords.has(id) });
      entries.set(id, container);
    }
  }
  await removeUntracked(context, entries);
  if (![...entries.values()].some((container) => container.spec.files.some((file) => file.isSecret)))
    unmountAll(layout.secretsRoot);
  return entries;
}

function prepareRunRoot(context: EngineContext): void {
  const { layout, bootId } = context;
  unpinAll(layout.mounts);
  clearFormerBoot(layout, bootId);
  for (const path of [
    layout.runRoot,
    layout.mounts,
    layout.bundles,
    layout.runtimeRoot,
    layout.exits,
    layout.secretsRoot,
    layout.containers,
  ])
    makeDirSync(path, 0o700);
  replaceFileSync(layout.boot, bootId);
}

function readState(context: EngineContext, id: string): StoredState | null {
  const text = readTextSync(context.layout.state(id));
  return text === null ? null : parseState(text);
}

function readContainer(context: EngineContext, id: string, state: StoredState): ManagedContainer | null {
  const { layout } = context;
  const specText = readTextSync(layout.spec(id));
  if (specText === null) return null;
  const decoded = decodeSpec(
    specText,
    ({ index, isSecret }: { index: number; isSecret: InjectedFile['isSecret'] }) =>
      readBytesSync(isSecret ? layout.secret(id, index) : layout.file(id, index)),
  );
  if (decoded === null) return null;
  const container = newManagedContainer(id, decoded.spec, withRecords(context, id, state));
  container.missingSecrets = decoded.missing;
  return container;
}

async function recoverRun(
  context: EngineContext,
  container: ManagedContainer,
  { isNamedByProcess }: { readonly isNamedByProcess: boolean },
): Promise<void> {
  const { layout, bootId } = context;
  const run = container.state.run;
  const isOver = run === null || run.finishedMs !== null;
  if (isOver || run.bootId !== bootId) {
    if (!isOver && run.wanted) recordLost(context, container);
    else if (!isOver) container.state = { ...container.state, run: null };
    return await (isNamedByProcess ? destroyRun : clearFinishedRun)(context, container.id);
  }
  // If its monitor is running but there is no exit code yet, the monitor will write it, and the watcher sees
  // that.
  if (
    readTextSync(layout.exit(container.id)) !== null ||
    isAlive(run) ||
    hasMonitor(layout, container.id)
  ) {
    container.isLaunched = true;
    if (run.wanted && run.startedMs === null) await finishStart(context, container);
    return;
  }
  // It is not running and has no exit code: its monitor was killed, too.
  if (run.wanted) recordLost(context, container);
  else container.state = { ...container.state, run: null };
  await destroyRun(context, container.id);
}

function recordLost(context: EngineContext, container: ManagedContainer): void {
  const finishedMs = context.clock.nowMs();
  recordExit(container, { exitCode: lostExitCode, finishedMs, oomKilled: false });
  saveExit(context, container);
}

/** The exit code of a run whose end nobody observed, as in Docker after a reboot. */
export const lostExitCode = 255;

/**
 * Removes everything of a partially created or removed container. Its spec may be lost while its volumes
 * exist: if it was never completely created, the state lists them. A complete container may have run for
 * years: its volumes are kept, and its replacement uses them.
 */
async function removeEverything(
  context: EngineContext,
  id: string,
  state: StoredState | null,
): Promise<void> {
  const { layout } = context;
  context.log.info('engine.half-done-removed', { container: id, phase: state?.phase ?? 'unreadable' });
  await destroyRun(context, id);
  await context.rootfs.remove(id);
  const volumes = state === null || state.phase === 'ready' ? [] : state.anonymousVolumes;
  for (const name of volumes) await context.volumes.remove(name);
  removeTreeSync(layout.secrets(id));
  await removeTree(layout.container(id));
}

/** Removes what belongs to containers without a directory. */
async function removeUntracked(
  context: EngineContext,
  entries: ReadonlyMap<string, ManagedContainer>,
): Promise<void> {
  const { layout, cgroups } = context;
  const traces = [
    ...listDirSync(layout.bundles),
    ...listDirSync(layout.runtimeRoot).filter((name) => isContainerId(name)),
    ...listDirSync(layout.exits),
    ...listDirSync(layout.secretsRoot),
    ...listCgroups(cgroups, layout.cgroupParent),
    ...(await context.rootfs.list()),
  ];
  for (const id of new Set(traces)) {
    if (entries.has(id) || !isContainerId(id)) continue;
    await destroyRun(context, id);
    await context.rootfs.remove(id);
    removeTreeSync(layout.secrets(id));
  }
}

/** The daemon crashed during a start: the process may still be waiting, or already be running. */
async function finishStart(context: EngineContext, container: ManagedContainer): Promise<void> {
  const { run } = container.state;
  if (run === null) return;
  const runtime = await context.runtimes.ofRun(context.layout.runtimeState(container.id));
  const outcome = await runtime
    .release(context.layout.runtimeState(container.id), timeout(context.clock, releaseMsMax))
    .catch(() => 'nobody' as const);
  context.log.info('engine.start-finished', { container: container.id, outcome });
  writeState(context, container, {
    ...container.state,
    run: { ...run, startedMs: context.clock.nowMs() },
  });
}
