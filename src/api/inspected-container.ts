import {
  anything,
  flag,
  integer,
  listOf,
  mapOf,
  named,
  nullable,
  number,
  object,
  oneOf,
  optional,
  text,
  type ValueOf,
} from '../base/shape.ts';

const texts = listOf(text);
const labels = mapOf(text);

/** By container port, such as `80/tcp`; null: exposed, but not published. */
const portBindings = mapOf(nullable(listOf(object({ HostIp: text, HostPort: text }))));

const addresses = {
  IPAddress: text,
  IPPrefixLen: integer,
  Gateway: text,
  GlobalIPv6Address: text,
  GlobalIPv6PrefixLen: integer,
  IPv6Gateway: text,
  MacAddress: text,
};

export const mountPoints = listOf(
  object({
    Type: oneOf('bind', 'volume', 'tmpfs'),
    Name: optional(text),
    Source: text,
    Destination: text,
    Driver: optional(text),
    Mode: text,
    RW: flag,
    Propagation: text,
  }),
);

export const endpoints = mapOf(
  object({
    NetworkID: text,
    Aliases: texts,
    DNSNames: texts,
    /** The fixed addresses that were requested. */
    IPAMConfig: optional(object({ IPv4Address: optional(text), IPv6Address: optional(text) })),
    DesiredMacAddress: optional(text),
    Links: optional(texts),
    DriverOpts: optional(labels),
    GwPriority: optional(integer),
    ...addresses,
  }),
);

export type InspectedContainer = ValueOf<typeof inspectedContainer>;
export const inspectedContainer = named(
  'InspectedContainer',
  'All details of a container, with the field names of `docker inspect`.',
  object({
    Id: text,
    Created: text,
    Name: text,
    Image: text,
    RestartCount: integer,
    /** The commands of `exec` that have not ended, if there are any. */
    ExecIDs: optional(texts),
    /** Only with `size`: what it has written, and that with its image. */
    SizeRw: optional(integer),
    SizeRootFs: optional(integer),
    /** If it was created through Docker's API: the parts of that request which the other fields don't show. */
    Request: optional(anything),
    Path: text,
    Args: texts,
    Platform: text,
    Driver: text,
    /** Empty: its output is not stored. */
    LogPath: text,
    HostsPath: text,
    HostnamePath: text,
    ResolvConfPath: text,
    GraphDriver: object({
      Name: text,
      Data: object({ LowerDir: text, UpperDir: text, WorkDir: text, MergedDir: text }),
    }),
    State: object({
      Status: text,
      Running: flag,
      Paused: flag,
      Restarting: flag,
      OOMKilled: flag,
      Dead: flag,
      Pid: integer,
      ExitCode: integer,
      Error: text,
      StartedAt: text,
      FinishedAt: text,
      Health: optional(
        object({
          Status: text,
          FailingStreak: integer,
          Log: listOf(object({ Start: text, End: text, ExitCode: integer, Output: text })),
        }),
      ),
    }),
    Config: object({
      Image: text,
      Labels: labels,
      Hostname: text,
      Domainname: text,
      User: text,
      Tty: flag,
      OpenStdin: flag,
      Env: texts,
      Entrypoint: nullable(texts),
      Cmd: nullable(texts),
      WorkingDir: text,
      StopSignal: nullable(text),
      /** In seconds. */
      StopTimeout: number,
      ExposedPorts: mapOf(object({})),
      Volumes: nullable(mapOf(object({}))),
      /** Times in nanoseconds; 0: the default. */
      Healthcheck: optional(
        object({
          Test: texts,
          Interval: number,
          Timeout: number,
          StartPeriod: number,
          StartInterval: number,
          Retries: number,
        }),
      ),
    }),
    HostConfig: object({
      Binds: texts,
      /** Those that `Binds` can't describe. */
      Mounts: optional(listOf(anything)),
      Tmpfs: labels,
      NetworkMode: text,
      PortBindings: portBindings,
      PublishAllPorts: flag,
      RestartPolicy: object({ Name: text, MaximumRetryCount: integer }),
      AutoRemove: flag,
      LogConfig: object({ Type: text, Config: labels }),
      Runtime: text,
      Init: flag,
      Privileged: flag,
      ReadonlyRootfs: flag,
      CapAdd: texts,
      CapDrop: texts,
      SecurityOpt: texts,
      GroupAdd: texts,
      Sysctls: labels,
      Ulimits: listOf(object({ Name: text, Soft: number, Hard: number })),
      Devices: listOf(object({ PathOnHost: text, PathInContainer: text, CgroupPermissions: text })),
      VolumesFrom: optional(texts),
      DeviceCgroupRules: optional(texts),
      DeviceRequests: optional(
        listOf(
          object({
            Driver: text,
            Count: integer,
            DeviceIDs: texts,
            Capabilities: listOf(texts),
            Options: labels,
          }),
        ),
      ),
      Annotations: optional(labels),
      Dns: texts,
      DnsOptions: texts,
      DnsSearch: texts,
      ExtraHosts: texts,
      IpcMode: text,
      PidMode: text,
      UTSMode: text,
      UsernsMode: text,
      CgroupnsMode: text,
      Memory: number,
      MemoryReservation: number,
      MemorySwap: number,
      OomKillDisable: flag,
      OomScoreAdj: integer,
      NanoCpus: number,
      CpuShares: number,
      CpuPeriod: number,
      CpuQuota: number,
      CpusetCpus: text,
      CpusetMems: text,
      PidsLimit: nullable(number),
      ShmSize: number,
    }),
    Mounts: mountPoints,
    /** The addresses outside of `Networks` are those on the default network. */
    NetworkSettings: object({
      Ports: portBindings,
      SandboxKey: text,
      ...addresses,
      Networks: endpoints,
    }),
  }),
);
