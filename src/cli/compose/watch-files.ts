import { AppError } from '../../base/app-error.ts';
import { firstOf } from '../../base/units.ts';
import type { Project } from '../../model/project.ts';
import { packNamed } from '../../os/pack-folder.ts';
import { pathExistsSync } from '../../os/sync-files.ts';
import { watchTree } from '../../os/watch-tree.ts';
import { ignoreRules } from '../../deploy/build/prepare-build.ts';
import { type ApiClient, type CliContext, ExitWith } from '../context.ts';
import { sendArchive } from '../copy-files.ts';
import { execIn } from '../exec-session.ts';
import { printError } from '../print/error.ts';
import { change } from './change.ts';
import { containersOf } from './containers.ts';
import type { ComposeFlags } from './flags.ts';
import { projectNameOf } from './project-name.ts';
import { triggersOf, type WatchWork, workOf } from './watch-rules.ts';

/** Changes that follow each other within this time are handled together, as when a branch is switched. */
const quietMs = 500;

type Triggers = ReturnType<typeof triggersOf>;

/** What `develop.watch` says. Empty `services`: all. Errors: CLI_NOTHING_TO_WATCH. */
export function watchTriggers(project: Project, services: readonly string[]): Triggers {
  const chosen = services.length === 0 ? Object.keys(project.services) : services;
  const triggers = triggersOf(project, chosen, (folder) => ignoreRules(folder, null));
  if (triggers.length > 0) return triggers;
  throw new AppError({
    code: 'CLI_NOTHING_TO_WATCH',
    message: 'none of the selected services is configured for watch',
    hint: 'add `develop.watch` to a service',
  });
}

/**
 * Collects changes from now on, until the signal aborts: those that are made while the services are built and
 * started must not be lost.
 */
export function collectChanges(
  { err }: Pick<CliContext, 'err'>,
  triggers: Triggers,
  signal: AbortSignal,
): Changes {
  const changes = changedPaths(signal);
  const stops = triggers.map(({ rule, isIgnored }) =>
    watchTree(rule.path, {
      isIgnored,
      onPath: changes.add,
      onError: (error) => printError(err, error, { isColoured: err.isTty }),
      reportsExisting: rule.initial_sync === true && rule.action.startsWith('sync'),
    }),
  );
  signal.addEventListener('abort', () => {
    for (const stop of stops) stop();
  });
  return changes;
}

/** Updates services after these changes, until there are no more. `rebuild` builds and deploys some of them. */
export async function watchFiles(
  watched: Watched & {
    readonly triggers: Triggers;
    readonly changes: Changes;
    readonly rebuild: (services: readonly string[]) => Promise<void>;
  },
): Promise<void> {
  const { context, triggers, changes, rebuild } = watched;
  context.err.write('Watch enabled\n');
  for (let paths = await changes.next(); paths !== null; paths = await changes.next()) {
    const work = workOf(triggers, paths);
    try {
      if (work.rebuilt.length > 0) {
        context.err.write(`Rebuilding ${listed(work.rebuilt)} after changes were detected...\n`);
        await rebuild(work.rebuilt);
        context.err.write(`${listed(work.rebuilt)} successfully built\n`);
      }
      await follow(watched, work);
    } catch (error) {
      // The next change may repair it. Commands have printed their own errors.
      const reason = error instanceof ExitWith ? error.reason : error;
      if (reason !== undefined) printError(context.err, reason, { isColoured: context.err.isTty });
    }
  }
}

/** As Docker Compose prints them: scripts wait for these lines. */
function listed(services: readonly string[]): string {
  return `service(s) [${services.map((name) => `"${name}"`).join(' ')}]`;
}

export type Watched = {
  readonly context: CliContext;
  readonly client: ApiClient;
  readonly flags: ComposeFlags;
};

async function follow({ context, client, flags }: Watched, work: WatchWork): Promise<void> {
  const project = await projectNameOf(context, flags);
  const running = async (service: string): Promise<readonly { readonly id: string }[]> =>
    (await containersOf(client, project, service)).filter((one) => one.state === 'running');
  for (const [service, files] of work.synced) {
    context.err.write(`Syncing service "${service}" after ${files.length} changes were detected\n`);
    // A container that has crashed needs the corrected files most.
    for (const one of await containersOf(client, project, service))
      await sync({ context, client }, one, files);
  }
  if (work.restarted.length > 0) {
    await change(context, flags, 'restart', work.restarted, {});
    context.err.write(`${listed(work.restarted)} restarted\n`);
  }
  for (const { service, hook } of work.hooks)
    for (const { id } of await running(service))
      await execute({ context, client }, id, {
        argv: hook.command ?? [],
        environment: Object.entries(hook.environment ?? {}).map(
          ([name, value]) => `${name}=${value ?? ''}`,
        ),
        user: hook.user ?? null,
        workingDir: hook.working_dir ?? null,
        isPrivileged: hook.privileged === true,
      });
}

type Session = Pick<Watched, 'context' | 'client'>;

/** Copies files to a container, and removes there those that no longer exist here. */
async function sync(
  session: Session,
  { id: containerId, name, state }: Readonly<Record<'id' | 'name' | 'state', string>>,
  files: readonly { readonly source: string; readonly target: string }[],
): Promise<void> {
  for (const { source, target } of files.filter((one) => pathExistsSync(one.source)))
    await sendArchive(
      session.client,
      { name: containerId, path: '/', asUser: true },
      // The files of a directory are changes of their own, and some may be ignored.
      packNamed(source, target.replace(/^\/+/, '') || '.', { isShallow: true }),
    );
  const gone = files.filter((one) => !pathExistsSync(one.source)).map((one) => one.target);
  if (gone.length === 0) return;
  if (state !== 'running')
    return session.context.err.write(`warning: ${name} does not run, so it keeps ${firstOf(gone)}\n`);
  const root = { environment: [], user: '0', workingDir: '/', isPrivileged: false };
  await execute(session, containerId, { argv: ['rm', '-rf', '--', ...gone], ...root });
}

async function execute(
  { context, client }: Session,
  containerId: string,
  command: Pick<
    Parameters<typeof execIn>[0],
    'argv' | 'environment' | 'user' | 'workingDir' | 'isPrivileged'
  >,
): Promise<void> {
  const plain = { isTty: false, isInteractive: false, isDetached: false };
  try {
    await execIn({ client, context, containerId, ...command, ...plain });
  } catch (error) {
    // The command has printed why it failed.
    if (!(error instanceof ExitWith)) throw error;
  }
}

export type Changes = {
  readonly add: (path: string) => void;
  /** Resolves to the changed paths when no more follow, or to null when the signal aborts. */
  readonly next: () => Promise<ReadonlySet<string> | null>;
};

function changedPaths(signal: AbortSignal): Changes {
  let paths = new Set<string>();
  let timer: NodeJS.Timeout | undefined;
  let isQuiet = false;
  let wake = (): void => undefined;
  signal.addEventListener('abort', () => wake());
  return {
    add: (path) => {
      paths.add(path);
      isQuiet = false;
      clearTimeout(timer);
      timer = setTimeout(() => {
        isQuiet = true;
        wake();
      }, quietMs);
    },
    next: async () => {
      while (!isQuiet && !signal.aborted) await new Promise<void>((resolve) => (wake = resolve));
      const found = paths;
      paths = new Set();
      isQuiet = false;
      if (!signal.aborted) return found;
      clearTimeout(timer);
      return null;
    },
  };
}
