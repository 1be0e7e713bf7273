import { isWithin } from '../../base/absolute-path.ts';
import { isAppError } from '../../base/app-error.ts';
import type { DataLock } from '../../manager/data-lock.ts';
import { isLimited } from '../../model/access/user.ts';
import { writtenBy } from '../../model/backups/data-alone.ts';
import { type Manifest, type Part, partText } from '../../model/backups/manifest.ts';
import { readOnlyParts } from '../../model/backups/read-only-parts.ts';
import {
  asideOf,
  lastBackupRecords,
  lostDataRecords,
  type RestoreRecord,
  restoreRecords,
  type Staged,
} from '../../model/backups/records.ts';
import { usedKeys } from '../../model/confine/needs.ts';
import { awaitsRestore } from '../../model/data/data-hold.ts';
import type { SlotHostname } from '../../model/data/hostnames.ts';
import type { PreparedDeployment } from '../../model/deployment.ts';
import { isOnlyCause } from '../../model/failure-causes.ts';
import { volumeLabelsOf } from '../../model/services/names.ts';
import type { Caller } from '../caller.ts';
import type { GivenDeployment } from '../projects/deployment/accept.ts';
import { tryRestore } from '../projects/deployment/dry-run.ts';
import { upForRestore } from '../projects/deployment/up.ts';
import { follow } from '../projects/follow-change.ts';
import { presentRevisionOf } from '../projects/sources.ts';
import { appOptionRecords } from '../../model/app-options.ts';
import { type OverrideChange, overrideRecords } from '../../model/revisions/override.ts';
import { restoreVariables } from '../revisions/variables.ts';
import { type Command, locked, recordAside, requireReady } from '../data-steps/command.ts';
import { backupFailure } from '../data-steps/container-command.ts';
import { containerOf } from './backup.ts';
import { inspectPlace } from './checks.ts';
import { endAfterFailure, endRestore, groupsToHold, swapAll, whileStill } from './end-restore.ts';
import { awaitEarlier, awaitRelease, awaitRuns, requireUndoable } from './preconditions.ts';
import { type Purpose, purposeWords } from './purposes.ts';
import { changeRecord, newSuffix } from './restore-record.ts';
import { ask, warn } from '../data-steps/backup-steps.ts';
import { claimedFor, type Target, targetsOf } from './targets.ts';
import { absentVolumes } from '../data-steps/cluster-volumes.ts';
import { noteRestore } from '../revisions/data-restores.ts';
import { awaitsLostData } from '../../cluster/decide/locations/lost-data.ts';
import { dataOf } from '../../cluster/decide/data.ts';
import { deployedServices } from '../../cluster/state/view.ts';

/** Where an application and its data come from. */
export type RestoreSource = {
  readonly backup: Manifest;
  /** `snapshot 4f2a9c01 of 2026-03-01T02:30:00Z` */
  readonly text: string;
  /** What the user has asked for, if that is no restore. */
  readonly purpose?: Purpose;
  /** The revision in `backup` is the one that is deployed, and stays. */
  readonly isDataOnly?: boolean;
  /** It is a part of this import from Docker: the data goes to the caller's node, and nothing starts. */
  readonly importId?: string;
  readonly savedMs: number;
  /** The override file to store with the data, unless somebody has changed that file meanwhile. */
  readonly overrideChange?: OverrideChange | undefined;
  /** The restored volumes count as backed up at this time. */
  readonly backupMs: RestoreRecord['backupMs'];
  /** Puts the files of a part beside their place (`asideOf`). Returns their inode. */
  readonly fetch: (restoring: Restoring, part: Part, target: Target) => Promise<string>;
  /** Gives the leader the images that no registry has. */
  readonly loadImages: (restoring: Restoring) => Promise<void>;
  /** Runs before the application stops. If it throws, the restore is undone: after `restartOnUndo`, with a restart. */
  readonly beforeStop?: (restoring: Restoring, restartOnUndo: () => Promise<void>) => Promise<void>;
  /** Throws if the loaded data is wrong, which undoes the restore. */
  readonly afterLoad?: (restoring: Restoring) => Promise<void>;
  /** Follows as soon as the application has the data, even if the command was cancelled. */
  readonly close?: (() => Promise<void>) | undefined;
};

export type Restoring = Command &
  RestoreSource & {
    readonly project: string;
    readonly caller: Caller;
    readonly lock: DataLock;
    readonly suffix: string;
    /** Stores a change of the restore's record. */
    readonly note: (change: (now: RestoreRecord) => Partial<RestoreRecord>) => Promise<void>;
  };

type Fetched = Target & Pick<Staged, 'sharers'> & { readonly part: Part; readonly inode: string };

/** How long a service may take until it accepts its dump, and the restored application until it is healthy. */
const healthyMsMax = 10 * 60_000;

/**
 * The application runs until the data that has a place is fetched. It is then deployed without a
 * start, which gives the rest a place. Until the record says `done`, every change can be undone (end-restore.ts).
 */
export async function restoreFrom(
  command: Command,
  source: RestoreSource,
  caller: Caller,
): Promise<void> {
  const { context, report } = command;
  const { name: project } = source.backup.deployment.project;
  await awaitEarlier(command, project);
  requireUndoable(command, project, source.backup);
  const { importId, purpose = 'restore' } = source;
  const { working, done, result } = purposeWords[purpose];
  const started = await locked(
    command,
    { operation: 'download', project, importId },
    async (own, lock) => {
      const { cancelled } = lock;
      const suffix = newSuffix(context);
      const note: Restoring['note'] = (change) =>
        context.records.edit((table) => changeRecord(table, { project, suffix }, change));
      const record = {
        suffix,
        phase: 'fetching',
        staged: [],
        imageIds: Object.values(source.backup.images).map((one) => one.id),
        created: [],
        formerRevisionId: null,
        former: {},
        ...(importId !== undefined && { isLeftStopped: true }),
        ...(purpose !== 'restore' && { purpose }),
      } as const;
      await context.records.edit((table) => table.put(restoreRecords, project, record));
      const event = {
        kind: 'progress',
        id: `Application ${project}`,
        details: `from ${source.text}`,
      } as const;
      report({ ...event, status: 'working', text: working });
      const restoring = { ...own, ...source, project, lock, suffix, note };
      await replace({ ...restoring, caller: { ...caller, signal: own.signal } }).catch(
        async (error: unknown) => {
          const outcome = await endAfterFailure(command, project, purpose);
          if (cancelled.aborted) throw backupFailure(`the ${purpose} was cancelled: ${outcome}`);
          if (importId === undefined) warn(command, outcome);
          throw error;
        },
      );
      const response = await endRestore(command, project);
      report({ ...event, status: 'done', text: done });
      await source.close?.();
      if (cancelled.aborted) warn(command, `it was too late to cancel: ${project} has ${result}`);
      return response;
    },
  );
  if (started === null) return;
  const starting = follow(context, caller, project, 'healthy', healthyMsMax, async () => started);
  await relay(command, starting).catch((error: unknown) => {
    warn(command, `${project} has ${result}, but is not healthy`);
    throw error;
  });
}

async function replace(restoring: Restoring): Promise<void> {
  const { context, project, backup, signal, note, isDataOnly = false } = restoring;
  const { queries, control } = context;
  const early = await fetchAll(restoring, { isDeployed: false, known: [] });
  // Containers look for the files of the project on the node that deploys it.
  const readOnly = readOnlyParts(backup);
  const nodeId = early.find(({ part }) => readOnly.includes(part))?.nodeId ?? restoring.caller.nodeId;
  const caller = { ...restoring.caller, nodeId };
  await restoring.loadImages(restoring);
  await createExternal(restoring);
  const deployment = deploymentOf(restoring);
  await awaitRelease(restoring, project);
  await awaitRuns(restoring, groupsToHold(restoring, project, early));
  // What a deployment would reject is found while the application still runs.
  await tryDeployment(restoring, restoring, caller);
  const named = backup.parts.flatMap(({ kind, name }) => (kind === 'volume' ? name : []));
  await restoring.lock.become({
    operation: 'restore',
    project,
    volumes: named,
    importId: restoring.importId,
  });
  requireUndoable(restoring, project, backup);
  const services = deployedServices(queries.view(), project);
  const lostVolumeIds = queries
    .all('volume')
    .filter(awaitsRestore)
    .filter(
      ({ id, name, key, projectName }) =>
        services.some(({ refs }) => Object.values(refs.volumes).includes(id)) ||
        (projectName === project && services.some(({ refs }) => key in refs.volumes)) ||
        backup.parts.some((part) => part.kind === 'volume' && part.name === name),
    )
    .map((one) => one.id);
  const declared = Object.values(deployment.project.volumes ?? {}).flatMap((one) => one.name ?? []);
  const newVolumes = await absentVolumes(context, [...new Set([...declared, ...named])], signal);
  await note(() => ({
    phase: 'changing',
    newVolumes,
    dataNodes: backup.dataNodes,
    lostVolumeIds,
    formerHostnames: restoring.holds.hostnames(project),
    ...(!isDataOnly && { nodeId: caller.nodeId }),
    formerRevisionId: services.length === 0 ? null : (presentRevisionOf(queries, project)?.id ?? ''),
    former: Object.fromEntries(
      services.map((one) => [
        one.name,
        // An undo must not start a service on the empty volume that this restore gives it.
        {
          replicas: one.replicas,
          isRunning: one.desired === 'running' && !awaitsLostData(queries.view(), one),
        },
      ]),
    ),
  }));
  await restoring.beforeStop?.(restoring, () => noteFetched(restoring, early));
  if (services.length > 0) await control.stop({ projectName: project, services: [], stopGraceMs: null });
  await restoring.holds.setHostnames(
    hostnamesToRestore(restoring).map((one) => ({ ...one, projectName: project })),
  );
  if (!isDataOnly) await relay(restoring, upForRestore(context, caller, deployment));
  const fetched = await fetchAll(restoring, { isDeployed: true, known: early });
  await noteFetched(restoring, fetched);
  const swaps = fetched.map(({ part, nodeId: id, place, labels, inode, sharers }) => ({
    nodeId: id,
    place,
    labels,
    inode,
    sharers,
    isForDump: part.dump !== undefined,
  }));
  await swapAll(restoring, { project, suffix: restoring.suffix, isUndo: false }, swaps);
  // One replica loads a replicated dump, and the others copy it.
  for (const one of fetched)
    if (one === fetched.find(({ part }) => part === one.part)) await loadDump(restoring, one);
  await restoring.afterLoad?.(restoring);
  signal.throwIfAborted();
  await (
    await context.schedules.standbys()
  ).markOutdated([...fetched.map(({ place }) => place.name), ...writtenBy(deployment.project).paths]);
  await context.records.edit((table) => {
    changeRecord(table, restoring, () => ({ phase: 'done', backupMs: restoring.backupMs }));
    noteRestore(table, queries, { project, timeMs: context.clock.nowMs(), from: restoring.text });
    if (table.get(lostDataRecords, project) !== null) table.remove(lostDataRecords, project);
    restoreVariables(table, { project, sets: backup.variables, isOfDeployer: isLimited(caller.user) });
    if (backup.options !== undefined && table.get(appOptionRecords, project) === null)
      table.put(appOptionRecords, project, backup.options);
    const { overrideChange } = restoring;
    if (
      overrideChange !== undefined &&
      table.get(overrideRecords, project)?.text === overrideChange.replaces
    )
      table.put(overrideRecords, project, { text: overrideChange.text });
    // Only an admin may store an override file.
    if (
      backup.override !== undefined &&
      !isLimited(caller.user) &&
      table.get(overrideRecords, project) === null
    )
      table.put(overrideRecords, project, { text: backup.override });
  });
}

/** From now on, an undo restarts the application, and puts back those of these places that were exchanged. */
function noteFetched({ note }: Restoring, fetched: readonly Fetched[]): Promise<void> {
  return note(({ staged }) => ({
    staged: staged.map((one) => ({
      ...one,
      inode: fetched.find((other) => isSameTarget(one, other))?.inode,
      sharers: fetched.find((other) => isSameTarget(one, other))?.sharers,
    })),
  }));
}

function deploymentOf({
  backup,
  text,
  savedMs: chosenMs,
}: RestoreSource): GivenDeployment & Pick<PreparedDeployment, 'images'> {
  return {
    ...backup.deployment,
    // They must not take their names from later images: after an undo, `up` would deploy them on the newer data.
    images: Object.fromEntries(
      Object.entries(backup.images).map(([name, { id, digest, architecture }]) => [
        name,
        { id, digest, chosenMs, ...(architecture === undefined ? {} : { architecture }) },
      ]),
    ),
    options: { ...backup.deployment.options, noStart: true, removeOrphans: true },
    kept: null,
    restoredFrom: text,
    savedMs: chosenMs,
  };
}

/** Throws what the deployment of the backup would throw. */
export async function tryDeployment(
  { context }: Command,
  source: RestoreSource,
  caller: Caller,
): Promise<void> {
  const { queries } = context;
  try {
    if (source.isDataOnly !== true) await tryRestore(context, caller, deploymentOf(source));
  } catch (error) {
    // A service with lost data only gets a node once the record says `changing`.
    const isWaiting = queries
      .services(source.backup.deployment.project.name)
      .some((one) => awaitsLostData(queries.view(), one));
    const isUnplaced = isAppError(error) && isOnlyCause('CLUSTER_NO_NODE', [error, ...error.reasons]);
    if (!isWaiting || !isUnplaced) throw error;
  }
}

/** A container whose data stays as it is also keeps its host name. */
function hostnamesToRestore({ backup, holds, project, importId }: Restoring): SlotHostname[] {
  const { parts, hostnames = [], deployment } = backup;
  const named = new Set(holds.hostnames(project).map((one) => one.serviceName));
  return hostnames.filter(({ serviceName }) => {
    const service = deployment.project.services[serviceName];
    if (importId !== undefined || service === undefined || !named.has(serviceName)) return true;
    const { volumes, paths } = writtenBy({ ...deployment.project, services: { service } });
    return parts.some(
      ({ kind, name, owner }) =>
        owner?.serviceName === serviceName ||
        (kind === 'path' ? paths.some((one) => isWithin(name, one)) : volumes.includes(name)),
    );
  });
}

/** Reports the events of a change until it has ended. */
export async function relay(
  { report, signal }: Command,
  events: ReturnType<typeof follow>,
): Promise<void> {
  for await (const event of events) if (event.kind !== 'done') report(event);
  signal.throwIfAborted();
}

function isSameTarget(a: Omit<Target, 'labels'>, b: Omit<Target, 'labels'>): boolean {
  return a.nodeId === b.nodeId && a.place.kind === b.place.kind && a.place.name === b.place.name;
}

/** Brings each part that has a place to its node, unless it is `known` there. */
async function fetchAll(
  restoring: Restoring,
  { isDeployed, known }: { readonly isDeployed: boolean; readonly known: readonly Fetched[] },
): Promise<Fetched[]> {
  const fetched: Fetched[] = [];
  const wanted: (readonly [Part, Target])[] = [];
  for (const part of restoring.backup.parts)
    for (const target of await targetsOf(restoring, part, isDeployed)) wanted.push([part, target]);
  for (const [part, target] of wanted) {
    if (!fetched.some((one) => isSameTarget(one, target))) {
      const had = known.find((one) => one.part === part && isSameTarget(one, target));
      const { sharers, isFixed } = await usersOfPath(restoring, target);
      // The files for a mount point wait inside it, where a running container could change them.
      if (isFixed && !isDeployed) continue;
      const fetch = (): Promise<string> => fetchOne(restoring, part, target);
      const inode =
        had?.inode ??
        (await (isFixed
          ? whileStill(restoring, restoring.project, [{ ...target, sharers }], fetch)
          : fetch()));
      fetched.push({ ...target, part, inode, sharers });
    } else if (isDeployed)
      warn(
        restoring,
        `${partText(part)} of ${part.owner?.serviceName}.${part.owner?.slot} is not restored: ` +
          'its node gets that of another container',
      );
  }
  return fetched;
}

async function usersOfPath(
  restoring: Restoring,
  target: Target,
): Promise<Pick<Staged, 'sharers'> & { readonly isFixed: boolean }> {
  const { project, backup } = restoring;
  if (target.place.kind !== 'path') return { isFixed: false };
  requireReady(restoring, target.nodeId, project);
  const isClaimed = claimedFor(restoring, backup).includes(target.place.name);
  const found = await inspectPlace(restoring, { ...target, project }, { isClaimed });
  return { isFixed: found?.isFixed === true, sharers: found?.sharers.map((one) => one.serviceId) };
}

async function fetchOne(restoring: Restoring, part: Part, target: Target): Promise<string> {
  const { nodeId, place } = target;
  const { context, project, suffix, note, report } = restoring;
  requireReady(restoring, nodeId, project);
  const node = context.node(nodeId);
  const event = { kind: 'progress', id: partText(part), details: `on ${node.hostname}` } as const;
  report({ ...event, status: 'working', text: 'Fetching' });
  await note(({ staged }) => ({ staged: [...staged, { nodeId, place }] }));
  if (place.kind === 'volume')
    await recordAside(restoring, { name: asideOf(place, suffix), of: place.name, nodeId });
  const inode = await restoring.fetch(restoring, part, target);
  report({ ...event, status: 'done', text: 'Fetched' });
  return inode;
}

/** On an empty cluster, nobody else has created them. Those that exist stay as they are. */
async function createExternal({
  context: { queries, resources },
  backup,
  note,
}: Restoring): Promise<void> {
  const noteCreated = (one: RestoreRecord['created'][number]): Promise<void> =>
    note(({ created }) => ({ created: [...created, one] }));
  for (const kind of ['secret', 'config'] as const)
    for (const one of backup.external[kind])
      if (
        !dataOf(queries.view(), kind).some(
          ({ name, projectName }) => name === one.name && projectName === null,
        )
      )
        await noteCreated({ kind, id: await resources.createData({ kind, ...one }) });
  const { project } = backup.deployment;
  const used = usedKeys(project);
  const missing = (kind: 'network' | 'volume'): string[] =>
    [...new Set(used[`${kind}s`])].flatMap((key) => {
      const { name = key, external = false } = project[`${kind}s`]?.[key] ?? {};
      return external &&
        !['host', 'none'].includes(name) &&
        !queries.all(kind).some((one) => one.name === name)
        ? name
        : [];
    });
  for (const name of missing('network'))
    await noteCreated({
      kind: 'network',
      id: (await resources.createNetwork({ name, network: { ipam: {}, attachable: true } })).id,
    });
  for (const { name, key } of backup.parts)
    if (key !== undefined)
      await resources.createVolume({
        name,
        labels: volumeLabelsOf(project.name, key),
        owner: { projectName: project.name, key },
        nodeId: null,
      });
  for (const name of missing('volume').filter((one) =>
    backup.parts.some((part) => part.kind === 'volume' && part.name === one),
  ))
    await resources.createVolume({ name, nodeId: null });
}

/** The service starts on an empty volume, without those that depend on it. */
async function loadDump(
  restoring: Restoring,
  { part, place, nodeId, container: replica }: Fetched,
): Promise<void> {
  const { context, project, caller, suffix, report } = restoring;
  if (part.dump === undefined) return;
  const { service, load } = part.dump;
  const start = (): ReturnType<typeof context.control.start> =>
    context.control.start({ projectName: project, services: [service], isRestore: true });
  await relay(restoring, follow(context, caller, project, 'healthy', healthyMsMax, start)).catch(
    async (error: unknown) => {
      // In its first start, a server ignores the signal to stop. The undo throws its files away.
      await context.control.stop({ projectName: project, services: [service], stopGraceMs: 0 });
      throw error;
    },
  );
  const event = { kind: 'progress', id: partText(part) } as const;
  report({ ...event, status: 'working', text: 'Loading' });
  const container = replica ?? containerOf(context.queries, { project, service, nodeId });
  await ask(restoring, context.node(nodeId), {
    kind: 'load',
    place,
    suffix,
    command: load,
    container,
  }).catch(async (error: unknown) => {
    // Only the dump of a backup can be read with another command.
    if (!isAppError(error, 'ENGINE_VOLUME_BACKUP') || error.hint !== undefined || part.snapshot === '')
      throw error;
    // An earlier restore no longer proves that the backups can be restored.
    if (context.queries.record(lastBackupRecords, `proved/${project}`) !== null)
      await context.records.edit((table) => table.remove(lastBackupRecords, `proved/${project}`));
    throw backupFailure(
      error.message,
      `to read the dump with another command, add: --load '${part.name}=COMMAND'`,
    );
  });
  report({ ...event, status: 'done', text: 'Loaded' });
}
