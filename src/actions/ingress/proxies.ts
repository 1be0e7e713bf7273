import { inspectProxyOnNode, type NodeProxyReport, type ProxyProblem } from '../../api/ingress.ts';
import type { NodeObject } from '../../model/objects.ts';
import { supports } from '../../model/node-version.ts';
import { answersOf, type AskingParts, askNodes } from '../ask-nodes.ts';
import type { Context } from '../context.ts';

export type ProxyParts = AskingParts & Pick<Context, 'queries'>;

/** `report` is null if the node has not answered. */
export type AskedProxy = {
  readonly node: NodeObject;
  readonly isOutdated: boolean;
  readonly report: NodeProxyReport | null;
};

const answerMsMax = 5_000;

/** Asks all nodes that are up, at the same time. */
export async function askProxies(
  parts: ProxyParts,
  signal: AbortSignal,
  awaited?: { readonly project: string; readonly digest: string },
): Promise<AskedProxy[]> {
  const { queries } = parts;
  const nodes = queries.all('node').filter((one) => one.status === 'ready');
  const results = await askNodes(parts, {
    nodes: nodes.filter((one) => supports(one, 'routes')),
    msMax: answerMsMax,
    signal,
    awaitsOwn: true,
    ask: (node, late) => node.call(inspectProxyOnNode, { body: { awaited } }, late),
  });
  const reports = answersOf(results);
  return nodes.map((node) => ({
    node,
    isOutdated: !supports(node, 'routes'),
    report: reports.get(node.id) ?? null,
  }));
}

/** Why nodes don't serve routes. */
export function problemsOf(asked: readonly AskedProxy[]): ProxyProblem[] {
  return asked.flatMap(({ node: { hostname: node }, isOutdated, report }): ProxyProblem[] => {
    if (report !== null)
      return report.problems.map(({ code, message, hint }) => ({ node, code, message, hint }));
    if (!isOutdated)
      return [
        {
          node,
          code: 'DAEMON_NODE_UNREACHABLE',
          message: 'its state is unknown, because the node has not answered',
          hint: null,
        },
      ];
    return [
      {
        node,
        code: 'DAEMON_NODE_OUTDATED',
        message: 'its version of Flotilla has no proxy, and its containers get no requests',
        hint: 'upgrade it: see docs/upgrading.md',
      },
    ];
  });
}
