import { isAppError, messageOf } from '../../base/app-error.ts';
import type { RecordTable } from '../../manager/records.ts';
import { testProjectOf } from '../../model/confine/names.ts';
import {
  type CommitEvent,
  type CommitJob,
  type GitRun,
  isForced,
  repeatedEnd,
} from '../../model/git.ts';
import { removeTree } from '../../os/files.ts';
import type { Context, ManagerParts } from '../context.ts';
import { openJail, startSourceProcess } from '../projects/source-process.ts';
import { logKey, logRecords, runRecords, sourceRecords, type StoredSource } from './records.ts';
import { Remote } from './remote.ts';
import { RunLog } from './run-log.ts';

export type GitParts = Context & { readonly manager: ManagerParts };

type Subject = { readonly project: string; readonly source: StoredSource; readonly run: GitRun };

const fetchMsMax = 10 * 60_000;
const runMsMax = 60 * 60_000;
/** For a process that was asked to stop, and removes its test. */
const stopMsMax = 60_000;

/** One run: fetches the branch, and has a process in a jail deploy it with the rights of a deployer. */
export class CommitRun {
  readonly number: number;
  readonly log: RunLog;
  readonly #parts: GitParts;
  readonly #subject: Subject;
  readonly #term: AbortSignal;
  /** Asks the run to stop. One that is rolling out goes on. */
  readonly #stop = new AbortController();
  #commit: string | null = null;

  constructor(parts: GitParts, subject: Subject, term: AbortSignal) {
    this.#parts = parts;
    this.#subject = subject;
    this.#term = term;
    this.number = subject.run.number;
    this.log = new RunLog(subject.source.settings);
  }

  /** Stops if the source is gone, or a run waits for another commit. */
  reconsider(): void {
    const { project, source } = this.#subject;
    const [newest] = this.#runs();
    const isOvertaken =
      this.#commit !== null &&
      newest?.state === 'waiting' &&
      (newest.commit ?? this.#commit) !== this.#commit;
    if (isOvertaken || this.#parts.queries.record(sourceRecords, project)?.value.id !== source.id)
      this.#stop.abort();
  }

  /** Errors: those of the store. */
  async perform(): Promise<void> {
    const { project, run } = this.#subject;
    const { clock, audit } = this.#parts;
    if (run.state === 'running') this.log.add('Starting again: the last attempt was interrupted');
    await this.#store({ state: 'running' });
    const ended = await this.#attempt().catch((error: unknown): Partial<GitRun> => {
      const hint = isAppError(error) && error.hint !== undefined ? `\n  hint: ${error.hint}` : '';
      if (!isAppError(error) || error.reasons.length === 0)
        this.log.add(`error: ${messageOf(error)}${hint}`);
      return { state: 'failed', message: this.log.hide(messageOf(error)).slice(0, 500) };
    });
    if (this.#term.aborted) return;
    await this.#store({ ...ended, endedMs: clock.nowMs() });
    if (ended.state !== 'deployed' && ended.state !== 'failed') return;
    audit.note({
      user: `git:${project}`,
      from: this.#subject.source.settings.url ?? '',
      action: 'git run',
      project,
      target: this.#commit ?? '',
      outcome: ended.state === 'deployed' ? 'done' : 'failed',
    });
  }

  async #attempt(): Promise<Pick<GitRun, 'state' | 'message'>> {
    const { project, source } = this.#subject;
    const dir = `${this.#parts.daemon.rootDir}/projects/${project}`;
    const jail = await openJail(this.#parts, dir);
    const dirs = { dir: `${jail.root}${dir}`, scratchDir: `${jail.root}.git` };
    try {
      this.log.add(`Fetching ${source.settings.url}`);
      const signal = AbortSignal.any([this.#term, AbortSignal.timeout(fetchMsMax)]);
      const { result, knownHosts } = await Remote.use(this.#parts, { source, signal }, (one) =>
        one.checkOut(dirs),
      );
      const { commit } = result;
      this.log.add(`Commit ${commit.slice(0, 12)}: ${result.subject}`);
      await this.#store(result, knownHosts);
      // A request may have joined this run until it began.
      const run = this.#runs().find((one) => one.number === this.number) ?? this.#subject.run;
      const repeated = isForced(run) ? null : repeatedEnd(this.#runs(), commit);
      this.#commit = commit;
      if (repeated?.state === 'failed')
        this.log.add(
          `error: this commit has failed before: ${repeated.message ?? ''}\n` +
            `  hint: to try it again: flotilla git sync ${project}`,
        );
      if (repeated !== null) return repeated;
      this.reconsider();
      return {
        state: (await this.#deploy({ jail: jail.root, dir, commit })) ? 'deployed' : 'superseded',
      };
    } finally {
      await Promise.all([jail.close(), removeTree(dirs.scratchDir)]);
    }
  }

  /** false: it has stopped before the rollout. */
  async #deploy(place: Pick<CommitJob, 'dir' | 'commit'> & { readonly jail: string }): Promise<boolean> {
    if (this.#stop.signal.aborted) return false;
    const { project } = this.#subject;
    const { access, clock, queries } = this.#parts;
    const { settings } = queries.record(sourceRecords, project)?.value ?? this.#subject.source;
    const variables = Object.entries({ ...settings.variables, ...settings.secrets });
    const job: CommitJob = {
      ...place,
      projectName: project,
      files: settings.files ?? [],
      profiles: settings.profiles ?? [],
      testService: settings.testService || null,
      pushesImages: settings.pushesImages === true,
      variables: Object.fromEntries(variables.map(([name, value]) => [name, value ?? ''])),
    };
    const lent = access.lend({
      name: `git:${project}`,
      role: 'deployer',
      projects: [project, testProjectOf(project)],
    });
    const kill = new AbortController();
    const timers = [clock.after(runMsMax + stopMsMax, () => kill.abort(), true)];
    try {
      const child = startSourceProcess<CommitEvent>(
        { ...job, logins: settings.logins ?? [], token: lent.token.reveal() },
        AbortSignal.any([this.#term, kill.signal]),
      );
      let isLate = false;
      const stop = (): void => child.send({ isToStop: true });
      this.#stop.signal.addEventListener('abort', stop);
      timers.push(clock.after(runMsMax, () => ((isLate = true), stop()), true));
      for await (const event of child.events) {
        if (event.kind === 'deployed') return true;
        this.log.add(event.text);
      }
      if (isLate) throw new Error('the run has taken longer than an hour');
      this.log.add('Stopped for a newer commit');
      return false;
    } finally {
      for (const cancel of timers) cancel();
      lent.end();
    }
  }

  #store(fields: Partial<GitRun>, knownHosts: string = ''): Promise<void> {
    const { project, source } = this.#subject;
    return this.#parts.manager.records.edit((table) => {
      const runs = table.get(runRecords, project) ?? [];
      if (!noteServer(table, { project, source, knownHosts })) return;
      table.put(
        runRecords,
        project,
        runs.map((one) => (one.number === this.number ? { ...one, ...fields } : one)),
      );
      if (fields.endedMs !== undefined) table.put(logRecords, logKey(project, this), this.log.tail());
    });
  }

  #runs(): readonly GitRun[] {
    return this.#parts.queries.record(runRecords, this.#subject.project)?.value ?? [];
  }
}

/** Keeps the key that the server had at the first connection. false: the source was removed meanwhile. */
export function noteServer(
  table: RecordTable,
  { project, source, knownHosts }: Omit<Subject, 'run'> & { readonly knownHosts: string },
): boolean {
  const present = table.get(sourceRecords, project);
  if (present?.id !== source.id) return false;
  if (
    knownHosts !== '' &&
    present.knownHosts === undefined &&
    present.settings.url === source.settings.url
  )
    table.put(sourceRecords, project, { ...present, knownHosts });
  return true;
}
