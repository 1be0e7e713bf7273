import { derived } from '../../base/derived.ts';
import type { OwnData } from '../../model/data/own-data.ts';
import { containerKeepsData } from '../../model/generated-keys.ts';
import type { Context } from '../context.ts';

type Memory = { found: readonly OwnData[]; nextMs: number; basis: string };

const memoryOf = derived<object, Memory>(() => ({ found: [], nextMs: -Infinity, basis: '' }));
/** A quick search is made for each report. After a slow one, the node rests this many times as long. */
const restFactor = 20;
const restMsMax = 60_000;
const quickMs = 200;
const waitMsMax = 1_000;

/** The data outside volumes for this node's report. A slow search goes on, and a later report has its result. */
export async function reportedOwnData({ engine, clock, log }: Context): Promise<OwnData[]> {
  const ids = engine.containers.list().flatMap((one) => (containerKeepsData(one.labels) ? one.id : []));
  const memory = memoryOf(engine);
  const beganMs = clock.monotonicMs();
  const search = async (): Promise<void> => {
    memory.nextMs = Infinity;
    memory.basis = ids.join();
    const found: OwnData[] = [];
    for (const id of ids)
      await engine.ownData(id).then(
        (own) => found.push(...own.filter((one) => one.isUnknown !== true)),
        // It may have been removed meanwhile.
        (error: unknown) => log.debug('own-data.not-searched', { container: id, error: String(error) }),
      );
    memory.found = found;
    memory.nextMs =
      clock.monotonicMs() + Math.min(restMsMax, (clock.monotonicMs() - beganMs - quickMs) * restFactor);
  };
  const isDue = beganMs >= memory.nextMs || (memory.basis !== ids.join() && memory.nextMs !== Infinity);
  if (ids.length > 0 && isDue) await Promise.race([search(), clock.sleep(waitMsMax)]);
  return memory.found.filter((one) => ids.includes(one.containerId));
}
