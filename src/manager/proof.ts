import { AppError } from '../base/app-error.ts';
import type { Clock } from '../base/clock.ts';
import { isDecided } from '../cluster/decide/converge.ts';
import { isLeaving } from '../cluster/decide/facts.ts';
import { isOutOfReach } from '../cluster/decide/relocate.ts';
import { get, servicesOfProject, tasksOfService, type View } from '../cluster/state/view.ts';
import { judgeGoal, type GoalScope, provenAtMs } from '../cluster/decide/goals.ts';
import { isToRun } from '../cluster/decide/task-goal.ts';
import type { AskNodes } from './responses.ts';
import type { ClusterStore } from './store/store.ts';

type Parts = {
  readonly store: Pick<ClusterStore, 'view'>;
  readonly clock: Clock;
  readonly askNodes: AskNodes;
};

type Scope = GoalScope & { readonly revisionId?: string | undefined };

/**
 * Whether a goal that the stored reports say is reached really is: containers without a health check have run long
 * enough, and then their nodes still respond. A node that has lost power only counts as down seconds later.
 */
export class Proof {
  readonly #parts: Parts;
  readonly #scope: Scope;
  readonly #onComplete: () => void;
  #isGivenUp = false;
  #cancelTimer: () => void = () => undefined;
  /** The nodes that were asked since the goal was reached. */
  #question: {
    readonly nodeIds: readonly string[];
    readonly bootIds: readonly (string | undefined)[];
    readonly cancel: () => void;
    isAnswered: boolean;
  } | null = null;

  /** In: `onComplete`, called if the proof was incomplete, once it is complete or impossible. */
  constructor(parts: Parts, scope: Scope, onComplete: () => void) {
    this.#parts = parts;
    this.#scope = scope;
    this.#onComplete = onComplete;
  }

  isComplete(view: View): boolean {
    const { clock, askNodes } = this.#parts;
    this.#cancelTimer();
    const waitMs = provenAtMs(view, this.#scope) - clock.nowMs();
    if (waitMs > 0) {
      this.#cancelTimer = clock.after(waitMs, () => this.#check());
      return false;
    }
    const nodeIds = nodesOf(view, this.#scope);
    if (this.#question?.nodeIds.join() === nodeIds.join()) return this.#question.isAnswered;
    this.#question?.cancel();
    const cancel = askNodes(nodeIds, (hasResponded) => {
      if (!hasResponded) {
        this.#isGivenUp = true;
        return this.#onComplete();
      }
      if (this.#question !== null) this.#question.isAnswered = true;
      this.#check();
    });
    const bootIds = nodeIds.map((id) => get(view, 'node', id)?.bootId);
    this.#question = {
      nodeIds,
      bootIds,
      cancel: cancel ?? (() => undefined),
      isAnswered: cancel === null,
    };
    return cancel === null;
  }

  /** Like `isComplete`, for a goal that is no longer reached. */
  isCompleteAnyway(view: View): boolean {
    if (!this.#hasStoredSuccess(view)) this.withdraw();
    return this.#question?.isAnswered === true;
  }

  /**
   * The history has the success while the nodes are still being asked. A crash after that fails no command, but a node
   * that answers from a new boot has disproved its reports.
   */
  #hasStoredSuccess(view: View): boolean {
    const isAsAsked = (id: string, index: number): boolean => {
      const node = get(view, 'node', id);
      return node?.status === 'ready' && node.bootId === this.#question?.bootIds[index];
    };
    return (
      get(view, 'revision', this.#scope.revisionId ?? '')?.deployment?.result === 'succeeded' &&
      this.#question?.nodeIds.every(isAsAsked) === true
    );
  }

  /** Errors: MANAGER_OUTCOME_UNKNOWN if this manager lost the leadership while it waited for nodes. */
  refuseIfGivenUp(): void {
    if (!this.#isGivenUp) return;
    throw new AppError({
      code: 'MANAGER_OUTCOME_UNKNOWN',
      message:
        'the change was made, but the leader was lost before all nodes confirmed that its containers run',
      hint: `flotilla compose -p ${this.#scope.projectName} ps`,
    });
  }

  withdraw(): void {
    this.#cancelTimer();
    this.#question?.cancel();
    this.#question = null;
  }

  /** NOTE: if the goal is no longer reached, a commit says so that has yet to be judged. */
  #check(): void {
    const view = this.#parts.store.view();
    const isReached =
      judgeGoal(view, this.#scope).kind === 'reached' && isDecided(view, this.#scope.projectName);
    const isAnswered = this.#hasStoredSuccess(view) && this.#question?.isAnswered === true;
    if (isReached ? this.isComplete(view) : isAnswered) this.#onComplete();
  }
}

/** The nodes whose reports say that the goal is reached, sorted. Finished jobs don't need theirs any more. */
export function nodesOf(view: View, scope: GoalScope): string[] {
  if (!isToRun(scope.goal)) return [];
  const tasks = servicesOfProject(view, scope.projectName)
    .filter((one) => scope.services.includes(one.name))
    .flatMap((one) => tasksOfService(view, one.id))
    .filter((task) => !isLeaving(task) && !task.isDone && !isOutOfReach(view, task));
  return [...new Set(tasks.flatMap((one) => one.nodeId ?? []))].sort();
}
