import { messageOf } from '../base/app-error.ts';
import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import { changedSince } from '../cluster/decide/releases/begin-release.ts';
import { type RunningTrial, runningTrial } from '../cluster/decide/releases/running-trial.ts';
import { dependenciesOf } from '../cluster/problems/causes.ts';
import { recordOf } from '../cluster/state/records.ts';
import { allOf, revisionsOfProject, servicesOfProject, type View } from '../cluster/state/view.ts';
import {
  type Evidence,
  evidenceOfContainers,
  type Period,
  evidenceOfExit,
} from '../cluster/trials/containers.ts';
import {
  containersOf,
  disturbedMsOf,
  mayFailFromOutside,
  recoveryMs,
  supportingServices,
  routedOnTrial,
} from '../cluster/trials/disturbances.ts';
import { changeRelease, failTrial } from '../cluster/trials/end-trial.ts';
import { type Address, outsideDatabasesOf } from '../cluster/trials/outside-databases.ts';
import {
  type Comparison,
  evidenceOfRequests,
  failedShare,
  periodOfVersion,
  type Visit,
} from '../cluster/trials/requests.ts';
import { routedServiceOf, routedServices } from '../cluster/view/ingress.ts';
import { isFinished, runRecords } from '../model/git.ts';
import type { ClusterProblem } from '../model/problems/problem.ts';
import type { RouteHistory } from '../model/problems/route-history.ts';
import { asTried, awaitsSettings, type Release } from '../model/revisions/release.ts';
import { beginningOf, type OutsideDatabase, type Trial } from '../model/revisions/trial.ts';
import { evidenceLines, type TaskEvidence } from '../model/service-update.ts';
import type { TaskObject } from '../model/task-object.ts';
import { acceptsConnections } from './outside-hosts.ts';
import type { Records } from './records.ts';
import type { Controller, Due } from './runner.ts';
import { reasonToStay } from '../cluster/trials/migrations.ts';

export type TrialParts = {
  readonly records: Records;
  readonly clock: Clock;
  readonly log: Log;
  /** `isComplete`: every node that counts as ready has answered. */
  readonly survey: () => Promise<{
    readonly problems: readonly ClusterProblem[];
    readonly histories: readonly RouteHistory[];
    readonly isComplete: boolean;
  }>;
  /** The latest requests to a service, oldest first. */
  readonly visits: (project: string, service: string, signal: AbortSignal) => Promise<readonly Visit[]>;
  /** Asks a node for what the store lacks: whether a container is paused, or its last health check has failed. */
  readonly isAiling: (task: TaskObject, signal: AbortSignal) => Promise<boolean>;
  readonly lastLines: (task: TaskObject, signal: AbortSignal) => Promise<readonly string[]>;
  /** Does what `flotilla rollback` does. */
  readonly rollBack: (project: string, revision: number, signal: AbortSignal) => Promise<void>;
};

type Work = Due & { readonly projectName: string; readonly release: Release };

const roundMs = 3_000;
const roundMsMax = 60_000;
/** A disturbance that goes on is stored this often. */
const storedEveryMs = 5_000;

/** On the leader, watches the releases that are on trial, and fails those whose version is bad. */
export function trialWatcher(parts: TrialParts): Controller<Work> {
  return {
    name: 'trials',
    deadlineMs: roundMsMax,
    concerns: ({ events }) => events.some(({ object }) => object.kind === 'project'),
    due: (view) =>
      allOf(view, 'project').flatMap(({ name: projectName, release }) =>
        release !== undefined && (release.trial !== undefined || awaitsSettings(release))
          ? {
              key: projectName,
              basis: `${release.id} ${release.state}`,
              projectName,
              release: asTried(release),
            }
          : [],
      ),
    run: async (work, signal) => {
      const { release } = work;
      if (awaitsSettings(release)) await applySettings(parts, work, signal);
      else if (release.trial?.failedShares === undefined) await measureBefore(parts, work);
      else if (release.state !== 'open') await watch(parts, work, signal);
      return roundMs;
    },
  };
}

/** Stores the state before the release: how many requests have failed, and which outside databases answer. */
async function measureBefore(parts: TrialParts, work: Work): Promise<void> {
  const view = parts.records.read();
  const routed = routedServices(view).filter((one) => one.projectName === work.projectName);
  const histories = routed.length === 0 ? [] : (await parts.survey()).histories;
  const shares = routed.flatMap((service) => {
    const ids = routedServiceOf(view, service).routes.map((one) => one.id);
    const own = histories.filter((one) => ids.includes(one.routeId));
    const share = failedShare(own, formerPeriod(view, work), parts.clock.nowMs());
    return share === undefined ? [] : [[service.name, share] as const];
  });
  const databases = await Promise.all(
    outsideDatabasesOf(view, work.release).map((one) => reach(parts, one)),
  );
  await note(parts, work, {
    failedShares: Object.fromEntries(shares),
    outsideDatabases: databases.filter((one) => one.reachedMs > 0),
  });
}

function formerPeriod(view: View, { projectName, release }: Work): Comparison['formerMs'] {
  const earlier = revisionsOfProject(view, projectName).filter((one) => one.id !== release.revisionId);
  return periodOfVersion(earlier, release.previousId, release.startedMs || view.timeMs);
}

async function watch(parts: TrialParts, work: Work, signal: AbortSignal): Promise<void> {
  const { records, clock } = parts;
  const { projectName, release } = work;
  const { problems, isComplete } = await parts.survey();
  const [view, nowMs] = [records.read(), clock.nowMs()];
  const running = runningTrial(view, projectName, nowMs);
  if (running?.release.id !== release.id)
    return change(parts, work, ({ trial: _ended, ...rest }) => rest);
  const disturbedMs = disturbedMsOf(view, running, { problems, nowMs });
  if (disturbedMs !== undefined && disturbedMs >= (running.trial.disturbedMs ?? 0) + storedEveryMs)
    return note(parts, work, { disturbedMs });
  const own = problems.filter((one) => one.projectName === projectName);
  if (!(await checkOutsideDatabases(parts, work, Math.max(0, ...own.map((one) => one.sinceMs))))) return;
  const period = { recoveredMs: disturbedMs && disturbedMs + recoveryMs, nowMs };
  // The run would overwrite the verdict with its own result.
  const isRunOpen = recordOf(view, runRecords, projectName)?.value.some(
    (one) => one.releaseId === release.id && !isFinished(one),
  );
  if (!isComplete || isRunOpen === true || nowMs < (period.recoveredMs ?? 0)) return;
  for (const problem of own) {
    const finding = await findingOf(parts, { work, running, problem, period }, signal);
    if (finding !== null) return convict(parts, { ...finding, work, running }, signal);
  }
  // A server that exits with 0 counts as completed, so the service itself has no problem.
  for (const service of routedOnTrial(view, running)) {
    const evidence = evidenceOfExit(containersOf(view, service), period);
    if (evidence !== null)
      return convict(parts, { ...evidence, work, running, serviceName: service.name }, signal);
  }
}

/**
 * Connects to the outside databases that have not answered after this time, and returns false if one is down.
 * NOTE: MySQL blocks a host that keeps hanging up, so a database that answers is not asked in each round.
 */
async function checkOutsideDatabases(parts: TrialParts, work: Work, sinceMs: number): Promise<boolean> {
  const known = runningTrial(parts.records.read(), work.projectName, 0)?.trial.outsideDatabases ?? [];
  const due = known.filter((one) => one.reachedMs <= sinceMs);
  if (due.length === 0) return true;
  const asked = await Promise.all(due.map((one) => reach(parts, one)));
  const isDown = asked.some((one) => one.reachedMs === 0);
  await note(parts, work, {
    outsideDatabases: [...known.filter((one) => !due.includes(one)), ...asked],
    ...(isDown && { disturbedMs: parts.clock.nowMs() }),
  });
  return !isDown;
}

async function reach({ clock }: TrialParts, address: Address): Promise<OutsideDatabase> {
  return { ...address, reachedMs: (await acceptsConnections(address, clock)) ? clock.nowMs() : 0 };
}

type Finding = Evidence & {
  readonly serviceName: string;
  /** Why the new version stays all the same. */
  readonly reason?: string | undefined;
  /** The output at the container's last failure. Without it, the log is read. */
  readonly kept?: TaskEvidence | undefined;
};
type Case = { readonly work: Work; readonly running: RunningTrial };

/** Judges a problem. That of a route only prompts the comparison of the versions, so it may have begun at any time. */
async function findingOf(
  parts: TrialParts,
  {
    work,
    running,
    problem,
    period,
  }: Case & { readonly problem: ClusterProblem; readonly period: Period },
  signal: AbortSignal,
): Promise<Finding | null> {
  const { trial, revision, previous } = running;
  const { serviceName = '', sinceMs } = problem;
  const view = parts.records.read();
  const service = servicesOfProject(view, work.projectName).find((one) => one.name === serviceName);
  if (service === undefined) return null;
  if (problem.subject.type === 'service' && problem.revision === revision.number) {
    const evidence = evidenceOfContainers(containersOf(view, service), { ...period, sinceMs });
    return evidence && { ...evidence, serviceName, kept: evidence.task?.status.evidence };
  }
  if (problem.kind !== 'route-failing' || problem.causedBy !== undefined) return null;
  const changed = changedSince(view, previous);
  const task = [service, ...dependenciesOf(view, service)]
    .flatMap((one) => (changed.includes(one.name) ? containersOf(view, one) : []))
    .find((one) => !one.isDone);
  if (task === undefined || revision.deployment?.failingBefore?.includes(serviceName) === true)
    return null;
  const visits = await parts.visits(work.projectName, serviceName, signal);
  const text = evidenceOfRequests(visits, {
    ...period,
    formerMs: formerPeriod(view, work),
    deployedMs: beginningOf(trial),
    failedBefore: trial.failedShares?.[serviceName],
    mayFailFromOutside: mayFailFromOutside(view, service),
  });
  if (text === null) return null;
  const reason = reasonToStay(view, running, { service, visits });
  return { serviceName, text: `${serviceName} ${text}`, task, reason };
}

/** Fails the trial, unless a last look at the other services finds another cause. */
async function convict(
  parts: TrialParts,
  { work, running, serviceName, text, task, reason, kept }: Finding & Case,
  signal: AbortSignal,
): Promise<void> {
  const { records, clock } = parts;
  const before = records.read();
  for (const other of supportingServices(before, running).flatMap((one) => containersOf(before, one)))
    if (await parts.isAiling(other, signal)) return note(parts, work, { disturbedMs: clock.nowMs() });
  if (!(await checkOutsideDatabases(parts, work, clock.nowMs()))) return;
  const output =
    task === undefined
      ? []
      : evidenceLines(
          task.containerName,
          kept ?? { log: await parts.lastLines(task, signal), health: null },
        );
  const verdict = { serviceName, evidence: text, output, reasonToStay: reason };
  await records.write((view, idGenerator) => {
    const nowMs = clock.nowMs();
    const present = runningTrial(view, work.projectName, nowMs);
    const isDue =
      present?.release.id === work.release.id &&
      (disturbedMsOf(view, present, { problems: [], nowMs }) ?? 0) + recoveryMs <= nowMs;
    return {
      changes: isDue ? failTrial(view, present, { ...verdict, idGenerator, nowMs }) : [],
      result: null,
    };
  });
}

/** Gives the former code the settings that came with the bad version. If that fails, `status` reports it. */
async function applySettings(parts: TrialParts, work: Work, signal: AbortSignal): Promise<void> {
  const { projectName: project, release } = work;
  await parts
    .rollBack(project, release.failure?.returnedTo ?? 0, signal)
    .catch((error: unknown) =>
      parts.log.warn('trial.settings-not-applied', { project, error: messageOf(error) }),
    );
  await change(parts, work, ({ failure, ...rest }) => ({
    ...rest,
    ...(failure?.trial && {
      failure: { ...failure, trial: { ...failure.trial, lacksSettings: false } },
    }),
  }));
}

function note(parts: TrialParts, work: Work, fields: Partial<Trial>): Promise<void> {
  return change(parts, work, (one) =>
    one.trial === undefined ? one : { ...one, trial: { ...one.trial, ...fields } },
  );
}

async function change(
  { records }: TrialParts,
  { projectName, release: { id } }: Work,
  edit: (release: Release) => Release,
): Promise<void> {
  await records.write((view) => ({
    changes: changeRelease(view, { projectName, id }, edit),
    result: null,
  }));
}
