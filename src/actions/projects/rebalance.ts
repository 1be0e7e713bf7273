import { rebalanceService } from '../../api/services.ts';
import { AppError } from '../../base/app-error.ts';
import type { ServiceObject } from '../../model/objects.ts';
import { type Action, managerAction } from '../action.ts';
import type { ManagerContext } from '../context.ts';
import { storedNameOf } from '../../model/services/names.ts';
import { serviceNotFound } from '../not-found.ts';
import { moveMsMax } from '../../model/task-object.ts';
import { moveStateOf } from '../../cluster/decide/rebalance.ts';

const pollMs = 100;

type Event =
  | {
      readonly kind: 'moved';
      readonly containerName: string;
      readonly from: string;
      readonly to: string;
    }
  | { readonly kind: 'stays'; readonly reason: string };

/**
 * One container at a time. A move that fails, or whose caller leaves, is taken back: the old container keeps running.
 */
export const rebalanceAction: Action = managerAction(
  rebalanceService,
  async function* (
    context,
    { project, service: name },
    { signal },
  ): AsyncGenerator<Event, void, undefined> {
    const { queries, control, clock } = context;
    const service = queries.services(project).find((one) => one.name === name);
    if (service === undefined) throw serviceNotFound(project, name);
    const hostname = (nodeId: string): string => queries.get('node', nodeId)?.hostname ?? nodeId;
    const doneSlots: number[] = [];
    while (!signal.aborted) {
      const untilMs = clock.nowMs() + moveMsMax;
      const step = await control.rebalance({ serviceId: service.id, doneSlots, untilMs });
      if (step.kind === 'stay') {
        if (step.reason !== null) yield { kind: 'stays', reason: step.reason };
        return;
      }
      doneSlots.push(step.slot);
      const to = await followMove(context, service, { ...step, untilMs }, signal);
      yield {
        kind: 'moved',
        containerName: step.containerName,
        from: hostname(step.nodeId),
        to: hostname(to),
      };
    }
  },
);

type Move = {
  readonly taskId: string;
  readonly slot: number;
  readonly containerName: string;
  readonly untilMs: number;
};

/** Returns the new node. Errors: CLUSTER_NOT_MOVED. */
async function followMove(
  { queries, control, clock }: ManagerContext,
  service: ServiceObject,
  move: Move,
  signal: AbortSignal,
): Promise<string> {
  let state = moveStateOf(queries.view(), service.id, move);
  while (state.kind === 'moving' && !signal.aborted && clock.nowMs() < move.untilMs) {
    await clock.sleep(pollMs);
    state = moveStateOf(queries.view(), service.id, move);
  }
  if (state.kind === 'moved') return state.nodeId;
  await control.cancelRebalance(move.taskId);
  const reason = state.kind === 'failed' ? state.reason : 'its replacement did not become ready in time';
  throw new AppError({
    code: 'CLUSTER_NOT_MOVED',
    message: `${move.containerName} was not moved: ${reason}`,
    hint: `flotilla service ps ${storedNameOf(service, queries.get('project', service.projectName))}`,
  });
}
