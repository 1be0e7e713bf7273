import type { Engine } from '../../engine/engine.ts';
import type { Control } from '../../manager/control.ts';
import type { Queries } from '../../manager/queries.ts';
import { isUp } from '../../model/container.ts';
import type { ServiceObject } from '../../model/objects.ts';
import { isAlone } from '../../model/standalone.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { findContainer, isHere } from './summaries.ts';
import type { EventLog } from '../events/event-log.ts';
import type { LateRemovals } from './late-removals.ts';
import { getsSuccessor } from './swarm-containers.ts';
import { waitForRemoval } from './wait-for-removal.ts';

type Options = {
  readonly eventLog: Pick<EventLog, 'expectKill'>;
  readonly lateRemovals: Pick<LateRemovals, 'add'> | null;
  readonly engine: Engine;
  readonly queries: Queries;
  readonly removeServices: Control['remove'];
  readonly names: readonly string[];
  readonly isForced: boolean;
  readonly volumes: boolean;
  readonly signal: AbortSignal;
};

type Named = {
  readonly service: ServiceObject;
  readonly tasks: readonly TaskObject[];
};

/**
 * Removes the services of compose files whose containers are all named, until the next `up`: otherwise, they would
 * get new containers, and `rm -f $(flotilla ps -a -q)` would never leave a machine empty. Returns the names of the
 * removed containers, as given. In a cluster, nothing is removed: there, a container that is gone is replaced.
 */
export async function removeWholeServices(options: Options): Promise<readonly string[]> {
  const { engine, queries, names, isForced, volumes, signal } = options;
  if (queries.all('node').length > 1) return [];
  const ids = new Map(
    names.filter((name) => isHere(engine, name)).map((name) => [name, findContainer(engine, name).id]),
  );
  const whole = wholeServices(options, new Set(ids.values()));
  const removed = new Set<string>();
  for (const { service, tasks } of whole) {
    for (const { containerId } of tasks) options.eventLog.expectKill(containerId);
    await options.removeServices({
      projectName: service.projectName,
      services: [service.name],
      isStopping: true,
      removeVolumes: volumes,
      stopGraceMs: isForced ? 0 : null,
    });
    for (const { containerId } of tasks) removed.add(containerId);
  }
  await Promise.all(
    whole
      .flatMap(({ tasks }) => tasks)
      .map(({ id, containerId }) =>
        waitForRemoval({ engine, queries, containerId, taskId: id, signal }),
      ),
  );
  // A task without a container has no event of the engine.
  if (!signal.aborted)
    for (const task of whole.flatMap(({ tasks }) => tasks)) options.lateRemovals?.add(task);
  return names.filter((name) => removed.has(ids.get(name) ?? ''));
}

function wholeServices(
  { engine, queries, isForced }: Options,
  named: ReadonlySet<string>,
): readonly Named[] {
  const found = new Map<string, ServiceObject>();
  for (const id of named) {
    const service = queries.get('service', queries.taskOfContainer(id)?.serviceId ?? '');
    if (service !== null) found.set(service.id, service);
  }
  return [...found.values()]
    .filter(
      (one) =>
        one.run === undefined &&
        one.desired !== 'removed' &&
        !isAlone(one, queries.get('project', one.projectName)),
    )
    .map((service) => ({
      service,
      tasks: queries
        .tasks(service.projectName)
        .filter((one) => one.serviceId === service.id && one.desired !== 'removed'),
    }))
    .filter(({ tasks }) =>
      tasks.every(({ containerId }) => {
        const container = engine.containers.get(containerId);
        const isRemovable = isForced && !getsSuccessor(queries, containerId);
        return container === null || (named.has(containerId) && (isRemovable || !isUp(container)));
      }),
    );
}
