import type { NodeProxyReport } from '../../api/ingress.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { isErrorCode } from '../../base/error-codes.ts';
import { isEveryAddress } from '../../base/ports.ts';
import { isReplacedBy } from '../../cluster/decide/taken-ports.ts';
import type { Deployment } from '../../model/deployment.ts';
import type { Service } from '../../model/project.ts';
import { routesOf } from '../../model/ingress/routes.ts';
import { endCommand, ownerText } from '../../model/standalone.ts';
import { isAtRest } from '../projects/needs.ts';
import { type AskedProxy, askProxies, type ProxyParts } from './proxies.ts';

type Named = readonly [name: string, service: Service];

const error = { severity: 'error', line: 0, column: 0 } as const;

/**
 * What keeps the proxies and these services from running side by side: ports that they publish, and, for the first
 * routes of an application, a node that can't start its proxy.
 */
export async function proxyConflicts(
  parts: ProxyParts,
  { deployment, services }: { readonly deployment: Deployment; readonly services: readonly Named[] },
  signal: AbortSignal,
): Promise<Diagnostic[]> {
  const { project } = deployment;
  const asked = await askProxies(parts, signal);
  const published = services.flatMap((one) => publishedConflicts(one, asked));
  const [name] = services.find(([, spec]) => routesOf(spec).length > 0) ?? [];
  const hadRoutes = parts.queries.routed().some((one) => one.projectName === project.name);
  if (published.length > 0 || name === undefined || hadRoutes) return published;
  const names = services.map(([one]) => one);
  const tasks = parts.queries.tasks(null).filter((one) => !isAtRest(one));
  const found = asked.flatMap(({ node, report }) =>
    (report?.problems ?? []).flatMap(({ code, message, hint, port }): Diagnostic[] => {
      const holders = tasks.filter((task) =>
        task.ports.some(
          (one) =>
            one.hostPort === port &&
            one.protocol === 'tcp' &&
            (one.isOnEveryNode === true || task.nodeId === node.id),
        ),
      );
      // The others give up their ports, or there would have been a conflict above.
      const rival = holders.find((one) => !isReplacedBy(deployment, names, one));
      if (rival === undefined && holders.length > 0) return [];
      const text =
        rival === undefined
          ? {
              message: `${asked.length > 1 ? `node ${node.hostname}: ` : ''}${message}`,
              ...(hint === null ? {} : { hint }),
            }
          : {
              message: `routes need port ${port}, which is published by ${ownerText(rival)}`,
              hint: `give that service a route instead of the port, or stop it: ${endCommand(rival, 'stop')}`,
            };
      return [
        {
          ...error,
          code: isErrorCode(code) ? code : 'INGRESS_PROXY_FAILED',
          path: `services.${name}.x-ingress`,
          ...text,
        },
      ];
    }),
  );
  return [...new Map(found.map((one) => [one.message, one])).values()];
}

function publishedConflicts([name, { ports = [] }]: Named, asked: readonly AskedProxy[]): Diagnostic[] {
  return ports.flatMap(({ published, protocol, host_ip: hostIp = '' }, index): Diagnostic[] => {
    const isOf = ({ address, httpPort, httpsPort }: NodeProxyReport): boolean =>
      [httpPort, httpsPort].includes(Number(published)) &&
      (isEveryAddress(hostIp) || isEveryAddress(address ?? '') || address === hostIp);
    if (protocol === 'udp' || !asked.some(({ report }) => report !== null && isOf(report))) return [];
    return [
      {
        ...error,
        code: 'INGRESS_PORT_IN_USE',
        message: `service ${name}: port ${published}/tcp belongs to the proxy while there are routes`,
        hint: 'publish another port, or give the service a route with x-ingress; flotilla domain ls lists the routes',
        path: `services.${name}.ports[${index}]`,
      },
    ];
  });
}
