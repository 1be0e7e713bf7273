import { realClock } from '../os/real-clock.ts';
import { type CliContext, ExitWith } from './context.ts';

const pauseMs = 5_000;

/** Gives the user the time to press Ctrl-C. `what` begins the sentence that says so, such as "The restore". */
export async function pauseBefore(context: CliContext, what: string): Promise<void> {
  const pressed = new AbortController();
  const unsubscribe = context.onInterrupt(() => pressed.abort());
  await context.err.write(`${what} begins in five seconds; press Ctrl-C to cancel.\n`);
  await realClock.sleep(pauseMs, pressed.signal).catch(() => undefined);
  unsubscribe();
  if (pressed.signal.aborted) throw new ExitWith(130);
}
