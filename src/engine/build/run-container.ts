import { limits } from '../../base/limits.ts';
import type { ContainerSpec } from '../../model/container-spec.ts';
import type { RunOptions } from './run-options.ts';

/**
 * Runs a container to its end, and reports its output. Returns its exit code. Aborting the signal stops it.
 */
export async function runContainer(
  { containers, request, space, id: step }: RunOptions,
  {
    id,
    spec,
    signal,
  }: { readonly id: string; readonly spec: ContainerSpec; readonly signal: AbortSignal },
): Promise<number> {
  signal.throwIfAborted();
  await containers.create(id, spec);
  // A signal that is aborted already sends no event, and the program would run to its end.
  signal.throwIfAborted();
  let onAbort = (): void => undefined;
  const aborted = new Promise<never>((_, reject) => {
    onAbort = () => reject(signal.reason);
    signal.addEventListener('abort', onAbort, { once: true });
  });
  aborted.catch(() => undefined);
  let unsubscribe = (): void => undefined;
  const ended = new Promise<void>((resolve) => {
    unsubscribe = containers.onEvent((event) => {
      if (event.kind === 'exited' && event.containerId === id) resolve();
    });
  });
  const output = gather((stream, text) => request.onEvent({ kind: 'output', id: step, stream, text }));
  const writer = {
    pause: () => containers.setPaused(id, true),
    resume: () => containers.setPaused(id, false),
  };
  space.writers.add(writer);
  try {
    await containers.start(id);
    const read = async (): Promise<void> => {
      let bytes = 0;
      for await (const { stream, text, isPartial } of containers.logs(id, {
        follow: true,
        tailLines: null,
        sinceMs: null,
        untilMs: null,
        signal,
      })) {
        bytes += text.length;
        if (bytes > limits.buildOutputBytesMax) {
          output.add(
            stream,
            `[output clipped, log limit ${limits.buildOutputBytesMax} bytes reached]\n`,
          );
          break;
        }
        output.add(stream, isPartial ? text : `${text}\n`);
      }
      output.flush();
      await ended;
    };
    await Promise.race([read(), aborted]);
    return containers.get(id)?.exitCode ?? 1;
  } finally {
    space.writers.delete(writer);
    unsubscribe();
    signal.removeEventListener('abort', onAbort);
  }
}

type Stream = 'stdout' | 'stderr';

/** Joins the lines that arrive at once: an event for each of a million lines would keep the daemon busy. */
function gather(send: (stream: Stream, text: string) => void): {
  readonly add: (stream: Stream, text: string) => void;
  readonly flush: () => void;
} {
  let pending: string[] = [];
  let current: Stream = 'stdout';
  const flush = (): void => {
    if (pending.length > 0) send(current, pending.join(''));
    pending = [];
  };
  return {
    flush,
    add: (stream, text) => {
      if (stream !== current) flush();
      current = stream;
      if (pending.length === 0) setImmediate(flush);
      pending.push(text);
    },
  };
}
