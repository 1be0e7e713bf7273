import type { ClusterStatus } from '../../api/status.ts';
import { AppError } from '../../base/app-error.ts';
import { serverErrorsOf } from '../../cluster/problems/routes.ts';
import { describeProtection } from '../../manager/protection.ts';
import type { Protection } from '../../model/backups/protection.ts';
import { ownDataText } from '../../model/data/own-data.ts';
import { urlOf } from '../../model/ingress/routes.ts';
import { supports } from '../../model/node-version.ts';
import { problemsOfProject } from '../../model/problems/problem.ts';
import { silenceRecords } from '../../model/problems/silences.ts';
import { isStandalone } from '../../model/standalone.ts';
import type { ManagerContext } from '../context.ts';
import { imageRisks } from '../images/spare-images.ts';
import { lastingTasks, ownDataOf } from '../own-data/find.ts';
import { countedServices } from '../projects/counted-services.ts';
import { historiesOf, survey } from './survey.ts';
import { isUp } from '../../model/container.ts';
import { outdatedCopies } from '../project-files/in-place.ts';
import { applicationScheduleOf } from '../../cluster/decide/locations/rescue.ts';
import { mountRowsOf } from '../../cluster/decide/locations/mount-rows.ts';
import { waitsOf, waitsOfBackups } from '../../cluster/decide/waits.ts';
import { allOf, type View } from '../../cluster/state/view.ts';
import { runningTrial } from '../../cluster/decide/releases/running-trial.ts';

/** `flotilla status`. URLs have the ports of the caller's node. Errors: CLUSTER_PROJECT_NOT_FOUND. */
export async function describeStatus(
  context: ManagerContext,
  { project, nodeId }: { readonly project: string | undefined; readonly nodeId: string },
): Promise<ClusterStatus> {
  const { queries, clock } = context;
  const canAsk = project !== undefined && context.store.leadership().leaderId !== null;
  const ownData = canAsk ? await ownDataOf(context, lastingTasks(context, project)) : [];
  const { problems: surveyed, reports, proxies } = await survey(context, ownData);
  const names = queries
    .all('project')
    .filter(
      ({ name, desired }) => desired === 'present' && !isStandalone(name) && (project ?? name) === name,
    )
    .map((one) => one.name);
  const outdated = await Promise.all(names.map((name) => outdatedCopies(context, name)));
  const problems = [...surveyed, ...outdated.flat()];
  // A repository whose first run has failed has no application yet.
  if (
    project !== undefined &&
    names.length === 0 &&
    !problems.some((one) => one.projectName === project)
  )
    throw new AppError({
      code: 'CLUSTER_PROJECT_NOT_FOUND',
      message: `no such application: ${project}`,
      hint:
        applicationScheduleOf(queries.view(), project) === undefined
          ? 'flotilla status lists all applications'
          : 'flotilla volume kept lists its removed volumes; ' +
            `for its last backup: flotilla backup restore -p ${project}`,
    });
  const ports = (proxies.find((one) => one.node.id === nodeId) ?? proxies[0])?.report;
  const hasQuorum = !problems.some((one) => one.kind === 'no-quorum');
  // Without a leader, the store doesn't learn that a container of this node has ended.
  const tasks = queries
    .all('task')
    .filter(
      (one) =>
        hasQuorum ||
        one.isDone ||
        one.nodeId !== context.nodeId ||
        isUp(context.engine.containers.get(one.containerId) ?? { state: 'exited' }),
    );
  const services = Map.groupBy(countedServices(queries, tasks), (one) => one.projectName);
  const routed = Map.groupBy(queries.routed(), (one) => (one.isRemoved ? null : one.projectName));
  const silent = queries
    .all('node')
    .filter((one) => one.status === 'ready' && !reports.has(one.id) && supports(one, 'nodeReports'));
  const isUnknown = (name: string): boolean =>
    !hasQuorum ||
    silent.some(({ id }) =>
      queries.tasks(name).some((one) => one.nodeId === id && one.desired === 'running'),
    );
  const applications = names.map((name) => ({
    name,
    running: (services.get(name) ?? []).reduce((sum, one) => sum + one.runningReplicas, 0),
    desired: (services.get(name) ?? []).reduce((sum, one) => sum + one.desiredReplicas, 0),
    ready: (services.get(name) ?? []).reduce((sum, one) => sum + one.readyReplicas, 0),
    ...(isUnknown(name) ? { isUnknown: true } : {}),
    trialEndsMs: runningTrial(queries.view(), name, clock.nowMs())?.trial.endsMs,
    urls: (routed.get(name) ?? [])
      .flatMap((one) => one.routes.map((route) => urlOf(route, ports ?? {})))
      .sort(),
    ...(routed.get(name)?.[0]?.maintenance === undefined ? {} : { isInMaintenance: true }),
  }));
  const urls = applications[0]?.urls ?? [];
  const silences = queries
    .records(silenceRecords)
    .map((one) => one.value)
    .filter(
      ({ type, name, untilMs }) =>
        untilMs > clock.nowMs() && (type === 'node' || (project ?? name) === name),
    );
  const waits = waitsIn(queries.view(), project);
  const mounts = project === undefined ? [] : mountRowsOf(queries.view(), project);
  const facts = { view: queries.view(), histories: historiesOf(proxies), nowMs: clock.nowMs() };
  const serverErrors = project === undefined ? 0 : serverErrorsOf(facts, project);
  return {
    applications,
    ...(serverErrors > 0 && { serverErrors }),
    ...(mounts.length === 0 ? {} : { mounts }),
    ...(project !== undefined && {
      protection: await protectionOf(context, project, ownData.map(ownDataText)),
    }),
    ...(silences.length === 0 ? {} : { silences }),
    ...(waits.length === 0 ? {} : { waits }),
    problems: project === undefined ? problems : problemsOfProject(problems, { name: project, urls }),
    nodes: queries
      .all('node')
      .map(({ id, hostname }) => ({ id, hostname, usage: reports.get(id)?.usage ?? null })),
  };
}

/** The wait of a backup belongs to no application, because only admins see schedules. */
function waitsIn(view: View, project: string | undefined): NonNullable<ClusterStatus['waits']> {
  const names = allOf(view, 'project').flatMap(({ name }) =>
    !isStandalone(name) && (project ?? name) === name ? name : [],
  );
  return [
    ...names.flatMap((projectName) => waitsOf(view, projectName).map((text) => ({ projectName, text }))),
    ...waitsOfBackups(view, project).map((text) => ({ projectName: null, text })),
  ];
}

async function protectionOf(
  context: ManagerContext,
  project: string,
  outside: readonly string[],
): Promise<Protection> {
  const protection = describeProtection(context.records, project);
  // Other nodes are only reached through a leader.
  if (context.store.leadership().leaderId === null) return protection;
  const unsaved = [...new Set([...protection.unsaved, ...outside])];
  return {
    ...protection,
    unsaved,
    risks: [...protection.risks, ...(await imageRisks(context, project))],
  };
}
