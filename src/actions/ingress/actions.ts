import {
  inspectProxyOnNode,
  listRoutes,
  readAccessLog,
  readAccessLogOnNode,
} from '../../api/ingress.ts';
import { type Action, action, managerAction } from '../action.ts';

/** Routes and proxies. Their code is loaded by the first call. */
export const ingressActions: readonly Action[] = [
  managerAction(listRoutes, async (context, { project }, caller) =>
    (await import('./routes.ts')).describeRoutes(context, project ?? null, caller),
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
