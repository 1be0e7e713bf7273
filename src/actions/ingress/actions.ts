import {
  endMaintenance,
  inspectProxyOnNode,
  listRoutes,
  readAccessLog,
  readAccessLogOnNode,
  startMaintenance,
} from '../../api/ingress.ts';
import { type Action, action, managerAction } from '../action.ts';

/** Routes and proxies. Their code is loaded by the first call. */
export const ingressActions: readonly Action[] = [
  managerAction(listRoutes, async (context, { project }, caller) =>
    (await import('./routes.ts')).describeRoutes(context, project ?? null, caller),
  ),
  managerAction(startMaintenance, async (context, input, caller) =>
    (await import('./maintenance.ts')).switchOn(context, input, caller),
  ),
  managerAction(endMaintenance, async (context, { project }, { signal }) =>
    (await import('./maintenance.ts')).switchOff(context, project, signal),
  ),
  action(inspectProxyOnNode, async (context, { body }, { signal }) =>
    (await import('./own-proxy.ts')).inspectOwnProxy(context, body.awaited ?? null, signal),
  ),
  managerAction(readAccessLog, async (context, wanted, caller) =>
    (await import('./access-log.ts')).entriesOfCluster(context, wanted, caller),
  ),
  action(readAccessLogOnNode, async function* (context, wanted, { signal }) {
    yield* (await import('./access-log.ts')).entriesOfNode(context, wanted, signal);
  }),
];
