import { databaseOf, ownCommandOf } from '../../../model/data/database-server.ts';
import type { Service } from '../../../model/project.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import { tasksOfService } from '../../state/view.ts';
import { factsOf } from '../locations/service-facts.ts';
import { placesLeftBy } from './data-switches.ts';
import { isReady } from '../updates/readiness.ts';
import type { ComparedChange, Harm } from './change.ts';

/** Lists a container of each Redis that keeps its volume and gets `--appendonly yes`, with which it only reads a log. */
export function newLogReadersOf(change: ComparedChange): TaskObject[] {
  const { view, present, next } = change;
  const readsLog = (spec: Service | undefined): boolean =>
    spec !== undefined && /--appendonly\W+yes/.test(ownCommandOf(spec));
  return present
    .filter((one) => readsLog(next.get(one.name)) && !readsLog(one.spec))
    .filter(
      (one) =>
        databaseOf(factsOf(view, one))?.family === 'redis' && placesLeftBy(change, one).length === 0,
    )
    .flatMap((one) => tasksOfService(view, one.id).find((task) => isReady(task, one)) ?? []);
}

/** Finds those of them that have keys, but no log yet. */
export function ignoredDumps({ deployment: { project, harmFacts } }: ComparedChange): Harm[] {
  return (harmFacts?.withUnloggedKeys ?? []).map((name) => ({
    code: 'CLUSTER_DATA_HIDDEN',
    path: `services.${name}.command`,
    message: `with --appendonly yes, ${name} starts empty, and then overwrites the dump that has its keys`,
    hint:
      'first let the running server write its log: ' +
      `flotilla exec -p ${project.name} ${name} redis-cli config set appendonly yes`,
  }));
}
