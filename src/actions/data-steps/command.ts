import { AppError } from '../../base/app-error.ts';
import { sha256Hex } from '../../base/sha256.ts';
import { withoutLogins } from '../../base/shown-url.ts';
import { type Claim, type DataLock, lockData } from '../../manager/data-lock.ts';
import type { Hold, Holds } from '../../manager/holds.ts';
import { type KeptPathRecord, keptPathRecords } from '../../model/backups/records.ts';
import { copyLabels, keptAdvice, keptName, type LeftVolume } from '../../model/data/data-hold.ts';
import type { NodeObject } from '../../model/objects.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import type { TaskObject } from '../../model/task-object.ts';
import type { ManagerContext } from '../context.ts';
import type { Node } from '../node.ts';
import { takeStep } from './steps.ts';
import { Owners } from '../access/owners.ts';
import { isPathVolume } from '../../model/data/path-volume.ts';

/** A move, a backup or a restore, which the leader conducts. */
export type Command = {
  readonly context: ManagerContext;
  readonly holds: Holds;
  readonly signal: AbortSignal;
  readonly report: (event: ChangeEvent) => void;
  /** Errors: CLUSTER_NODE_NOT_FOUND. */
  readonly nodeOf: (reference: string) => NodeObject;
};

/** A command that the leader runs by itself, so nobody reads its events. */
export async function unattended(context: ManagerContext, signal: AbortSignal): Promise<Command> {
  const holds = await context.holds();
  return { context, holds, signal, report: () => undefined, nodeOf: context.queries.node };
}

/** Runs `work` as an operation on data. Its command also ends when another operation cancels it. */
export async function locked<T>(
  command: Command,
  claim: Claim,
  work: (command: Command, lock: DataLock) => Promise<T>,
): Promise<T> {
  using lock = await lockFor(command, claim);
  return await work({ ...command, signal: AbortSignal.any([command.signal, lock.cancelled]) }, lock);
}

/** No old backups are removed from a repository while a restore reads it, or a backup writes to it. */
export function lockRepository(
  command: Pick<Command, 'context' | 'signal' | 'report'>,
  operation: 'reading' | 'writing' | 'removal',
  variables: Readonly<Record<string, string>>,
): Promise<DataLock> {
  return lockFor(command, repositoryClaim(operation, variables));
}

export function repositoryClaim(
  operation: Claim['operation'],
  variables: Readonly<Record<string, string>>,
): Claim {
  const repository = (variables['RESTIC_REPOSITORY'] ?? '').replace(/^local:|\/+$/g, '');
  return { operation, subject: `repository ${withoutLogins(repository)}` };
}

/** Like `lockData`, and reports the wait. */
export async function lockFor(
  { context, signal, report }: Pick<Command, 'context' | 'signal' | 'report'>,
  claim: Claim,
): Promise<DataLock> {
  const event = { kind: 'progress', id: 'Other operation' } as const;
  let hasWaited = false;
  const onWait = (details: string): void => {
    hasWaited = true;
    report({ ...event, status: 'working', text: 'Waiting', details });
  };
  const lock = await lockData(context, claim, { signal, onWait });
  if (hasWaited) report({ ...event, status: 'done', text: 'Ended' });
  return lock;
}

/** Runs `work` with a hold, which ends whatever happens. `cleanUp` follows a failure, once the containers may start. */
export async function holding<T>(
  { holds, context }: Command,
  wanted: Parameters<Holds['take']>[0],
  {
    work,
    cleanUp,
  }: { readonly work: (hold: Hold) => Promise<T>; readonly cleanUp?: (hold: Hold) => Promise<void> },
): Promise<T> {
  const hold = await holds.take(wanted);
  const note = (error: unknown): void =>
    context.log.warn('volume.not-cleaned-up', { error: String(error) });
  try {
    return await work(hold);
  } catch (error) {
    // If this fails, the leadership is lost, and the next leader ends the hold.
    await hold.release().catch(note);
    await cleanUp?.(hold).catch(note);
    throw error;
  }
}

/** Stops the containers of a hold. Returns those that were running. */
export async function stopFor(
  { signal, report }: Command,
  hold: Hold,
  id: string,
): Promise<TaskObject[]> {
  const running = hold
    .tasks()
    .filter(({ desired, status }) => desired === 'running' && status.state !== 'exited');
  const details = running.map((one) => one.containerName).join(', ');
  if (running.length > 0) report({ kind: 'progress', id, status: 'working', text: 'Stopping', details });
  await hold.stop(signal);
  return running;
}

/** Resolves when the services of these tasks run again. Errors: those of `Control.progress`. */
export async function restarted(
  { context, signal, report }: Command,
  tasks: readonly TaskObject[],
  fromRevision: number,
): Promise<void> {
  for (const [projectName, own] of Map.groupBy(tasks, (one) => one.projectName)) {
    const services = [...new Set(own.map((one) => one.serviceName))];
    for await (const event of context.control.progress({
      projectName,
      services,
      fromRevision,
      goal: 'started',
      signal,
    }))
      report(event);
  }
}

export function copyNameOf(
  { context }: Command,
  hold: Pick<Hold, 'id'>,
  { name, verb }: { readonly name: string; readonly verb: string },
): string {
  return keptName(name, { verb, nowMs: context.clock.nowMs(), id: hold.id });
}

/** Makes the files that a node has received those of a volume. What it had under that name becomes another volume. */
export async function install(
  command: Command,
  hold: Pick<Hold, 'id'>,
  {
    node,
    name,
    labels,
  }: { readonly node: Node; readonly name: string; readonly labels: Readonly<Record<string, string>> },
): Promise<void> {
  const asideName = copyNameOf(command, hold, { name, verb: 'replaced' });
  // NOTE: not cancelled with the command, whose containers would then start during the exchange.
  const { isReplaced, kept = asideName } = await takeStep(
    node,
    { kind: 'install', name, id: hold.id, labels, asideName },
    { signal: never },
  );
  if (isReplaced !== true) return;
  if (isPathVolume(name)) {
    const records = command.context.queries.all('node').flatMap(({ data = [] }) => data);
    const project = records.find((one) => one.source === name)?.projectName ?? '';
    const suffix = asideName.slice(name.length + 1);
    await recordKeptPath(command, { name: kept, path: name, suffix, nodeId: node.id, project });
    return command.report({
      kind: 'warning',
      code: 'ENGINE_VOLUME_COPY',
      message: `${node.hostname} had other files in ${name}. They are now in ${kept}`,
    });
  }
  await recordAside(command, { name: asideName, of: name, nodeId: node.id }, labels);
  reportCopy(command, node, asideName);
}

/** With a record, `volume ls --kept`, `put-back` and `rm` know the former files of a path. */
export function recordKeptPath({ context }: Command, kept: KeptPathRecord): Promise<void> {
  const key = sha256Hex(`${kept.nodeId} ${kept.name}`).slice(0, 32);
  return context.records.edit((table) => table.put(keptPathRecords, key, kept));
}

/** With a record, no cleanup removes the files that lie beside a volume. */
export function recordAside(
  { context, holds }: Command,
  { of, ...volume }: { readonly name: string; readonly of: string; readonly nodeId: string },
  labelsOfOriginal?: Readonly<Record<string, string>>,
): Promise<void> {
  const ownerName = new Owners(context).ofOriginal({ name: of, labels: labelsOfOriginal });
  const writers = context.queries
    .all('volume')
    .flatMap(({ id, name }) => (name === of ? holds.hostnameTags(id) : []));
  const labels = {
    [copyLabels.of]: of,
    ...(writers.length > 0 && { [copyLabels.writers]: writers.join() }),
  };
  return context.resources.createVolume({ ...volume, labels, ownerName });
}

/** What the former node keeps after a move or a promotion. */
export function reportLeft(
  command: Command,
  node: Pick<Node, 'hostname'>,
  { name, copyName }: LeftVolume,
): void {
  if (!isPathVolume(name)) return reportCopy(command, node, copyName);
  const details = `on ${node.hostname} with the former files, which no container uses. Delete them when you like`;
  command.report({ kind: 'progress', id: `Path ${name}`, status: 'done', text: 'Kept', details });
}

export function reportCopy(
  { report }: Command,
  { hostname }: Pick<Node, 'hostname'>,
  name: string,
  advice: string = keptAdvice(name),
): void {
  const details = `on ${hostname} with the former files. ${advice}`;
  report({ kind: 'progress', id: `Volume ${name}`, status: 'done', text: 'Kept', details });
}

export const never: AbortSignal = new AbortController().signal;

export function requireReady({ nodeOf }: Command, nodeId: string, project: string): void {
  const { status, hostname } = nodeOf(nodeId);
  if (status !== 'ready')
    throw new AppError({
      code: 'DAEMON_NODE_UNREACHABLE',
      message: `${project} has data on ${hostname}, which is down`,
      hint: 'start that node, or see "Data on a lost machine" in docs/recovery.md',
    });
}
