import { setTimeout } from 'node:timers/promises';
import { AppError } from '../base/app-error.ts';
import { leaveOnAbort } from '../base/shared-work.ts';
import { isOpen, type Run, runText } from '../model/schedules/schedules.ts';
import { type CliContext, ExitWith } from './context.ts';

const pauseMs = { first: 100, max: 2_000 };

type AwaitedRun = {
  readonly run: Run;
  readonly read: () => Promise<readonly Run[] | undefined>;
  /** `job report` */
  readonly what: string;
  /** Called after each look at a run that has not ended. */
  readonly onOpen?: (run: Run) => Promise<void> | void;
};

/** Waits for the end of a run. Ctrl-C only ends the wait. Errors: CLUSTER_RUN_FAILED, unless the run succeeds. */
export async function awaitRun(context: CliContext, awaited: AwaitedRun): Promise<Run> {
  const interrupted = new AbortController();
  const unsubscribe = context.onInterrupt(() => interrupted.abort(new ExitWith(130)));
  try {
    return await leaveOnAbort(endOf(awaited), interrupted.signal);
  } catch (error) {
    if (interrupted.signal.aborted)
      await context.err.write(`interrupted; ${awaited.what} continues in the background\n`);
    throw error;
  } finally {
    unsubscribe();
  }
}

async function endOf({ run: { id }, read, what, onOpen }: AwaitedRun): Promise<Run> {
  for (let ms = pauseMs.first; ; ms = Math.min(pauseMs.max, ms * 1.5)) {
    await setTimeout(ms);
    const run = (await read())?.find((one) => one.id === id);
    if (run?.state === 'succeeded') return run;
    if (run === undefined)
      throw new AppError({ code: 'CLUSTER_RUN_FAILED', message: `${what} was removed` });
    const hint = run.exitCode === undefined ? undefined : `flotilla logs ${run.container}`;
    if (!isOpen(run))
      throw new AppError({ code: 'CLUSTER_RUN_FAILED', message: `${what} ${runText(run)}`, hint });
    await onOpen?.(run);
  }
}
