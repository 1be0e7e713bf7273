import { checkNodeNetwork, listTrafficProblems } from '../../api/networks.ts';
import { certificateChecks } from '../../membership/certificate-check.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { checkNetwork } from '../../net/self-check.ts';
import { type Action, action } from '../action.ts';
import { askNodes } from '../ask-nodes.ts';
import type { Context } from '../context.ts';
import { silentNodeFix } from '../../model/problems/network-fixes.ts';
import { isNamedBy, isSettled } from '../../model/problems/silent-nodes.ts';

export const trafficActions: readonly Action[] = [
  action(listTrafficProblems, async ({ net }, { body }) => [
    ...(await net.checkTraffic({
      networkIds: body.networkIds,
      ports: new Set(body.ports),
      needsAnswers: false,
    })),
    ...net.status().silentNodes.map((silentNode) => ({
      code: 'NET_NODE_SILENT',
      message: `${silentNode} does not answer, so its containers can't be reached: ${silentNodeFix}`,
      commands: [],
      silentNode,
    })),
  ]),
  action(checkNodeNetwork, async (context) => [
    ...(await checkNetwork(context)),
    ...(await certificateChecks(context.daemon.rootDir, context.clock.nowMs())),
  ]),
];

/** Another node that is slow must not hold up a deployment. */
const answerMsMax = 2000;
/** Each question costs the leader a TLS handshake. */
const askedMax = 20;

/**
 * What firewalls do to the traffic of these tasks, on their nodes and on that of the caller. A node that can't tell,
 * for example one of an older version, is only logged.
 */
export async function trafficWarnings(
  context: Context,
  tasks: readonly TaskObject[],
  caller: { readonly nodeId: string; readonly signal: AbortSignal },
): Promise<ChangeEvent[]> {
  const { queries, clock, log } = context;
  const body = {
    networkIds: [...new Set(tasks.flatMap((task) => task.attachments.map((one) => one.networkId)))],
    ports: [
      ...new Set(tasks.flatMap((task) => task.ports.map((one) => `${one.hostPort}/${one.protocol}`))),
    ],
  };
  if (body.networkIds.length === 0) return [];
  const nodes = queries.all('node');
  const ids = new Set([caller.nodeId, ...tasks.map((one) => one.nodeId)]);
  const asked = nodes
    .filter((one) => ids.has(one.id) && one.status === 'ready')
    .sort((a, b) => Number(b.id === caller.nodeId) - Number(a.id === caller.nodeId))
    .slice(0, askedMax);
  const shouldAnswer = (name: string): boolean =>
    nodes.some((one) => ids.has(one.id) && isNamedBy(one, name) && isSettled(one, clock.nowMs()));
  const results = await askNodes(context, {
    nodes: asked,
    msMax: answerMsMax,
    ask: (node, late) =>
      node.call(listTrafficProblems, { body }, AbortSignal.any([caller.signal, late])),
  });
  return results.flatMap((result) => {
    const { hostname } = result.node;
    if (result.kind !== 'answer') {
      log.info('net.not-checked', {
        node: hostname,
        error: 'error' in result ? String(result.error) : result.kind,
      });
      return [];
    }
    const place = nodes.length > 1 ? `on node ${hostname}, ` : '';
    return result.answer
      .filter(({ silentNode }) => silentNode === undefined || shouldAnswer(silentNode))
      .map(({ code, message, commands }): ChangeEvent => {
        const fix = commands.length > 0 ? `. To let them pass: ${commands.join(' && ')}` : '';
        return { kind: 'warning', code, message: `${place}${message}${fix}` };
      });
  });
}
