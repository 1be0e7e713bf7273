import type { backUpProject, Saved } from '../../api/app-backups.ts';
import { listVolumes } from '../../api/volumes.ts';
import { AppError } from '../../base/app-error.ts';
import { randomHexId } from '../../base/ids.ts';
import { sha256Hex } from '../../base/sha256.ts';
import type { ValueOf } from '../../base/shape.ts';
import { humanSize } from '../../base/units.ts';
import { targetLabel, volumesOfSlots } from '../../engine/volume/local-volumes.ts';
import type { Queries } from '../../manager/queries.ts';
import type { BackupRun } from '../../manager/schedules/backup-run.ts';
import { isLimited, type Principal } from '../../model/access/user.ts';
import { claimedPaths } from '../../model/backups/backup-key.ts';
import { isSystemPath } from '../../model/data/system-paths.ts';
import { anyReplica, type Manifest, type Part, partText } from '../../model/backups/manifest.ts';
import { ownersAbove } from '../../model/backups/owners.ts';
import type { LastBackup, Place } from '../../model/backups/records.ts';
import { isWrittenData, pathOf } from '../../model/data/mount-kinds.ts';
import { manifestTag, partialTag, tagsOf } from '../../model/data/snapshots.ts';
import { variableSets } from '../../model/revisions/variables.ts';
import { backUp, openForBackup } from '../../os/programs/restic.ts';
import { Reach } from '../confine/reach.ts';
import { notPermitted } from '../confine/refusal.ts';
import type { Node } from '../node.ts';
import { presentRevisionOf } from '../projects/sources.ts';
import { appOptionRecords } from '../../model/app-options.ts';
import { overrideOf, variablesOf } from '../revisions/variables.ts';
import { type Command, holding, locked, requireReady, lockRepository } from '../data-steps/command.ts';
import { backupFailure } from '../data-steps/container-command.ts';
import { noting, type NotingCommand } from '../data-steps/findings.ts';
import { checkPause, noteBackup, saveWithPause } from '../data-steps/pause.ts';
import { withCheckedPaths } from './checks.ts';
import { ownersOn } from './owners.ts';
import { projectOwnersOf } from './project-files.ts';
import { type Archive, archiveOf, requireSameRepository } from './repository.ts';
import { retentionFactsOf, tidyBackups } from './retention.ts';
import { saveImages } from './save-images.ts';
import { lacksData, surveyNodes } from './survey.ts';
import { ask, warn } from '../data-steps/backup-steps.ts';
import { saveContents } from './file-contents.ts';
import {
  applicationData,
  type ApplicationData,
} from '../../cluster/decide/locations/application-data.ts';
import { savingOnce } from './save-once.ts';
import { givingWay } from './give-way.ts';

type Wanted = ValueOf<typeof backUpProject.body.shape> & {
  readonly project: string;
  readonly user?: Principal | undefined;
  /** For a run of a schedule with `--every`. Only the daily one saves the images anew, and prunes. */
  readonly frequent?:
    | { readonly isDaily: boolean; readonly everyMs: number; readonly onSaved: BackupRun['onSaved'] }
    | undefined;
};
type Piece = ApplicationData['pieces'][number];
type Saving = NotingCommand & {
  readonly archive: Archive;
  readonly wanted: Wanted;
  readonly tags: readonly string[];
};

type Made = {
  readonly variables: Archive['variables'];
  readonly id: string;
  readonly text: string;
  readonly missing: readonly string[];
};

const attemptsMax = 3;

/** `compose backup`. Returns the snapshot's ID, and a text with its size. */
export async function backUpApplication(
  command: Command,
  wanted: Wanted,
): Promise<Pick<Made, 'id' | 'text'>> {
  const { project, series, frequent } = wanted;
  const { variables, id, text, missing } = await (frequent === undefined
    ? saveOneRevision(command, wanted)
    : givingWay(command, project, (own) => save(noting(own), wanted)));
  if (series !== undefined) {
    const archive = archiveOf(command, { project, given: variables, user: wanted.user });
    await tidyBackups(command, { archive, series, frequent, newestId: id });
  }
  if (missing.length === 0) return { id, text };
  throw new AppError({
    code: 'DAEMON_NODE_UNREACHABLE',
    message: `the backup was saved as snapshot ${text}, but lacks ${missing.join('; ')}`,
    hint: `flotilla status ${project}`,
  });
}

/** Saves the application, and begins again if that was deployed meanwhile. */
async function saveOneRevision(command: Command, wanted: Wanted): Promise<Made> {
  const { project } = wanted;
  const revisionId = (): string | undefined => presentRevisionOf(command.context.queries, project)?.id;
  for (let attempts = 1; ; attempts += 1) {
    const made = await locked(command, { operation: 'backup', project }, (own) => {
      const before = revisionId();
      // A deployment may also end a dump, by replacing its container.
      return save(noting(own), wanted).catch((error: unknown) =>
        own.signal.aborted || attempts === attemptsMax || revisionId() === before
          ? Promise.reject(error)
          : null,
      );
    });
    if (made !== null) return made;
    warn(command, `${project} was deployed during the backup, which therefore begins again`);
  }
}

async function save(command: NotingCommand, wanted: Wanted): Promise<Made> {
  const { context, report } = command;
  const { project, series, frequent } = wanted;
  using locks = new DisposableStack();
  const { archive, data, missing } = await openFor(command, wanted, locks);
  const beganMs = context.clock.nowMs();
  const startedMs = context.clock.monotonicMs();
  const id = randomHexId(context.random).slice(0, 16);
  const tags = tagsOf({ application: project, installation: archive.installation, set: id });
  const saveOnce = savingOnce(archive, { tags, isSharing: frequent?.isDaily === false });
  const saving = { ...command, archive, wanted, tags, saveOnce };
  for (const one of data.lacks) warn(command, `the backup lacks ${one}`);
  warnOfSystemPaths(command, data);
  const survey = await surveyNodes(command, project, data.pieces);
  command.noteGaps(survey.gaps);
  const images = await saveImages(saving, data, wanted.hasAllImages === true);
  const contents = await saveContents(saving, data.deployment);
  const saved: (readonly [Part, Saved])[] = [];
  for (const [nodeId, pieces] of Map.groupBy(survey.pieces, (one) => one.nodeId))
    saved.push(...(await saveOn(saving, context.node(nodeId), pieces)));
  if (applicationData(context.queries.view(), project).revision !== data.revision)
    throw backupFailure(
      `${project} was deployed during the backup, so its data may not fit its revision`,
      'run the command again',
      { isTemporary: true },
    );
  const variables = Object.fromEntries(
    variableSets.map((set) => [set, variablesOf(context.queries, { project, set })]),
  );
  const parts = saved.map(([part]) => part);
  const projectOwners = await projectOwnersOf(command, data.deployment);
  const isPartial = missing.length > 0;
  const made: Manifest = {
    version: 1,
    id,
    deployment: data.deployment,
    external: data.external,
    hostnames: command.holds.hostnames(project),
    dataNodes: dataNodesOf(command, project, data.pieces),
    images,
    ...contents,
    variables,
    override: overrideOf(context.queries, project),
    options: context.queries.record(appOptionRecords, project)?.value,
    parts,
    projectOwners,
    ...(isPartial && { missing }),
    ...((await lacksData(command.context, data.deployment.project)) && { lacksData: true }),
  };
  const sizeBytes = parts.reduce((sum, one) => sum + one.sizeBytes, 0);
  // With this, a restore can warn that the last backup is of other volumes than those before it.
  const origins = parts.flatMap((one) => (one.kind === 'volume' ? `${one.name}=${one.origin}` : []));
  const facts = tagsOf({
    origin: sha256Hex(origins.sort().join()).slice(0, 12),
    schedule: series?.name,
    revision: String(data.revision),
    size: String(sizeBytes),
    ...(frequent && retentionFactsOf(made)),
  });
  const input = [Buffer.from(JSON.stringify(made))];
  const snapshot = await backUp(archive.repository, { name: manifestTag, input }, [
    ...tags,
    ...facts,
    manifestTag,
    ...(isPartial ? [partialTag] : []),
  ]);
  const text = `${snapshot.id} (${sizeBytes === 0 ? 'without data' : humanSize(sizeBytes)})`;
  const details = `as snapshot ${text}`;
  report({ kind: 'progress', id: `Application ${project}`, status: 'done', text: 'Backed up', details });
  await noteBackup(
    command,
    `${isPartial ? 'partial' : 'application'}/${project}`,
    [...saved.map(([, one]) => one), ...replicaOrigins(data.pieces)],
    { ...command.findings(), beganMs, content: contentOf([...survey.pieces, ...survey.absent], images) },
  );
  frequent?.onSaved?.(context.clock.monotonicMs() - startedMs);
  return { variables: archive.variables, id: snapshot.id, text, missing };
}

/** Finds what would make the backup fail, before anything is paused. It adds the repository's lock to `locks`. */
export async function openFor(
  command: Command,
  wanted: Wanted,
  locks?: DisposableStack,
): Promise<{
  readonly archive: Archive;
  readonly data: ApplicationData;
  readonly missing: readonly string[];
}> {
  const { context } = command;
  const { project, user } = wanted;
  checkPause(wanted);
  const data = applicationData(context.queries.view(), project);
  if (isLimited(user)) {
    if (wanted.series !== undefined)
      throw new AppError({
        code: 'DAEMON_NOT_PERMITTED',
        message: 'only an admin may remove old backups',
        hint: 'leave out `series`',
      });
    const reach = new Reach(context, project);
    for (const service of context.queries.services(project))
      for (const excess of reach.excessOfService(service))
        throw notPermitted(project, excess, `service ${service.name}`);
  }
  const archive = archiveOf(command, { project, given: wanted.repository, user });
  const { reached = [], down = [] } = Object.groupBy(data.pieces, (one) =>
    command.nodeOf(one.nodeId).status === 'ready' ? 'reached' : 'down',
  );
  if (reached.length === 0) for (const { nodeId } of down) requireReady(command, nodeId, project);
  requireSources(project, reached);
  const missing = [
    ...down.map(({ kind, name, owner, nodeId }) => {
      const what =
        kind === 'anonymous' ? `the anonymous volumes of ${owner?.serviceName}` : `${kind} ${name}`;
      return `${what} on ${command.nodeOf(nodeId).hostname}, which is down`;
    }),
    ...data.lost.map((what) => `${what}, which was lost with its node`),
  ];
  const nodeIds = reached.map((one) => one.nodeId);
  locks?.use(await lockRepository(command, 'writing', archive.variables));
  const repositoryId = await openForBackup(archive.repository, wanted.isToCreate === true);
  await requireSameRepository(command, archive, {
    id: repositoryId,
    nodeIds,
  });
  const place = archive.variables['RESTIC_REPOSITORY'] ?? '';
  return {
    archive,
    data: await withCheckedPaths(command, { ...data, pieces: reached }, place),
    missing,
  };
}

function requireSources(project: string, pieces: readonly Piece[]): void {
  for (const { dump, replicas } of pieces)
    if (replicas !== undefined && replicas.source === undefined)
      throw backupFailure(
        `the dump of service ${dump?.service} needs a healthy replica`,
        `flotilla compose -p ${project} ps -a ${dump?.service}`,
        { isTemporary: true },
      );
}

/** Lists the volumes of all replicas as saved, because the dump of one replica has their data. */
function replicaOrigins(pieces: readonly Piece[]): Pick<Saved, 'place' | 'origin'>[] {
  return pieces
    .flatMap((one) => one.replicas?.volumes ?? [])
    .map((name) => ({ place: { kind: 'volume', name }, origin: anyReplica }));
}

/** A path that is gone, or is a socket, counts too: it has nothing to save. */
function contentOf(pieces: readonly Piece[], images: Manifest['images']): LastBackup['content'] {
  const services = pieces.flatMap((one) =>
    one.kind === 'anonymous' ? (one.owner?.serviceName ?? []) : [],
  );
  return {
    paths: [...new Set(pieces.flatMap((one) => (one.kind === 'path' ? one.name : [])))],
    services: [...new Set(services)],
    images: Object.values(images).flatMap((one) => (one.snapshot === undefined ? [] : one.id)),
  };
}

function dataNodesOf(
  { context: { queries } }: Command,
  project: string,
  pieces: readonly Piece[],
): Manifest['dataNodes'] {
  return queries.tasks(project).flatMap(({ serviceId, serviceName, slot, nodeId }) => {
    const volumeIds = Object.values(queries.get('service', serviceId)?.refs.volumes ?? {});
    const own = pieces.find(
      (one) =>
        one.nodeId === nodeId &&
        (one.owner?.serviceName === serviceName || volumeIds.includes(one.volumeId ?? '')),
    );
    return own === undefined ? [] : { serviceName, slot, nodeId: own.nodeId };
  });
}

/** The files of one node are of one moment. Dumps come first, so that no row refers to a missing file. */
async function saveOn(
  saving: Saving,
  node: Node,
  pieces: readonly Piece[],
): Promise<(readonly [Part, Saved])[]> {
  const { context, archive, wanted, tags, report } = saving;
  const placed = await placesOf(saving, node, pieces);
  const services = context.queries.services(wanted.project);
  const ownerNames = pieces.flatMap(({ kind, owner }) =>
    kind === 'anonymous' ? (owner?.serviceName ?? []) : [],
  );
  const hasPaths = pieces.some((one) => one.kind === 'path' && one.isReadOnly !== true);
  const group = {
    nodeId: node.id,
    volumeIds: pieces.flatMap((one) => (one.dump === undefined ? (one.volumeId ?? []) : [])),
    slots: pieces.flatMap((one) => (one.kind === 'anonymous' ? one.name : [])),
    serviceIds: services
      .filter(
        ({ name, spec: { volumes = [], volumes_from: lenders = [] } }) =>
          ownerNames.includes(name) ||
          lenders.length > 0 ||
          (hasPaths && volumes.some((one) => pathOf(one) !== null && isWrittenData(one))),
      )
      .map((one) => one.id),
  };
  const saved: Saved[] = [];
  for (const [{ name }, { dump, name: partName }] of placed) {
    if (dump === undefined) continue;
    report({ kind: 'progress', id: `Volume ${name}`, status: 'working', text: 'Dumping' });
    const container =
      pieces.find((one) => one.name === partName)?.replicas?.source?.container ??
      containerOf(context.queries, { project: wanted.project, service: dump.service, nodeId: node.id });
    const step = {
      kind: 'dump',
      repository: archive.variables,
      name,
      tags,
      command: dump.dump,
      container,
    } as const;
    saved.push(...((await ask(saving, node, step)).saved ?? []));
  }
  const places = placed.flatMap(([place, { dump }]) => (dump === undefined ? [place] : []));
  if (places.length > 0) {
    const all = [...tags, ...group.volumeIds.flatMap(saving.holds.hostnameTags)];
    const step = { kind: 'save', repository: archive.variables, places, tags: all } as const;
    const files = await holding(
      saving,
      { ...group, purpose: 'backed up', isStopping: false, isInPlace: true, isOnlyRead: true },
      {
        work: (hold) =>
          saveWithPause(
            saving,
            {
              ...wanted,
              neverStops: wanted.frequent !== undefined,
              hold,
              node,
              id: `Node ${node.hostname}`,
            },
            step,
          ),
      },
    );
    saved.push(...files);
  }
  const paths = places.flatMap((one) => (one.kind === 'path' ? one.name : []));
  const owners = await ownersOn(saving, node.id, paths);
  return placed.flatMap(([{ kind, name }, part]) => {
    const found = saved.find(({ place }) => place.kind === kind && place.name === name);
    if (found === undefined) return [];
    const { snapshot, sizeBytes, isFile } = found;
    const origin = part.dump?.isReplicated === true ? anyReplica : found.origin;
    report({
      kind: 'progress',
      id: partText(part),
      status: 'done',
      text: 'Saved',
      details: `on ${node.hostname} (${humanSize(sizeBytes)})`,
    });
    const above = kind === 'path' ? ownersAbove(owners, name) : undefined;
    return [[{ ...part, snapshot, sizeBytes, origin, isFile, owners: above }, found] as const];
  });
}

/** Only the node knows the anonymous volumes of a slot, and which volumes have files yet. */
async function placesOf(
  { signal }: Saving,
  node: Node,
  pieces: readonly Piece[],
): Promise<(readonly [Place, Pick<Part, 'kind' | 'name' | 'owner' | 'dump' | 'key'>])[]> {
  const volumes = await node.call(listVolumes, {}, signal);
  return pieces.flatMap(
    ({ kind, name, owner, dump, key, replicas }): Awaited<ReturnType<typeof placesOf>> => {
      if (key !== undefined && !volumes.some((one) => one.name === name)) return [];
      if (kind !== 'anonymous')
        return [
          [
            { kind, name: replicas?.source?.volume ?? name },
            { kind, name, owner, dump, key },
          ],
        ];
      return volumesOfSlots(volumes, [name]).map((one) => [
        { kind: 'volume', name: one.name },
        { kind, name: one.labels[targetLabel] ?? '', owner },
      ]);
    },
  );
}

/** The container that runs the commands of a dump. */
export function containerOf(
  queries: Queries,
  {
    project,
    service,
    nodeId,
  }: { readonly project: string; readonly service: string; readonly nodeId: string },
): string {
  const own = queries
    .tasks(project)
    .filter((one) => one.serviceName === service && one.nodeId === nodeId);
  const [task, other] = own.filter((one) => one.desired === 'running');
  if (task !== undefined && other === undefined) return task.containerName;
  throw backupFailure(
    `the dump of service ${service} needs exactly one running container`,
    `flotilla compose -p ${project} ps ${service}`,
    { isTemporary: task === undefined },
  );
}

function warnOfSystemPaths(command: Command, { deployment, pieces }: ApplicationData): void {
  const claimed = claimedPaths(Object.values(deployment.project.services));
  for (const path of new Set(pieces.flatMap((one) => (one.kind === 'path' ? one.name : []))))
    if (isSystemPath(path) && !claimed.includes(path))
      warn(
        command,
        `${path} belongs to the system, so a restore will only put its files beside it. ` +
          'Give the mount `x-backup: false` to leave it out, or `x-backup: true` to let a restore replace it',
      );
}
