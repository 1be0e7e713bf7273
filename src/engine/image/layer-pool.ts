import { AppError } from '../../base/app-error.ts';
import type { Clock } from '../../base/clock.ts';
import { limits } from '../../base/limits.ts';
import { startWorker } from '../../os/node-child.ts';
import { withOomScoreAdj } from '../../os/oom-score.ts';
import type { NodeChild } from '../../os/node-child.ts';
import { isRecord, numberIn, textIn } from '../../base/record.ts';
import type { JsonRecord } from '../../base/record.ts';
import type { CompressFacts, CompressJob, LayerJob, UnpackFacts, UnpackJob } from './layer-job.ts';
import type { PackFacts, PackJob } from './pack-layer.ts';
import { failureOf } from './worker-failure.ts';

/** A layer that is being unpacked. `grow` reports how much of the blob exists. */
export type Unpacking = {
  readonly grow: (availableBytes: number, isWhole: boolean) => void;
  readonly done: Promise<UnpackFacts>;
};

type WorkOptions = { readonly signal: AbortSignal; readonly onProgress: (readBytes: number) => void };

/**
 * A pool of processes that unpack and compress layers, so that the daemon is not blocked and does not fill
 * its memory. Each call waits for a free process.
 */
export type LayerPool = {
  /** After an abort, `done` rejects when it has stopped writing, which may take until its next chunk. */
  readonly unpack: (
    job: UnpackJob,
    options: WorkOptions & {
      /** Resolves when the blob is complete. Without it, it is. */
      readonly whole?: Promise<void>;
    },
  ) => Promise<Unpacking>;
  readonly pack: (job: PackJob, options: WorkOptions) => Promise<PackFacts>;
  readonly compress: (job: CompressJob, options: WorkOptions) => Promise<CompressFacts>;
  readonly close: () => void;
};

/** Idle processes exit after this time. */
const idleMs = 5_000;

export function openLayerPool(clock: Clock): LayerPool {
  const children = openChildPool(clock);
  const start = async (
    job: LayerJob,
    options: WorkOptions & { readonly whole?: Promise<void> },
  ): Promise<{ readonly child: NodeChild; readonly done: Promise<JsonRecord> }> => {
    const child = await children.take(options.signal, options.whole);
    const done = watch(child, { ...options, isAsked: job.kind === 'unpack' }, (isUsable) =>
      children.release(child, isUsable),
    );
    // The caller awaits it later; an earlier failure is not an unhandled rejection.
    done.catch(() => undefined);
    child.send({ kind: 'job', job });
    return { child, done };
  };
  return {
    unpack: async (job, options) => {
      const { child, done } = await start({ kind: 'unpack', ...job }, options);
      const facts = done.then(readUnpackFacts);
      let isOver = false;
      void facts.catch(() => undefined).then(() => (isOver = true));
      return {
        // NOTE: after a failure, the process may be working on another layer.
        grow: (availableBytes, isWhole) =>
          void (isOver || child.send({ kind: 'grown', availableBytes, isWhole })),
        done: facts,
      };
    },
    pack: async (job, options) => {
      const { done } = await start({ kind: 'pack', ...job }, options);
      const facts = await done;
      return {
        diffId: textIn(facts, 'diffId'),
        entries: numberIn(facts, 'entries'),
        sizeBytes: numberIn(facts, 'sizeBytes'),
      };
    },
    compress: async (job, options) => {
      const { done } = await start({ kind: 'compress', ...job }, options);
      const facts = await done;
      return { digest: textIn(facts, 'digest'), sizeBytes: numberIn(facts, 'sizeBytes') };
    },
    close: () => children.close(),
  };
}

type ChildPool = {
  readonly take: (signal: AbortSignal, whole?: Promise<void>) => Promise<NodeChild>;
  readonly release: (child: NodeChild, isUsable: boolean) => void;
  readonly close: () => void;
};

function openChildPool(clock: Clock): ChildPool {
  const idle: { readonly child: NodeChild; cancel: () => void }[] = [];
  let waiting: (() => void)[] = [];
  const all = new Set<NodeChild>();
  let busy = 0;

  const release = (child: NodeChild, isUsable: boolean): void => {
    busy -= 1;
    if (isUsable) {
      child.hold(false);
      const one = { child, cancel: (): void => undefined };
      one.cancel = clock.after(
        idleMs,
        () => {
          idle.splice(idle.indexOf(one), 1);
          child.kill();
        },
        true,
      );
      idle.push(one);
    } else child.kill();
    wake();
  };

  /** Each one checks whether it may continue, in order. */
  const wake = (): void => {
    const woken = waiting;
    waiting = [];
    for (const one of woken) one();
  };

  const startChild = (): NodeChild => {
    const child = withOomScoreAdj(0, () => startWorker('layer', { canCollectGarbage: true }));
    all.add(child);
    child.onEnd(() => {
      all.delete(child);
      const at = idle.findIndex((one) => one.child === child);
      if (at >= 0) idle.splice(at, 1)[0]?.cancel();
    });
    return child;
  };

  const take = async (signal: AbortSignal, whole?: Promise<void>): Promise<NodeChild> => {
    let busyMax = whole === undefined ? limits.unpackersMax : limits.downloadUnpackersMax;
    void whole?.then(() => {
      busyMax = limits.unpackersMax;
      wake();
    });
    while (busy >= busyMax && !signal.aborted)
      await new Promise<void>((resolve) => waiting.push(resolve));
    signal.throwIfAborted();
    busy += 1;
    const kept = idle.pop();
    kept?.cancel();
    const child = kept?.child ?? startChild();
    child.hold(true);
    return child;
  };

  return {
    take,
    release,
    close: () => {
      for (const one of idle.splice(0)) one.cancel();
      for (const child of all) child.kill();
    },
  };
}

function readUnpackFacts(facts: JsonRecord): UnpackFacts {
  const compression = textIn(facts, 'compression');
  return {
    entries: numberIn(facts, 'entries'),
    unpackedBytes: numberIn(facts, 'unpackedBytes'),
    digest: textIn(facts, 'digest'),
    diffId: textIn(facts, 'diffId'),
    compression: compression === 'gzip' || compression === 'zstd' ? compression : 'none',
    hasSkeleton: facts['hasSkeleton'] === true,
  };
}

function watch(
  child: NodeChild,
  options: WorkOptions & { /** Whether it listens while it works. */ readonly isAsked: boolean },
  release: (isUsable: boolean) => void,
): Promise<JsonRecord> {
  return new Promise((resolve, reject) => {
    let isOver = false;
    const finish = (isUsable: boolean, settle: () => void): void => {
      if (isOver) return;
      isOver = true;
      options.signal.removeEventListener('abort', onAbort);
      release(isUsable);
      settle();
    };
    // NOTE: an unpacking process is asked to stop, so that it can be reused, instead of being killed. In both
    // cases, nothing writes to the staging directory after this.
    const onAbort = (): void => (options.isAsked ? child.send({ kind: 'cancel' }) : child.kill());
    options.signal.addEventListener('abort', onAbort);
    child.onEnd((why) =>
      finish(false, () =>
        reject(
          options.signal.aborted
            ? options.signal.reason
            : new AppError({
                code: 'ENGINE_UNPACK_FAILED',
                message: `the process that unpacks layers exited unexpectedly: ${why}`,
              }),
        ),
      ),
    );
    child.onMessage((message) => {
      if (!isRecord(message)) return;
      if (message['kind'] === 'progress') options.onProgress(numberIn(message, 'readBytes'));
      else if (message['kind'] === 'done') finish(true, () => resolve(message));
      else finish(true, () => reject(failureOf(message)));
    });
    if (options.signal.aborted) onAbort();
  });
}
