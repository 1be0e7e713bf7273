import { Readable } from 'node:stream';
import type { CliContext, Output } from '../../src/cli/context.ts';
import { connectIfRunning, connectOrStart } from '../../src/cli/daemon-client.ts';
import { runIn } from '../../src/cli/run.ts';
import type { Ran } from '../run-process.ts';

/** Runs `flotilla …` in this process, because starting another one costs more than most commands. */
export async function runCommand(
  args: readonly string[],
  { env, cwd, timeoutMs }: Pick<CliContext, 'env' | 'cwd'> & { readonly timeoutMs: number },
): Promise<Omit<Ran, 'wallMs'>> {
  const texts = { stdout: '', stderr: '' };
  const outputTo = (stream: keyof typeof texts): Output => ({
    write: (text) => void (texts[stream] += Buffer.from(text).toString()),
    isTty: false,
    columns: () => 80,
    rows: () => 24,
  });
  const warn = (warning: string): void => void (texts.stderr += `WARN ${warning}\n`);
  const context: CliContext = {
    env,
    cwd,
    out: outputTo('stdout'),
    err: outputTo('stderr'),
    daemon: () => connectOrStart(context, warn),
    daemonIfRunning: () => connectIfRunning(context, warn),
    onInterrupt: () => () => undefined,
    stdin: Readable.from([]) as NodeJS.ReadStream,
    nowMs: Date.now,
    messages: { isJson: false, isColoured: false },
  };
  const late = Promise.withResolvers<number>();
  const timer = setTimeout(late.resolve, timeoutMs, 137);
  const code = await Promise.race([runIn(context, args), late.promise]).finally(() =>
    clearTimeout(timer),
  );
  return { code, ...texts };
}
