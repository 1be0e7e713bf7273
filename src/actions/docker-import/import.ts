import type { DockerImport } from '../../api/docker-import.ts';
import { randomHexId } from '../../base/ids.ts';
import { type ImportRecord, importRecords } from '../../model/backups/docker-import.ts';
import { restoreFrom, type RestoreSource } from '../app-backups/restore.ts';
import type { Caller } from '../caller.ts';
import { type Command, lockFor } from '../data-steps/command.ts';
import { checkImport, requireFree } from './check.ts';
import { advance, importClaim, removeHere, settleAfterFailure, startHere } from './settle.ts';
import { ask, copyLive, type Importing, partOf, reach, stepOn, tellDocker } from './steps.ts';

/** Moves applications from Docker. After a failure before their start, they run in Docker again. */
export async function importAll(command: Command, wanted: DockerImport, caller: Caller): Promise<void> {
  const { context } = command;
  const external = [
    ...wanted.networks.map(({ name }) => ({ kind: 'network', name }) as const),
    ...wanted.data,
  ];
  const record: ImportRecord = {
    id: randomHexId(context.random).slice(0, 12),
    phase: 'copying',
    nodeId: caller.nodeId,
    docker: wanted.docker,
    applications: wanted.applications.map(({ name, project, running, volumes }) => ({
      name,
      project,
      running,
      volumes,
    })),
    created: external.flatMap(({ kind, name }) =>
      context.queries
        .all(kind)
        .some((one) => one.name === name && (kind === 'network' || one.projectName === null))
        ? []
        : { kind, name },
    ),
  };
  const importing = { ...command, record };
  if (wanted.isDryRun === true) return checkImport(importing, wanted, caller);
  await checkImport({ ...importing, report: () => undefined }, wanted, caller);
  for (const [projectName, start] of await move(importing, wanted, caller))
    await reach(command, { projectName, goal: 'healthy' }, start);
}

async function move(
  importing: Importing,
  wanted: DockerImport,
  caller: Caller,
): ReturnType<typeof startHere> {
  const { record, signal } = importing;
  using _lock = await lockFor(importing, importClaim(record.id));
  await begin(importing);
  try {
    await copyLive(
      importing,
      record.applications.flatMap(({ volumes }) => volumes.map((volume) => ({ volume }))),
    );
    // During a long copy, somebody may have replaced a container.
    await ask(importing, { kind: 'docker', verb: 'check', docker: record.docker });
    await advance(importing, 'copying', { phase: 'switching' });
    await removeHere(importing);
    await tellDocker(importing, 'stop');
    await createExternal(importing, wanted);
    for (const application of wanted.applications)
      await restoreFrom(importing, sourceOf(importing, application), caller);
    await ask(importing, { kind: 'docker', verb: 'confirm', docker: record.docker });
    signal.throwIfAborted();
    await advance(importing, 'switching', { phase: 'starting' });
    return await startHere(importing);
  } catch (error) {
    await settleAfterFailure(importing, record.id);
    throw error;
  }
}

/** Imports begin one at a time, so that no application is in two of them. */
async function begin(importing: Importing): Promise<void> {
  const { context, record } = importing;
  using _lock = await lockFor(importing, { operation: 'import', subject: 'a new import' });
  requireFree({ ...importing, report: () => undefined });
  await context.records.edit((table) => table.put(importRecords, record.id, record));
}

/** Only after Docker has stopped, because a network with its subnet would take its traffic. */
async function createExternal({ context, record }: Importing, wanted: DockerImport): Promise<void> {
  const { resources, control } = context;
  const isNew = (kind: string, name: string): boolean =>
    record.created.some((one) => one.kind === kind && one.name === name);
  await context.refreshHost();
  for (const one of wanted.networks) if (isNew('network', one.name)) await resources.createNetwork(one);
  for (const one of wanted.volumes) await resources.createVolume({ ...one, nodeId: record.nodeId });
  for (const { dataBase64, ...one } of wanted.data)
    if (dataBase64 !== null && isNew(one.kind, one.name))
      await resources.createData({ ...one, dataBase64 });
  if (Object.keys(wanted.nodeLabels).length > 0)
    await control.updateNode(record.nodeId, { addedLabels: wanted.nodeLabels });
}

function sourceOf(
  importing: Importing,
  { deployment, images, volumes, hostnames }: DockerImport['applications'][number],
): RestoreSource {
  const backup = {
    version: 1,
    id: importing.record.id,
    deployment,
    images,
    variables: {},
    external: { secret: [], config: [] },
    parts: volumes.map(partOf),
    // The container of a global service is the first one.
    hostnames: hostnames.map((one) => ({ ...one, slot: one.slot || 1 })),
  } as const;
  return {
    backup,
    importId: importing.record.id,
    text: 'Docker',
    savedMs: importing.context.clock.nowMs(),
    backupMs: undefined,
    loadImages: () => Promise.resolve(),
    fetch: async ({ suffix, signal }, { origin }, { place: { name } }) => {
      const step = { kind: 'fetch', ...stepOn(importing, { name: origin }), name, suffix } as const;
      return (await ask({ ...importing, signal }, step)).inode ?? '';
    },
  };
}
