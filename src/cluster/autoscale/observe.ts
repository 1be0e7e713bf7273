import {
  type Autoscale,
  cpuBaseOf,
  memoryBaseOf,
  type Scaling,
} from '../../model/services/autoscale.ts';
import type { ServiceObject } from '../../model/objects.ts';
import type { TaskObject } from '../../model/task-object.ts';
import type { Change } from '../../model/transaction.ts';
import { patch } from '../decide/draft.ts';
import { presentUpdate } from '../decide/update.ts';
import { asVersionOf, scaled } from '../decide/versions.ts';
import { lowerResources } from '../lower/resources.ts';
import type { TaskRates } from '../samples.ts';
import { tasksOfService, type View } from '../state/view.ts';
import type { Observation, Reading } from './decide.ts';
import { isReady } from '../decide/updates/readiness.ts';

export const scalingsMax = 10;

export function readyTasks(view: View, service: ServiceObject): TaskObject[] {
  return tasksOfService(view, service.id).filter(
    (task) =>
      !task.isDone && task.status.isWarmingUp !== true && isReady(task, asVersionOf(service, task)),
  );
}

export type Measured = {
  readonly rates: ReadonlyMap<string, TaskRates>;
  /** The tasks that were already ready when the measurement began: the start of a program is not load. */
  readonly wasReady: ReadonlySet<string>;
  readonly hasAllRequests: boolean;
};

export function observe(
  view: View,
  service: ServiceObject,
  { targets }: Autoscale,
  measured: Measured,
): Observation {
  const { rates, wasReady, hasAllRequests } = measured;
  const ready = readyTasks(view, service);
  const readings = targets.map(({ metric }): Reading => {
    if (metric === 'requests_per_second') {
      // Also those that went to containers that have been replaced since.
      const all = tasksOfService(view, service.id).map(
        (task) => rates.get(task.id)?.requestsPerSecond ?? 0,
      );
      return { metric, total: sum(all), measured: ready.length, isIncomplete: !hasAllRequests };
    }
    const values = ready.flatMap((task) => {
      const { spec } = asVersionOf(service, task);
      const { cpus = null, memoryBytes = null } =
        (wasReady.has(task.id) ? rates.get(task.id) : undefined) ?? {};
      const [used, base] =
        metric === 'cpu' ? [cpus, cpuBaseOf(spec)] : [memoryBytes, memoryBaseOf(spec)];
      return used === null || base === null ? [] : [(100 * used) / base];
    });
    return {
      metric,
      total: sum(values),
      measured: values.length,
      isIncomplete: values.length < ready.length,
      isAtLimit:
        metric === 'cpu' &&
        ready.every((task) => usesCpuLimit(asVersionOf(service, task), rates.get(task.id))),
    };
  });
  return { replicas: service.replicas, readings, isUpdating: presentUpdate(service)?.endedMs === null };
}

function usesCpuLimit({ spec }: ServiceObject, rates: TaskRates | undefined): boolean {
  const limit = (lowerResources(spec).nanoCpus ?? Infinity) / 1e9;
  return (rates?.cpus ?? 0) >= 0.95 * limit;
}

function sum(values: readonly number[]): number {
  return values.reduce((a, b) => a + b, 0);
}

/** As with `scale`, the number also holds if an update is rolled back. Unlike there, it ends with `x-autoscale`. */
export function scalingChange(service: ServiceObject, scaling: Scaling): Change {
  const scalings = [...(service.scalings ?? []), scaling].slice(-scalingsMax);
  return patch<'service'>(service, { ...scaled(service, scaling.to), isScaledByHand: false, scalings });
}
