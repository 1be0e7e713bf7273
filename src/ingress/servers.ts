import type { AssignedRoute } from '../model/ingress/ingress.ts';
import { backendOf } from './backend-config.ts';
import { word } from './config-words.ts';

/** A server as HAProxy has it. Its name is the ID of its task. */
export type Server = {
  readonly backend: string;
  readonly name: string;
  readonly ip: string;
  readonly port: number;
  readonly weight: number;
  readonly isEnabled: boolean;
};

export type WantedServer = Server & Pick<AssignedRoute, 'protocol' | 'isSticky'>;

const protocolOptions = {
  http: '',
  h2c: ' proto h2',
  https: ' ssl verify none sni var(txn.host) alpn h2,http/1.1',
} as const;

/** Healthy containers get the requests. If there are none, all running ones do, as for a service's own address. */
export function serversOf(route: AssignedRoute): WantedServer[] {
  const { protocol, isSticky, servers } = route;
  const inRotation = servers.some((one) => one.state === 'serving') ? 'serving' : 'running';
  return servers.map(({ taskId, ip, port, weight, state }) => ({
    backend: backendOf(route),
    name: word('id', taskId),
    ip: word('address', ip),
    port,
    weight,
    isEnabled: state === inRotation,
    protocol,
    isSticky,
  }));
}

/**
 * Takes the containers that this node can't reach out of rotation, unless no others would get the requests. If it
 * reaches none, and the managers don't count on any either, requests get their error at once.
 */
export function withReachableServers(
  route: AssignedRoute,
  isReachable: (ip: string) => boolean,
): AssignedRoute {
  if (route.servers.every((one) => isReachable(one.ip))) return route;
  const enabled = serversOf(route).filter((one) => one.isEnabled);
  const isDead =
    route.servers.every((one) => one.state !== 'serving') && !enabled.some((one) => isReachable(one.ip));
  if (!isDead && !enabled.some((one) => one.weight > 0 && isReachable(one.ip))) return route;
  return {
    ...route,
    servers: route.servers.map((one) => (isReachable(one.ip) ? one : { ...one, state: 'idle' })),
  };
}

export function serverLine(server: WantedServer): string {
  return `server ${server.name} ${definitionOf(server)}${server.isEnabled ? '' : ' disabled'}`;
}

/**
 * Unused connections are closed before a server would, because a request that crosses its close is lost. Gunicorn waits
 * two seconds. NOTE: HAProxy only closes half of them after each delay.
 */
function definitionOf({ ip, port, weight, protocol }: WantedServer): string {
  return `${ip}:${port} weight ${weight} pool-purge-delay 100ms${protocolOptions[protocol]}`;
}

/** In: the answer to `show servers state`. Out: the servers of routes. */
export function parseServers(text: string): Server[] {
  const lines = text.split('\n');
  const columns = (lines.find((line) => line.startsWith('# ')) ?? '').slice(2).split(' ');
  return lines
    .filter((line) => /^\d+ r_/.test(line))
    .map((line) => {
      const values = line.split(' ');
      const field = (name: string): string => values[columns.indexOf(name)] ?? '';
      return {
        backend: field('be_name'),
        name: field('srv_name'),
        ip: field('srv_addr'),
        port: Number(field('srv_port')),
        weight: Number(field('srv_uweight')),
        // The lowest bit: it is in maintenance.
        isEnabled: (Number(field('srv_admin_state')) & 1) === 0,
      };
    });
}

/**
 * The commands that turn the servers of a running HAProxy into the wanted ones. New ones are enabled before others are
 * disabled. NOTE: `del` is refused while a server has connections, and has to be repeated later.
 */
export function serverCommands(present: readonly Server[], wanted: readonly WantedServer[]): string[] {
  const known = new Map(present.map((one) => [keyOf(one), one]));
  const kept = new Set(wanted.map(keyOf));
  const enabled = new Set(wanted.filter((one) => one.isEnabled).map(keyOf));
  return [
    ...wanted.flatMap((one) => preparing(one, known.get(keyOf(one)))),
    ...[...enabled]
      .filter((key) => known.get(key)?.isEnabled !== true)
      .map((key) => `enable server ${key}`),
    // A backend must never be left with enabled servers that have no weight.
    ...wanted
      .filter((one) => one.weight === 0 && (known.get(keyOf(one))?.weight ?? 0) > 0)
      .map((one) => `set server ${keyOf(one)} weight 0`),
    ...present
      .filter((one) => one.isEnabled && !enabled.has(keyOf(one)))
      .map((one) => `disable server ${keyOf(one)}`),
    ...[...known.keys()].filter((key) => !kept.has(key)).map((key) => `del server ${key}`),
  ];
}

/** An added server is disabled, and has no cookie yet. */
function preparing(wanted: WantedServer, present: Server | undefined): string[] {
  const key = keyOf(wanted);
  const cookie = wanted.isSticky ? [`enable dynamic-cookie backend ${wanted.backend}`] : [];
  if (present === undefined) return [`add server ${key} ${definitionOf(wanted)}`, ...cookie];
  const isMoved = present.ip !== wanted.ip || present.port !== wanted.port;
  return [
    ...(isMoved ? [`set server ${key} addr ${wanted.ip} port ${wanted.port}`] : []),
    ...(present.weight === wanted.weight || wanted.weight === 0
      ? []
      : [`set server ${key} weight ${wanted.weight}`]),
  ];
}

function keyOf({ backend, name }: Server): string {
  return `${backend}/${name}`;
}
