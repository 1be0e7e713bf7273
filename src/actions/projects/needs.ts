import { checkNeedsOnNode, type Need } from '../../api/needs.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { problemAt, refusalOf } from '../../base/refusal.ts';
import type { Queries } from '../../manager/queries.ts';
import { pathOf } from '../../model/data/mount-kinds.ts';
import { isApiSocket } from '../../model/services/docker-socket.ts';
import { isCdiName, requestedDevicesOf } from '../../model/services/device-names.ts';
import { portsFromHostNetwork } from '../../model/services/service-kinds.ts';
import type { Project, Service } from '../../model/project.ts';
import { publishedIps } from '../../model/published-ips.ts';
import type { TaskObject } from '../../model/task-object.ts';
import type { Net } from '../../net/net.ts';
import { statFileSync } from '../../os/sync-files.ts';
import { type Action, action } from '../action.ts';
import { credentialsOf } from '../images/image-transfers.ts';

export const checkNeedsAction: Action = action(
  checkNeedsOnNode,
  async ({ engine, net }, { body }, { signal }) => {
    const credentials = credentialsOf(body.logins);
    const probes = new Map<string, Promise<void>>();
    const probe = async ({ reference, platform }: Extract<Need, { kind: 'image' }>): Promise<void> => {
      if ((await engine.images.get(reference)) === null)
        await engine.images.probe({ reference, platform, credentials, signal });
    };
    const images = body.needs
      .filter((need) => need.kind === 'image')
      .map((need) => {
        const key = `${need.reference} ${need.platform}`;
        const probed = probes.get(key) ?? probe(need);
        probes.set(key, probed);
        return probed.then(
          () => [],
          (error: unknown) => [problemAt(need.path, error)],
        );
      });
    const problems = (await Promise.all([hostProblems(net, body.needs), ...images])).flat();
    if (problems.length > 0) throw refusalOf(problems);
    return null;
  },
);

/**
 * What a service needs of its host. `held`: the ports that its application has already. A port from a range is chosen
 * later, among the free ones, and a missing path becomes an empty directory unless the file forbids that.
 */
export function hostNeeds(name: string, service: Service, held: ReadonlySet<string>): Need[] {
  const at = (key: string, index: number): string => `services.${name}.${key}[${index}]`;
  const mounts = (service.volumes ?? []).flatMap((mount, index): Need[] => {
    const source = pathOf(mount);
    return source !== null && (source.endsWith('.sock') || mount.bind?.create_host_path === false)
      ? [{ kind: 'mount', path: at('volumes', index), source, target: mount.target ?? '' }]
      : [];
  });
  const devices = (service.devices ?? []).flatMap(({ source = '' }, index): Need[] =>
    source === '' ? [] : [{ kind: 'device', path: at('devices', index), source }],
  );
  const requested = requestedDevicesOf(service).map(({ key, source }): Need => ({
    kind: 'device',
    path: `services.${name}.${key}`,
    source,
  }));
  const ports = (service.ports ?? []).flatMap((one, index): Need[] => {
    const port = Number(one.published ?? '');
    const protocol = one.protocol === 'udp' ? 'udp' : 'tcp';
    if (!Number.isInteger(port) || port === 0 || held.has(`${protocol} ${port}`)) return [];
    return [{ kind: 'port', path: at('ports', index), hostIp: one.host_ip ?? '', port, protocol }];
  });
  return [...mounts, ...devices, ...requested, ...ports];
}

export function heldPorts(
  queries: Pick<Queries, 'services' | 'tasksWithGuests'>,
  project: Project,
): ReadonlySet<string> {
  const published = queries
    .tasksWithGuests(project.name)
    .filter((task) => !isAtRest(task))
    .flatMap((task) => task.ports.map((port) => `${port.protocol} ${port.hostPort}`));
  const ofHostNetwork = queries
    .services(project.name)
    .flatMap(({ name, spec, desired }) =>
      desired === 'running' ? portsFromHostNetwork(spec, project.services[name] ?? spec) : [],
    );
  return new Set([
    ...published,
    ...ofHostNetwork.map(({ protocol = 'tcp', published: port }) => `${protocol} ${port}`),
  ]);
}

/** A stopped container that won't be started by itself has released its ports. */
export function isAtRest({ desired, status }: TaskObject): boolean {
  return (
    desired === 'stopped' ||
    (desired === 'running' && status.desired === 'running' && status.state === 'exited')
  );
}

/** The paths, devices and ports among these needs that this host lacks. */
export async function hostProblems(net: Net, needs: readonly Need[]): Promise<Diagnostic[]> {
  const missing: Diagnostic[] = [];
  for (const need of needs) {
    if (need.kind !== 'mount' && need.kind !== 'device') continue;
    const error =
      need.kind === 'device' && isCdiName(need.source)
        ? await missingCdiDevice(need.source)
        : missingFile(need);
    if (error !== null) missing.push(problemAt(need.path, error));
  }
  return [
    ...missing,
    ...(await takenPorts(
      net,
      needs.filter((need) => need.kind === 'port'),
    )),
  ];
}

/** A whole range may be in use, and finding the program that has a port takes long. */
const portsShownMax = 20;

/** Only looks for other programs: the manager has checked the ports of other applications. */
async function takenPorts(
  net: Net,
  ports: readonly Extract<Need, { kind: 'port' }>[],
): Promise<Diagnostic[]> {
  const check = (some: typeof ports): Promise<void> =>
    net.checkPortsFree(
      some.flatMap((port) => publishedIps(port).map((hostIp) => ({ ...port, hostIp }))),
    );
  const found: Diagnostic[] = [];
  try {
    await check(ports);
  } catch {
    for (const port of ports) {
      await check([port]).catch((error: unknown) => found.push(problemAt(port.path, error)));
      if (found.length === portsShownMax) break;
    }
  }
  return found;
}

async function missingCdiDevice(name: string): Promise<AppError | null> {
  const { cdiEdits } = await import('../../engine/container/cdi.ts');
  try {
    cdiEdits([name]);
    return null;
  } catch (error) {
    if (isAppError(error)) return error;
    throw error;
  }
}

function missingFile(need: Extract<Need, { kind: 'mount' | 'device' }>): AppError | null {
  const { source } = need;
  if (need.kind === 'mount' && isApiSocket(source)) return null;
  const facts = statFileSync(source);
  // An earlier mount may have left a directory in place of the socket.
  const isDocker = need.kind === 'mount' && source.endsWith('/docker.sock');
  if (facts !== null && !(isDocker && facts.isDirectory)) return null;
  if (need.kind === 'device')
    return new AppError({
      code: 'ENGINE_DEVICE_UNKNOWN',
      message: `there is no device ${source} on this host`,
      hint: 'use a device that exists in /dev',
    });
  if (!source.endsWith('.sock'))
    return new AppError({
      code: 'ENGINE_MOUNT_SOURCE',
      message: `${source} does not exist, so it can't be mounted on ${need.target}`,
      fact: { kind: 'mount-source-missing', path: source },
      hint: `create it first: mkdir -p ${source}`,
    });
  return new AppError({
    code: 'ENGINE_MOUNT_SOURCE',
    message: `there is no socket at ${source}`,
    hint: isDocker
      ? 'for the Docker API of Flotilla, mount /var/run/docker.sock'
      : 'start the program that creates it, or correct the path',
  });
}
