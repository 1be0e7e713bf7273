import { humanDuration } from '../../base/units.ts';
import { decideReplicas, type Verdict } from '../../cluster/autoscale/decide.ts';
import { observe, readyTasks, scalingChange } from '../../cluster/autoscale/observe.ts';
import { ratesBetween, type TaskRates } from '../../cluster/samples.ts';
import { get, type View } from '../../cluster/state/view.ts';
import { type Autoscale, autoscaleOf } from '../../model/services/autoscale.ts';
import type { ServiceObject } from '../../model/objects.ts';
import type { Samples } from '../../model/samples.ts';
import type { Controller } from '../runner.ts';
import type { ScheduleParts } from './parts.ts';

export type Autoscaler = {
  /** For one term. */
  readonly controller: () => Controller;
  readonly explain: (service: ServiceObject) => string[];
};

export const sampleEveryMs = 2_000;
/** Rates are the averages since the oldest of this many earlier samples. */
const momentsMax = 3;

/** `ready`: service ID → the IDs of its ready tasks. */
type Moment = { readonly samples: Samples; readonly ready: ReadonlyMap<string, ReadonlySet<string>> };
type Scaled = { readonly service: ServiceObject; readonly autoscale: Autoscale };

/** Samples the autoscaled services, and stores a new number of containers. Nothing else is written. */
export function createAutoscaler(parts: ScheduleParts): Autoscaler {
  const { store, clock } = parts;
  let moments: readonly Moment[] = [];
  let verdicts: ReadonlyMap<string, Verdict> = new Map();
  const run = async (): Promise<number> => {
    const wanted = scaledServices(store.view());
    if (wanted.length === 0) {
      [moments, verdicts] = [[], new Map()];
      return 0;
    }
    const samples = await parts.samples({ usageOf: wanted.map((one) => one.service.id) });
    const view = store.view();
    const all = scaledServices(view);
    const ready = new Map(
      all.map(({ service }) => [service.id, new Set(readyTasks(view, service).map((one) => one.id))]),
    );
    const now = { samples, ready };
    verdicts = decideAll(view, all, { moments, now, verdicts, nowMs: clock.monotonicMs() });
    moments = [...moments, now].slice(-momentsMax);
    await Promise.all(all.map(({ service }) => apply(parts, service, verdicts.get(service.id))));
    return sampleEveryMs;
  };
  return {
    controller: () => {
      [moments, verdicts] = [[], new Map()];
      return {
        name: 'autoscaler',
        concerns: ({ events }) =>
          moments.length === 0 && events.some(({ object }) => object.kind === 'service'),
        due: (view) => (moments.length > 0 || scaledServices(view).length > 0 ? [{ key: 'round' }] : []),
        run,
      };
    },
    explain: (service) =>
      linesOf(
        service,
        store.leadership().isLeader ? verdicts.get(service.id) : undefined,
        clock.nowMs(),
      ),
  };
}

function scaledServices(view: View): Scaled[] {
  return [...view.tables.service.values()].flatMap((service) => {
    const autoscale =
      service.desired === 'running' && service.run === undefined ? autoscaleOf(service.spec) : null;
    return autoscale === null ? [] : [{ service, autoscale }];
  });
}

type Round = {
  readonly moments: readonly Moment[];
  readonly now: Moment;
  readonly verdicts: ReadonlyMap<string, Verdict>;
  readonly nowMs: number;
};

function decideAll(
  view: View,
  all: readonly Scaled[],
  { moments, now, verdicts, nowMs }: Round,
): Map<string, Verdict> {
  const ratesSince = new Map<Moment, ReadonlyMap<string, TaskRates>>();
  return new Map(
    all.map(({ service, autoscale }) => {
      const since = baseline(moments, now, service.id) ?? { samples: now.samples, ready: new Map() };
      const rates = ratesSince.get(since) ?? ratesBetween(since.samples, now.samples);
      ratesSince.set(since, rates);
      const hasAllRequests =
        moments.length > 0 &&
        now.samples.missing.length === 0 &&
        [...now.samples.nodes].every(([id, { epoch }]) => since.samples.nodes.get(id)?.epoch === epoch);
      const wasReady = since.ready.get(service.id) ?? new Set<string>();
      const observed = observe(view, service, autoscale, { rates, wasReady, hasAllRequests });
      const memory = verdicts.get(service.id)?.memory ?? null;
      return [service.id, decideReplicas(autoscale, observed, { memory, nowMs })];
    }),
  );
}

/**
 * The oldest moment since which the same containers have shared the load, or else the last one. An average that
 * reaches back before an increase would count that load twice.
 */
function baseline(moments: readonly Moment[], now: Moment, serviceId: string): Moment | undefined {
  const present = now.ready.get(serviceId) ?? new Set();
  const changed = moments.findLastIndex(
    ({ ready }) => (ready.get(serviceId)?.symmetricDifference(present).size ?? 1) > 0,
  );
  return moments[changed + 1] ?? moments.at(-1);
}

async function apply(
  { records, clock, log }: ScheduleParts,
  service: ServiceObject,
  verdict: Verdict | undefined,
): Promise<void> {
  if (verdict === undefined || verdict.replicas === service.replicas) return;
  const scaling = {
    timeMs: clock.nowMs(),
    from: service.replicas,
    to: verdict.replicas,
    reason: verdict.reason,
  };
  const isApplied = await records.write((view) => {
    const present = get(view, 'service', service.id);
    // A command has come first.
    if (present?.version !== service.version) return { changes: [], result: false };
    return { changes: [scalingChange(present, scaling)], result: true };
  });
  if (isApplied)
    log.info('manager.autoscaled', { project: service.projectName, service: service.name, ...scaling });
}

function linesOf(
  { spec, desired, replicas, scalings = [] }: ServiceObject,
  verdict: Verdict | undefined,
  nowMs: number,
): string[] {
  const autoscale = autoscaleOf(spec);
  if (autoscale === null) return [];
  const state =
    desired === 'running' ? (verdict?.reason ?? 'it has not been measured yet') : 'it is stopped';
  return [
    `it is autoscaled from ${autoscale.min} to ${autoscale.max} containers, and has ${replicas}: ${state}`,
    ...scalings.map(({ timeMs, from, to, reason }) => {
      const ago = humanDuration(Math.max(0, nowMs - timeMs) / 1000).toLowerCase();
      return `it was scaled from ${from} to ${to} ${ago} ago: ${reason}`;
    }),
  ];
}
