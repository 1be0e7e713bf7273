import { AppError, isAppError } from '../base/app-error.ts';
import type { Clock } from '../base/clock.ts';
import type { Diagnostic } from '../base/diagnostic.ts';
import { isErrorCode } from '../base/error-codes.ts';
import { createPacer } from '../base/pacer.ts';
import { isDecided } from '../cluster/decide/converge.ts';
import { get, servicesOfProject, type View } from '../cluster/state/view.ts';
import type { ObjectError, TaskObject } from '../model/task-object.ts';
import type { ChangeEvent } from '../model/progress.ts';
import {
  deferredIn,
  type Failure,
  judgeGoal,
  leftOnLostNodes,
  skippedIn,
} from '../cluster/decide/goals.ts';
import { isToRun } from '../cluster/decide/task-goal.ts';
import { stopFailuresIn } from '../model/services/stop-failure.ts';
import { updatingOf } from '../model/services/updating.ts';
import { Proof } from './proof.ts';
import type { AskNodes } from './responses.ts';
import { watchSilence } from './silence.ts';
import type { ClusterStore, Commit } from './store/store.ts';
import { refuseIfEnded, ReleaseWatch } from './release-watch.ts';
import { WorkWarnings } from './work-warnings.ts';
import { ProgressReporter, type Scope } from './progress-reporter.ts';
import { withOutput } from '../cluster/decide/revisions/failure-output.ts';
import { causeAndDetails } from '../model/revisions/deployment-record.ts';
import { placingEvents } from './placing-progress.ts';
import { reportedError } from '../base/reported-error.ts';
import { problemAt } from '../base/refusal.ts';

type Parts = {
  readonly store: Pick<ClusterStore, 'view' | 'watch'>;
  readonly clock: Clock;
  readonly askNodes: AskNodes;
};

/**
 * The progress lines of Compose, derived from the commits after `fromRevision`. Ends when the goal is reached
 * or the signal is aborted. Errors: the code of the first failure, with the others in the message.
 */
export async function* followProgress(
  parts: Parts,
  scope: Scope,
): AsyncGenerator<ChangeEvent, void, undefined> {
  const updating =
    scope.updating ?? updatingOf(servicesOfProject(parts.store.view(), scope.projectName));
  yield* followGoal(parts, { ...scope, updating });
  if (scope.signal.aborted) return;
  if (isToRun(scope.goal))
    for (const message of skippedIn(parts.store.view(), scope))
      yield { kind: 'warning', code: 'CLUSTER_DEPENDENCY_FAILED', message };
  if (isToRun(scope.goal))
    for (const message of deferredIn(parts.store.view(), scope))
      yield { kind: 'warning', code: 'CLUSTER_NODE_DOWN', message };
  if (scope.goal !== 'removed') return;
  for (const message of leftOnLostNodes(parts.store.view(), scope.projectName))
    yield { kind: 'warning', code: 'CLUSTER_NODE_DOWN', message };
}

async function* followGoal(parts: Parts, scope: Scope): AsyncGenerator<ChangeEvent, void, undefined> {
  const { store } = parts;
  const reporter = new ProgressReporter(scope);
  const work = new WorkWarnings(scope);
  const warningsOf = (view: View, events: Commit['events']): ChangeEvent[] =>
    isToRun(scope.goal)
      ? Array.from(work.of(view, events), (message) => ({
          kind: 'warning',
          code: 'CLUSTER_NODE_DOWN',
          message,
        }))
      : [];
  const pace = createPacer(parts.clock);
  const end = new AbortController();
  const abort = (): void => end.abort();
  const proof = new Proof(parts, scope, abort);
  const { projectName, releaseId: id } = scope;
  const release = id === undefined ? null : new ReleaseWatch(store.view(), { projectName, id });
  /** Whether to stop. A goal that is reached but not yet proven ends the loop later, unless a commit changes that. */
  const isOver = (view: View): boolean => {
    if (release !== null) return release.hasSucceeded(view);
    if (view.revision < (scope.judgedFrom ?? 0)) return false;
    const verdict = judgeGoal(view, scope);
    const isFinal = verdict.kind !== 'open' && isDecided(view, scope.projectName);
    if (isFinal && verdict.kind === 'failed') throwFailures(withOutput(view, verdict.failures));
    if (view.revision > scope.fromRevision) refuseIfEnded(get(view, 'revision', scope.revisionId ?? ''));
    return isFinal ? proof.isComplete(view) : proof.isCompleteAnyway(view);
  };
  const stopWatching = watchSilence(parts, scope, (error) => end.abort(error));
  scope.signal.addEventListener('abort', abort);
  try {
    if (scope.signal.aborted) return;
    // A large deployment takes several commits, and the first ones lack its services.
    const desiredFrom = store.view().revision;
    const desired =
      scope.goal === 'removed' || scope.goal === 'stopped' || scope.goal === 'created'
        ? []
        : servicesOfProject(store.view(), scope.projectName)
            .filter((one) => scope.services.includes(one.name) && one.desired === 'running')
            // The container of `run --rm` is removed when it ends; that is not another command's doing.
            .filter((one) => one.run?.isAutoRemoved !== true)
            .map((one) => one.name);
    yield* reporter.unchanged(store.view());
    yield* warningsOf(store.view(), []);
    if (store.view().revision <= scope.fromRevision && isOver(store.view())) return;
    for await (const commit of commitsFrom(store, scope.fromRevision, end.signal)) {
      yield* placingEvents(commit, projectName);
      yield* await pace(() => [...reporter.linesOf(commit)]);
      yield* warningsOf(commit.view, commit.events);
      for (const { projectName: of, message } of stopFailuresIn(commit.events))
        if (of === projectName) yield { kind: 'warning', code: 'AGENT_HOOK_FAILED', message };
      if (release === null && commit.view.revision >= desiredFrom)
        refuseIfOverruled(commit.view, scope, desired);
      if (await pace(() => isOver(commit.view))) return;
    }
    if (isAppError(end.signal.reason)) throw end.signal.reason;
    proof.refuseIfGivenUp();
  } finally {
    stopWatching();
    proof.withdraw();
    scope.signal.removeEventListener('abort', abort);
    end.abort();
  }
}

/** A service that another command has stopped or removed can no longer reach the goal. */
function refuseIfOverruled(view: View, scope: Scope, desired: readonly string[]): void {
  if (desired.length === 0) return;
  const services = new Map(servicesOfProject(view, scope.projectName).map((one) => [one.name, one]));
  const lost = desired.filter((name) => services.get(name)?.desired !== 'running');
  if (lost.length === 0 || !isDecided(view, scope.projectName)) return;
  const how = lost.some((name) => services.get(name)?.desired === 'stopped') ? 'stopped' : 'removed';
  throw new AppError({
    code: 'CLUSTER_OVERRULED',
    message: `another command has ${how} ${lost.map((name) => `service ${name}`).join(', ')} in the meantime`,
    hint: 'flotilla compose ps shows the current state',
  });
}

/**
 * If earlier commits are no longer stored, the current state is reported as one commit, followed by new ones.
 */
async function* commitsFrom(
  store: Pick<ClusterStore, 'view' | 'watch'>,
  fromRevision: number,
  signal: AbortSignal,
): AsyncGenerator<Commit, void, undefined> {
  try {
    yield* store.watch({ fromRevision, signal });
  } catch (error) {
    if (signal.aborted) return;
    if (!isAppError(error, 'MANAGER_REVISION_COMPACTED')) throw error;
    const view = store.view();
    yield { revision: view.revision, view, events: [] };
    yield* commitsFrom(store, view.revision, signal);
  }
}

function throwFailures(failures: readonly Failure[]): void {
  const [first, ...others] = failures;
  if (first === undefined) return;
  const { code, message, hint, fact } = first.error;
  const { cause } = causeAndDetails(first.error);
  const more = [...new Set(others.map((one) => one.error.message))]
    .filter((one) => one !== message && one !== cause)
    .map((one) => `\n${one}`)
    .join('');
  throw new AppError({
    code: isErrorCode(code) ? code : 'CLUSTER_TASK_FAILED',
    message: `${message}${more}`,
    hint: hint ?? undefined,
    fact: more === '' ? fact : undefined,
    at: { kind: 'object', object: first.task.containerName },
    reasons: failures.map(reasonOf),
  });
}

function reasonOf({
  task,
  error,
}: {
  readonly task: TaskObject;
  readonly error: ObjectError;
}): Diagnostic {
  return problemAt(
    `services.${task.serviceName}${keysOfErrors[error.code] ?? ''}`,
    reportedError(error),
  );
}

/** The keys of a service that errors of the engine are about. */
const keysOfErrors: Readonly<Record<string, string>> = {
  ENGINE_COMMAND_NOT_FOUND: '.command',
  ENGINE_GROUP_UNKNOWN: '.group_add',
  ENGINE_USER_UNKNOWN: '.user',
};
