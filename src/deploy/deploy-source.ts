import type { Client } from '../api/client.ts';
import type { SourceEvent } from '../api/sources.ts';
import { AppError } from '../base/app-error.ts';
import type { ProgressEvent } from '../model/progress.ts';
import { hasText, overwriteText } from '../os/paths/overwrite-text.ts';
import { givenLogins, type Logins } from './access.ts';
import { deploy } from './deploy.ts';
import type { DeployEvent } from './events.ts';
import type { ProjectSource } from './load-project.ts';
import { ProjectError } from './project-error.ts';
import { fromRevision, opened, textAt } from './revisions/from-revision.ts';
import { loadGenerating } from './revisions/generated-variables.ts';
import { variablesOf } from './revisions/open-source.ts';
import type { Diagnostic } from '../base/diagnostic.ts';
import type { EditorJob, JobAccess } from '../model/source-jobs.ts';

type SourceEvents = AsyncGenerator<SourceEvent, void, undefined>;

/**
 * Checks, plans or deploys compose files whose text is given; all else is as in the revision that runs.
 * Errors: those of `deploy`, after their diagnostics; DAEMON_FILE_CHANGED.
 */
export async function* deploySourceJob(
  job: EditorJob & JobAccess,
  client: Client<unknown>,
  logins: Logins,
): SourceEvents {
  const unsaved = job.mode === 'deploy' ? job.files.filter((one) => one.replaces !== undefined) : [];
  for (const { path, replaces = '' } of unsaved) if (!hasText(path, replaces)) throw changed(path);
  async function* save(): SourceEvents {
    for (const { path, replaces = '', text } of unsaved.splice(0))
      if (!(await overwriteText(path, { from: replaces, to: text }))) yield notSaved(path);
  }
  try {
    yield* asSourceEvents(eventsOf(job, client, givenLogins(job.logins ?? [], logins)), save);
  } catch (error) {
    if (!(error instanceof ProjectError && job.mode === 'check')) throw error;
  }
}

/** Translates the events of a deployment for the API. `onChange` runs whenever the daemon reports a change. */
export async function* asSourceEvents(
  events: AsyncIterable<DeployEvent>,
  onChange?: () => SourceEvents,
): SourceEvents {
  const found: Diagnostic[] = [];
  try {
    for await (const event of events) {
      // The daemon has compared the revision before it reports anything.
      if (event.kind === 'progress' && event.step === 'change') yield* onChange?.() ?? [];
      // The editor shows the last list.
      if (event.kind === 'diagnostics') found.push(...event.diagnostics);
      yield* translate(event.kind === 'diagnostics' ? { ...event, diagnostics: [...found] } : event);
    }
  } catch (error) {
    if (error instanceof ProjectError) yield { kind: 'diagnostics', diagnostics: error.reasons };
    throw error;
  }
}

async function* eventsOf(
  job: EditorJob & JobAccess,
  client: Client<unknown>,
  logins: Logins,
): AsyncIterable<DeployEvent> {
  const { files, otherFiles = [], baseRevision, mode, isStack } = job;
  const source = sourceOf(job);
  if (mode === 'check') {
    const options = { services: [], isStack, contents: { withDependencies: true } };
    yield* loadGenerating(source, options, { client: null });
    return;
  }
  const isLeaderOlder = (await variablesOf(job.projectName, client)) === null;
  const typed = [...files.filter((one) => one.replaces === undefined), ...otherFiles];
  const added = {
    source: typed.map(({ path, text }) => ({ path, text })),
    ...(baseRevision === undefined ? {} : { baseRevision }),
  };
  yield* deploy(
    { ...source, isLeaderOlder },
    {
      mode: mode === 'plan' ? 'plan' : 'change',
      deployment: { removeOrphans: true, ...(isLeaderOlder ? {} : { isAtomic: true }) },
      complete: (deployment) => ({ ...deployment, ...added }),
      isStack,
      logins,
    },
    client,
  );
}

function sourceOf({ files, otherFiles = [], revision, ...job }: EditorJob & JobAccess): ProjectSource {
  const texts = new Map([...otherFiles, ...files].map((one) => [one.path, one.text]));
  const source = {
    origin: 'editor' as const,
    cwd: job.dir,
    env: { HOME: job.env['HOME'] },
    variables: job.variables,
    override: job.override,
    isJailed: job.jail !== undefined,
    projectDirectory: job.dir,
    projectName: job.projectName,
    profile: revision?.source ? [] : job.profiles,
    file: files.map((one) => one.path),
    texts,
  };
  if (revision === null) return { ...source, fileAt: (path) => textAt(texts, path) };
  const known = opened(revision);
  if (job.run !== undefined && job.mode === 'plan') {
    const { variables, profiles } = job.run;
    const env = { ...variables, ...source.env, FLOTILLA_COMMIT: revision.commit };
    return fromRevision(
      { ...known, source: { ...known.source, given: {}, profiles } },
      { ...source, env },
    );
  }
  // An earlier release has left the other files in the directory.
  const earlier = { ...known.source, workingDir: job.dir, files: {}, home: job.env['HOME'] };
  return fromRevision(revision.source === null ? { ...known, source: earlier } : known, source);
}

function translate(event: DeployEvent): readonly SourceEvent[] {
  const build = (service: string, fields: Omit<ProgressEvent, 'kind' | 'id'>): SourceEvent[] => [
    { kind: 'change', event: { kind: 'progress', id: `Build ${service}`.trim(), ...fields } },
  ];
  switch (event.kind) {
    case 'diagnostics':
      return [{ kind: 'diagnostics', diagnostics: event.diagnostics }];
    case 'plan':
      return [event];
    case 'warning':
      return [{ kind: 'change', event: { kind: 'warning', code: '', message: event.message } }];
    case 'generated':
      return [
        {
          kind: 'change',
          event: { kind: 'progress', id: 'Variables', status: 'done', text: event.text },
        },
      ];
    case 'progress':
      return event.step === 'change' || event.event.kind !== 'done'
        ? [{ kind: 'change', event: event.event }]
        : [];
    case 'building':
      return build('', { status: 'working', text: `Building ${event.service}` });
    case 'built':
      return build('', { status: 'done', text: `Built ${event.images.join(', ')}` });
    case 'build-failed': {
      const { title = '', output = [] } = event.trace.step ?? {};
      return build(event.service, {
        status: 'error',
        text: 'Failed',
        details: [title, ...output].join('\n'),
      });
    }
    default:
      return [];
  }
}

function changed(path: string): AppError {
  return new AppError({
    code: 'DAEMON_FILE_CHANGED',
    message: `${path} has changed since it was read, so nothing was saved or deployed`,
    hint: 'read it again, or deploy without saving',
  });
}

function notSaved(path: string): SourceEvent {
  const message = `${path} was not saved: it has changed meanwhile, or can't be written`;
  return { kind: 'change', event: { kind: 'warning', code: 'DAEMON_FILE_CHANGED', message } };
}
