import type { RunEvent } from '../../api/runs.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import { encodeFrame, frameTypes } from '../../wire/frames.ts';
import { ExitWith } from '../context.ts';
import { type PrintModes, printModes, progressPrinter } from '../print/modes.ts';
import type { ProgressPrinter } from '../print/progress.ts';
import { runStreams, type StreamSession } from '../stream-session.ts';

export type RunCall = Omit<StreamSession, 'onEvent' | 'onKeys' | 'started'> & {
  /** Signals to this command are forwarded to the container. */
  readonly isProxying: boolean;
  /** The container is already running: signals are forwarded from the beginning. */
  readonly isRunning?: boolean;
  /** Missing: as without any flag. */
  readonly modes?: PrintModes;
  readonly isShown: (event: ChangeEvent) => boolean;
  readonly onContainer?: (container: { readonly id: string; readonly name: string }) => void;
};

/** Prints the progress until the container runs, then attaches to it. Returns its exit code. */
export async function followRun(call: RunCall): Promise<ExitWith> {
  const { context, connection } = call;
  let printer: ProgressPrinter | null = null;
  let hasStarted = call.isRunning === true;
  const started = Promise.withResolvers<void>();
  if (hasStarted) started.resolve();
  const finish = (): void => {
    printer?.finish();
    printer = null;
  };
  const given = Promise.withResolvers<ExitWith>();
  const stopProxying = proxySignals((signal, count) => {
    // Before the container exists, and if it can't be attached to, Ctrl-C is for this command.
    if (!hasStarted || count >= interruptsMax) given.resolve(new ExitWith(130));
    else if (call.isProxying)
      connection.socket.write(encodeFrame(frameTypes.signal, Buffer.from(signal)));
    else given.resolve(new ExitWith(130));
  });
  const streams = runStreams({
    ...call,
    started: started.promise,
    onKeys: (keys) => {
      if (!hasStarted && keys.includes(ctrlC)) given.resolve(new ExitWith(130));
    },
    onEvent: (value) => {
      // NOTE: the daemon sends the messages that src/api/runs.ts declares.
      const event = value as RunEvent;
      if (event.kind === 'container') {
        hasStarted = true;
        started.resolve();
        finish();
        call.onContainer?.(event);
      } else if (call.isShown(event.event)) {
        printer ??= progressPrinter(context, call.modes ?? printModes(context, {}), 'run');
        printer.event(event.event);
      }
    },
  });
  try {
    return await Promise.race([streams, given.promise]);
  } finally {
    finish();
    streams.catch(() => undefined);
    // The command usually exits first, which is faster.
    setImmediate(() => {
      stopProxying();
      connection.socket.destroy();
    });
  }
}

const ctrlC = 0x03;
const interruptsMax = 3;
const proxied = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2'] as const;

/** `count`: the number of interrupts so far. */
function proxySignals(onSignal: (signal: string, count: number) => void): () => void {
  let count = 0;
  const listener = (signal: NodeJS.Signals): void => {
    if (signal === 'SIGINT' || signal === 'SIGTERM') count += 1;
    onSignal(signal, count);
  };
  for (const signal of proxied) process.on(signal, listener);
  return () => {
    for (const signal of proxied) process.off(signal, listener);
  };
}

/** Only downloads, not steps of the container itself. */
export function isPull(event: ChangeEvent): boolean {
  return event.kind === 'progress' && (event.parentId ?? event.id).startsWith('Image ');
}
