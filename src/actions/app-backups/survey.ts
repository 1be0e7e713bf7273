import type { BackupStep, BackupStepResult } from '../../api/app-backups.ts';
import { isAppError } from '../../base/app-error.ts';
import { humanSize } from '../../base/units.ts';
import type { Engine } from '../../engine/engine.ts';
import type { Gap } from '../../model/backups/records.ts';
import { databasesInMemory } from '../../model/data/database-server.ts';
import { isOwnDatabase, ownDataAdvice, ownDataText } from '../../model/data/own-data.ts';
import { isLogOfMountedFile, isScratchPath, logAdvice, ownFiles } from '../../model/data/own-files.ts';
import { keepDataKey } from '../../model/generated-keys.ts';
import { supports } from '../../model/node-version.ts';
import type { Project } from '../../model/project.ts';
import { pathExists } from '../../os/files.ts';
import { ask, warn } from '../data-steps/backup-steps.ts';
import type { Command } from '../data-steps/command.ts';
import type { ApplicationData } from '../../cluster/decide/locations/application-data.ts';
import { lastingTasks, ownDataOf } from '../own-data/find.ts';

type Piece = ApplicationData['pieces'][number];

/** Less than this is usually a cache, a log or compiled code. */
const largeBytes = 10_000_000;
const changesMax = 50_000;
const shownDirsMax = 3;

/**
 * Asks the nodes of an application what its backup is going to lack. `pieces`: those to save, without the paths of
 * idle services that are gone. `absent`: these paths.
 */
export async function surveyNodes(
  command: Command,
  project: string,
  all: readonly Piece[],
): Promise<{ readonly gaps: Gap[]; readonly pieces: Piece[]; readonly absent: Piece[] }> {
  const { queries, node } = command.context;
  const tasks = lastingTasks(command.context, project);
  const gaps: Gap[] = [];
  const absent: Piece[] = [];
  const pieces = all.filter((one) => one.isIdle !== true);
  for (const found of queries.all('node')) {
    const containerIds = tasks.flatMap((one) => (one.nodeId === found.id ? one.containerId : []));
    const idle = all.filter((one) => one.isIdle === true && one.nodeId === found.id);
    if (
      found.status !== 'ready' ||
      !supports(found, 'dataChecks') ||
      containerIds.length + idle.length === 0
    )
      continue;
    try {
      const step = { kind: 'survey', containerIds, paths: idle.map((one) => one.name) } as const;
      const { gaps: own = [], absentPaths = [] } = await ask(command, node(found.id), step);
      gaps.push(...own);
      absent.push(...idle.filter((one) => absentPaths.includes(one.name)));
      pieces.push(...idle.filter((one) => !absentPaths.includes(one.name)));
    } catch (error) {
      if (!isAppError(error) || command.signal.aborted || idle.length > 0) throw error;
      warn(command, `the containers on ${found.hostname} were not searched for data: ${error.message}`);
    }
  }
  return { gaps, pieces, absent };
}

/** Whether an application has a database, or other data that Flotilla looks after, where no backup saves it. */
export async function lacksData(context: Command['context'], project: Project): Promise<boolean> {
  if (databasesInMemory(project).length > 0) return true;
  const tasks = lastingTasks(context, project.name).filter(
    (one) => project.services[one.serviceName]?.[keepDataKey] !== false,
  );
  return (await ownDataOf(context, tasks)).some((one) => one.isKept || isOwnDatabase(one));
}

/** The node's end of `surveyNodes`. */
export async function survey(
  engine: Engine,
  { containerIds, paths }: Extract<BackupStep, { readonly kind: 'survey' }>,
): Promise<BackupStepResult> {
  const containers = containerIds.flatMap((id) => engine.containers.get(id) ?? []);
  const sizes = await engine.writtenBytes(containers.map((one) => one.id));
  const gaps: Gap[] = [];
  for (const { id, name } of containers) {
    const targets = engine.containers.mounts(id).map((one) => one.target);
    const changed: string[] = [];
    for await (const { kind, path } of engine.fileChanges(id))
      if (kind !== 'deleted' && changed.push(path) === changesMax) break;
    const found = (await engine.ownData(id)).filter((one) => one.isUnknown !== true);
    for (const one of found)
      gaps.push({
        data: ownDataText(one),
        advice:
          one.isKept && found.some(({ form }) => form === 'file')
            ? `see flotilla status ${one.projectName}`
            : ownDataAdvice(one, { found }),
      });
    // The size only tells something if nothing has been recognized.
    gaps.push(
      ...gapsOf({ name, targets, changed, sizeBytes: found.length > 0 ? 0 : (sizes.get(id) ?? 0) }),
    );
  }
  const absentPaths: string[] = [];
  for (const path of paths) if (!(await pathExists(path))) absentPaths.push(path);
  return { gaps, absentPaths };
}

export function gapsOf({
  name,
  targets,
  changed,
  sizeBytes,
}: {
  readonly name: string;
  readonly targets: readonly string[];
  readonly changed: readonly string[];
  readonly sizeBytes: number;
}): Gap[] {
  const files = ownFiles(changed, targets);
  const logs = files
    .filter((one) => isLogOfMountedFile(one, targets))
    .map((path) => ({ data: `${path} in ${name}`, advice: logAdvice(path) }));
  if (sizeBytes < largeBytes || files.every(isScratchPath)) return logs;
  const dirs = Map.groupBy(files, (one) => one.split('/').slice(0, -1).slice(0, 4).join('/') || one);
  const fullest = [...dirs].sort(([, a], [, b]) => b.length - a.length).map(([dir]) => dir);
  const places = fullest.slice(0, shownDirsMax).join(', ') + (dirs.size > shownDirsMax ? ', …' : '');
  const large = {
    data: `${humanSize(sizeBytes)} that ${name} has written outside of its mounts (${places})`,
    advice: `mount a volume for data, or a tmpfs for a cache; to list the files: flotilla diff ${name}`,
  };
  return [...logs, large];
}
