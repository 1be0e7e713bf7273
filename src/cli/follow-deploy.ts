import type { BuildEvent, DeployEvent, Reporting } from '../deploy/events.ts';
import type { BuildPrinter } from './build/build-printer.ts';
import { type CliContext, ExitWith } from './context.ts';
import { type PrintModes, printModes, progressPrinter } from './print/modes.ts';
import type { ProgressPrinter } from './print/progress.ts';
import { refuse, warn } from './project-diagnostics.ts';
import { isTyped } from './is-typed.ts';
import { forShell } from './application/hints.ts';
import { isNewWarning } from './warn-once.ts';

export type Following = {
  readonly context: CliContext;
  readonly modes: PrintModes;
  /** Aborted by Ctrl-C during builds and transfers. Before them, Ctrl-C ends the process. */
  readonly end?: AbortController;
  readonly isBuildQuiet?: boolean;
  /** The steps of builds are the command's output, as in Docker Compose. */
  readonly isBuildOnStdout?: boolean;
  /** Findings in a Dockerfile fail the command. */
  readonly isCheck?: boolean;
  /** A warning with a question waits for the answer, if there is a terminal. */
  readonly mayAsk?: boolean;
};

/** Prints the events of a deployment or build, and returns its result. Prints errors that have a place in a file. */
export async function followDeploy<T>(events: Reporting<T>, following: Following): Promise<T> {
  const printer = new DeployPrinter(following);
  try {
    for (let next = await events.next(); ; next = await events.next()) {
      if (next.done !== true) await printer.print(next.value);
      else if (printer.hasFailedCheck || following.end?.signal.aborted === true) throw new ExitWith(1);
      else return next.value;
    }
  } catch (error) {
    printer.finish();
    if (following.end?.signal.aborted === true) throw new ExitWith(130);
    return await refuse(following.context, printer.printedErrors.has(error) ? new ExitWith(1) : error);
  } finally {
    printer.finish();
    printer.unsubscribe?.();
  }
}

class DeployPrinter {
  readonly printedErrors: Set<unknown> = new Set();
  hasFailedCheck: boolean = false;
  unsubscribe: (() => void) | undefined;
  readonly #following: Following;
  #builds: BuildPrinter | undefined;
  #progress: ProgressPrinter | undefined;

  constructor(following: Following) {
    this.#following = following;
  }

  async print(event: DeployEvent): Promise<void> {
    const { context, modes, end } = this.#following;
    if (event.kind === 'building' || event.kind === 'progress')
      this.unsubscribe ??= context.onInterrupt(() => end?.abort());
    switch (event.kind) {
      case 'loaded':
      case 'ready':
      case 'bases':
        return;
      case 'diagnostics':
        return warn(context, event);
      case 'warning':
        if (isNewWarning(context, event.message))
          await context.err.write(forShell(context, `warning: ${event.message}\n`));
        return event.question === undefined ? undefined : this.#ask(event.question);
      case 'generated':
        return context.err.write(`${event.text}\n`);
      case 'note':
      case 'output':
        return context.out.write(`${event.text}\n`);
      case 'plan': {
        const { printPlan } = await import('./print/plan.ts');
        return printPlan(context.out, event.plan, { isJson: modes.progress === 'json' });
      }
      case 'progress':
        if (event.step === 'push' && this.#builds?.isQuiet === true) return;
        this.#progress ??= progressPrinter(
          context,
          event.step === 'push' ? printModes(context, {}) : modes,
          event.step,
        );
        this.#progress.event(event.event);
        return event.event.kind === 'done' ? this.#finishProgress() : undefined;
      default:
        return this.#printBuild(event);
    }
  }

  finish(): void {
    this.#finishProgress();
    this.#builds?.finish();
  }

  async #ask(question: string): Promise<void> {
    const { context, mayAsk = false } = this.#following;
    if (!mayAsk || !isTyped(context) || !context.err.isTty) return;
    const { confirm } = await import('./prompt.ts');
    if (!(await confirm(context, `${question} [y/N] `))) throw new ExitWith(1);
  }

  #finishProgress(): void {
    this.#progress?.finish();
    this.#progress = undefined;
  }

  async #printBuild(event: BuildEvent): Promise<void> {
    const { context, isCheck = false } = this.#following;
    const builds = (this.#builds ??= (await import('./build/build-printer.ts')).createBuildPrinter(
      context,
      buildModes(this.#following),
    ));
    if (event.kind === 'building') return;
    if (event.kind === 'build-progress')
      return builds.event(event.service, event.event, event.references);
    this.finish();
    const { printBuildFailure, printFindings, printWarnings } = await import('./build/build-failure.ts');
    if (event.kind === 'build-failed') {
      if (context.messages.isJson) return;
      printBuildFailure(context.err, event.error, event.trace);
      this.printedErrors.add(event.error);
    } else if (event.kind === 'build-findings' && isCheck) {
      printFindings(context.err, event.trace);
      this.hasFailedCheck = true;
    } else if (builds.isQuiet) return;
    else if (event.kind === 'build-findings') printWarnings(context.err, event.trace);
    else await context.err.write(event.images.map((image) => ` ${image}  Built\n`).join(''));
  }
}

function buildModes({ context: { out }, modes, isBuildQuiet, isBuildOnStdout }: Following): PrintModes {
  if (isBuildQuiet === true) return { ...modes, progress: 'quiet' };
  const isText = modes.progress === 'plain' || (modes.progress === 'tty' && !out.isTty);
  return isBuildOnStdout === true && isText ? { ...modes, progress: 'plain', target: out } : modes;
}
