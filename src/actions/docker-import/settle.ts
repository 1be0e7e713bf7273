import { messageOf } from '../../base/app-error.ts';
import type { ControlResponse } from '../../manager/control.ts';
import type { Claim } from '../../manager/data-lock.ts';
import {
  importFailure,
  type ImportRecord,
  importRecords,
  namesOf,
} from '../../model/backups/docker-import.ts';
import { ignoreRefusal } from '../app-backups/end-restore.ts';
import { awaitEarlier } from '../app-backups/preconditions.ts';
import type { ManagerContext } from '../context.ts';
import { type Command, never, requireReady } from '../data-steps/command.ts';
import { ask, type Importing, reach, stepOn, tellDocker, warn } from './steps.ts';

type Phase = ImportRecord['phase'];

/** Only one command at a time works on an import. */
export function importClaim(id: string): Claim {
  return { operation: 'import', subject: `import ${id}` };
}

/** Stores the next phase. Errors: DAEMON_IMPORT_FAILED if another leader has taken over meanwhile. */
export function advance(
  { context, record: { id } }: Importing,
  from: Phase,
  change: Partial<ImportRecord>,
): Promise<void> {
  return context.records.edit((table) => {
    const now = table.get(importRecords, id);
    if (now?.phase !== from)
      throw importFailure('another leader has taken over', 'flotilla import-docker');
    table.put(importRecords, id, { ...now, failure: undefined, ...change });
  });
}

function forget({ context, record }: Importing): Promise<void> {
  return context.records.edit((table) => table.remove(importRecords, record.id));
}

/** If this fails too, the record gets the reason for `status`, and the leader tries again. */
export async function settleAfterFailure(command: Command, id: string): Promise<void> {
  await settle(command, id).catch((error: unknown) => {
    warn(command, messageOf(error));
    return noteImportFailure(command.context, id, messageOf(error));
  });
}

export function noteImportFailure(
  { records }: ManagerContext,
  id: string,
  failure: string,
): Promise<void> {
  return records.edit((table) => {
    const now = table.get(importRecords, id);
    if (now !== null && now.failure !== failure) table.put(importRecords, id, { ...now, failure });
  });
}

/** Lets the applications run in the engine that has their newest data. Every step can be repeated. */
export async function settle(command: Command, id: string): Promise<void> {
  const record = await command.context.records.edit((table) => table.get(importRecords, id));
  if (record === null) return;
  const importing = { ...command, record, signal: never };
  const { phase } = record;
  if (phase === 'undoing') await advance(importing, phase, { phase: 'starting' });
  if (phase === 'undoing' || phase === 'starting') await startHere(importing);
  if (phase === 'switching' || phase === 'returning') await returnToDocker(importing);
  for (const volume of record.applications.flatMap((one) => one.volumes))
    await ask(importing, { kind: 'discard', ...stepOn(importing, volume) }).catch((error: unknown) =>
      command.context.log.warn('import.copy-not-removed', { error: String(error) }),
    );
  if (['copying', 'switching', 'returning'].includes(phase)) await forget(importing);
}

/** Returns the starts, by application. */
export async function startHere(importing: Importing): Promise<Map<string, ControlResponse>> {
  const { queries, control } = importing.context;
  const starts = new Map<string, ControlResponse>();
  for (const { project: projectName, running } of importing.record.applications) {
    const services = queries
      .services(projectName)
      .flatMap(({ name, desired }) => (desired !== 'removed' && running.includes(name) ? name : []));
    if (services.length > 0)
      starts.set(projectName, await control.start({ projectName, services, isRestore: true }));
  }
  await advance(importing, 'starting', { phase: 'moved' });
  return starts;
}

async function returnToDocker(importing: Importing): Promise<void> {
  const { context, record } = importing;
  const { queries, resources } = context;
  requireReady(importing, record.nodeId, namesOf(record));
  if (record.phase === 'switching') {
    // Docker may still be busy with the stop, which would then follow the start.
    await ask(importing, { kind: 'docker', verb: 'stop', docker: record.docker }).catch(
      (error: unknown) => warn(importing, messageOf(error)),
    );
    await advance(importing, 'switching', { phase: 'returning' });
  }
  await removeHere(importing);
  for (const { kind, name } of record.created) {
    const id = queries.all(kind).find((one) => one.name === name && one.projectName === null)?.id;
    if (id !== undefined)
      await (kind === 'network' ? resources.removeNetwork(id) : resources.removeData(kind, id)).catch(
        ignoreRefusal,
      );
  }
  await tellDocker(importing, 'start');
}

/** Removes Flotilla's containers, and its networks, whose routes may hide Docker's. The volumes stay. */
export async function removeHere(importing: Importing): Promise<void> {
  const { queries, control } = importing.context;
  const all = {
    services: [],
    stopGraceMs: null,
    removeVolumes: false,
    fileServices: null,
    removeOrphans: true,
  };
  for (const { project: projectName } of importing.record.applications.toReversed()) {
    await awaitEarlier(importing, projectName);
    if (queries.services(projectName).length > 0)
      await reach(
        importing,
        { projectName, goal: 'removed' },
        await control.down({ ...all, projectName }),
      );
  }
}
