import { messageOf } from '../../../base/app-error.ts';
import type { Controller, Due } from '../../../manager/runner.ts';
import { type GitRun, runRecords } from '../../../model/git.ts';
import { parentOfPreview } from '../../../model/git-previews.ts';
import { urlsOfApplication } from '../previews/actions.ts';
import type { StoredSource } from '../records.ts';
import type { GitParts } from '../run-commit.ts';
import { type CommitStatus, descriptionOf, reportedRuns, stateOf } from './commit-status.ts';
import { type HostKind, postStatus, type StatusTarget, statusTargetOf } from './git-hosts.ts';

type Repository = { readonly project: string; readonly source: StoredSource };
type Report = Due & Repository & { readonly run: GitRun; readonly target: StatusTarget };

const requestMsMax = 30_000;
const reportsAtOnceMax = 4;
const pauses = { firstMs: 2_000, longestMs: 5 * 60_000 };
/** A new leader repeats the statuses of this time, because the former one may not have sent them. */
const repeatedMs = 10 * 60_000;

/**
 * On the leader, tells git hosts how the runs of their commits are doing. It only reads the runs, so no host can delay
 * or fail one. Each term has a new reporter.
 */
export class StatusReporter {
  readonly #parts: GitParts;
  readonly #repositories: () => readonly Repository[];
  readonly #sinceMs: number;
  /** By the key of a report: the basis with which it was sent, or refused for good. */
  readonly #settled = new Map<string, string | undefined>();
  /** By the page of a repository. */
  readonly #kinds = new Map<string, HostKind>();
  /** By the project that has the settings. */
  readonly #problems = new Map<string, { readonly target: string; readonly message: string }>();

  constructor(parts: GitParts, repositories: () => readonly Repository[]) {
    this.#parts = parts;
    this.#repositories = repositories;
    this.#sinceMs = parts.clock.nowMs() - repeatedMs;
  }

  controller(concerns: Controller['concerns']): Controller<Report> {
    return {
      name: 'commit statuses',
      deadlineMs: requestMsMax,
      concerns,
      due: () => this.#reports().filter(({ key, basis }) => this.#settled.get(key) !== basis),
      hasRoom: ({ project }, running) =>
        running.length < reportsAtOnceMax && running.every((one) => one.project !== project),
      run: async (report, signal) => {
        const { target, project } = report;
        const known = this.#kinds.get(target.page);
        const kind = await postStatus(this.#parts, { ...target, known }, this.#statusOf(report), signal);
        this.#kinds.set(target.page, kind);
        this.#problems.delete(this.#ownerOf(project));
        this.#settle(report);
      },
      noteFailure: (report, { error, isFinal }) => {
        const problem = { target: JSON.stringify(report.target), message: messageOf(error) };
        this.#problems.set(this.#ownerOf(report.project), problem);
        if (isFinal) this.#settle(report);
      },
    };
  }

  /** Why the last status of a repository or of its previews has not arrived, unless its settings have changed since. */
  problemOf({ project, source }: Repository): string | undefined {
    const problem = this.#problems.get(project);
    if (problem?.target !== JSON.stringify(statusTargetOf(source.settings))) return undefined;
    return (
      `commits get no status: ${problem.message}. ` +
      `Give another token with \`flotilla git update ${project} --status-token-file FILE\`, ` +
      `or stop trying with \`flotilla git update ${project} --no-status\``
    );
  }

  #reports(): Report[] {
    return this.#repositories().flatMap(({ project, source }) => {
      const target = statusTargetOf(source.settings);
      if (target === null) return [];
      return reportedRuns(this.#parts.queries.record(runRecords, project)?.value ?? [])
        .filter(({ endedMs = Infinity }) => endedMs > this.#sinceMs)
        .map((run) => {
          const basis = JSON.stringify([run.number, stateOf(run), target]);
          return { key: `${project} ${run.commit}`, basis, pauses, project, source, run, target };
        });
    });
  }

  #settle({ key, basis }: Report): void {
    this.#settled.set(key, basis);
    const present = new Set(this.#reports().map((one) => one.key));
    for (const old of this.#settled.keys()) if (!present.has(old)) this.#settled.delete(old);
  }

  #statusOf({ project, source, run }: Report): CommitStatus {
    const owner = this.#ownerOf(project);
    const isPreview = owner !== project;
    const state = stateOf(run);
    const [previewUrl] =
      isPreview && state === 'deployed' ? urlsOfApplication(this.#parts, project) : [];
    const link = previewUrl ?? this.#logUrlOf(project, run);
    const command = link === undefined ? `: flotilla git logs ${project} ${run.number}` : '';
    return {
      commit: run.commit ?? '',
      ref: run.ref === undefined ? (run.tag ?? (source.settings.branch || undefined)) : undefined,
      name: `flotilla/${owner}${isPreview ? '/preview' : ''}`,
      state,
      description: `${descriptionOf(run)}${command}`,
      link,
    };
  }

  #logUrlOf(project: string, { number }: GitRun): string | undefined {
    const origin = this.#parts.daemon.git.uiOrigin();
    const owner = this.#ownerOf(project);
    const query = new URLSearchParams({
      run: String(number),
      ...(owner !== project && { of: project }),
    });
    return origin === null
      ? undefined
      : `${origin}/applications/${owner}/repository?${query.toString()}`;
  }

  #ownerOf(project: string): string {
    return parentOfPreview(this.#parts.queries, project) ?? project;
  }
}
