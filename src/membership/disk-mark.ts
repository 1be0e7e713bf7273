import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import { number, object, optional, parseJsonText, text } from '../base/shape.ts';
import type { OffSpan } from '../model/assignment.ts';
import { overwriteDurable, readTextIfThere } from '../os/files.ts';

type Parts = {
  readonly rootDir: string;
  readonly bootId: string;
  readonly clock: Pick<Clock, 'after' | 'nowMs'>;
  readonly log: Log;
};

export type DiskMark = {
  /** undefined if no earlier boot has left a mark. */
  readonly offSpan: OffSpan | undefined;
  readonly close: () => void;
};

const markShape = object({
  bootId: text,
  timeMs: number,
  offSpan: optional(object({ fromMs: number, toMs: number })),
});

/** Much less than `markAgeMsMax` in cluster/decide/older-disk.ts. */
const markEveryMs = 3_000;
/** Each mark replaces all of the former one, within one sector. */
const markBytes = 256;

/**
 * Keeps writing the time to the node's disk. After a boot, the last mark says since when the machine was off. If the
 * leader has heard from it later than that, the disk was replaced by an older copy.
 */
export async function keepDiskMark({ rootDir, bootId, clock, log }: Parts): Promise<DiskMark> {
  const path = `${rootDir}/last-run.json`;
  const saved = parseJsonText(markShape, (await readTextIfThere(path)) ?? '', path);
  const last = saved.kind === 'parsed' ? saved.value : null;
  const isNewBoot = last !== null && last.bootId !== bootId;
  const offSpan = isNewBoot ? { fromMs: last.timeMs, toMs: clock.nowMs() } : last?.offSpan;
  let isClosed = false;
  const mark = async (): Promise<void> => {
    if (isClosed) return;
    const json = JSON.stringify({ bootId, timeMs: clock.nowMs(), offSpan });
    await overwriteDurable(path, json.padEnd(markBytes)).catch((error: unknown) =>
      log.debug('cluster.disk-not-marked', { error: String(error) }),
    );
    clock.after(markEveryMs, () => void mark(), true);
  };
  void mark();
  return { offSpan, close: () => void (isClosed = true) };
}
