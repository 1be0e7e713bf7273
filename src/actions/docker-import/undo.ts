import { lockData } from '../../manager/data-lock.ts';
import {
  barrierNetwork,
  type DockerVolume,
  finishedImports,
  importFailure,
  importRecords,
  namesOf,
} from '../../model/backups/docker-import.ts';
import { partText } from '../../model/backups/manifest.ts';
import { groupsToHold } from '../app-backups/end-restore.ts';
import { awaitRelease, awaitRuns } from '../app-backups/preconditions.ts';
import { type Command, lockFor, never } from '../data-steps/command.ts';
import { requireOwnVolumes } from './check.ts';
import { requireNothingNewerInDocker } from './newer-data.ts';
import { advance, importClaim, settle, settleAfterFailure } from './settle.ts';
import {
  ask,
  copyLive,
  type Importing,
  ownVolumeFinder,
  partOf,
  reach,
  stepOn,
  tellDocker,
  warn,
} from './steps.ts';

type CopyBack = { readonly volume: DockerVolume; readonly backFrom: string };

/** `--undo`. After a failure before Docker has all data, the applications run in Flotilla again. */
export async function undo(command: Command, id: string, replacesNewer: boolean): Promise<void> {
  using _lock = await lockFor(command, importClaim(id));
  const importing = importingOf(command, id);
  try {
    if (['starting', 'moved', 'undoing'].includes(importing.record.phase))
      await takeBack(importing, replacesNewer);
    await settle(command, id);
  } catch (error) {
    await settleAfterFailure(command, id);
    throw error;
  }
}

/** `--finish`. It also gives up a return to Docker that keeps failing, and then removes nothing. */
export async function finish(command: Command, id: string): Promise<void> {
  using _lock = await lockFor(command, importClaim(id));
  const importing = importingOf(command, id);
  const { phase, failure, docker, nodeId, applications } = importing.record;
  const names = namesOf(importing.record);
  if (phase !== 'moved' && failure === undefined)
    throw importFailure(
      `the import of ${names} was interrupted`,
      'in a moment, see where it runs: flotilla import-docker',
    );
  const engine = ['starting', 'moved', 'undoing'].includes(phase) ? 'Flotilla' : 'Docker';
  if (phase !== 'moved') {
    warn(
      command,
      `the import is given up, and nothing is removed. ${engine} has the newest data: start ${names} there, ` +
        'and check the restart policies' +
        (engine === 'Docker'
          ? `; if a container can't start: docker network disconnect -f ${barrierNetwork} NAME`
          : ''),
    );
  } else if (
    command.context.queries.get('node', nodeId) === null ||
    (await ask(importing, { kind: 'docker', verb: 'remove', docker })).isDockerGone === true
  )
    warn(command, `Docker is not running, so it keeps the stopped containers of ${names}`);
  else {
    const volumes = applications.flatMap((one) => one.volumes.map(({ name }) => name)).join(' ');
    const details = volumes === '' ? '' : `To delete its old data too: docker volume rm ${volumes}`;
    command.report({
      kind: 'progress',
      id: `Docker's ${names}`,
      status: 'done',
      text: 'Removed',
      details,
    });
  }
  await command.context.records.edit((table) => {
    table.remove(importRecords, id);
    if (engine === 'Flotilla')
      for (const { name, project } of applications) table.put(finishedImports, project, { name });
  });
}

function importingOf(command: Command, id: string): Importing {
  const record = command.context.queries.record(importRecords, id)?.value;
  if (record === undefined) throw importFailure('this import has ended', 'flotilla import-docker');
  return { ...command, record };
}

async function takeBack(importing: Importing, replacesNewer: boolean): Promise<void> {
  const { context, record, signal, report } = importing;
  const { queries, control } = context;
  using locks = new DisposableStack();
  for (const { project } of record.applications) {
    await awaitRelease(importing, project);
    locks.use(
      await lockData(context, { operation: 'restore', project, importId: record.id }, { signal }),
    );
  }
  requireOwnVolumes(importing);
  await ask(importing, { kind: 'docker', verb: 'check', docker: record.docker });
  const copies = await copiesBack(importing);
  const checkNewer = async (): Promise<void> => {
    // In the other phases, an interrupted undo may have returned files already.
    if (record.phase === 'moved' && !replacesNewer)
      await requireNothingNewerInDocker(
        importing,
        copies.map((one) => one.volume),
      );
  };
  await checkNewer();
  await copyLive(importing, copies);
  const places = copies.map(
    ({ backFrom: name }) => ({ nodeId: record.nodeId, place: { kind: 'volume', name } }) as const,
  );
  await awaitRuns(
    importing,
    record.applications.flatMap(({ project }) => groupsToHold(importing, project, places)),
  );
  const applications = record.applications.map((one) => ({
    ...one,
    running: queries
      .services(one.project)
      .flatMap(({ name, desired, run }) => (desired === 'running' && run === undefined ? name : [])),
  }));
  warnOfStopped(importing);
  // Somebody may have started Docker's containers by hand.
  await tellDocker(importing, 'stop');
  await checkNewer();
  signal.throwIfAborted();
  await advance(importing, record.phase, { phase: 'undoing', applications });
  for (const { project: projectName } of applications.toReversed())
    if (queries.services(projectName).length > 0)
      await reach(
        importing,
        { projectName, goal: 'stopped' },
        await control.stop({ projectName, services: [], stopGraceMs: null }),
      );
  for (const { volume, backFrom } of copies) {
    const event = { kind: 'progress', id: partText(partOf(volume)) } as const;
    report({ ...event, status: 'working', text: 'Returning' });
    const { kept } = await ask(importing, { kind: 'return', ...stepOn(importing, volume), backFrom });
    report({
      ...event,
      status: 'done',
      text: 'Returned',
      details: `Docker's former files are in ${kept}`,
    });
  }
  // A container that a script has started meanwhile still has the former files.
  await ask({ ...importing, signal: never }, { kind: 'docker', verb: 'stop', docker: record.docker });
  signal.throwIfAborted();
  await advance(importing, 'undoing', { phase: 'returning' });
  await context.records.edit((table) => {
    for (const { project } of applications) table.remove(finishedImports, project);
  });
  const left = copies.map((one) => one.backFrom).join(' ');
  if (left !== '')
    warn(
      importing,
      `Flotilla's copies will soon be outdated. To delete them: flotilla volume rm ${left}`,
    );
}

/** Docker only starts again what it ran before the import. */
function warnOfStopped(importing: Importing): void {
  const { context, record } = importing;
  for (const { project, running } of record.applications)
    for (const { serviceName, containerName, status } of context.queries.tasks(project)) {
      if (status.state !== 'running' || running.includes(serviceName)) continue;
      const isInDocker = record.docker.containers.some((one) => one.name === containerName);
      warn(
        importing,
        `${containerName} runs now, but did not run in Docker, which will not start it` +
          (isInDocker ? ` (after the undo: docker start ${containerName})` : ''),
      );
    }
}

/** Finds the volume that has the data of each of Docker's now. */
async function copiesBack(importing: Importing): Promise<CopyBack[]> {
  const find = await ownVolumeFinder(importing);
  return importing.record.applications.flatMap(({ project, volumes }) =>
    volumes.flatMap((volume) => {
      const backFrom = find(project, volume);
      if (backFrom !== undefined) return { volume, backFrom };
      warn(
        importing,
        `${partText(partOf(volume))} is gone from Flotilla, so Docker keeps the files that it has`,
      );
      return [];
    }),
  );
}
