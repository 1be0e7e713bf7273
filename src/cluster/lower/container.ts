import { durationMs } from '../../base/duration.ts';
import { ramInBytes } from '../../base/units.ts';
import type { AssignedTask } from '../../model/assignment.ts';
import {
  type ContainerSpec,
  type DeviceSpec,
  type HealthcheckSpec,
  type LogSpec,
  type NamespaceChoice,
  awaitedAnnotation,
  consoleSizeAnnotation,
  noShmAnnotation,
  shareableAnnotation,
  systemPathsAnnotation,
  unconfinedAnnotation,
} from '../../model/container-spec.ts';
import type { Healthcheck, Service } from '../../model/project.ts';
import { lowerLabels } from './labels.ts';
import { lowerFiles, lowerMounts, type MountNames } from './mounts.ts';
import { lowerResources } from './resources.ts';
import { templateValues } from './templates.ts';
import { requestedDevicesOf } from '../../model/services/device-names.ts';
import { isForwardingDriver } from '../../model/services/log-driver.ts';
import { requestOf } from '../../model/services/docker-request.ts';
import { defaultHostname } from '../../model/data/hostnames.ts';

/** What a spec depends on besides its task: facts about the node and other tasks. */
export type LowerContext = MountNames & {
  /** The path of the container's network namespace; null: the host's. */
  readonly networkPath: string | null;
  /**
   * The ID of another service's container (`service:x`) or of a named one (`container:x`); null if there is
   * none.
   */
  readonly containerIdOf: (choice: string) => string | null;
  readonly nodeHostname: string;
};

const defaultGraceMs = 10_000;
/** Five files of 20 MB, so that no container can fill the disk with logs. */
const defaultLog: LogSpec = { driver: 'local', maxSizeBytes: 20_000_000, maxFiles: 5 };

/**
 * Translates a service's definition and a task into a container spec. It never fails: unsupported keys have
 * been rejected before.
 * Out: everything except /etc/hosts and /etc/resolv.conf, which the agent adds, because their contents depend
 * on the node.
 */
export function lowerContainer(
  assigned: AssignedTask,
  spec: Service,
  context: LowerContext,
): ContainerSpec {
  const { task } = assigned;
  const consoleSize = spec.tty === true ? requestOf(spec).ConsoleSize : [];
  const fill =
    assigned.service.keepsTemplates === true ? String : templateValues(assigned, context.nodeHostname);
  return {
    name: task.containerName,
    image: spec.image ?? '',
    platform: spec.platform ?? null,
    labels: lowerLabels(assigned, spec),
    annotations: {
      ...spec.annotations,
      ...(task.rollout === undefined ? {} : { [awaitedAnnotation]: 'true' }),
      ...(securityOption(spec, 'apparmor') === 'unconfined' ? { [unconfinedAnnotation]: 'true' } : {}),
      ...(securityOption(spec, 'systempaths') === 'unconfined'
        ? { [systemPathsAnnotation]: 'true' }
        : {}),
      ...(consoleSize.length === 0 ? {} : { [consoleSizeAnnotation]: consoleSize.join(' ') }),
      ...(spec.ipc === 'none' ? { [noShmAnnotation]: 'true' } : {}),
      ...(spec.ipc === 'shareable' ? { [shareableAnnotation]: 'true' } : {}),
    },
    entrypoint: spec.entrypoint,
    command: spec.command,
    environment: Object.fromEntries(
      // A variable without a value removes that of the image.
      Object.entries(spec.environment ?? {}).map(([name, value]) => [
        name,
        value === null ? null : fill(String(value)),
      ]),
    ),
    user: spec.user ?? null,
    groupAdd: spec.group_add ?? [],
    workingDir: spec.working_dir ?? null,
    tty: spec.tty ?? false,
    stdinOpen: spec.stdin_open ?? false,
    ...(assigned.service.run?.hasInputOnce === true ? { hasInputOnce: true } : {}),
    init: spec.init ?? false,
    hostname: lowerHostname(task, spec),
    domainname: spec.domainname ?? null,
    namespaces: {
      network:
        context.networkPath === null ? { kind: 'host' } : { kind: 'path', path: context.networkPath },
      pid: namespaceChoice(spec.pid, context),
      ipc: namespaceChoice(spec.ipc, context),
      uts: spec.uts === 'host' ? 'host' : 'private',
      user: 'host',
      cgroup: spec.cgroup === 'host' ? 'host' : 'private',
    },
    mounts: lowerMounts(assigned, spec, context),
    readOnlyRootfs: spec.read_only ?? false,
    files: lowerFiles(assigned, spec),
    devices: [...(spec.devices ?? []), ...requestedDevicesOf(spec)].map(lowerDevice),
    deviceCgroupRules: spec.device_cgroup_rules ?? [],
    shmSizeBytes: bytes(spec.shm_size),
    privileged: spec.privileged ?? false,
    capAdd: spec.cap_add ?? [],
    capDrop: spec.cap_drop ?? [],
    noNewPrivileges:
      securityOption(spec, 'no-new-privileges') !== null &&
      securityOption(spec, 'no-new-privileges') !== 'false',
    seccomp: seccomp(spec),
    sysctls: spec.sysctls ?? {},
    ulimits: Object.entries(spec.ulimits ?? {}).map(([name, limit]) =>
      typeof limit === 'number'
        ? { name, soft: limit, hard: limit }
        : { name, soft: limit.soft ?? limit.hard ?? 0, hard: limit.hard ?? limit.soft ?? 0 },
    ),
    oomScoreAdj: spec.oom_score_adj ?? null,
    oomKillDisable: spec.oom_kill_disable ?? false,
    resources: lowerResources(spec),
    stopSignal: spec.stop_signal ?? null,
    stopGraceMs: durationMs(spec.stop_grace_period) ?? defaultGraceMs,
    healthcheck: spec.healthcheck === undefined ? null : lowerHealthcheck(spec.healthcheck),
    logging: lowerLogging(spec),
    ...(spec.runtime === 'crun'
      ? { runtime: 'crun' }
      : spec.runtime?.includes('runc') === true
        ? { runtime: 'runc' }
        : {}),
  };
}

/** null: the node's. */
export function lowerHostname(task: AssignedTask['task'], spec: Service): string | null {
  const isOfNode = spec.network_mode === 'host' || spec.uts === 'host';
  return spec.hostname ?? (isOfNode ? null : defaultHostname(task));
}

function bytes(text: string | undefined): number | null {
  return text === undefined ? null : Number(text);
}

function namespaceChoice(choice: string | undefined, context: LowerContext): NamespaceChoice {
  if (choice === 'host') return { kind: 'host' };
  if (choice?.startsWith('service:') === true || choice?.startsWith('container:') === true) {
    const containerId = context.containerIdOf(choice);
    if (containerId !== null) return { kind: 'container', containerId };
  }
  return { kind: 'private' };
}

function lowerDevice(device: {
  readonly source?: string;
  readonly target?: string;
  readonly permissions?: string;
}): DeviceSpec {
  const source = device.source ?? '';
  return { source, target: device.target ?? source, permissions: device.permissions ?? 'rwm' };
}

/** The value after `name=` or `name:`, '' for the name alone, null if it is missing. The last one counts. */
function securityOption(spec: Service, name: string): string | null {
  let found: string | null = null;
  for (const option of spec.security_opt ?? []) {
    if (option === name) found = '';
    else if (option.startsWith(`${name}=`) || option.startsWith(`${name}:`))
      found = option.slice(name.length + 1);
  }
  return found;
}

function seccomp(spec: Service): ContainerSpec['seccomp'] {
  const choice = securityOption(spec, 'seccomp');
  if (choice === null || choice === 'builtin') return { kind: 'default' };
  return choice === 'unconfined' ? { kind: 'unconfined' } : { kind: 'profile', json: choice };
}

function lowerHealthcheck(check: Healthcheck): HealthcheckSpec {
  return {
    test: check.disable === true ? { kind: 'none' } : lowerTest(check.test ?? []),
    intervalMs: durationMs(check.interval),
    timeoutMs: durationMs(check.timeout),
    startPeriodMs: durationMs(check.start_period),
    startIntervalMs: durationMs(check.start_interval),
    retries: check.retries ?? null,
  };
}

function lowerTest([word, ...rest]: readonly string[]): HealthcheckSpec['test'] {
  if (word === undefined) return { kind: 'image' };
  if (word === 'NONE') return { kind: 'none' };
  if (word === 'CMD-SHELL') return { kind: 'shell', line: rest.join(' ') };
  return { kind: 'exec', argv: word === 'CMD' ? rest : [word, ...rest] };
}

function lowerLogging(spec: Service): LogSpec {
  const { driver, options = {} } = spec.logging ?? {};
  const sizeText = options['max-size'] ?? options['cache-max-size'];
  const size = sizeText === undefined ? null : ramInBytes(sizeText);
  const files = Number(options['max-file'] ?? options['cache-max-file'] ?? defaultLog.maxFiles);
  return {
    driver: driver === 'none' ? 'none' : 'local',
    ...(isForwardingDriver(driver) ? { forwarding: { driver, options } } : {}),
    maxSizeBytes: size !== null && size.ok && size.value > 0 ? size.value : defaultLog.maxSizeBytes,
    maxFiles: Number.isInteger(files) && files > 0 ? files : defaultLog.maxFiles,
  };
}
