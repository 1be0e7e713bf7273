import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import { endTrial, isOnTrial } from '../cluster/decide/updates/canary.ts';
import {
  judgeCanary,
  nothingObserved,
  type Observation,
} from '../cluster/decide/updates/canary-verdict.ts';
import { isCurrent } from '../cluster/decide/facts.ts';
import { ratesBetween, type TaskRates } from '../cluster/samples.ts';
import { allOf, get, tasksOfService } from '../cluster/state/view.ts';
import { canaryOf } from '../model/services/canary.ts';
import type { ServiceObject, StoredObject } from '../model/objects.ts';
import { noSamples, type SampleRequest, type Samples } from '../model/samples.ts';
import type { TaskObject } from '../model/task-object.ts';
import type { Planner } from './planner.ts';
import type { Controller, Duty } from './runner.ts';
import type { ClusterStore } from './store/store.ts';
import { isReady } from '../cluster/decide/updates/readiness.ts';

const periodMs = 1_000;

type WatchParts = {
  readonly store: ClusterStore;
  readonly planner: Pick<Planner, 'submit'>;
  readonly clock: Clock;
  readonly log: Log;
  readonly samples: (request: SampleRequest) => Promise<Samples>;
};

/**
 * Counts the requests of services with a canary on trial, and stores the verdicts. The counts are only in the leader's
 * memory, so the next leader observes for the whole duration again.
 */
export function canaryDuty(parts: WatchParts): Duty {
  return {
    isNeeded: (objects) => objects.some(hasTrial),
    load: () => Promise.resolve([watcher(parts)]),
  };
}

function hasTrial(object: StoredObject): boolean {
  return object.kind === 'service' && isOnTrial(object);
}

function watcher(parts: WatchParts): Controller {
  const { store, clock } = parts;
  const onTrial = (): ServiceObject[] => allOf(store.view(), 'service').filter(isOnTrial);
  let observations = new Map<string, Observation>();
  let last = { samples: noSamples, atMs: 0 };
  const run: Controller['run'] = async (_, signal) => {
    const now = { samples: await parts.samples({ usageOf: [] }), atMs: clock.monotonicMs() };
    signal.throwIfAborted();
    const isComparable = [...now.samples.nodes.keys()].some((id) => last.samples.nodes.has(id));
    const interval = {
      rates: ratesBetween(last.samples, now.samples),
      ms: isComparable ? now.atMs - last.atMs : 0,
    };
    last = now;
    const before = observations;
    observations = new Map();
    for (const service of onTrial()) {
      const key = trialKey(service);
      const earlier = before.get(key);
      // A part of the first interval was before this trial.
      const seen =
        earlier === undefined
          ? nothingObserved
          : observe(earlier, { ...interval, service, tasks: tasksOfService(store.view(), service.id) });
      observations.set(key, seen);
      await conclude(parts, service, seen);
    }
    // Otherwise one more round would be due, to forget them.
    if (onTrial().length === 0) observations.clear();
    return periodMs;
  };
  return {
    name: 'canaries',
    concerns: ({ events }) => events.some(({ object }) => hasTrial(object)),
    due: () => (observations.size > 0 || onTrial().length > 0 ? [{ key: 'round' }] : []),
    run,
  };
}

function trialKey({ id, update }: ServiceObject): string {
  return `${id} ${update?.revision ?? 0}`;
}

type Interval = {
  readonly service: ServiceObject;
  readonly tasks: readonly TaskObject[];
  readonly rates: ReadonlyMap<string, TaskRates>;
  readonly ms: number;
};

/** Time only counts while a new container is ready. Its errors also count if it has just crashed. */
function observe(seen: Observation, { service, tasks, rates, ms }: Interval): Observation {
  const isServing = tasks.some((one) => isCurrent(one, service) && isReady(one, service));
  if (!isServing && seen.observedMs === 0) return seen;
  const sums = { canary: { ...seen.canary }, previous: { ...seen.previous } };
  for (const task of tasks) {
    const sum = sums[isCurrent(task, service) ? 'canary' : 'previous'];
    sum.requests += rates.get(task.id)?.requests ?? 0;
    sum.errors += rates.get(task.id)?.errors ?? 0;
  }
  return { ...sums, observedMs: seen.observedMs + (isServing ? ms : 0) };
}

/** A verdict that can't be stored is reached again in the next round. */
async function conclude(
  { planner, log }: WatchParts,
  service: ServiceObject,
  seen: Observation,
): Promise<void> {
  const settings = canaryOf(service.spec);
  const verdict = settings === null ? null : judgeCanary(settings, seen);
  if (verdict === null) return;
  await planner
    .submit((view) => {
      const now = get(view, 'service', service.id);
      const isSame = now !== undefined && trialKey(now) === trialKey(service);
      return { changes: isSame ? endTrial(now, verdict) : [], result: null };
    })
    .catch((error: unknown) => log.warn('manager.canary-verdict-not-stored', { error: String(error) }));
}
