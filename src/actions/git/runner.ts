import { revisionsOfProject } from '../../cluster/state/view.ts';
import { messageOf } from '../../base/app-error.ts';
import { changesCollection } from '../../cluster/state/records.ts';
import type { Controller, Due, Term } from '../../manager/runner.ts';
import type { Commit } from '../../manager/store/store.ts';
import {
  type GitRun,
  isFinished,
  pauseRecords,
  repeatsOpenRun,
  requestAfterPoll,
  runRecords,
} from '../../model/git.ts';
import { parentOfPreview, previewRecords } from '../../model/git-previews.ts';
import { followedTagRecords, keptTagText } from './followed-tag.ts';
import { lookAtTags } from './look-at-tags.ts';
import { PreviewWatcher } from './previews/preview-watcher.ts';
import {
  requestRun,
  gitSourceOf,
  keyOfSource,
  sourceOfRun,
  sourceRecords,
  type StoredSource,
  tableOf,
} from './records.ts';
import { Remote } from './remote.ts';
import { CommitRun, type GitParts, noteServer } from './run-commit.ts';
import type { RunLog } from './run-log.ts';
import { StatusReporter } from './statuses/status-reporter.ts';
import type { Senders } from './uploads/senders.ts';
import { awaitsItsData } from '../../cluster/decide/locations/rescue.ts';

const runsAtOnceMax = 4;
/** So that production never waits for previews alone. */
const previewRunsAtOnceMax = 2;
const pollMsMax = 60_000;
/** The pause between failed polls grows to this, or to the interval of the repository. */
const failedPollMs = 15_000;
/** How often a repository without polling is looked at, while its last run could not reach it. */
const unreachablePollMs = 30_000;

type Repository = Due & { readonly project: string; readonly source: StoredSource };

/**
 * On the leader, polls the repositories and works off the runs in the store, one at a time for each project. A run
 * that only waits for its release doesn't count. Nothing but the store is needed to go on, so the next leader
 * continues a run that was interrupted.
 */
export class GitRunner {
  readonly senders: Senders = new Map();
  readonly #parts: GitParts;
  readonly #running = new Set<CommitRun>();
  /** By the key of a poll. */
  readonly #problems = new Map<string, { readonly message: string; readonly isLasting: boolean }>();
  #wake: Term['wake'] = () => undefined;
  #previews: PreviewWatcher | null = null;
  #statuses: StatusReporter | null = null;

  constructor(parts: GitParts) {
    this.#parts = parts;
  }

  /** For one term. */
  controllers(term: Term): Controller[] {
    this.#wake = term.wake;
    this.#previews = new PreviewWatcher(this.#parts, term, (project) =>
      [...this.#running].filter((one) => one.project === project),
    );
    this.#statuses = new StatusReporter(this.#parts, () => this.#repositories());
    term.signal.addEventListener('abort', () => this.#problems.clear());
    const runs: Controller<Repository & { readonly run: GitRun }> = {
      name: 'git runs',
      concerns: (commit) => {
        // The release of a run may have begun.
        const isConcerned =
          changesGit(commit) || commit.events.some(({ object }) => object.kind === 'project');
        if (isConcerned) queueMicrotask(() => this.#reconsider());
        return isConcerned;
      },
      due: () => this.#openRuns(),
      hasRoom: ({ project, run }) =>
        this.#find(project, run.number) === undefined &&
        (run.releaseId !== undefined ||
          (this.#hasRoomFor(project) && !repeatsOpenRun(run, this.#runsOf(project)))),
      run: (subject, signal) =>
        this.#work(new CommitRun({ ...this.#parts, senders: this.senders }, subject, signal)),
    };
    const polls: Controller<Repository> = {
      name: 'git polls',
      deadlineMs: pollMsMax,
      concerns: changesGit,
      due: () =>
        this.#repositories().map((one) => {
          const delayMs = intervalMsOf(one.source);
          const pauses = { firstMs: delayMs, longestMs: Math.max(delayMs, failedPollMs) };
          return { ...one, delayMs, pauses, isCancellable: true };
        }),
      run: async (one, signal) => {
        await this.#poll(one, signal);
        this.#problems.delete(one.key);
        return intervalMsOf(one.source);
      },
      noteFailure: ({ key }, { error, count }) =>
        void this.#problems.set(key, { message: messageOf(error), isLasting: count > 1 }),
    };
    return [
      runs,
      polls,
      this.#statuses.controller(changesGit),
      ...this.#previews.controllers(changesGit),
    ];
  }

  logOf(project: string, number: number): RunLog | undefined {
    return this.#find(project, number)?.log;
  }

  problemOf(project: string): string | undefined {
    const source = gitSourceOf(this.#parts.queries, project);
    if (source === null) return undefined;
    const key = keyOfSource(project, source);
    const {
      pattern,
      tag = '',
      heldBack,
    } = this.#parts.queries.record(followedTagRecords, project)?.value ?? {};
    const ofTags =
      pattern === source.settings.tags
        ? heldBack && keptTagText(project, { tag, release: heldBack })
        : undefined;
    return this.#problems.get(key)?.message ?? this.#previews?.problemOf(key) ?? ofTags;
  }

  statusProblemOf(project: string): string | undefined {
    const source = gitSourceOf(this.#parts.queries, project);
    return source === null ? undefined : this.#statuses?.problemOf({ project, source });
  }

  lastingProblems(): ReadonlyMap<string, string> {
    return new Map(
      this.#repositories().flatMap(({ key, project }) => {
        const problem = this.#problems.get(key);
        return problem?.isLasting === true ? [[project, problem.message]] : [];
      }),
    );
  }

  lookAtBranches(project: string): void {
    this.#previews?.look(project);
  }

  #repositories(): Repository[] {
    const { queries } = this.#parts;
    return [...queries.records(sourceRecords), ...queries.records(previewRecords)].flatMap(
      ({ key: project }) => {
        const source = gitSourceOf(queries, project);
        return source === null ? [] : { key: keyOfSource(project, source), project, source };
      },
    );
  }

  /** The oldest first. */
  #openRuns(): (Repository & { readonly run: GitRun })[] {
    const { queries } = this.#parts;
    return queries
      .records(runRecords)
      .flatMap(({ key: project, value: runs }) =>
        runs.toReversed().flatMap((run) => {
          const source = isFinished(run) ? null : sourceOfRun(tableOf(queries), project, run);
          return source === null ? [] : { key: `${project} ${run.number}`, project, source, run };
        }),
      )
      .sort((a, b) => a.run.createdMs - b.run.createdMs);
  }

  #reconsider(): void {
    for (const one of this.#running) one.reconsider();
    const keys = this.#repositories().map((one) => one.key);
    for (const key of this.#problems.keys()) if (!keys.includes(key)) this.#problems.delete(key);
    this.#previews?.forgetAllBut(keys);
  }

  #hasRoomFor(project: string): boolean {
    const busy = [...this.#running].filter((one) => !one.isRollingOut).map((one) => one.project);
    const isPreview = (one: string): boolean => parentOfPreview(this.#parts.queries, one) !== null;
    if (isPreview(project) && busy.filter(isPreview).length >= previewRunsAtOnceMax) return false;
    return busy.length < runsAtOnceMax && !busy.includes(project);
  }

  #find(project: string, number: number): CommitRun | undefined {
    return [...this.#running].find((one) => one.project === project && one.number === number);
  }

  /** Errors: those of the store. */
  async #work(run: CommitRun): Promise<void> {
    this.#running.add(run);
    // A run that is taken over may have been cancelled already.
    queueMicrotask(() => this.#reconsider());
    try {
      await run.perform();
    } finally {
      this.#running.delete(run);
      // A run of an earlier term has also taken room.
      this.#wake();
    }
  }

  async #poll({ project, source }: Repository, signal: AbortSignal): Promise<void> {
    const { clock, manager, queries } = this.#parts;
    const isWanted =
      (source.settings.pollMs ?? 0) > 0 || this.#runsOf(project)[0]?.ending === 'unreachable';
    const mayDeploy = isWanted && queries.record(pauseRecords, project) === null;
    const { tags } = source.settings;
    // After an upgrade, one look records the present tags, so that a later run can tell which are new.
    const lacksTags = Boolean(tags) && queries.record(followedTagRecords, project) === null;
    if (!mayDeploy && !lacksTags) return;
    // The repository is usually newer than a restored store. A run would fail, and its undoing would break the restore.
    if (awaitsItsData(queries.view(), project)) return;
    const { result: commit, knownHosts } = await Remote.use(
      this.#parts,
      { source, signal },
      async (one) =>
        tags ? (await lookAtTags(this.#parts, one, { project, source })).commit : one.tip(),
    );
    if (commit === undefined || !mayDeploy) return;
    const rollback = revisionsOfProject(queries.view(), project).find(
      (one) => one.deployment?.restores !== undefined,
    );
    const isNew = requestAfterPoll(this.#runsOf(project), commit, rollback?.createdMs) !== null;
    if (!isNew && knownHosts === (source.knownHosts ?? '')) return;
    await manager.records.edit((table) => {
      const request = requestAfterPoll(
        table.get(runRecords, project) ?? [],
        commit,
        rollback?.createdMs,
      );
      const isPaused = table.get(pauseRecords, project) !== null;
      if (noteServer(table, { project, source, knownHosts }) && request !== null && !isPaused)
        requestRun(table, project, { ...request, createdMs: clock.nowMs() });
    });
  }

  #runsOf(project: string): readonly GitRun[] {
    return this.#parts.queries.record(runRecords, project)?.value ?? [];
  }
}

function changesGit({ events }: Commit): boolean {
  return [sourceRecords, runRecords, previewRecords].some((one) => changesCollection(events, one));
}

function intervalMsOf({ settings: { pollMs = 0 } }: StoredSource): number {
  return pollMs === 0 ? unreachablePollMs : Math.max(pollMs, 1000);
}
