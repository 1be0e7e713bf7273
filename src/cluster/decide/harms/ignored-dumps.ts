import { databaseOf, ownCommandOf } from '../../../model/data/database-server.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import type { Service } from '../../../model/project.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import { tasksOfService } from '../../state/view.ts';
import { factsOf } from '../locations/service-facts.ts';
import { coveredData } from './covered-data.ts';
import { sparingService } from './sparing.ts';
import { placesLeftBy } from './data-switches.ts';
import { isReady } from '../updates/readiness.ts';
import type { ComparedChange, Harm } from './change.ts';

/** Lists a container of each Redis that would begin to read only its log. */
export function newLogReadersOf(change: ComparedChange): TaskObject[] {
  return servicesGettingLog(change).flatMap(
    (one) => tasksOfService(change.view, one.id).find((task) => isReady(task, one)) ?? [],
  );
}

/** Lists each Redis that keeps its volume and gets `--appendonly yes`. */
function servicesGettingLog(change: ComparedChange): ServiceObject[] {
  const { view, present, next } = change;
  const readsLog = (spec: Service | undefined): boolean =>
    spec !== undefined && /--appendonly\W+yes/.test(ownCommandOf(spec));
  return present
    .filter((one) => readsLog(next.get(one.name)) && !readsLog(one.spec))
    .filter(
      (one) =>
        databaseOf(factsOf(view, one))?.family === 'redis' &&
        placesLeftBy(change, one).length + coveredData(change, one).length === 0,
    );
}

/** Finds the Redis servers that would only read a log, and have keys but no log yet. A rollback spares them. */
export function ignoredDumps(change: ComparedChange): Harm[] {
  const { view, facts, spared, isRollbackOf } = change;
  const names = facts.withUnloggedKeys;
  return servicesGettingLog(change)
    .filter(({ name }) => names.includes(name) || spared.includes(`services.${name}`))
    .map((service) => {
      const { name, projectName } = service;
      const path = `services.${name}`;
      return {
        code: 'CLUSTER_DATA_HIDDEN',
        path,
        message: `with --appendonly yes, ${name} starts empty, and then overwrites the dump that has its keys`,
        hint:
          'first let the running server write its log, and give redis-cli the password if it needs one: ' +
          `flotilla exec -p ${projectName} ${name} redis-cli config set appendonly yes`,
        spare: isRollbackOf(path) ? sparingService(view, service) : undefined,
      };
    });
}
