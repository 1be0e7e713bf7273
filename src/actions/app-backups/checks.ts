import type { BackupStep, BackupStepResult } from '../../api/app-backups.ts';
import { isAppError } from '../../base/app-error.ts';
import { isWithin } from '../../base/absolute-path.ts';
import { claimedPaths } from '../../model/backups/backup-key.ts';
import { type Manifest, type Part, partText } from '../../model/backups/manifest.ts';
import { projectDirOf, readMounts, sourcesOf } from '../../model/data/mount-kinds.ts';
import { supports } from '../../model/node-version.ts';
import type { TaskObject } from '../../model/task-object.ts';
import type { Caller } from '../caller.ts';
import { ask, warn } from '../data-steps/backup-steps.ts';
import { type Command, requireReady } from '../data-steps/command.ts';
import { claimedFor, type Target, targetsOf } from './targets.ts';
import type { ApplicationData } from '../../cluster/decide/locations/application-data.ts';

/* The checks of a restore on the nodes. A backup, a dry run and a rehearsal run them, too. */

type Place = Pick<Target, 'nodeId' | 'place'>;
type Question = Omit<Extract<BackupStep, { readonly kind: 'inspect' }>, 'kind' | 'place'>;

/** `sharers`: the containers of other applications that mount the place. null: its node is too old to tell. */
export async function inspectPlace(
  command: Command,
  { project, nodeId, place }: Place & { readonly project: string },
  question: Question = {},
): Promise<(BackupStepResult & { readonly sharers: readonly TaskObject[] }) | null> {
  const { queries, node } = command.context;
  if (!supports(queries.get('node', nodeId), 'dataChecks')) return null;
  const isAsked = place.kind === 'path' || question.snapshot !== undefined;
  const found: BackupStepResult = isAsked
    ? await ask(command, node(nodeId), { kind: 'inspect', place, ...question })
    : {};
  const mounts = ({ containerId, serviceId }: TaskObject): boolean =>
    found.containerIds?.includes(containerId) ??
    Object.values(queries.get('service', serviceId)?.refs.volumes ?? {}).some(
      (id) => queries.get('volume', id)?.name === place.name,
    );
  const sharers = queries
    .all('task')
    .filter((one) => one.nodeId === nodeId && one.projectName !== project && mounts(one));
  return { ...found, sharers };
}

/**
 * Throws what the nodes would refuse, and reports the containers of other applications that have to restart. With a
 * `repository`, the nodes also check their space, as they do when they fetch.
 */
export async function checkPlaces(
  command: Command,
  { backup }: { readonly backup: Manifest },
  { caller, repository }: { readonly caller: Caller; readonly repository?: Question['repository'] },
): Promise<void> {
  const { name: project } = backup.deployment.project;
  const claimed = claimedFor(command, backup);
  for (const part of backup.parts) {
    const targets = await targetsOf({ ...command, project, caller, suffix: '' }, part, false);
    if (targets.length === 0 && part.kind === 'path')
      targets.push({ nodeId: caller.nodeId, place: { kind: part.kind, name: part.name }, labels: {} });
    const question = {
      isClaimed: claimed.includes(part.name),
      ...(repository && { repository, snapshot: part.snapshot }),
    };
    for (const { nodeId, place } of targets) {
      requireReady(command, nodeId, project);
      const found = await inspectPlace(command, { nodeId, place, project }, question);
      if (found !== null) reportConcerned(command, part, found);
    }
  }
}

/** Names the read-only paths outside the project that neither the backup nor an empty machine has. */
export async function warnOfMissingPaths(
  command: Command,
  { deployment, parts }: Manifest,
  nodeId: string,
): Promise<void> {
  const { project, files = {} } = deployment;
  if (command.context.queries.services(project.name).length > 0) return;
  const mounts = readMounts(project, projectDirOf(deployment)).filter((one) => !one.isWritable);
  const saved = parts.flatMap((one) => (one.kind === 'path' ? one.name : []));
  // A directory also counts as data if a service only writes below it, and the backup then has just that part.
  for (const name of sourcesOf(mounts, 'files-elsewhere', 'data-elsewhere')) {
    if (files[name] !== undefined || saved.some((one) => isWithin(one, name))) continue;
    const place = { kind: 'path', name } as const;
    // Only a path that exists can be refused.
    const found = await inspectPlace(command, { project: project.name, nodeId, place }).catch(
      (error: unknown) => (isAppError(error, 'ENGINE_VOLUME_BACKUP') ? null : Promise.reject(error)),
    );
    if (found?.isMissing === true)
      warn(
        command,
        `neither the backup nor ${command.nodeOf(nodeId).hostname} has ${name}, so containers get an empty directory ` +
          `(put the files back, and run: flotilla restart -p ${project.name})`,
      );
  }
}

function reportConcerned(
  { report }: Command,
  part: Part,
  { sharers, isFixed }: NonNullable<Awaited<ReturnType<typeof inspectPlace>>>,
): void {
  const what = partText(part).replace(/^./, (first) => first.toLowerCase());
  const say = (subject: string, text: string): void =>
    report({ kind: 'progress', id: `Plan: ${subject}`, status: 'done', text });
  if (isFixed === true)
    say(`Disk of ${part.name}`, 'stays mounted, and the application stops before its files are fetched');
  for (const { containerName, projectName } of sharers)
    say(
      `Container ${containerName}`,
      `of ${projectName} also mounts ${what}, and restarts on the restored files`,
    );
}

/**
 * Before a backup: warns of the paths that a restore would refuse, and adds the read-only paths that are on the disk.
 * The backup does without one that can't be saved, because the revision may have a copy.
 */
export async function withCheckedPaths(
  command: Command,
  data: ApplicationData,
  repository: string,
): Promise<ApplicationData> {
  const { project } = data.deployment;
  const claimed = claimedPaths(Object.values(project.services));
  const inspect = ({
    nodeId,
    name,
  }: ApplicationData['pieces'][number]): ReturnType<typeof inspectPlace> =>
    inspectPlace(
      command,
      { project: project.name, nodeId, place: { kind: 'path', name } },
      { isClaimed: claimed.includes(name) },
    ).catch((error: unknown) => {
      if (!isAppError(error, 'ENGINE_VOLUME_BACKUP')) throw error;
      warn(command, `a restore would fail: ${error.message} (${error.hint})`);
      return null;
    });
  for (const piece of data.pieces) if (piece.kind === 'path') await inspect(piece);
  const pieces = [...data.pieces];
  const lacks = [...data.lacks];
  const own = [repository.replace(/^local:/, ''), command.context.daemon.rootDir];
  for (const piece of data.readOnly) {
    const isReady = command.nodeOf(piece.nodeId).status === 'ready';
    const isSafe = isReady && !own.some((one) => isWithin(piece.name, one));
    if (isSafe && (await inspect(piece))?.isMissing === false) pieces.push(piece);
    else if (data.deployment.files?.[piece.name] === undefined)
      lacks.push(`${piece.name}, which is mounted read-only`);
  }
  return { ...data, pieces, lacks };
}
