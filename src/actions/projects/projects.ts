import type { InputOf } from '../../api/operation.ts';
import {
  downProject,
  explainServices,
  listBelongings,
  listProjects,
  removeApplication,
  listRevisions,
  projectLogs,
  inspectDeployment,
  removeServices,
  restartProject,
  startProject,
  stopProject,
} from '../../api/projects.ts';
import { protectedVolumesOf } from './anonymous-data.ts';
import { AppError } from '../../base/app-error.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import { type Action, managerAction } from '../action.ts';
import type { Caller } from '../caller.ts';
import type { ManagerContext } from '../context.ts';
import { rangeOf } from '../logs/container-output.ts';
import { explain } from './explain-services.ts';
import { projectLogs as readProjectLogs } from '../logs/project-logs.ts';
import { imagesToRemove } from './project-images.ts';
import { noteLeftDir } from '../own-dirs/left-dirs.ts';
import { refuseLinksOfRestart } from '../own-dirs/links.ts';
import { admitStart } from '../policy/admit.ts';
import { follow } from './follow-change.ts';
import { startConfirmed, warningOfUnstopped } from './lost-nodes.ts';
import { pausedIn, refusePaused } from './paused-containers.ts';
import { isLimited } from '../../model/access/user.ts';
import { includingGuests, type Selection } from './including-guests.ts';
import { logOfPush, warningOfPushes } from './pushes.ts';
import { dataRestoresOf } from '../revisions/data-restores.ts';
import { deploymentDetails, summarizeRevisions } from '../../cluster/decide/rollback.ts';
import { keepsAllVolumes } from '../../cluster/decide/locations/set-aside.ts';
import { servicesToStart } from '../../cluster/decide/commands.ts';
import { saveGeneratedFile } from '../git/last-generated-file.ts';

export const projectActions: readonly Action[] = [
  managerAction(listProjects, async (context) =>
    context.queries
      .all('project')
      .map(({ name, workingDir, configFiles }) => ({ name, workingDir, configFiles })),
  ),
  managerAction(listRevisions, async ({ queries }, { project }, { user }) => {
    const restores = Map.groupBy(dataRestoresOf(queries, project), (one) => one.revision);
    return summarizeRevisions(queries.view(), project, { isViewer: user?.role === 'viewer' }).map(
      (one) => ({
        ...one,
        dataRestores: restores.get(one.number)?.map(({ timeMs, from }) => ({ timeMs, from })),
      }),
    );
  }),
  managerAction(inspectDeployment, async ({ queries }, { project, revision }) => {
    const details = deploymentDetails(queries.view(), project, revision);
    return { ...details, log: logOfPush(queries, project, revision) ?? details.log };
  }),
  managerAction(explainServices, (context, { project, service }, { signal, user }) =>
    explain(context, {
      projectName: project,
      names: service ?? [],
      signal,
      isViewer: user?.role === 'viewer',
    }),
  ),
  managerAction(stopProject, (context, { project, body }, caller) =>
    warningOfPushes(
      context.queries,
      project,
      includingGuests(context.queries, selectionOf(project, body), {
        effect: 'ends',
        run: (selection) =>
          warningOfUnstopped(
            context.queries,
            selection,
            follow(
              dryIfAsked(context, body),
              caller,
              selection.projectName,
              'stopped',
              null,
              ({ control }) => control.stop({ ...selection, stopGraceMs: body.graceMs ?? null }),
            ),
          ),
      }),
    ),
  ),
  managerAction(startProject, (context, { project, body }, caller) =>
    includingGuests(context.queries, selectionOf(project, body), {
      effect: 'starts',
      run: (selection) => {
        const { projectName } = selection;
        const goal = body.wait === true ? 'healthy' : 'started';
        return follow(
          dryIfAsked(context, body),
          caller,
          projectName,
          goal,
          body.timeoutMs ?? null,
          async (parts) => {
            const services = servicesToStart(context.queries.view(), selection).map((one) => one.name);
            refusePaused(pausedIn(context, { projectName, services }));
            await admitStart(context, caller, {
              projectName,
              services: (control) => control.start(selection),
            });
            return startConfirmed(parts, selection, caller.signal);
          },
        );
      },
    }),
  ),
  managerAction(restartProject, (context, { project, body }, caller) =>
    includingGuests(context.queries, selectionOf(project, body), {
      effect: 'starts',
      run: (selection) =>
        reportingRestarts(
          context,
          selection.projectName,
          follow(
            dryIfAsked(context, body),
            caller,
            selection.projectName,
            'restarted',
            null,
            async (parts) => {
              const restart = (control: typeof parts.control): ReturnType<typeof control.restart> =>
                control.restart({
                  ...selection,
                  stopGraceMs: body.graceMs ?? null,
                  withDependents: body.noDeps !== true,
                });
              await refuseLinksOfRestart(context, selection, caller.signal);
              await admitStart(context, caller, {
                projectName: selection.projectName,
                services: restart,
              });
              return restart(parts.control);
            },
          ),
        ),
    }),
  ),
  managerAction(downProject, (context, { project, body }, caller) =>
    warningOfPushes(context.queries, project, down(dryIfAsked(context, body), caller, project, body)),
  ),
  managerAction(listBelongings, async (context, { project }) =>
    (await import('./removal/belongings.ts')).belongingsOf(context, project),
  ),
  managerAction(removeApplication, async function* (context, { project }, { signal }) {
    yield* (await import('./removal/remove.ts')).removeWhole(context, project, signal);
  }),
  managerAction(removeServices, (context, { project, body }, caller) =>
    includingGuests(context.queries, selectionOf(project, body), {
      effect: 'ends',
      run: (selection) =>
        follow(
          dryIfAsked(context, body),
          caller,
          selection.projectName,
          'removed',
          null,
          async ({ control }) =>
            control.remove({
              ...selection,
              anonymousVolumes: await protectedVolumesOf(context, selection.projectName),
              stopGraceMs: null,
              isStopping: body.stop === true,
              removeVolumes: body.volumes === true,
            }),
        ),
    }),
  ),
  managerAction(projectLogs, (context, input, { signal }) =>
    readProjectLogs({
      ...context,
      isInCluster: context.links !== null,
      projectName: input.project,
      services: input.service ?? [],
      index: input.index ?? null,
      log: rangeOf(input),
      isAttached: input.attach === true,
      signal,
    }),
  ),
];

function selectionOf(
  projectName: string,
  body: {
    readonly services?: readonly string[] | undefined;
    readonly knownServices?: readonly string[] | null | undefined;
  },
): Selection {
  return { projectName, services: body.services ?? [], fileServices: body.knownServices ?? null };
}

/** For a dry run, the control changes nothing. */
function dryIfAsked(
  context: ManagerContext,
  body: { readonly dryRun?: boolean | undefined },
): ManagerContext {
  return body.dryRun === true ? { ...context, control: context.dryRun(new Map()).control } : context;
}

type DownRequest = InputOf<typeof downProject.parameters, typeof downProject.body>['body'];

async function* down(
  context: ManagerContext,
  caller: Caller,
  projectName: string,
  body: DownRequest,
): AsyncGenerator<ChangeEvent, void, undefined> {
  const services = body.services ?? [];
  const named = imagesOf(context, projectName, body);
  const areAllKept =
    body.volumes === true && keepsAllVolumes(context.queries.view(), projectName, services);
  const anonymousVolumes = await protectedVolumesOf(context, projectName, { areAllKept });
  if (body.dryRun !== true) await saveGeneratedFile(context, projectName);
  const removal = follow(context, caller, projectName, 'removed', null, ({ control }) =>
    control.down({
      anonymousVolumes,
      projectName,
      services,
      removeVolumes: body.volumes === true,
      removeOrphans: body.removeOrphans === true,
      stopGraceMs: body.graceMs ?? null,
      fileServices: body.knownServices ?? null,
      fileVolumes: body.knownVolumes ?? null,
      externalNetworks: body.externalNetworks ?? [],
    }),
  );
  const isForGood = body.volumes === true && body.dryRun !== true;
  yield* isForGood ? noteLeftDir(context, { projectName, signal: caller.signal }, removal) : removal;
  if (body.rmi !== 'all' && body.rmi !== 'local') return;
  const known = body.removeOrphans === true ? null : (body.knownServices ?? null);
  const images = imagesToRemove(await context.engine.images.list(), {
    projectName,
    which: body.rmi,
    named,
    services: services.length > 0 ? services : known,
  });
  const { user } = caller;
  const deployer = isLimited(user)
    ? new (await import('../confine/deployer.ts')).Deployer(context, user)
    : null;
  const kept = images.filter((one) => deployer?.mayName(one) === false);
  for (const name of kept)
    yield {
      kind: 'warning',
      code: 'DAEMON_NOT_PERMITTED',
      message: `the image ${name} stays: it is not the project's own`,
    };
  yield* removeImages(
    context,
    images.filter((one) => !kept.includes(one)),
    body.dryRun === true,
  );
}

/** The images that `down --rmi all` removes. If the files are known, only they say which profiles are active. */
function imagesOf(
  context: ManagerContext,
  projectName: string,
  { services = [], knownImages }: DownRequest,
): readonly string[] {
  const deployed = context.queries
    .services(projectName)
    .filter(({ name, spec }) =>
      services.length > 0
        ? services.includes(name)
        : knownImages === undefined || !spec.profiles?.length,
    );
  return [...deployed.flatMap((one) => one.spec.image ?? []), ...(knownImages ?? [])];
}

async function* removeImages(
  context: ManagerContext,
  images: readonly string[],
  isDryRun: boolean,
): AsyncGenerator<ChangeEvent, void, undefined> {
  for (const image of images) {
    const id = `Image ${image}`;
    try {
      yield { kind: 'progress', id, status: 'working', text: 'Removing' };
      if (!isDryRun) await context.engine.images.remove(image, { force: false });
      yield { kind: 'progress', id, status: 'done', text: 'Removed' };
    } catch (error) {
      if (!(error instanceof AppError)) throw error;
      yield {
        kind: 'progress',
        id,
        status: 'warning',
        text: 'Resource is still in use',
        details: error.message,
      };
    }
  }
}

/** Adds Docker's event `restart` for each container that the change has restarted. */
async function* reportingRestarts(
  { queries, eventLog }: ManagerContext,
  projectName: string,
  change: AsyncIterable<ChangeEvent>,
): AsyncGenerator<ChangeEvent, void, undefined> {
  const before = new Map(queries.tasks(projectName).map((one) => [one.id, one.status.startedMs]));
  try {
    yield* change;
  } finally {
    for (const { id, containerId, status } of queries.tasks(projectName))
      if (before.has(id) && before.get(id) !== status.startedMs)
        eventLog.addOfContainer(containerId, 'restart', {});
  }
}
