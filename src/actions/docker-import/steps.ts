import {
  type ImportStep,
  type ImportStepResult,
  importStepResult,
  takeImportStep,
} from '../../api/docker-import.ts';
import { listVolumes } from '../../api/volumes.ts';
import { humanSize } from '../../base/units.ts';
import { targetLabel, volumesOfSlots } from '../../engine/volume/local-volumes.ts';
import {
  type DockerVolume,
  importFailure,
  type ImportRecord,
  namesOf,
  taskOf,
} from '../../model/backups/docker-import.ts';
import { type Part, partText } from '../../model/backups/manifest.ts';
import type { Goal } from '../../model/progress.ts';
import type { ControlResponse } from '../../manager/control.ts';
import type { Serve } from '../node.ts';
import { awaitChange } from '../projects/follow-change.ts';
import { type Command, never } from '../data-steps/command.ts';
import { runStep } from '../data-steps/steps.ts';

/** A command, with the import as it was when the command began. */
export type Importing = Command & { readonly record: ImportRecord };

const changeMsMax = 10 * 60_000;

export function ask(
  { context, record, signal }: Importing,
  body: ImportStep,
  write?: (chunk: Uint8Array) => undefined,
): Promise<ImportStepResult> {
  const node = context.node(record.nodeId);
  const connect = (): Promise<Serve> => node.connect(takeImportStep, { node: node.id, body }, signal);
  return runStep(node, { connect, result: importStepResult }, { signal, ...(write && { write }) });
}

/** What every step on a volume names. */
export function stepOn(
  { record }: Importing,
  volume: DockerVolume,
): Omit<Extract<ImportStep, { kind: 'discard' }>, 'kind'> {
  return { socketPath: record.docker.socketPath, id: record.id, volume };
}

const texts = { stop: ['Stopping', 'Stopped'], start: ['Starting', 'Started'] } as const;

/** NOTE: not cancelled with the command, because Docker would go on, and the next step could overtake it. */
export async function tellDocker(importing: Importing, verb: keyof typeof texts): Promise<void> {
  const { record, report } = importing;
  const event = { kind: 'progress', id: `Docker's ${namesOf(record)}` } as const;
  report({ ...event, status: 'working', text: texts[verb][0] });
  await ask({ ...importing, signal: never }, { kind: 'docker', verb, docker: record.docker });
  report({ ...event, status: 'done', text: texts[verb][1] });
}

/** Copies volumes while they are in use. The second round brings what has changed during the first. */
export async function copyLive(
  importing: Importing,
  copies: readonly { readonly volume: DockerVolume; readonly backFrom?: string }[],
): Promise<void> {
  for (const text of ['Copying', 'Catching up'])
    for (const copy of copies) {
      const event = {
        kind: 'progress',
        id: partText(partOf(copy.volume)),
        status: 'working',
        text,
      } as const;
      importing.report(event);
      await ask(importing, { kind: 'copy', ...stepOn(importing, copy.volume), ...copy }, (chunk) => {
        const [currentBytes = 0, totalBytes = 0] = Buffer.from(chunk).toString().split(' ').map(Number);
        const details = `${humanSize(currentBytes)} of ${humanSize(totalBytes)}`;
        importing.report({ ...event, currentBytes, totalBytes, details });
      });
      if (text !== 'Copying') importing.report({ ...event, status: 'done', text: 'Copied' });
    }
}

/** Returns a function that names Flotilla's volume in the place of one of Docker's. */
export async function ownVolumeFinder({
  context,
  record,
  signal,
}: Importing): Promise<(project: string, volume: DockerVolume) => string | undefined> {
  const node = context.node(record.nodeId);
  const present = await node.call(listVolumes, {}, signal);
  return (project, { name, owner }) => {
    if (owner === undefined) return present.find((one) => one.name === name)?.name;
    const task = taskOf(context.queries.tasks(project), owner, node.id);
    if (task !== undefined && task.nodeId !== node.id)
      throw importFailure(
        `${task.containerName} has moved to another node with its data`,
        `flotilla volume move ${project}_${task.serviceName} ${node.hostname}`,
      );
    return volumesOfSlots(present, [`${task?.serviceId}/${task?.slot}`]).find(
      ({ labels }) => labels[targetLabel] === owner.target,
    )?.name;
  };
}

/** Its `origin` is its name in Docker. */
export function partOf({ name, owner }: DockerVolume): Part {
  const rest = { snapshot: '', sizeBytes: 0, origin: name };
  return owner === undefined
    ? { kind: 'volume', name, ...rest }
    : { kind: 'anonymous', name: owner.target, owner, ...rest };
}

/** Reports a change of an application until it has reached its goal. */
export async function reach(
  { context, signal, report }: Command,
  { projectName, goal }: { readonly projectName: string; readonly goal: Goal },
  { services, revision: fromRevision }: ControlResponse,
): Promise<void> {
  const awaited = { projectName, services, fromRevision, updating: [], goal, timeoutMs: changeMsMax };
  for await (const event of awaitChange(context, signal, awaited)) report(event);
  signal.throwIfAborted();
}

export function warn({ report }: Command, message: string): void {
  report({ kind: 'warning', code: 'DAEMON_IMPORT_NOTE', message });
}
