import { type SwarmStatus, swarmStatus } from '../../api/swarm.ts';
import { info } from '../../api/system.ts';
import { isRecord } from '../../base/record.ts';
import { bytesSize, humanDuration } from '../../base/units.ts';
import { systemInfo } from '../../docker/system/info.ts';
import { text } from '../compose/options.ts';
import type { CliContext } from '../context.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { formatPrinter } from '../print/go-template.ts';

export const infoCommand: Definition = defineCommand('info', runInfo, (command) =>
  command
    .description('Show information about this node')
    .option('-f, --format <format>', "pretty, json or 'TEMPLATE', a Go template", 'pretty'),
);

async function runInfo({ options }: Parsed, context: CliContext): Promise<void> {
  const format = text(options['format']) ?? 'pretty';
  const print = format === 'pretty' ? null : formatPrinter(format);
  const client = await context.daemon();
  const node = await client.call(info, {});
  const swarm = await client.call(swarmStatus, {});
  const { state, role, heartbeatMs, etcdUrl, storeProblem } = swarm;
  const docker = systemInfo(node, context.nowMs());
  const isDocker = context.isCalledDocker === true;
  // Scripts read Docker's fields, and compare the architecture with that of `uname -m`.
  const fields = isDocker
    ? { ...node, ...docker }
    : { ...docker, ...node, Architecture: docker['Architecture'] };
  if (print !== null) return context.out.write(`${print({ ...fields, Swarm: swarmFields(swarm) })}\n`);
  const ofManager = role === null ? {} : { 'Is Manager': role === 'manager' };
  const ofCluster =
    heartbeatMs === undefined
      ? {}
      : { Dispatcher: { 'Heartbeat Period': humanDuration(heartbeatMs / 1000) } };
  const ofStore = {
    ...(etcdUrl === undefined ? {} : { Store: etcdUrl }),
    ...(storeProblem === undefined ? {} : { Error: storeProblem }),
  };
  const cluster = { Swarm: state, ...ofManager, ...ofStore, ...ofCluster };
  if (!isDocker) return context.out.write(infoText({ ...node, ...cluster }));
  const lines = Object.entries(dockerLines).map(([name, field]) => [name, docker[field]]);
  const Server = { Flotilla: node.ServerVersion, ...Object.fromEntries(lines), ...cluster };
  await context.out.write(infoText({ Server }));
}

/** The lines of `docker info`, and their fields. */
const dockerLines = {
  Containers: 'Containers',
  ' Running': 'ContainersRunning',
  ' Paused': 'ContainersPaused',
  ' Stopped': 'ContainersStopped',
  Images: 'Images',
  'Server Version': 'ServerVersion',
  'Storage Driver': 'Driver',
  'Logging Driver': 'LoggingDriver',
  'Cgroup Driver': 'CgroupDriver',
  'Cgroup Version': 'CgroupVersion',
  'Default Runtime': 'DefaultRuntime',
  'Security Options': 'SecurityOptions',
  'Kernel Version': 'KernelVersion',
  'Operating System': 'OperatingSystem',
  OSType: 'OSType',
  Architecture: 'Architecture',
  CPUs: 'NCPU',
  'Total Memory': 'MemTotal',
  Name: 'Name',
  ID: 'ID',
  'Docker Root Dir': 'DockerRootDir',
};

/** With the names of `docker info`. */
function swarmFields(swarm: SwarmStatus): Readonly<Record<string, unknown>> {
  const { state, role, nodeId, clusterId, managers, address, heartbeatMs } = swarm;
  const spec =
    heartbeatMs === undefined ? {} : { Spec: { Dispatcher: { HeartbeatPeriod: heartbeatMs * 1e6 } } };
  return {
    NodeID: nodeId,
    NodeAddr: address?.replace(/:\d+$/, '').replace(/^\[|\]$/g, '') ?? '',
    LocalNodeState: state,
    ControlAvailable: role === 'manager',
    ...(swarm.storeProblem === undefined ? {} : { Error: swarm.storeProblem }),
    RemoteManagers: managers.map((one) => ({ Addr: one })),
    ...(clusterId === null ? {} : { Cluster: { ID: clusterId, ...spec } }),
  };
}

const sizes: ReadonlySet<string> = new Set(['MemTotal', 'Total Memory', 'MemoryUsage']);

/** One line per field; the fields of an object are indented below its name. */
function infoText(fields: Readonly<Record<string, unknown>>, indent: string = ''): string {
  return Object.entries(fields)
    .map(([name, value]) => {
      if (isRecord(value)) return `${indent}${name}:\n${infoText(value, `${indent} `)}`;
      const shown = sizes.has(name) ? bytesSize(Number(value)) : [value].flat().join(', ');
      return `${indent}${name}: ${shown}`.trimEnd() + '\n';
    })
    .join('');
}
