import { isAppError, messageOf } from '../../base/app-error.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { workingRevision } from '../../cluster/decide/releases/begin-release.ts';
import type { RecordTable } from '../../manager/records.ts';
import { optionCommand } from '../../model/app-options.ts';
import { testProjectOf } from '../../model/confine/names.ts';
import {
  type GitRun,
  anyVariable,
  isFinished,
  isOfRepository,
  deploysAgain,
  repeatedEnd,
  runRecords,
} from '../../model/git.ts';
import { previewRecords } from '../../model/git-previews.ts';
import type { Release } from '../../model/revisions/release.ts';
import { removeTree } from '../../os/files.ts';
import type { Context, ManagerParts } from '../context.ts';
import { missingPermits, permitCommand } from '../../model/confine/permits.ts';
import { defaultDirOf } from '../confine/own-dir.ts';
import {
  openJail,
  startSourceProcess,
  type IdleProcess,
  prepareSourceProcess,
} from '../projects/source-process.ts';
import { storedAppOptions } from '../revisions/app-options.ts';
import { settlementsOf, undoSettlement } from '../revisions/settled-options.ts';
import { variablesOf } from '../revisions/variables.ts';
import { commitJobOf } from './commit-job.ts';
import { isUnreachable } from './fetch-commit.ts';
import { KeptCheckout } from './kept-checkout.ts';
import { noteImage, removeOldImages } from './old-images.ts';
import {
  logKey,
  logRecords,
  gitSourceIn,
  sourceOfRun,
  tableOf,
  sourceRecords,
  type StoredSource,
} from './records.ts';
import { getFiles, type RunFiles } from './run-files.ts';
import type { Senders } from './uploads/senders.ts';
import { RunLog } from './run-log.ts';
import type { RunJob } from '../../model/source-jobs.ts';
import { closingOf } from './closing-lines.ts';
import { type Pulling, restoreTags } from './restore-tags.ts';
import { storeBases } from './store-bases.ts';
import type { BaseImages } from '../../model/base-images.ts';

export type GitParts = Context & { readonly manager: ManagerParts };

type RunParts = GitParts & { readonly senders: Senders };
type Subject = { readonly project: string; readonly source: StoredSource; readonly run: GitRun };
type End = Pick<GitRun, 'state' | 'ending' | 'message' | 'permits' | 'variables'>;

/** To build and test. The leader limits the release by itself. */
const runMsMax = 60 * 60_000;
/** For a process that was asked to stop, and removes its test. */
const stopMsMax = 60_000;

/** Why a run is stopped before its release, and what its log says then. */
const stops = {
  overtaken: { line: 'Stopped for a newer commit', end: { state: 'superseded' } },
  paused: { line: 'Stopped: the repository is paused', end: { state: 'superseded', ending: 'paused' } },
  cancelled: { line: 'Cancelled', end: { state: 'failed', ending: 'cancelled' } },
  late: {
    line: 'error: the run has taken longer than an hour',
    end: { state: 'failed', message: 'the run has taken longer than an hour' },
  },
} as const satisfies Record<string, { line: string; end: End }>;

/**
 * One run: gets the files of a commit or an upload, and has a process in a jail deploy them with the rights of a
 * deployer. Once its release has begun, the leader's decision about that release is the result of the run.
 */
export class CommitRun {
  readonly project: string;
  readonly number: number;
  readonly log: RunLog;
  readonly #parts: RunParts;
  readonly #subject: Subject;
  readonly #term: AbortSignal;
  readonly #stop = new AbortController();
  #stoppedBecause: keyof typeof stops | null = null;
  #commit: string | undefined;
  #releaseId: string | undefined;
  #isCancelling = false;
  #bases: BaseImages | undefined;
  #pulling: Pulling | undefined;
  #undoSettings: RunFiles['undoSettings'];

  constructor(parts: RunParts, subject: Subject, term: AbortSignal) {
    const { project, run, source } = subject;
    this.#parts = parts;
    this.#subject = subject;
    this.#term = term;
    this.project = project;
    this.number = run.number;
    this.log = new RunLog(source.settings);
    this.#releaseId = run.releaseId;
    // The former leader may have begun the release without noting that.
    if (run.state === 'running' && (run.upload ?? run.subject) !== undefined) this.#commit = run.commit;
  }

  /** It only waits for its release, so the next run may begin. */
  get isRollingOut(): boolean {
    return this.#releaseId !== undefined;
  }

  /** Call it after each change of the repository, its runs or its application. */
  reconsider(): void {
    const { project, source } = this.#subject;
    const [run, [newest]] = [this.#run(), this.#runs()];
    const present = this.#presentSource();
    if (this.#releaseId === undefined && this.#findRelease() !== undefined)
      this.#inBackground(this.#store({ releaseId: this.#releaseId }));
    if (this.#releaseId !== undefined) {
      if (run.ending !== 'cancelled' || this.#isCancelling) return;
      this.#isCancelling = true;
      return this.#inBackground(this.#parts.manager.control.cancelRelease(project, this.#releaseId));
    }
    const isOther = (waiting: GitRun): boolean =>
      [run, waiting].every(isOfRepository) &&
      (waiting.ref !== run.ref ||
        (this.#commit !== undefined && (waiting.commit ?? this.#commit) !== this.#commit));
    if (run.ending === 'cancelled') this.#stopBecause('cancelled');
    else if (present?.id !== source.id) this.#stopBecause('overtaken');
    else if (run.ending === 'paused') this.#stopBecause('paused');
    else if (newest?.state === 'waiting' && newest.number !== this.number && isOther(newest))
      this.#stopBecause('overtaken');
  }

  /** Errors: those of the store. */
  async perform(): Promise<void> {
    const { project, run, source } = this.#subject;
    const { clock, audit } = this.#parts;
    if (run.state === 'waiting') await this.#store({ state: 'running', startedMs: clock.nowMs() });
    // It was cancelled or replaced just before it began.
    if (isFinished(this.#run())) return;
    const ended = await this.#attempt().catch((error: unknown) => this.#endAfter(error));
    if (this.#term.aborted) return;
    const release = ended.state === 'deployed' ? this.#presentRelease() : undefined;
    const { lines = [], ...closing } =
      release?.state === 'succeeded' ? closingOf(this.#parts.queries.view(), project, release) : {};
    for (const line of lines) this.log.add(line);
    await storeBases(this.#parts, project, {
      bases: this.#bases,
      isDeployed: ended.state === 'deployed',
    });
    if (this.#pulling !== undefined && ended.state === 'failed')
      await restoreTags(this.#parts, project, { ...this.#pulling, signal: this.#term });
    await this.#takeBackOptions(ended);
    await this.#tidyImages();
    await this.#store({ ending: undefined, ...ended, ...closing, endedMs: clock.nowMs() });
    if (ended.state !== 'deployed' && ended.state !== 'failed') return;
    audit.note({
      ...(isOfRepository(run)
        ? { user: `git:${project}`, from: source.settings.url ?? '', action: 'git run' }
        : { user: run.user ?? '', from: '', action: 'deploy run' }),
      project,
      target: this.#commit ?? '',
      outcome: ended.state === 'deployed' ? 'done' : 'failed',
    });
  }

  async #attempt(): Promise<End> {
    const { project, source, run: found } = this.#subject;
    this.reconsider();
    if (this.#releaseId !== undefined) {
      this.log.add('The leader has changed during the deployment, and the earlier output is lost');
      return this.#awaitRelease(this.#releaseId);
    }
    if (found.state === 'running') this.log.add('Starting again: the last attempt was interrupted');
    const dir = this.#dir;
    const jail = await openJail(this.#parts, dir);
    // A request may have joined this run until it began.
    const run = this.#run();
    const places = { project, source, run, dir: `${jail.root}${dir}`, scratchDir: `${jail.root}.git` };
    const checkout = new KeptCheckout(this.#parts, places);
    let files: RunFiles | undefined;
    try {
      const signal = AbortSignal.any([this.#term, this.#stop.signal]);
      using prepared = prepareSourceProcess();
      files = await getFiles(this.#parts, { places, checkout, log: this.log, signal });
      const { commit } = files;
      // Until something works, each attempt adds to the options of the last one.
      if (workingRevision(this.#parts.queries.view(), project) !== null)
        this.#undoSettings = files.undoSettings;
      if (files.fetched !== undefined) await this.#store(files.fetched, files.knownHosts);
      this.#commit = commit;
      const repeated = deploysAgain(run, this.#runs(), commit)
        ? null
        : repeatedEnd(this.#runs(), commit);
      if (repeated?.state === 'failed')
        this.log.add(
          `error: this commit has been tried before: ${repeated.message ?? repeated.ending ?? ''}\n` +
            `  hint: to try it again: flotilla git sync ${project}`,
        );
      if (repeated !== null) return repeated;
      this.reconsider();
      return await this.#deploy({ jail: jail.root, dir, commit }, files, prepared);
    } finally {
      if (files?.isReusable === true)
        await checkout
          .keep(files.sizeBytes)
          .catch((error: unknown) =>
            this.#parts.log.warn('git.checkout-not-kept', { project, error: messageOf(error) }),
          );
      await Promise.all([jail.close(), removeTree(places.scratchDir)]);
    }
  }

  async #deploy(
    place: Record<'jail' | 'dir' | 'commit', string>,
    { logins = [], inputs, ignoredMounts }: RunFiles,
    prepared: IdleProcess,
  ): Promise<End> {
    this.#stop.signal.throwIfAborted();
    const { project } = this.#subject;
    const { access, clock } = this.#parts;
    const { settings } = this.#presentSource() ?? this.#subject.source;
    const job = commitJobOf(
      this.#parts,
      { project, settings },
      { ...place, isUpload: !isOfRepository(this.#run()) },
    );
    const allLogins = [...logins, ...(settings.logins ?? [])];
    if (inputs?.pull === true) this.#pulling = { startedMs: clock.nowMs(), logins: allLogins };
    this.#hideVariables();
    settlementsOf(this.#parts.queries).delete(project);
    const lent = access.lend({
      name: `git:${project}`,
      role: 'deployer',
      projects: [project, testProjectOf(project)],
    });
    const kill = new AbortController();
    const timers = [
      clock.after(runMsMax, () => this.#stopBecause('late')),
      clock.after(runMsMax + stopMsMax, () => (this.isRollingOut ? undefined : kill.abort())),
    ];
    try {
      const child = startSourceProcess<RunJob>(
        {
          kind: 'run',
          ...job,
          inputs,
          ignoredMounts,
          jail: place.jail,
          logins: allLogins,
          env: { FLOTILLA_ACCESS_TOKEN: lent.token.reveal() },
        },
        AbortSignal.any([this.#term, kill.signal]),
        prepared,
      );
      this.#stop.signal.addEventListener('abort', () => child.stop(clock));
      for await (const event of child.events) {
        if (event.kind === 'deployed') return { state: 'deployed' };
        if (event.kind === 'built') await noteImage(this.#parts, project, event.image);
        else if (event.kind === 'generated') this.#hideVariables();
        else if (event.kind === 'bases') this.#bases = event.bases;
        else this.log.add(event.text);
      }
      throw this.#stop.signal.reason ?? new Error('the process of the run has ended without a result');
    } finally {
      for (const cancel of timers) cancel();
      lent.end();
    }
  }

  #hideVariables(): void {
    const { project } = this;
    this.log.addSecrets(
      (['production', 'tests'] as const)
        .flatMap((set) => Object.values(variablesOf(this.#parts.queries, { project, set })))
        .flatMap((one) => (one.isSecret === true ? one.value : [])),
    );
  }

  /** Errors: those of the release. */
  async #awaitRelease(releaseId: string): Promise<End> {
    const { control, store } = this.#parts.manager;
    const scope = { projectName: this.project, services: [], goal: 'healthy', releaseId } as const;
    const fromRevision = store.view().revision;
    for await (const _ of control.progress({ ...scope, fromRevision, signal: this.#term }));
    return { state: 'deployed' };
  }

  async #endAfter(error: unknown): Promise<End> {
    if (this.#term.aborted) return { state: 'failed' };
    const { project, source } = this.#subject;
    const releaseId = this.#releaseId ?? this.#findRelease();
    const release = this.#presentRelease();
    const isOwn = releaseId !== undefined && release?.id === releaseId;
    if (isOwn && (release.state === 'open' || release.state === 'succeeded')) {
      // Only the process has failed, and the release does not depend on that.
      this.log.add(`warning: ${messageOf(error)}`);
      return this.#awaitRelease(releaseId).catch((later: unknown) => this.#failure(later));
    }
    if (releaseId === undefined && this.#stoppedBecause !== null) {
      this.log.add(stops[this.#stoppedBecause].line);
      return stops[this.#stoppedBecause].end;
    }
    const end = this.#failure(error);
    if (!isUnreachable(error, source)) return end;
    this.log.add(`Flotilla keeps trying to fetch it. To try now: flotilla git sync ${project}`);
    return { ...end, ending: 'unreachable' };
  }

  #failure(error: unknown): End {
    const release = this.#presentRelease();
    const isOverruled = isAppError(error, 'CLUSTER_OVERRULED');
    if (isOverruled && release?.commit !== undefined && release.id !== this.#releaseId) {
      this.log.add('A newer run has taken over');
      return { state: 'superseded' };
    }
    const hint = isAppError(error) && error.hint !== undefined ? `\n  hint: ${error.hint}` : '';
    if (!isAppError(error) || error.reasons.length === 0)
      this.log.add(`error: ${messageOf(error)}${hint}`);
    const isCancelled = isAppError(error, 'CLUSTER_RELEASE_CANCELLED');
    const reasons = isAppError(error) ? [error, ...error.reasons] : [];
    const [permits, variables] = [missingPermits(reasons), missingVariables(reasons)];
    // The command of an upload offers to give them.
    if (permits.length > 0 && isOfRepository(this.#run()))
      this.log.add(
        'A push only gets what its application has permits for, because everybody who can push decides what runs. ' +
          `To give them and deploy: ${permitCommand(this.project, permits)} && flotilla git sync ${this.project}`,
      );
    return {
      state: 'failed',
      ...(permits.length > 0 && { permits }),
      ...(variables.length > 0 && { variables }),
      ending: isOverruled ? 'overruled' : isCancelled ? 'cancelled' : undefined,
      message: this.log.hide(summaryOf(error).replaceAll(`${this.#dir}/`, '')).slice(0, 500),
    };
  }

  /** Recognizes the release that the process of this run has begun. */
  #findRelease(): string | undefined {
    const release = this.#presentRelease();
    if (release === undefined || this.#commit === undefined || release.commit !== this.#commit) return;
    const isOfOther = this.#runs().some(
      (one) => one.releaseId === release.id && one.number !== this.number,
    );
    if (!isOfOther && release.startedMs >= (this.#run().startedMs ?? Infinity))
      this.#releaseId = release.id;
    return this.#releaseId;
  }

  /** Undoes what a run has stored and not deployed: its additions to the override file, and an upload's options. */
  async #takeBackOptions({ state }: End): Promise<void> {
    const { project } = this;
    const { queries, manager } = this.#parts;
    const made = settlementsOf(queries).get(project);
    // A later run has replaced the entry with its own.
    if (this.#runs().some((one) => one.number > this.number && one.state === 'running')) return;
    settlementsOf(queries).delete(project);
    if (state === 'deployed') return;
    const isUndone =
      made !== undefined &&
      (await manager.records.edit((table) => undoSettlement(table, queries, { ...made, project })));
    if (made !== undefined && !isUndone)
      this.log.add('The override file keeps what --with and --volume have added');
    const release = this.#presentRelease();
    // A service that stays on the new version needs the new options.
    const isHeld =
      release?.id === this.#releaseId && Object.keys(release?.failure?.held ?? {}).length > 0;
    if (!isHeld && this.#undoSettings !== undefined && (await manager.records.edit(this.#undoSettings)))
      this.log.add(
        'The server forgets the new options, so give --file, --profile, --dir or --with again',
      );
    const { databases, volumes } = storedAppOptions(queries, project);
    if (!isUndone || (databases ?? volumes) === undefined) return;
    const subject = { owner: project, isUpload: !isOfRepository(this.#run()) };
    this.log.add(
      'The override file is as before, and the next run tries its additions again. To do without them: ' +
        optionCommand(subject, "--with '' --volume ''"),
    );
  }

  async #tidyImages(): Promise<void> {
    // The build of another run may have taken an old image from the cache.
    const isAlone = this.#runs().every((one) => one.number === this.number || one.state !== 'running');
    if (isAlone && !this.#parts.daemon.keepsImages) await removeOldImages(this.#parts, this.project);
  }

  #stopBecause(reason: keyof typeof stops): void {
    if (this.isRollingOut) return;
    this.#stoppedBecause ??= reason;
    this.#stop.abort();
  }

  /** It only fails if this manager stops leading, and the next leader does the same. */
  #inBackground(work: Promise<void>): void {
    const { project } = this;
    work.catch((error: unknown) =>
      this.#parts.log.warn('git.run-interrupted', { project, error: messageOf(error) }),
    );
  }

  #store(fields: Partial<GitRun>, knownHosts: string = ''): Promise<void> {
    const { project, source, run } = this.#subject;
    return this.#parts.manager.records.edit((table) => {
      const runs = table.get(runRecords, project) ?? [];
      const isOpen = (one: GitRun): boolean => one.number === this.number && !isFinished(one);
      if (!runs.some(isOpen) || sourceOfRun(table, project, run)?.id !== source.id) return;
      noteServer(table, { project, source, knownHosts });
      table.put(
        runRecords,
        project,
        runs.map((one) => (isOpen(one) ? { ...one, ...fields } : one)),
      );
      if (fields.endedMs !== undefined) table.put(logRecords, logKey(project, this), this.log.tail());
    });
  }

  /** The checkout, as the process of the run sees it. */
  get #dir(): string {
    return defaultDirOf(this.#parts, this.project);
  }

  #presentSource(): StoredSource | null {
    return sourceOfRun(tableOf(this.#parts.queries), this.project, this.#subject.run);
  }

  #presentRelease(): Release | undefined {
    return this.#parts.queries.get('project', this.project)?.release;
  }

  #run(): GitRun {
    return this.#runs().find((one) => one.number === this.number) ?? this.#subject.run;
  }

  #runs(): readonly GitRun[] {
    return this.#parts.queries.record(runRecords, this.project)?.value ?? [];
  }
}

/** Keeps the key that the server had at the first connection. false: the source was removed meanwhile. */
export function noteServer(
  table: RecordTable,
  { project, source, knownHosts }: Omit<Subject, 'run'> & { readonly knownHosts: string },
): boolean {
  const present = gitSourceIn(table, project);
  if (present?.id !== source.id) return false;
  if (
    knownHosts !== '' &&
    table.get(previewRecords, project) === null &&
    present.knownHosts === undefined &&
    present.settings.url === source.settings.url
  )
    table.put(sourceRecords, project, { ...present, knownHosts });
  return true;
}

function missingVariables(reasons: readonly Pick<Diagnostic, 'fact'>[]): string[] {
  const names = reasons.flatMap(({ fact }) => {
    if (fact?.kind === 'dotenv-missing') return anyVariable;
    if (fact?.kind === 'content-unset') return fact.variable;
    return fact?.kind === 'variable-required' || fact?.kind === 'variable-unset' ? fact.name : [];
  });
  return [...new Set(names)].slice(0, 100);
}

/** Lists and notifications show one line, so that line names the first reason of a refusal. */
function summaryOf(error: unknown): string {
  const [first, ...others] = isAppError(error)
    ? error.reasons.filter((one) => one.severity === 'error')
    : [];
  if (first === undefined) return messageOf(error);
  return others.length === 0 ? first.message : `${first.message} (and ${others.length} more)`;
}
