import { AppError } from '../../base/app-error.ts';
import {
  flag,
  integer,
  listOf,
  nullable,
  object,
  oneOf,
  optional,
  text,
  textLike,
  type ValueOf,
} from '../../base/shape.ts';
import { collection } from '../record.ts';
import type { TaskObject } from '../task-object.ts';

const id = textLike('an ID of Docker', /^[0-9a-z]+$/);

/** A volume of Docker whose files are copied. Only an anonymous one has an `owner`. */
export type DockerVolume = ValueOf<typeof dockerVolume>;
export const dockerVolume = object({
  name: textLike('the name of a volume', /^[a-zA-Z0-9][\w.-]*$/),
  owner: optional(object({ serviceName: text, slot: integer, target: text })),
});

/** What an import stops in Docker, with all that is needed to start it again. */
export type DockerSide = ValueOf<typeof dockerSide>;
export const dockerSide = object({
  socketPath: text,
  /** Without the tasks of services. A container depends only on those with a lower `rank`. */
  containers: listOf(
    object({ id, name: text, restart: text, retries: integer, isRunning: flag, rank: integer }),
  ),
  services: listOf(
    object({
      id,
      name: text,
      mode: oneOf('replicated', 'global', 'job'),
      replicas: integer,
      /** null: it has no container. */
      imageId: nullable(text),
      anonymous: listOf(object({ name: text, target: text })),
    }),
  ),
  networkIds: listOf(id),
});

/** `name` is Docker's. `running`: the services to start. */
export const importedFields = {
  name: text,
  project: text,
  running: listOf(text),
  volumes: listOf(dockerVolume),
};

export type ImportRecord = ValueOf<typeof importRecord>;
export const importRecord = object({
  /** The key of the record. */
  id: text,
  /** See the README of actions/docker-import. */
  phase: oneOf('copying', 'switching', 'starting', 'moved', 'undoing', 'returning'),
  nodeId: text,
  applications: listOf(object(importedFields)),
  docker: dockerSide,
  /** The external networks, secrets and configs that Flotilla did not have before. */
  created: listOf(object({ kind: oneOf('secret', 'config', 'network'), name: text })),
  /** Why the last attempt to leave this phase has failed. */
  failure: optional(text),
});

/** An import from Docker, until it is finished or undone. */
export const importRecords = collection('docker-imports', importRecord);

/** By project: the applications whose import was finished. Whatever Docker has of them is older than Flotilla's. */
export const finishedImports = collection('docker-imports-finished', object({ name: text }));

/** What Flotilla has stored about imports, and the services of a project. */
export type ImportMemory = {
  readonly finished: readonly { readonly name: string }[];
  readonly unfinished: readonly ImportRecord[];
  readonly services: readonly { readonly projectName: string; readonly createdMs: number }[];
};

/**
 * Whether Docker's application is the one from before a move. `createdMs`: that of its oldest container. Version 0.4.0
 * and a move by hand leave no record, but Docker's containers are then younger than Flotilla's services.
 */
export function hasMoved(
  { name, createdMs }: { readonly name: string; readonly createdMs: number },
  { finished, unfinished, services }: ImportMemory,
): boolean {
  const moved = unfinished.flatMap((one) => (one.phase === 'moved' ? one.applications : []));
  return (
    [...finished, ...moved].some((one) => one.name === name) ||
    services.some((one) => one.createdMs < createdMs)
  );
}

export function hasProject({ applications }: ImportRecord, project: string): boolean {
  return applications.some((one) => one.project === project);
}

/** The container that takes the place of one of Docker's. Slot 0 is that of a global service on Docker's node. */
export function taskOf(
  tasks: readonly TaskObject[],
  { serviceName, slot }: Pick<TaskObject, 'serviceName' | 'slot'>,
  nodeId: string,
): TaskObject | undefined {
  return tasks.find(
    (one) => one.serviceName === serviceName && (slot === 0 ? one.nodeId === nodeId : one.slot === slot),
  );
}

export function namesOf({ applications }: Pick<ImportRecord, 'applications'>): string {
  return applications.map((one) => one.name).join(' ');
}

export function nextSteps(record: Pick<ImportRecord, 'applications'>): string {
  const names = namesOf(record);
  return (
    `if all is well: \`flotilla import-docker --finish ${names}\`; ` +
    `to return to Docker: \`flotilla import-docker --undo ${names}\``
  );
}

export const manualWay = 'nothing was changed; follow "Move by hand" in docs/migrating.md';

export function importFailure(message: string, hint?: string): AppError {
  return new AppError({ code: 'DAEMON_IMPORT_FAILED', message, hint });
}

/**
 * On a container in Docker that never runs. It keeps the name of a container that has moved, or the anonymous volumes
 * of a stopped task, which Swarm would delete.
 */
export const holderLabel = 'io.flotilla.keeps-volumes-of';

/** No such network exists, so a container that is connected to it can't start. */
export const barrierNetwork = 'moved-to-flotilla';
