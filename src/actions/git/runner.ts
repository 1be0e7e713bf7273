import { messageOf } from '../../base/app-error.ts';
import { whileLeading } from '../../manager/while-leading.ts';
import { type GitRun, isFinished, triedCommit } from '../../model/git.ts';
import { requestRun, runRecords, sourceRecords, type StoredSource } from './records.ts';
import { Remote } from './remote.ts';
import { CommitRun, type GitParts, noteServer } from './run-commit.ts';
import type { RunLog } from './run-log.ts';

const runsAtOnceMax = 4;
const pollMsMax = 60_000;
const retryMs = 2000;

type Poller = { readonly source: StoredSource; readonly end: AbortController };

/**
 * On the leader, polls the repositories and works off the runs in the store, one at a time for each project. Nothing
 * but the store is needed to go on, so the next leader repeats a run that was interrupted.
 */
export class GitRunner {
  readonly #parts: GitParts;
  readonly #running = new Map<string, CommitRun>();
  readonly #pollers = new Map<string, Poller>();
  readonly #problems = new Map<string, string>();
  readonly #stop: () => void;
  #term: AbortSignal = AbortSignal.abort();

  constructor(parts: GitParts) {
    this.#parts = parts;
    this.#stop = whileLeading(parts.manager.store, (signal) => {
      this.#term = signal;
      this.#pollers.clear();
      this.wake();
    });
  }

  /** Call it after each change of the records. */
  wake(): void {
    if (this.#term.aborted) return;
    const { queries } = this.#parts;
    const sources = new Map(queries.records(sourceRecords).map(({ key, value }) => [key, value]));
    for (const project of new Set([...this.#pollers.keys(), ...sources.keys()]))
      this.#keepPolling(project, sources.get(project));
    for (const one of this.#running.values()) one.reconsider();
    const open = [...sources].flatMap(([project, source]) => {
      const run = this.#runsOf(project).findLast((one) => !isFinished(one));
      return run === undefined || this.#running.has(project) ? [] : [{ project, source, run }];
    });
    for (const one of open.sort((a, b) => a.run.createdMs - b.run.createdMs))
      if (this.#running.size < runsAtOnceMax)
        void this.#work(one.project, new CommitRun(this.#parts, one, this.#term));
  }

  logOf(project: string, number: number): RunLog | undefined {
    const run = this.#running.get(project);
    return run?.number === number ? run.log : undefined;
  }

  problemOf(project: string): string | undefined {
    return this.#problems.get(project);
  }

  close(): void {
    this.#stop();
  }

  async #work(project: string, run: CommitRun): Promise<void> {
    this.#running.set(project, run);
    try {
      await run.perform();
    } catch (error) {
      // Its state could not be stored.
      this.#parts.log.warn('git.run-interrupted', { project, error: messageOf(error) });
      await this.#parts.clock.sleep(retryMs, this.#term).catch(() => undefined);
    }
    this.#running.delete(project);
    this.wake();
  }

  #keepPolling(project: string, source: StoredSource | undefined): void {
    const known = this.#pollers.get(project);
    if (JSON.stringify(known?.source) === JSON.stringify(source)) return;
    known?.end.abort();
    this.#pollers.delete(project);
    this.#problems.delete(project);
    if (source === undefined) return;
    const end = new AbortController();
    this.#pollers.set(project, { source, end });
    if ((source.settings.pollMs ?? 0) > 0)
      void this.#poll(project, source, AbortSignal.any([end.signal, this.#term]));
  }

  async #poll(project: string, source: StoredSource, signal: AbortSignal): Promise<void> {
    const { clock, manager } = this.#parts;
    while (!signal.aborted) {
      try {
        await clock.sleep(Math.max(source.settings.pollMs ?? 0, 1000), signal);
        const limited = AbortSignal.any([signal, AbortSignal.timeout(pollMsMax)]);
        const { result: commit, knownHosts } = await Remote.use(
          this.#parts,
          { source, signal: limited },
          (one) => one.tip(),
        );
        this.#problems.delete(project);
        const runs = this.#runsOf(project);
        const [open] = runs.filter((one) => !isFinished(one));
        const isNew = (open === undefined ? triedCommit(runs) : (open.commit ?? commit)) !== commit;
        if (!isNew && knownHosts === (source.knownHosts ?? '')) continue;
        await manager.records.edit((table) => {
          if (noteServer(table, { project, source, knownHosts }) && isNew)
            requestRun(table, project, { trigger: 'poll', commit, createdMs: clock.nowMs() });
        });
      } catch (error) {
        if (!signal.aborted) this.#problems.set(project, messageOf(error));
      }
    }
  }

  #runsOf(project: string): readonly GitRun[] {
    return this.#parts.queries.record(runRecords, project)?.value ?? [];
  }
}
