import type { InspectedContainer } from '../../api/inspected-container.ts';
import { isRecord, type JsonRecord, recordIn } from '../../base/record.ts';
import { defaultNetwork } from '../../model/standalone.ts';
import { endpointIdOf } from '../networks/networks.ts';
import { dockerSystemPaths } from './system-paths.ts';

type Networks = InspectedContainer['NetworkSettings']['Networks'];

const noAddresses = {
  EndpointID: '',
  Gateway: '',
  IPAddress: '',
  IPPrefixLen: 0,
  IPv6Gateway: '',
  GlobalIPv6Address: '',
  GlobalIPv6PrefixLen: 0,
  MacAddress: '',
};

/** The settings that Flotilla does not have, or only shows if they were requested. */
const hostDefaults = {
  BlkioDeviceReadBps: null,
  BlkioDeviceReadIOps: null,
  BlkioDeviceWriteBps: null,
  BlkioDeviceWriteIOps: null,
  BlkioWeight: 0,
  BlkioWeightDevice: null,
  Cgroup: '',
  CgroupParent: '',
  ConsoleSize: [0, 0],
  ContainerIDFile: '',
  CpuCount: 0,
  CpuPercent: 0,
  CpuRealtimePeriod: 0,
  CpuRealtimeRuntime: 0,
  DeviceCgroupRules: null,
  DeviceRequests: null,
  IOMaximumBandwidth: 0,
  IOMaximumIOps: 0,
  MemorySwappiness: null,
  VolumeDriver: '',
  VolumesFrom: null,
};

/** `GET /containers/{id}/json`. */
export function dockerContainer({ Request, ...found }: InspectedContainer, version: number): object {
  const request = isRecord(Request) ? Request : null;
  const { Id, State, Config, HostConfig, NetworkSettings } = found;
  const endpoints = recordIn(request ?? {}, 'Endpoints') ?? {};
  const host = dockerHostConfig(found, request);
  const networks = dockerNetworks(NetworkSettings.Networks, {
    id: Id,
    // A container that has left its last network still has the mode that it was created with.
    mode: HostConfig.NetworkMode === 'none' ? String(host['NetworkMode']) : HostConfig.NetworkMode,
    isRunning: State.Running,
    hasRun: State.Status !== 'created',
    endpoints,
    hasShortId: version < 45,
  });
  const given = recordIn(request ?? {}, 'Config') ?? {};
  const volumes = { ...Config.Volumes, ...recordIn(given, 'Volumes') };
  const mac = Object.values(NetworkSettings.Networks)[0]?.DesiredMacAddress;
  return {
    AppArmorProfile: '',
    MountLabel: '',
    ProcessLabel: '',
    ExecIDs: null,
    ...found,
    Config: {
      AttachStdin: false,
      AttachStdout: request === null,
      AttachStderr: request === null,
      StdinOnce: false,
      OnBuild: null,
      ...Config,
      ...(mac === undefined ? {} : { MacAddress: mac }),
      WorkingDir: Config.WorkingDir.replace(/(?<=.)\/+$/, ''),
      StopSignal: Config.StopSignal ?? undefined,
      ...(request === null ? {} : { StopTimeout: undefined }),
      ...given,
      Volumes: Object.keys(volumes).length === 0 ? null : volumes,
    },
    HostConfig: host,
    Mounts: found.Mounts.filter((one) => !Object.hasOwn(HostConfig.Tmpfs, one.Destination)).map(
      (one) => ({
        ...one,
        Mode: modeOf(one, host),
      }),
    ),
    NetworkSettings: {
      Bridge: '',
      SandboxID: State.Running ? Id : '',
      HairpinMode: false,
      LinkLocalIPv6Address: '',
      LinkLocalIPv6PrefixLen: 0,
      SecondaryIPAddresses: null,
      SecondaryIPv6Addresses: null,
      ...NetworkSettings,
      ...(State.Running
        ? {
            EndpointID:
              defaultNetwork in networks
                ? endpointIdOf(Id, NetworkSettings.Networks[defaultNetwork]?.NetworkID ?? '')
                : '',
          }
        : noAddresses),
      Networks: networks,
    },
  };
}

function dockerHostConfig(
  { Name, HostConfig, NetworkSettings }: Omit<InspectedContainer, 'Request'>,
  request: JsonRecord | null,
): JsonRecord {
  const { NetworkMode: mode, Memory, MemorySwap, PidsLimit } = HostConfig;
  const given =
    request === null ? {} : { Binds: null, Mounts: undefined, ...recordIn(request, 'HostConfig') };
  const all = { ...hostDefaults, ...HostConfig, ...dockerSystemPaths(HostConfig), ...given };
  const links = legacyLinks(Name, NetworkSettings.Networks);
  return {
    ...all,
    ...(all.NetworkMode === 'default' ? { NetworkMode: defaultNetwork } : {}),
    ...(mode.startsWith('container:') ? { NetworkMode: mode } : {}),
    ...(PidsLimit === -1 ? { PidsLimit: 0 } : {}),
    // Without a limit for memory, one for swap has no effect, and `create` refuses it.
    MemorySwap: Memory === 0 ? Math.min(MemorySwap, 0) : MemorySwap || 2 * Memory,
    Links: links.length === 0 ? null : links.map(({ target, path }) => `/${target}:${path}`),
  };
}

/** The options that `Binds` gives a mount. Without any, Docker shows `z` for a volume that was asked for. */
function modeOf(
  { Destination, Driver }: InspectedContainer['Mounts'][number],
  host: JsonRecord,
): string {
  const listIn = (key: string): unknown[] => [host[key] ?? []].flat();
  const bind = listIn('Binds')
    .map((one) => String(one).split(':'))
    .find(([, target]) => target === Destination);
  const isNamed =
    bind !== undefined || listIn('Mounts').some((one) => isRecord(one) && one['Target'] === Destination);
  return bind?.[2] ?? (isNamed && Driver === 'local' ? 'z' : '');
}

/** The links on the default network. `path`: the name that a link gives its target, such as `/web/cache`. */
export function legacyLinks(
  containerName: string,
  networks: Networks,
): readonly { readonly target: string; readonly path: string }[] {
  return (networks[defaultNetwork]?.Links ?? []).map((link) => {
    const [target = '', alias = target] = link.split(':');
    return { target, path: `${containerName}/${alias}` };
  });
}

type Owner = {
  readonly id: string;
  readonly mode: string;
  readonly isRunning: boolean;
  /** After its first start, an endpoint no longer shows the hardware address that was requested. */
  readonly hasRun?: boolean;
  /** As they were requested, by network. */
  readonly endpoints?: JsonRecord;
  /** Before version 1.45, the short ID counts as an alias. */
  readonly hasShortId?: boolean;
};

/** Only a running container has addresses. The modes `host` and `none` count as networks. */
export function dockerNetworks(networks: Networks, owner: Owner): Readonly<Record<string, object>> {
  const { id, mode, isRunning, hasRun = false, endpoints = {}, hasShortId = false } = owner;
  const blank = {
    IPAMConfig: null,
    Links: null,
    Aliases: null,
    DriverOpts: null,
    GwPriority: 0,
    DNSNames: null,
  };
  if (Object.keys(networks).length === 0)
    return mode === 'host' || mode === 'none'
      ? {
          [mode]: {
            ...blank,
            ...noAddresses,
            NetworkID: mode,
            EndpointID: isRunning ? endpointIdOf(id, mode) : '',
          },
        }
      : {};
  const all = Object.entries(networks).map(([name, { DesiredMacAddress = '', ...network }]) => {
    const shortIds = hasShortId && name !== defaultNetwork ? [id.slice(0, 12)] : [];
    const aliases = [...new Set([...network.Aliases, ...shortIds])];
    const endpoint = {
      ...blank,
      ...network,
      ...recordIn(endpoints, name),
      Aliases: aliases.length === 0 ? null : aliases,
      ...(name === defaultNetwork ? { DNSNames: null } : {}),
      ...(isRunning
        ? { EndpointID: endpointIdOf(id, network.NetworkID) }
        : { ...noAddresses, MacAddress: hasRun ? '' : DesiredMacAddress }),
    };
    return [name, endpoint];
  });
  return Object.fromEntries(all);
}
