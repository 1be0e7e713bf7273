import { readHistory, readHistoryOnNode } from '../../api/history.ts';
import { listUsageSamples } from '../../api/usage-samples.ts';
import type { Duty } from '../../manager/runner.ts';
import { type Action, action, managerAction } from '../action.ts';
import { findContainer } from '../containers/summaries.ts';
import type { ManagerContext } from '../context.ts';

const surveyMs = 20_000;
/** Each node answers over a new connection, which costs the leader a TLS handshake. */
const surveyMsPerNode = 200;

export const historyActions: readonly Action[] = [
  managerAction(readHistory, async (context, input, { signal }) =>
    (await import('./cluster-history.ts')).historyOfCluster(context, input, signal),
  ),
  action(readHistoryOnNode, ({ history }, question) => history.read(question)),
  action(listUsageSamples, async ({ engine, history }, { name }) =>
    history.samples(findContainer(engine, name).id),
  ),
];

/** Only the leader knows the problems. It notes them in the history of its own node. */
export function historyDuty(context: ManagerContext): Duty {
  const run = async (): Promise<number> => {
    await (await import('./cluster-history.ts')).noteIncidents(context);
    return Math.max(surveyMs, surveyMsPerNode * context.queries.all('node').length);
  };
  return {
    isNeeded: (objects) => objects.some((one) => one.kind === 'service'),
    load: async () => [
      { name: 'history', concerns: () => false, due: () => [{ key: 'round', delayMs: surveyMs }], run },
    ],
  };
}
