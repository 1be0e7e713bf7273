import type { Service } from '../project.ts';
import type { ClosedPort } from '../task-object.ts';

/** The port in the container, if a route has the published port instead, and the container listens on the former. */
export function meantPortOf(
  { port, otherPorts = [] }: Pick<ClosedPort, 'port' | 'otherPorts'>,
  spec: Pick<Service, 'ports' | 'expose'> | null | undefined,
): number | undefined {
  // The file says that the container has this port, too, so it may only be slow to open it.
  const declared = [...(spec?.ports ?? []).map((one) => one.target), ...(spec?.expose ?? [])];
  if (declared.some((one) => Number.parseInt(String(one), 10) === port)) return undefined;
  return spec?.ports?.find((one) => one.published === String(port) && otherPorts.includes(one.target))
    ?.target;
}

/** Where the container of a service listens instead, and what to do. null: nowhere, or its node doesn't tell. */
export function closedPortFix(
  name: string,
  closed: ClosedPort,
  spec: Pick<Service, 'ports' | 'expose'> | undefined,
): string | null {
  const { port, otherPorts = [], localPorts = [] } = closed;
  const meant = meantPortOf(closed, spec);
  if (meant !== undefined)
    return `give the route the port ${meant}: ${name} listens there, and ${port} is the published port`;
  if (localPorts.includes(port)) return localhostFix(name, port);
  if (otherPorts.length > 0)
    return `correct the port of the route: ${name} listens on port ${otherPorts.join(' and ')}, not on ${port}`;
  if (localPorts.length === 0) return null;
  const addresses = localPorts.map((one) => `localhost:${one}`).join(' and ');
  return `make ${name} listen on 0.0.0.0, and correct the port of the route: it only listens on ${addresses}`;
}

/** The fix for a server that has its port open only on localhost. */
export function localhostFix(name: string, port: number): string {
  return `make ${name} listen on 0.0.0.0:${port}: it only listens on localhost:${port}, which the proxy can't reach`;
}
