import { findOwnData, saveOwnData } from '../../api/own-data.ts';
import { AppError } from '../../base/app-error.ts';
import { badRequest } from '../../base/bad-request.ts';
import { waitUntil } from '../../base/wait-until.ts';
import { cleanPath } from '../../base/clean-path.ts';
import { filledTargetsOf } from '../../cluster/decide/harms/covered-data.ts';
import { isNewLocalVolume } from '../../cluster/decide/locations/mounts.ts';
import { isOldCopy, keptAdvice, keptUntilMs } from '../../model/data/data-hold.ts';
import {
  type AppWithData,
  isOwnDatabase,
  type OwnData,
  ownDataAdvice,
  ownDataLabels,
  ownDataText,
  savedCopiesMax,
  volumesCommand,
} from '../../model/data/own-data.ts';
import {
  isGeneratedFile,
  keepDataKey,
  keepsData,
  writtenPathOf,
  settingsOwnerOf,
} from '../../model/generated-keys.ts';
import { isLastUploaded, runRecords } from '../../model/git.ts';
import { nodeGap } from '../../model/node-version.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import { volumeLabelsOf } from '../../model/services/names.ts';
import type { TaskObject } from '../../model/task-object.ts';
import type { Admitted, Applied } from '../projects/deployment/apply.ts';
import { deploymentRemarks, followDeployment } from '../projects/deployment/remarks.ts';
import { startedServices } from '../projects/preflight.ts';
import { hasOwnData } from '../../cluster/decide/locations/own-data.ts';
import { lastingTasks, ownDataOf, syncSavedData, writtenOutsideBy } from './find.ts';
import { StoppedWriters } from './stopped-writers.ts';

type Events = AsyncGenerator<ChangeEvent, void, undefined>;

/** A path that a container has written to, and at which its next version mounts the volume `key`. */
type Taking = {
  readonly task: TaskObject;
  readonly data: OwnData;
  readonly key: string;
  /** If an earlier attempt has filled that volume, it is filled again. */
  readonly replacesCopy: boolean;
};

const removalMsMax = 60_000;

/**
 * Runs a deployment whose services keep their data. A new volume first gets the files that the container has at its
 * place. Afterwards, it names the data that was set aside, and the data that still has no volume.
 */
export async function* keepingData(
  admitted: Admitted,
  apply: (one: Admitted) => Promise<Applied>,
): Events {
  const { context, caller } = admitted;
  const takings = await takingsOf(admitted);
  const others = (await writtenOutsideBy(context, keepingTasks(admitted))).filter(
    (one) => one.isKept && !takings.some(({ data }) => data.keptAs === one.keptAs),
  );
  const before = [...others, ...takings.map((one) => one.data)];
  for (const one of others) refuseMoreCopies(admitted, one, before);
  const writers = takings.map((one) => one.task);
  await using stopped = new StoppedWriters(context);
  try {
    yield* stopped.stop(writers, caller.signal);
    for (const one of takings) yield* take(admitted, one);
    const applied = await apply(takings.length === 0 ? admitted : { ...admitted, checked: undefined });
    stopped.releaseWhenReplaced();
    for await (const event of followDeployment(applied, deploymentRemarks)) {
      if (event.kind === 'done') yield* remarks(admitted, before, others);
      yield event;
    }
  } catch (error) {
    if (!caller.signal.aborted) yield* remarks(admitted, before, others);
    throw error;
  }
}

/**
 * Refuses a new commit that would save a path once too often. Rollbacks, changes of settings and the applications of
 * 0.5.0, which lack the key, still pass. Errors: BASE_LIMIT.
 */
export function refuseMoreCopies(admitted: Admitted, data: OwnData, found: readonly OwnData[]): void {
  const { project, commit, redeploy } = admitted.deployment;
  const hasKey = project.services[data.serviceName]?.[keepDataKey] === true;
  if (commit === undefined || redeploy !== undefined || !hasKey || data.isUnknown === true) return;
  const copies = admitted.context.queries
    .all('volume')
    .filter((one) => one.ownerName === project.name && one.desired === 'present' && isOldCopy(one))
    .filter((one) => one.labels[ownDataLabels.path] === data.path && keptUntilMs(one) === undefined);
  if (copies.length < savedCopiesMax) return;
  const advice = ownDataAdvice(data, appWith(admitted, found));
  throw new AppError({
    code: 'BASE_LIMIT',
    message: `${copies.length} kept volumes have former files of ${data.path}, and this deployment would add another`,
    hint:
      `${advice}; or remove some that flotilla volume kept lists; if the files don't ` +
      `matter, give ${data.serviceName} \`${keepDataKey}: false\` in the override file`,
  });
}

function appWith(
  { context, deployment: { project, configFiles } }: Admitted,
  found: readonly OwnData[],
): AppWithData {
  const isUpload = isLastUploaded(context.queries.record(runRecords, project.name)?.value);
  return { found, services: project.services, isUpload, isGenerated: isGeneratedFile(configFiles) };
}

/** Workers and migrations come last, so that a volume gets the files of the server. */
function keepingTasks({ context, deployment }: Admitted): TaskObject[] {
  const tasks = lastingTasks(context, deployment.project.name);
  // A generated service may get the user's first compose file.
  const keepers = context.queries
    .services(deployment.project.name)
    .flatMap((one) => (hasOwnData(context.queries.view(), one) ? one.name : []));
  return startedServices(deployment)
    .filter(([name, one]) => keepsData(one, deployment.configFiles) || keepers.includes(name))
    .sort(
      ([, a], [, b]) =>
        Number(settingsOwnerOf(a) !== undefined) - Number(settingsOwnerOf(b) !== undefined),
    )
    .flatMap(([name]) => tasks.filter((one) => one.serviceName === name));
}

/** Errors: DAEMON_BAD_REQUEST for a node that is too old; those of a node that doesn't answer. */
async function takingsOf(admitted: Admitted): Promise<Taking[]> {
  const { context, caller, deployment } = admitted;
  const takings: Taking[] = [];
  const keeping = deployment.options.noRecreate ? [] : keepingTasks(admitted);
  const filled = filledTargetsOf(context.queries.view(), deployment);
  const others = lastingTasks(context, deployment.project.name).filter((one) =>
    filled.has(one.serviceName),
  );
  for (const task of new Set([...keeping, ...others])) {
    const service = context.queries.get('service', task.serviceId);
    const present = service?.specHash === task.specHash ? (service.spec.volumes ?? []) : [];
    const covering = filled.get(task.serviceName) ?? [];
    const isWanted = (target: string): boolean =>
      covering.includes(cleanPath(target)) ||
      (keeping.includes(task) && !present.some((one) => one.target === target && one.source));
    const keys = new Map(
      (deployment.project.services[task.serviceName]?.volumes ?? []).flatMap(
        ({ type, source, target = '' }) =>
          type === 'volume' && source && isWanted(target)
            ? [[writtenPathOf(target), source] as const]
            : [],
      ),
    );
    const node = context.queries.get('node', task.nodeId ?? '');
    if (keys.size === 0 || node?.status !== 'ready') continue;
    const gap = nodeGap(node, 'ownData');
    if (gap !== null && service?.specHash !== task.specHash) continue;
    if (gap !== null) throw badRequest(gap.message, gap.hint);
    const body = { containers: { [task.containerId]: [...keys.keys()] } };
    for (const data of await context.node(node.id).call(findOwnData, { body }, caller.signal)) {
      const key = keys.get(data.path);
      const isFirstCover = covering.includes(data.path) && takings.every((one) => one.key !== key);
      if (key !== undefined) takings.push({ task, data, key, replacesCopy: isFirstCover });
    }
  }
  return takings;
}

/** Copies the files into their volume. One that has data of its own stays as it is, and they are kept beside it. */
async function* take(
  { context, caller, deployment: { project } }: Admitted,
  { task, data, key, replacesCopy }: Taking,
): Events {
  const { name = `${project.name}_${key}`, labels: own } = project.volumes?.[key] ?? {};
  const isNew = isNewLocalVolume(context.queries.view(), project, key);
  const labels = { ...own, ...volumeLabelsOf(project.name, key) };
  const node = context.node(task.nodeId);
  const body = {
    containerId: task.containerId,
    path: data.path,
    name,
    key,
    ...((isNew || replacesCopy) && { labels }),
  };
  await node.call(saveOwnData, { body }, caller.signal);
  if (!isNew) return;
  await context.resources.createVolume({
    name,
    labels,
    nodeId: node.id,
    owner: { projectName: project.name, key },
  });
  yield volumeEvent(name, 'Filled', `from ${data.path} of ${task.containerName}`);
}

function volumeEvent(name: string, text: string, details: string): ChangeEvent {
  return { kind: 'progress', id: `Volume ${name}`, status: 'done', text, details };
}

/** `before`: all data that was outside volumes. `others`: the part of it for which there is no new volume. */
async function* remarks(
  admitted: Admitted,
  before: readonly OwnData[],
  others: readonly OwnData[],
): Events {
  const {
    context,
    deployment: { project },
  } = admitted;
  const { queries, store, clock } = context;
  const warning = (message: string): ChangeEvent => ({
    kind: 'warning',
    code: 'CLUSTER_DATA_OUTSIDE_VOLUME',
    message,
  });
  if (before.length > 0) {
    const areSaved = (): boolean =>
      before.every((one) => queries.taskOfContainer(one.containerId)?.desired !== 'removed');
    await waitUntil(areSaved, store.onCommit.bind(store), { clock, msMax: removalMsMax });
    for (const { name, ownerName } of await syncSavedData(context))
      if (ownerName === project.name)
        yield volumeEvent(name, 'Removed', 'before its week was over, because its disk has little room');
  }
  const labelsOf = new Map(queries.all('volume').map((one) => [one.name, one.labels]));
  const saved = before.filter(({ keptAs }) => labelsOf.has(keptAs));
  const kept = saved.filter((one) => one.isUnknown !== true);
  for (const one of others.filter(
    ({ keptAs, isUnknown }) => isUnknown !== true && !labelsOf.has(keptAs),
  ))
    if (queries.taskOfContainer(one.containerId) === null)
      yield warning(
        `the new container lacks the files that ${one.containerName} had written to ${one.path}, and no volume ` +
          `has them; flotilla status ${project.name} says where they are`,
      );
  for (const { keptAs, example, containerName } of saved.filter((one) => one.isUnknown === true)) {
    const dropped = labelsOf.get(keptAs)?.[ownDataLabels.dropped];
    yield dropped === undefined
      ? volumeEvent(
          keptAs,
          'Kept',
          `for a week, with files that ${containerName} had written, such as ${example}`,
        )
      : warning(
          `the disk had no room for the largest files that ${containerName} had written outside its volumes, ` +
            `so they are deleted: ${dropped}. Any others are kept for a week, in volume ${keptAs}`,
        );
  }
  const isMounted = ({ serviceName, path }: OwnData): boolean =>
    project.services[serviceName]?.volumes?.some(({ target = '' }) => writtenPathOf(target) === path) ===
    true;
  const present = await ownDataOf(context, keepingTasks(admitted));
  const app = appWith(admitted, [...present, ...kept.filter((one) => !isMounted(one))]);
  for (const one of kept) {
    const advice = ownDataAdvice(one, app, { isGone: true });
    yield warning(
      `the new container lacks the files that ${one.containerName} had written to ${one.path}. ` +
        'They are in a kept volume. ' +
        (isMounted(one) ? '' : `The path has no volume yet; ${advice}. `) +
        keptAdvice(one.keptAs),
    );
  }
  for (const message of await strandedMigrations(admitted, app.found)) yield warning(message);
  for (const one of present)
    yield warning(`the next deployment starts without ${ownDataText(one)}; ${ownDataAdvice(one, app)}`);
}

/** Warns of the databases that a migration has written in its own container, where the server can't see them. */
async function strandedMigrations(admitted: Admitted, others: readonly OwnData[]): Promise<string[]> {
  const { name: owner, services } = admitted.deployment.project;
  const tasks = lastingTasks(admitted.context, owner).filter(({ serviceName }) => {
    const server = services[settingsOwnerOf(services[serviceName]) ?? ''];
    return server?.depends_on?.[serviceName]?.condition === 'service_completed_successfully';
  });
  const databases = (await ownDataOf(admitted.context, tasks)).filter(isOwnDatabase);
  const app = appWith(admitted, [...databases, ...others]);
  return databases.map((one) => {
    // The server may lack the directory, and only a build creates it with the right owner.
    const isBuilt =
      one.form === 'directory' && services[one.serviceName]?.build?.dockerfile_inline !== undefined;
    const command = volumesCommand(one, app, { needsBuild: true });
    const fix = isBuilt ? `to share it: ${command}` : ownDataAdvice(one, app);
    return `the migration has written ${ownDataText(one)}, so the server lacks its tables; ${fix}`;
  });
}
