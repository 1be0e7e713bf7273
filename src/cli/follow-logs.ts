import { type ProjectLogEvent, projectLogs } from '../api/projects.ts';
import { isAppError } from '../base/app-error.ts';
import { mergeByTime } from '../model/history/merge-by-time.ts';
import type { ApiClient, CliContext, Output } from './context.ts';
import { LogPrinter, type LogPrinterOptions } from './print/log-lines.ts';
import { plainText } from './print/plain-text.ts';
import { previousProjectLogs } from '../api/previous-logs.ts';

export type FollowOptions = {
  readonly client: ApiClient;
  readonly context: CliContext;
  /** Where to write, if not to the output of the command. */
  readonly output?: { readonly out: Output; readonly err: Output };
  readonly projectName: string;
  /** Empty for all. */
  readonly services: readonly string[];
  readonly printer: LogPrinterOptions;
  readonly signal?: AbortSignal;
  readonly follow?: boolean;
  /** The output of replaced containers, in place of that of the present ones. */
  readonly isPrevious?: boolean;
  /** Adds the output of replaced containers. */
  readonly withPrevious?: boolean;
  readonly tail?: number | null;
  /** `now` for new output only, including that of containers that start later. */
  readonly since?: 'now' | number | null;
  readonly untilMs?: number | null;
  readonly index?: number | null;
  /** Ends once every container that was running has exited, instead of waiting for new ones. */
  readonly untilAllExited?: boolean;
  /** Containers that will start, so that all lines are aligned. */
  readonly expected?: readonly string[];
  /** Whether to report recreated containers at this moment. */
  readonly isRecreationShown?: () => boolean;
  readonly onExit?: (exit: Extract<ProjectLogEvent, { kind: 'exited' }>) => void;
};

/** Prints the logs of a project until its containers have exited, the signal aborts, or the logs end. */
export async function followProject(options: FollowOptions): Promise<void> {
  const { projectName, since, untilAllExited } = options;
  const { client, signal } = options;
  const range = {
    project: projectName,
    service: options.services,
    tail: since === 'now' ? 0 : (options.tail ?? undefined),
    since: since === 'now' ? undefined : (since ?? undefined),
    until: options.untilMs ?? undefined,
    index: options.index ?? undefined,
  };
  const following = { follow: options.follow !== false, attach: untilAllExited === true };
  async function* previous(): AsyncGenerator<ProjectLogEvent> {
    try {
      yield* client.events(previousProjectLogs, range, signal);
    } catch (error) {
      // Only the leader has them, and the present containers can be read without it.
      if (!isAppError(error)) throw error;
      await options.context.err.write(
        `warning: the output of replaced containers is missing: ${plainText(error.message)}\n`,
      );
    }
  }
  async function* events(): AsyncGenerator<ProjectLogEvent> {
    if (options.isPrevious === true) {
      const replaced = client.events(previousProjectLogs, range, signal);
      return yield* options.printer.hasPrefix ? withDividers(replaced) : replaced;
    }
    const present = client.events(projectLogs, { ...range, ...following }, signal);
    const logs = options.withPrevious === true ? [previous(), present] : [present];
    // A merge would hold old lines back until a present container prints its next one.
    if (following.follow || logs.length === 1) for (const log of logs) yield* log;
    else yield* mergeByTime(logs, (one) => (one.kind === 'line' ? one : null));
  }
  // Docker Compose leaves the project name out, too.
  const shortName = (name: string): string =>
    name.startsWith(`${options.projectName}-`) ? name.slice(options.projectName.length + 1) : name;
  const { out, err } = options.output ?? options.context;
  const printer = new LogPrinter(out, err, options.printer);
  printer.expect(options.expected ?? []);
  try {
    for await (const event of events()) {
      if (event.kind === 'containers') {
        printer.expect(event.names.map(shortName));
        continue;
      }
      if (event.kind === 'unreachable') {
        printer.finish();
        await err.write(
          `warning: node ${plainText(event.node)} can't be reached: the output of its containers is ` +
            'missing\n',
        );
        continue;
      }
      if (event.kind !== 'recreated' || options.isRecreationShown?.() !== false) {
        await printer.print({ ...event, container: shortName(event.container) });
      }
      if (event.kind === 'exited' && event.isFollowedUp !== true) options.onExit?.(event);
    }
  } catch (error) {
    if (options.signal?.aborted === true && !isAppError(error)) return;
    throw error;
  } finally {
    printer.finish();
  }
}

/** Adds a line where a later container with the same name begins, because that usually is another version. */
async function* withDividers(events: AsyncIterable<ProjectLogEvent>): AsyncGenerator<ProjectLogEvent> {
  const newest = new Map<string, string>();
  for await (const event of events) {
    if (event.kind === 'line' && event.replaced !== undefined) {
      const known = newest.get(event.container) ?? event.replaced;
      const text = `[flotilla: another container begins here, which ran until ${event.replaced}]`;
      if (event.replaced > known) yield { ...event, stream: 'stderr', text, isPartial: false };
      if (event.replaced >= known) newest.set(event.container, event.replaced);
    }
    yield event;
  }
}
