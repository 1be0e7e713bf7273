import { isAppError } from '../base/app-error.ts';
import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import { unknownTasks } from '../cluster/decide/adopt.ts';
import { isStoreBehind } from '../cluster/decide/node-past.ts';
import { decideHello, decideReport } from '../cluster/decide/report.ts';
import { restoreAwaiting } from '../cluster/decide/restore.ts';
import { withAdoptedRevisions } from '../cluster/decide/revisions/adopted-revision.ts';
import { decideStopFailures } from '../cluster/decide/updates/stop-failures.ts';
import type { View } from '../cluster/state/view.ts';
import type { Receiver } from '../cluster/view/assignments.ts';
import { forVersion02 } from '../cluster/view/version-02.ts';
import { supports } from '../model/node-version.ts';
import type { AssignmentUpdate } from '../model/assignment-update.ts';
import type {
  AgentReport,
  Authority,
  HeldObjects,
  NodeActivity,
  NodeNews,
} from '../model/assignment.ts';
import type { SectionVersions } from '../model/directory/sections.ts';
import type { TaskStatus } from '../model/task-object.ts';
import type { ManagerEnd, ManagerMessage, NodeFacts } from '../wire/session.ts';
import type { NodeProgress } from './confirmations.ts';
import type { Outbox } from './outbox.ts';
import type { Planner } from './planner.ts';
import type { Publisher } from './publisher.ts';
import { createRecords } from './records.ts';
import type { ClusterStore } from './store/store.ts';

const retryMs = 1_000;

type AgentSessionOptions = {
  readonly store: ClusterStore;
  readonly planner: Planner;
  readonly clock: Clock;
  readonly log: Log;
  readonly end: ManagerEnd;
  readonly facts: NodeFacts;
  readonly activity: NodeActivity | undefined;
  readonly held: HeldObjects | null;
  readonly follows: Authority | null;
  /** The store's revision when this manager became the leader. */
  readonly ledFromRevision: () => number;
  /** What the node has of the directory; null: it is of a version that knows no sections. */
  readonly versions: SectionVersions | null;
  readonly hasSamples: boolean;
  readonly onIntroduced: () => void;
  /** It has been sent an assignment. */
  readonly onAssigned: () => void;
  readonly outbox: Outbox;
  readonly publisher: Publisher;
};

/**
 * The session of one node. An assignment is sent when something in it has changed, and never before the
 * node's introduction is committed. During a write, reports are buffered and then sent as a batch; none is
 * lost while there is no leader.
 */
export class AgentSession {
  readonly #options: Omit<AgentSessionOptions, 'held' | 'versions'>;
  readonly #translate: ReturnType<typeof forVersion02> | null;
  readonly #helloMs: number;
  /** Only for the first update. */
  #versions: SectionVersions;
  /** Only kept until the introduction is committed: it is as large as the node's assignment. */
  #held: HeldObjects | null;
  #isIntroduced = false;
  /** The store has been through the state that the node followed before this session. */
  #hasSeenFollowed = false;
  #isSending = false;
  #isClosed = false;
  #statuses = new Map<string, TaskStatus>();
  #removedVolumes = new Set<string>();
  #news: NodeNews = {};
  #probes: (() => void)[] = [];
  #sentRevision = 0;
  #appliedRevision = -1;

  constructor({ held, versions, ...options }: AgentSessionOptions) {
    this.#options = options;
    this.#helloMs = options.clock.nowMs();
    this.#held = held;
    this.#versions = versions ?? {};
    this.#translate = versions === null ? forVersion02(options.facts.nodeId) : null;
  }

  get nodeId(): string {
    return this.#options.facts.nodeId;
  }

  get bootId(): string {
    return this.#options.facts.bootId;
  }

  report({ nodeId: _, tasks, removedVolumes, ...news }: AgentReport): void {
    for (const { taskId, status } of tasks) this.#statuses.set(taskId, status);
    for (const id of removedVolumes) this.#removedVolumes.add(id);
    this.#news = { ...this.#news, ...news };
    this.resume();
  }

  progress(): NodeProgress {
    return { sentRevision: this.#sentRevision, appliedRevision: this.#appliedRevision };
  }

  noteApplied(revision: number): void {
    this.#appliedRevision = Math.max(this.#appliedRevision, revision);
  }

  /** Calls back when the node has responded, and what it had reported before is written. */
  probe(onResponse: () => void): void {
    this.#options.end.probe(() => {
      this.#probes.push(onResponse);
      this.resume();
    });
  }

  answerApplied(revision: number): void {
    this.#post({ kind: 'applied-everywhere', revision });
  }

  /** It has been sent its first assignment. */
  get isIntroduced(): boolean {
    return this.#isIntroduced;
  }

  /** Returns false if the node is of a version that would not understand it. */
  ask(message: ManagerMessage): boolean {
    if (this.#options.hasSamples) this.#post(message);
    return this.#options.hasSamples;
  }

  /** Sends the first update: after the introduction, and again if the node has lost track. */
  begin(): void {
    if (!this.#isIntroduced || this.#isClosed) return;
    const readsRoutedChanges = supports(this.#options.facts, 'routeChanges');
    this.#options.publisher.subscribe(
      { nodeId: this.nodeId, versions: this.#versions, readsRoutedChanges },
      this.#send,
    );
    this.#versions = {};
  }

  readonly #send: Receiver = (changes, revision) => {
    const { store, follows, outbox, end, onAssigned } = this.#options;
    this.#sentRevision = revision;
    const update: AssignmentUpdate = {
      ...changes,
      authority: { ...clusterOf(store), term: store.leadership().term, revision },
      succeeds: changes.sequence === 0 ? follows : null,
      ...(changes.sequence === 0 && this.#hasSeenFollowed ? { isContinuation: true } : {}),
    };
    const translate = this.#translate;
    outbox.send(
      end,
      translate === null
        ? { kind: 'update', update }
        : { kind: 'assignment', assignment: translate(update) },
    );
    onAssigned();
  };

  #post(message: ManagerMessage): void {
    const { outbox, end } = this.#options;
    outbox.add(() => {
      if (!this.#isClosed) outbox.send(end, message);
    });
  }

  /** Writes everything from the agent that has not been written yet. */
  resume(): void {
    if (this.#isSending || this.#isClosed) return;
    this.#isSending = true;
    this.#write().catch((error: unknown) => {
      this.#isSending = false;
      this.#options.log.error('manager.report-lost', { node: this.nodeId, error: String(error) });
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#options.publisher.unsubscribe(this.#send);
  }

  /** The node has started another session. */
  end(): void {
    this.close();
    this.#options.end.close();
  }

  /** Makes the node connect to the leader again. The agent of a laptop can't, and keeps its session. */
  disconnect(): void {
    if (this.#options.end.peer === null) return;
    this.#options.publisher.unsubscribe(this.#send);
    this.#options.end.close();
  }

  /** Monotonic; Infinity for a node in this process. */
  heardMs(): number {
    const { clock, end } = this.#options;
    const silentMs = end.silentMs();
    return silentMs === null ? Infinity : clock.monotonicMs() - silentMs;
  }

  async #write(): Promise<void> {
    while (
      !this.#isClosed &&
      (!this.#isIntroduced ||
        this.#statuses.size > 0 ||
        this.#removedVolumes.size > 0 ||
        Object.keys(this.#news).length > 0)
    ) {
      const statuses = this.#statuses;
      const removedVolumes = this.#removedVolumes;
      this.#statuses = new Map();
      this.#removedVolumes = new Set();
      const news = this.#news;
      this.#news = {};
      try {
        await this.#submit({ statuses, removedVolumes, news });
      } catch (error) {
        this.#isSending = false;
        // Keep the reports for the next attempt, unless there are newer ones.
        for (const [taskId, status] of statuses)
          if (!this.#statuses.has(taskId)) this.#statuses.set(taskId, status);
        for (const id of removedVolumes) this.#removedVolumes.add(id);
        this.#news = { ...news, ...this.#news };
        if (isAppError(error, 'MANAGER_CLOSED')) return;
        // A bug in a decision is logged, and must not disconnect the node: the next state may not trigger it.
        if (!isAppError(error) || !error.code.startsWith('MANAGER_'))
          this.#options.log.error('manager.report-not-decided', {
            node: this.nodeId,
            error: String(error),
          });
        this.#options.clock.after(retryMs, () => this.resume(), true);
        return;
      }
    }
    // NOTE: the flag is cleared before the promise resolves, because a report in between must start a new write.
    this.#isSending = false;
    if (this.#isClosed) return;
    for (const onResponse of this.#probes.splice(0)) onResponse();
  }

  #isBehind(view: View): boolean {
    const { store, follows, end, ledFromRevision } = this.#options;
    if (follows === null) return false;
    // The agent of a single machine shares the store's disk, so the two only differ if the store was replaced.
    if (end.peer === null && this.#held !== null && unknownTasks(view, this.#held).length > 0)
      return true;
    // The store had gone back before it was recovered, and the node has kept its newer containers since.
    if (this.#held?.hasUnnamed === true && restoreAwaiting(view, this.nodeId) !== null) return true;
    const place = {
      ...clusterOf(store),
      term: store.leadership().term,
      ledFromRevision: ledFromRevision(),
    };
    return isStoreBehind(view, place, { nodeId: this.nodeId, follows });
  }

  async #introduce(): Promise<void> {
    const { store, planner, facts, activity, follows, log } = this.#options;
    const held = this.#held;
    const { result } = await planner.submit((view, idGenerator) => {
      const isBehind = this.#isBehind(view);
      const { clusterId, incarnation } = store.cluster();
      const isAhead =
        isBehind &&
        held === null &&
        follows?.clusterId === clusterId &&
        follows.incarnation === incarnation;
      const hello = { ...facts, activity, isAhead, timeMs: this.#helloMs };
      const changes = decideHello(view, hello, held, isBehind);
      return {
        changes: withAdoptedRevisions(view, { changes, hostname: facts.hostname }, idGenerator),
        result: { isBehind, adopted: isBehind && held !== null ? unknownTasks(view, held).length : 0 },
      };
    });
    if (result.adopted > 0)
      log.warn('manager.containers-adopted', {
        node: facts.nodeId,
        containers: result.adopted,
        follows,
      });
    this.#hasSeenFollowed = follows !== null && !result.isBehind;
    this.#isIntroduced = true;
    this.#held = null;
    this.#options.onIntroduced();
    this.begin();
  }

  async #submit({
    statuses,
    removedVolumes,
    news,
  }: {
    readonly statuses: ReadonlyMap<string, TaskStatus>;
    readonly removedVolumes: ReadonlySet<string>;
    readonly news: NodeNews;
  }): Promise<void> {
    const { store, planner, facts } = this.#options;
    if (!this.#isIntroduced) await this.#introduce();
    if (statuses.size + removedVolumes.size + Object.keys(news).length === 0) return;
    const tasks = [...statuses].map(([taskId, status]) => ({ taskId, status }));
    // First, because the report may end the task, and with it the command that has to warn.
    if (tasks.some(({ status }) => status.stopFailure !== undefined))
      await createRecords(store, planner)
        .write((view) => ({
          changes: decideStopFailures(view, { nodeId: facts.nodeId, tasks }),
          result: null,
        }))
        .catch((error: unknown) => {
          // Beside a manager of version 0.1, only the node's log has the failure.
          if (!isAppError(error, 'MANAGER_FEATURE_LEVEL')) throw error;
        });
    await planner.submit((view) => ({
      changes: decideReport(view, {
        nodeId: facts.nodeId,
        tasks,
        removedVolumes: [...removedVolumes],
        ...news,
      }),
      result: null,
    }));
  }
}

/** NOTE: a store may have more fields than these two. */
function clusterOf(store: ClusterStore): { readonly clusterId: string; readonly incarnation: number } {
  const { clusterId, incarnation } = store.cluster();
  return { clusterId, incarnation };
}
