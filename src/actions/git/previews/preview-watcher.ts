import { downProject } from '../../../api/projects.ts';
import { isAppError, messageOf } from '../../../base/app-error.ts';
import type { Controller, Due, Term } from '../../../manager/runner.ts';
import { parentInName } from '../../../model/confine/names.ts';
import { previewRecords } from '../../../model/git-previews.ts';
import { deleteOwnDir } from '../../own-dirs/left-dirs.ts';
import { removeVariables } from '../../revisions/variables.ts';
import { removeOldImages } from '../old-images.ts';
import { forgetRuns, keyOfSource, previewsOf, sourceRecords, type StoredSource } from '../records.ts';
import { Remote } from '../remote.ts';
import { type CommitRun, type GitParts, noteServer } from '../run-commit.ts';
import { followBranches } from './follow-branches.ts';

const listMsMax = 60_000;
const retryMs = 15_000;
/** Without polling. A webhook for pushes doesn't tell of a deleted branch on every server: Gitea's doesn't. */
const deletedBranchesMs = 60_000;
/** Webhooks that arrive within this time are served together. */
const pauseMs = 500;

type Look = Due & { readonly project: string; readonly source: StoredSource };

/**
 * On the leader, adds and removes previews as their branches come and go. Their runs are left to the runner. Each term
 * has a new watcher, which begins with a look at all repositories, so a webhook need not be stored.
 */
export class PreviewWatcher {
  readonly #parts: GitParts;
  readonly #term: AbortSignal;
  readonly #runsOf: (project: string) => readonly CommitRun[];
  readonly #wake: Term['wake'];
  /** By project: how often a look was asked for. */
  readonly #requests = new Map<string, number>();
  /** By the key of a source. */
  readonly #problems = new Map<string, string | undefined>();

  constructor(parts: GitParts, term: Term, runsOf: (project: string) => readonly CommitRun[]) {
    this.#parts = parts;
    this.#term = term.signal;
    this.#wake = term.wake;
    this.#runsOf = runsOf;
  }

  controllers(concerns: Controller['concerns']): Controller[] {
    const { queries, clock } = this.#parts;
    const looks: Controller<Look> = {
      name: 'preview branches',
      deadlineMs: listMsMax,
      concerns,
      due: () => this.#looks(),
      run: async ({ key, project, source }, signal) => {
        this.#problems.set(key, await this.#follow(project, source, signal));
        await clock.sleep(pauseMs, signal);
        const hasPreviews = previewsOf(queries, project).length > 0;
        return source.settings.pollMs || (hasPreviews ? deletedBranchesMs : 86_400_000);
      },
      noteFailure: ({ key }, { error }) =>
        void this.#problems.set(key, `the previews can't be updated: ${messageOf(error)}`),
    };
    const removals: Controller = {
      name: 'preview removals',
      concerns,
      due: () => {
        const parents = this.#looks().map((one) => one.project);
        return queries
          .records(previewRecords)
          .filter(({ key, value }) => value.isRemoving || !parents.includes(parentInName(key) ?? ''))
          .map(({ key }) => ({ key, pauses: { firstMs: retryMs, longestMs: 4 * retryMs } }));
      },
      run: ({ key }) => this.#remove(key),
    };
    return [looks, removals];
  }

  /** Looks at the branches of a repository soon. */
  look(project: string): void {
    this.#requests.set(project, (this.#requests.get(project) ?? 0) + 1);
    this.#wake();
  }

  problemOf(key: string): string | undefined {
    return this.#problems.get(key);
  }

  forgetAllBut(keys: readonly string[]): void {
    for (const key of this.#problems.keys()) if (!keys.includes(key)) this.#problems.delete(key);
  }

  #looks(): Look[] {
    return this.#parts.queries
      .records(sourceRecords)
      .filter(({ value }) => (value.settings.previews ?? []).length > 0)
      .map(({ key: project, value: source }) => ({
        key: keyOfSource(project, source),
        basis: String(this.#requests.get(project) ?? 0),
        isCancellable: true,
        pauses: { firstMs: Math.min(retryMs, source.settings.pollMs || retryMs), longestMs: retryMs },
        project,
        source,
      }));
  }

  /** Returns a warning if some branches get no preview. Errors: DAEMON_GIT_FAILED, and those of the store. */
  async #follow(
    project: string,
    source: StoredSource,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const { manager } = this.#parts;
    const { result, knownHosts } = await Remote.use(this.#parts, { source, signal }, (one) =>
      one.branches(),
    );
    const waiting = await manager.records.edit((table) =>
      !signal.aborted && noteServer(table, { project, source, knownHosts })
        ? followBranches(table, this.#parts, { ...result, project, source })
        : [],
    );
    if (waiting.length === 0) return undefined;
    const more = waiting.length > 3 ? ` and ${waiting.length - 3} more` : '';
    return (
      `there is no room for a preview of ${waiting.slice(0, 3).join(', ')}${more}; ` +
      `delete a branch, or raise --previews-max`
    );
  }

  /** The record goes last, so the next leader continues a removal that was interrupted. */
  async #remove(name: string): Promise<void> {
    const { clock, manager, audit } = this.#parts;
    await manager.records.edit((table) => {
      const preview = table.get(previewRecords, name);
      if (preview?.isRemoving === false)
        table.put(previewRecords, name, { ...preview, isRemoving: true });
    });
    // A run stops by itself when its preview is marked, unless its release has begun. The removal overrules that.
    while (this.#runsOf(name).length > 0) {
      if (this.#runsOf(name).some((one) => one.isRollingOut)) await this.#down(name);
      await clock.sleep(pauseMs, this.#term);
    }
    await this.#down(name);
    // With a node that is down or too old, the directory stays among the kept volumes.
    await deleteOwnDir({ ...this.#parts, ...manager }, name, this.#term).catch((error: unknown) => {
      if (!isAppError(error)) throw error;
    });
    await removeOldImages(this.#parts, name);
    await manager.records.edit((table) => {
      forgetRuns(table, name);
      removeVariables(table, name);
      table.remove(previewRecords, name);
    });
    const user = `git:${parentInName(name)}`;
    audit.note({ user, from: '', action: 'git preview rm', project: name, outcome: 'done' });
    // Another branch may wait for the room, or the same one may be back.
    this.look(parentInName(name) ?? '');
  }

  async #down(project: string): Promise<void> {
    const body = { graceMs: 0, volumes: true, removeOrphans: true, rmi: 'local' } as const;
    try {
      for await (const _ of this.#parts.leader().events(downProject, { project, body }, this.#term));
    } catch (error) {
      if (!isAppError(error, 'CLUSTER_PROJECT_NOT_FOUND')) throw error;
    }
  }
}
