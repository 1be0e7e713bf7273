import { assert } from '../../base/assert.ts';
import { deploy } from '../../deploy/deploy.ts';
import type { DeployEvent, Reporting } from '../../deploy/events.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import type { Project } from '../../model/project.ts';
import type { CliContext } from '../context.ts';
import { followDeploy } from '../follow-deploy.ts';
import { printModes } from '../print/modes.ts';
import { type ProgressPrinter, withoutOrphans, withoutPulls } from '../print/progress.ts';
import { shareTerminal } from '../print/shared-terminal.ts';
import { refuse } from '../project-diagnostics.ts';
import { loginsIfAny } from '../registry-logins.ts';
import { runChange } from '../run-change.ts';
import type { ComposeFlags } from './flags.ts';
import { sourceOf } from './project-source.ts';
import type { Deploy } from './up-attached.ts';
import { checkHarmlessConflicts, parseUpOptions, type UpOptions } from './up-options.ts';
import type { Watched } from './watch-files.ts';

/** `compose up` and, with `start: false`, `compose create`. */
export async function up(
  context: CliContext,
  flags: ComposeFlags,
  services: readonly string[],
  given: Readonly<Record<string, unknown>>,
): Promise<void> {
  const options = parseUpOptions(flags, services, given);
  checkHarmlessConflicts(context, given);
  // An attached `up` may follow the logs for ever, unless it waits for a container to exit.
  if (options.attach?.stopOn === null) delete context.outlastReader;
  context.outlastReader?.();
  const modes = printModes(context, flags);
  const terminal = shareTerminal(context, modes);
  const client = await context.daemon();
  const end = new AbortController();
  const logins = loginsIfAny(context.env);
  const asStack = {
    isStack: flags.stack !== undefined,
    deployment: {
      ...options.deployment,
      ...flags.stack,
      ...(flags.isOfRevision === true && { noRerun: true }),
    },
  };
  const source = { ...sourceOf(context, flags), needsFiles: options.attach?.isWatching === true };
  const all =
    flags.allResources === true
      ? await (
          await import('./all-resources.ts')
        ).withAllResources(context, flags, { ...options, source })
      : null;
  const events = deploy(
    all?.source ?? source,
    { ...options, ...asStack, logins, signal: end.signal },
    client,
  );
  const following = {
    context,
    modes,
    end,
    isBuildQuiet: !options.hasBuildProgress,
    isBuildOnStdout: true,
    mayAsk: options.mode === 'change' && given['yes'] !== true && client.remoteHost !== undefined,
  };
  const change: Deploy = (signal, onContainer) =>
    runChange({
      context,
      printer: printerOf(
        terminal.printer(options.goal === 'created' ? 'create' : 'up'),
        options,
        onContainer,
      ),
      call: async function* (stop) {
        stop.addEventListener('abort', () => end.abort());
        for await (const one of events) if (one.kind === 'progress') yield one.event;
      },
      ...(signal === undefined ? {} : { signal }),
    }).catch((error: unknown) => refuse(context, error));
  const loaded = await followDeploy(until('loaded', events), following);
  assert(loaded?.kind === 'loaded', 'a deployment begins with its project');
  const { project } = loaded;
  if (client.machine !== undefined && options.mode === 'change')
    await (await import('./remote-up.ts')).introduce(context, loaded, following);
  const { attach } = options;
  const watching =
    attach?.isWatching === true
      ? await watchBeside({ context, client, flags, project, services })
      : null;
  try {
    // A plan ends without a change.
    if ((await followDeploy(until('ready', events), following)) === null) return;
    await all?.createUnused();
    if (attach === null) return await change();
    const { runAttached } = await import('./up-attached.ts');
    await runAttached({
      ...options.deployment,
      context,
      client,
      project,
      attach,
      terminal,
      areLogsColoured: modes.areLogsColoured && attach.isColoured,
      deploy: async (signal, onContainer) => {
        await change(signal, onContainer);
        watching?.begin();
      },
    });
  } finally {
    await watching?.end();
  }
}

/** Yields the events before the next one of this kind, and returns that one. The rest can be read later. */
async function* until(kind: DeployEvent['kind'], events: Reporting): Reporting<DeployEvent | null> {
  for (let next = await events.next(); next.done !== true; next = await events.next()) {
    if (next.value.kind === kind) return next.value;
    yield next.value;
  }
  return null;
}

type Watching = {
  /** Updates services after the changes so far, and after later ones. */
  readonly begin: () => void;
  readonly end: () => Promise<void>;
};

/** `--watch`: updates services while their logs are shown, until Ctrl-C. Collects changes from now on. */
async function watchBeside({
  project,
  services,
  ...watched
}: Watched & { readonly project: Project; readonly services: readonly string[] }): Promise<Watching> {
  const { collectChanges, watchFiles, watchTriggers } = await import('./watch-files.ts');
  const triggers = watchTriggers(project, services);
  const { context, flags } = watched;
  // Progress that is redrawn in place would overwrite the logs.
  const isDrawn = flags.progress !== 'json' && flags.progress !== 'quiet';
  const plain = isDrawn ? { ...flags, progress: 'plain', ansi: 'never' } : flags;
  const rebuild = (names: readonly string[]): Promise<void> =>
    up(context, plain, names, { detach: true, build: true, deps: false });
  const stop = new AbortController();
  const unsubscribe = context.onInterrupt(() => stop.abort());
  const changes = collectChanges(context, triggers, stop.signal);
  let running: Promise<void> = Promise.resolve();
  return {
    begin: () => {
      running = watchFiles({ ...watched, flags: plain, triggers, changes, rebuild });
      // Reported by `end`.
      running.catch(() => undefined);
    },
    end: async () => {
      unsubscribe();
      stop.abort();
      await running;
    },
  };
}

function printerOf(
  printer: ProgressPrinter,
  options: UpOptions,
  onContainer: () => void = () => undefined,
): ProgressPrinter {
  const event = (one: ChangeEvent): void => {
    if (one.kind === 'progress' && one.id.startsWith('Container ')) onContainer();
    printer.event(one);
  };
  const watched = { ...printer, event };
  const some = options.hasPullProgress ? watched : withoutPulls(watched);
  return options.hasOrphanWarnings ? some : withoutOrphans(some);
}
