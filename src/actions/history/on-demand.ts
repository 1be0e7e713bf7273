import { messageOf } from '../../base/app-error.ts';
import { finalNameOf } from '../../model/final-name.ts';
import { ownerOf, type OwnHistory } from './own-history.ts';
import type { Recorder, RecorderParts } from './recorder.ts';
import type { Entry } from './tables.ts';

const roundMs = 30_000;
const waitingMax = 1_000;

/** Records a round twice a minute. The start of the daemon loads neither the recorder nor SQLite. */
export function historyOnDemand(parts: RecorderParts): OwnHistory {
  const { clock, log } = parts;
  const startMs = clock.nowMs();
  const crashes: Entry[] = [];
  let loaded: Promise<Recorder> | null = null;
  const load = (): Promise<Recorder> =>
    (loaded ??= import('./recorder.ts').then(
      (module) => new module.Recorder(parts, { startMs, crashes }),
    ));
  const attempt = (work: (recorder: Recorder) => Promise<void>): Promise<void> =>
    load()
      .then(work)
      .catch((error: unknown) => log.warn('history.failed', { error: messageOf(error) }));
  const round = (): void => {
    // Rounds end with the minutes. NOTE: a timer may be a moment early.
    cancel = clock.after(roundMs + 1_000 - ((clock.nowMs() + 1_000) % roundMs), round, true);
    void attempt((one) => one.round());
  };
  let cancel = clock.after(roundMs, round, true);
  const unsubscribe = onCrash(parts, (entry) => {
    if (crashes.length < waitingMax) crashes.push(entry);
  });
  return {
    read: async (question) => (await load()).read(question),
    samples: async (id) => (await load()).samples(id),
    add: (entries) => attempt((one) => one.add(entries)),
    close: async () => {
      cancel();
      unsubscribe();
      if (loaded !== null || crashes.length > 0) await attempt((one) => one.close());
    },
  };
}

function onCrash({ engine, assigned, facts }: RecorderParts, note: (entry: Entry) => void): () => void {
  const stopping = new Set<string>();
  return engine.containers.onEvent((event) => {
    const { kind, containerId, timeMs } = event;
    if (kind === 'stopping') stopping.add(containerId);
    if (kind === 'starting' || kind === 'removed') stopping.delete(containerId);
    const isCrash = kind === 'exited' && event.exitCode !== 0 && !stopping.has(containerId);
    if (!isCrash && kind !== 'oom') return;
    const found = assigned().tasks.find((one) => one.task.containerId === containerId);
    if (found === undefined || ownerOf(found) === null) return;
    const [exitCode, isOfMemory] = kind === 'exited' ? [event.exitCode, event.oomKilled] : [null, true];
    const containerName = finalNameOf(found.task);
    note({
      project: found.service.projectName,
      key: `${containerName} ${timeMs}`,
      incident: { kind: 'crash', timeMs, node: facts.hostname, containerName, exitCode, isOfMemory },
    });
  });
}
