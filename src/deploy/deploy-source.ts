import type { Client } from '../api/client.ts';
import type { SourceEvent, SourceRequest } from '../api/sources.ts';
import { AppError } from '../base/app-error.ts';
import type { ProgressEvent } from '../model/progress.ts';
import { hasText, overwriteText } from '../os/paths/overwrite-text.ts';
import { givenLogins, type Logins } from './access.ts';
import { deploy } from './deploy.ts';
import type { DeployEvent } from './events.ts';
import type { ProjectSource } from './load-project.ts';
import { ProjectError } from './project-error.ts';
import type { StoredRevision } from '../model/revisions/stored-revision.ts';
import type { Variables } from '../model/revisions/variables.ts';
import { fromRevision, opened, textAt } from './revisions/from-revision.ts';
import {
  type AdditionsJob,
  addToOverrideFile,
  changeOverrideFile,
  type OverrideJob,
} from './revisions/change-override.ts';
import { loadGenerating } from './revisions/generated-variables.ts';
import { rollBack, type RollbackJob } from './revisions/roll-back.ts';
import { type MergeJob, withOverride } from './revisions/merge-override.ts';
import type { Deployment } from '../model/deployment.ts';
import type { OverrideChange } from '../model/revisions/override.ts';
import { variablesOf } from './revisions/open-source.ts';
import type { Diagnostic } from '../base/diagnostic.ts';

export type SourceJob = SourceRequest & {
  readonly projectName: string;
  readonly dir: string;
  readonly revision: StoredRevision | null;
  readonly variables: Variables;
  readonly override?: string | undefined;
  /** These two are as it was deployed before, for a revision without a source. */
  readonly isStack: boolean;
  readonly profiles: readonly string[];
  /** The root directory for the files of a deployer. */
  readonly jail?: string;
  readonly env: Readonly<Record<string, string | undefined>>;
};

/**
 * Checks, plans or deploys compose files whose text is given; all else is as in the revision that
 * runs. Other kinds of jobs edit the override file, merge it into a deployment, or roll back.
 * Errors: those of `deploy`, after their diagnostics; DAEMON_FILE_CHANGED.
 */
export async function* deploySourceJob(
  job: SourceJob | AdditionsJob | OverrideJob | RollbackJob | MergeJob,
  client: Client<unknown>,
  logins: Logins,
): AsyncGenerator<SourceEvent | OverrideChange | { readonly deployment: Deployment }, void, undefined> {
  if ('additions' in job) return yield await addToOverrideFile(job, client);
  if ('sent' in job) return yield { deployment: await withOverride(job, client) };
  const mode = 'mode' in job ? job.mode : null;
  const events =
    'edit' in job
      ? changeOverrideFile(job, client, logins)
      : 'target' in job
        ? rollBack(job, client, logins)
        : eventsOf(job, client, givenLogins(job.logins ?? [], logins));
  let unsaved =
    'files' in job && mode === 'deploy' ? job.files.filter((one) => one.replaces !== undefined) : [];
  for (const { path, replaces = '' } of unsaved) if (!hasText(path, replaces)) throw changed(path);
  const found: Diagnostic[] = [];
  try {
    for await (const event of events) {
      // The daemon has compared the revision before it reports anything.
      if (event.kind === 'progress' && event.step === 'change') {
        for (const { path, replaces = '', text } of unsaved)
          if (!(await overwriteText(path, { from: replaces, to: text }))) yield notSaved(path);
        unsaved = [];
      }
      // The editor shows the last list.
      if (event.kind === 'diagnostics') found.push(...event.diagnostics);
      yield* translate(event.kind === 'diagnostics' ? { ...event, diagnostics: [...found] } : event);
    }
  } catch (error) {
    if (error instanceof ProjectError) yield { kind: 'diagnostics', diagnostics: error.reasons };
    if (!(error instanceof ProjectError && mode === 'check')) throw error;
  }
}

async function* eventsOf(
  job: SourceJob,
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

function sourceOf({ files, otherFiles = [], revision, ...job }: SourceJob): ProjectSource {
  const texts = new Map([...otherFiles, ...files].map((one) => [one.path, one.text]));
  const source = {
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
