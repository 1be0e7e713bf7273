import type { Clock } from '../base/clock.ts';
import { createPacer, runPaced } from '../base/pacer.ts';
import type { IdGenerator } from '../cluster/decide/draft.ts';
import { planOf } from '../cluster/decide/plan.ts';
import { simulate, type SimulatedCommit } from '../cluster/decide/simulate.ts';
import type { TaskImage } from '../model/task-object.ts';
import type { Plan } from '../model/plan.ts';
import { type Control, createControl } from './control.ts';
import type { Planner } from './planner.ts';
import type { ClusterStore } from './store/store.ts';

/**
 * A `Control` whose calls change nothing: they compute the consequences, and report progress as if the
 * changes had been made.
 */
export type DryRun = {
  readonly control: Control;
  /** What the calls so far would change in an application. */
  readonly plan: (projectName: string) => Omit<Plan, 'images'>;
};

/** In: the properties of images that no container uses yet, by reference. */
export function createDryRun(options: {
  readonly store: ClusterStore;
  readonly clock: Clock;
  readonly images: ReadonlyMap<string, TaskImage>;
  /** Ends the simulation, which may take long, when nobody waits for it. */
  readonly signal?: AbortSignal | undefined;
}): DryRun {
  const { clock, images, signal } = options;
  const pace = createPacer(clock);
  const base = options.store.view();
  const idGenerator = plannedIds();
  const commits: SimulatedCommit[] = [];
  const planner: Pick<Planner, 'submit' | 'idGenerator'> = {
    idGenerator,
    submit: async (decide) => {
      const view = commits.at(-1)?.view ?? base;
      const decision = await pace(() => decide(view, idGenerator));
      const steps = simulate(view, () => decision.changes, {
        idGenerator,
        nowMs: clock.nowMs(),
        images,
      });
      commits.push(...(await runPaced(steps, pace, signal)));
      return { result: decision.result, revision: view.revision };
    },
  };
  const store: Pick<ClusterStore, 'view' | 'watch'> = {
    view: () => commits[0]?.view ?? base,
    watch: async function* ({ fromRevision }) {
      yield* commits.filter((one) => one.revision > fromRevision);
    },
  };
  return {
    // All monitoring periods have passed.
    control: createControl({
      store,
      planner,
      clock: { ...clock, nowMs: () => Infinity },
      askNodes: () => null,
    }),
    plan: (projectName) => planOf(base, commits, projectName),
  };
}

function plannedIds(): IdGenerator {
  let count = 0;
  const next = (): string => `planned-${(count += 1)}`;
  return { id: next, containerId: next };
}
