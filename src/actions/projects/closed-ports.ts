import { closedPortFix } from '../../model/ingress/closed-port.ts';
import { isRouted } from '../../model/ingress/routes.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import type { ManagerContext } from '../context.ts';

type Scope = { readonly projectName: string; readonly services: readonly string[] };

/** `up -d` doesn't wait for a program that starts slowly. */
const wait = { stepMs: 50, steps: 30 };

function closedTasks({ queries }: ManagerContext, { projectName, services }: Scope) {
  return queries
    .tasks(projectName)
    .filter((one) => one.desired === 'running' && one.status.closedPort !== undefined)
    .filter((one) => services.length === 0 || services.includes(one.serviceName));
}

/** For each service that listens, but not where its route leads: what to do. */
export function misplacedListeners(context: ManagerContext, scope: Scope): ChangeEvent[] {
  const texts = closedTasks(context, scope).flatMap(({ serviceName, status: { closedPort } }) => {
    const service = context.queries.services(scope.projectName).find((one) => one.name === serviceName);
    const fix = closedPort && closedPortFix(serviceName, closedPort, service?.spec);
    const where = closedPort?.isAdded === true ? ` on port ${closedPort.port}` : '';
    return fix ? `${serviceName} gets no requests${where} yet; if that lasts, ${fix}` : [];
  });
  return Array.from(new Set(texts), (message) => ({
    kind: 'warning',
    code: 'INGRESS_PORT_CLOSED',
    message,
  }));
}

/** Warns of the services on this node that listen, but on none of their published ports. A route has its own check. */
export function unreachedServices(
  { queries, engine }: ManagerContext,
  projectName: string,
): ChangeEvent[] {
  const texts = queries
    .tasks(projectName)
    .flatMap(({ serviceId, serviceName, containerId, ports, desired }) => {
      const targets = ports.flatMap((one) => (one.protocol === 'tcp' ? one.containerPort : []));
      const isChecked = isRouted(queries.get('service', serviceId) ?? undefined);
      if (
        desired !== 'running' ||
        targets.length === 0 ||
        isChecked ||
        engine.containers.get(containerId) === null
      )
        return [];
      const { open, local } = engine.containers.listeningPorts(containerId);
      const instead = [...open, ...local.map((one) => `localhost:${one}`)].join(' and ');
      return instead === '' || open.some((one) => targets.includes(one))
        ? []
        : `${serviceName} publishes its port ${targets[0]}, but so far it only listens on ${instead}`;
    });
  return Array.from(new Set(texts), (message) => ({
    kind: 'warning',
    code: 'INGRESS_PORT_CLOSED',
    message,
  }));
}

/** For a deployment that doesn't wait for its routes: gives each container a moment to show where it listens. */
export async function closedPortWarnings(
  context: ManagerContext,
  scope: Scope,
  signal: AbortSignal,
): Promise<ChangeEvent[]> {
  const isSilent = (): boolean =>
    closedTasks(context, scope).some(
      ({ status: { closedPort } }) =>
        closedPort?.isOverdue === false &&
        (closedPort.otherPorts ?? closedPort.localPorts) === undefined,
    );
  for (let step = 0; step < wait.steps && !signal.aborted && isSilent(); step += 1)
    await context.clock.sleep(wait.stepMs, signal);
  return misplacedListeners(context, scope);
}
