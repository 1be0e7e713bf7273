import { canonicalBytes } from '../../base/units.ts';
import type { Healthcheck, NullableStringMap, Service } from '../../model/project.ts';
import { parseDeviceShort } from '../../spec/short/device.ts';
import { parsePortShort } from '../../spec/short/port.ts';
import { text, textList, usage, wholeNumber, wordOf } from '../compose/options.ts';
import type { CliContext } from '../context.ts';
import { readDockerConfig } from '../docker-config.ts';
import { readEnvFile, variablesOf } from '../env-file.ts';
import { readPairs } from '../read-pairs.ts';
import { hostsOf, read, withUlimits } from '../service/read-flag.ts';
import { gpuRequest } from './gpu-flag.ts';
import { longMount, volumeMount } from './mount-flag.ts';
import { networksOf } from './network-flags.ts';
import { readSecurityOptions } from './security-flags.ts';

type Options = Readonly<Record<string, unknown>>;

/**
 * The container that the flags of `docker run` describe, as a compose file would define it. Errors:
 * CLI_USAGE.
 */
export function serviceOfFlags(
  [image = '', ...command]: readonly string[],
  options: Options,
  context: Pick<CliContext, 'env' | 'cwd'>,
): Service {
  const entrypoint = text(options['entrypoint']);
  const gpus = text(options['gpus']);
  return withoutUndefined({
    image,
    command: command.length === 0 ? null : command,
    entrypoint: entrypoint === null ? null : entrypoint === '' ? [] : [entrypoint],
    environment: environmentOf(options, context),
    ...networksOf(options),
    ...mountsOf(options, context.cwd),
    ...resourcesOf(options),
    ...namespacesOf(options),
    ...processOf(options),
    annotations: pairs('annotation', options['annotation']),
    labels: {
      ...readPairs(
        'label',
        textList(options['labelFile']).flatMap((file) => readEnvFile(file, context.cwd)),
      ),
      ...readPairs('label', options['label']),
    },
    ports: textList(options['publish']).flatMap((one) => read('publish', one, parsePortShort)),
    expose: list(options['expose']),
    extra_hosts: list(hostsOf('add-host', textList(options['addHost']))),
    external_links: list(options['link'])?.map((one) => one.replace(/^\//, '')),
    dns: list(options['dns']),
    dns_opt: list([...textList(options['dnsOption']), ...textList(options['dnsOpt'])]),
    dns_search: list(options['dnsSearch']),
    healthcheck: healthcheckOf(options),
    security_opt: readSecurityOptions(textList(options['securityOpt']), context.cwd),
    logging: loggingOf(options),
    pull_policy: wordOf('--pull', options['pull'], ['always', 'missing', 'never']) ?? 'missing',
    restart: text(options['restart']) ?? undefined,
    runtime: text(options['runtime']) ?? undefined,
    gpus: gpus === null ? undefined : [gpuRequest(gpus)],
    platform: text(options['platform']) ?? undefined,
  });
}

/** Optional keys are omitted, not set to undefined. */
function withoutUndefined(service: {
  readonly [Key in keyof Service]: Service[Key] | undefined;
}): Service {
  const known = Object.entries(service).filter(([, value]) => value !== undefined);
  // NOTE: image, command and entrypoint are always set.
  return Object.fromEntries(known) as Service;
}

function list(value: unknown): readonly string[] | undefined {
  const found = textList(value);
  return found.length === 0 ? undefined : found;
}

function pairs(flag: string, value: unknown): Readonly<Record<string, string>> | undefined {
  return list(value) === undefined ? undefined : readPairs(flag, value);
}

function bytesOf(flag: string, value: unknown): string | undefined {
  const given = text(value);
  return given === null ? undefined : read(flag, given, canonicalBytes);
}

function environmentOf(
  options: Options,
  { env, cwd }: Pick<CliContext, 'env' | 'cwd'>,
): NullableStringMap {
  const lines = [
    ...textList(options['envFile']).flatMap((file) => readEnvFile(file, cwd)),
    ...textList(options['env']),
  ];
  // A name that gets no value removes the variable of the image.
  const unset = Object.fromEntries(
    lines.filter((one) => !one.includes('=')).map((name) => [name, null]),
  );
  return { ...readDockerConfig(env).proxyVariables, ...unset, ...variablesOf(lines, env) };
}

function mountsOf(options: Options, cwd: string): Pick<Service, 'volumes' | 'tmpfs'> {
  const volumes = [
    ...textList(options['volume']).map((one) => volumeMount(one, cwd)),
    ...textList(options['mount']).map((one) => longMount(one, cwd)),
  ];
  const tmpfs = textList(options['tmpfs']);
  return {
    ...(volumes.length === 0 ? {} : { volumes }),
    ...(tmpfs.length === 0 ? {} : { tmpfs }),
  };
}

/** Keys without a flag are undefined. */
export function resourcesOf(
  options: Options,
): Partial<{ [Key in keyof Service]: Service[Key] | undefined }> {
  const number = (flag: string, value: unknown): number | undefined =>
    wholeNumber(`--${flag}`, value) ?? undefined;
  const cpus = text(options['cpus']);
  if (cpus !== null && !(Number(cpus) >= 0)) throw usage(`--cpus takes a number, not "${cpus}"`);
  const ulimits = list(options['ulimit']);
  return {
    cpu_period: number('cpu-period', options['cpuPeriod']),
    cpu_quota: number('cpu-quota', options['cpuQuota']),
    cpu_shares: number('cpu-shares', options['cpuShares']),
    cpus: cpus === null ? undefined : Number(cpus),
    cpuset: text(options['cpusetCpus']) ?? undefined,
    mem_limit: bytesOf('memory', options['memory']),
    mem_reservation: bytesOf('memory-reservation', options['memoryReservation']),
    memswap_limit: bytesOf('memory-swap', options['memorySwap']),
    oom_score_adj: number('oom-score-adj', options['oomScoreAdj']),
    pids_limit: number('pids-limit', options['pidsLimit']),
    shm_size: bytesOf('shm-size', options['shmSize']),
    ulimits: ulimits && withUlimits({}, ulimits),
    devices: list(options['device'])?.map((one) => read('device', one, parseDeviceShort)),
    device_cgroup_rules: list(options['deviceCgroupRule']),
  };
}

function namespacesOf(options: Options): Partial<{ [Key in keyof Service]: Service[Key] | undefined }> {
  return {
    cgroup: text(options['cgroupns']) ?? undefined,
    ipc: text(options['ipc']) ?? undefined,
    pid: text(options['pid']) ?? undefined,
    userns_mode: text(options['userns']) ?? undefined,
    uts: text(options['uts']) ?? undefined,
    hostname: text(options['hostname']) ?? undefined,
    domainname: text(options['domainname']) ?? undefined,
    sysctls: pairs('sysctl', options['sysctl']),
  };
}

function processOf(options: Options): Partial<{ [Key in keyof Service]: Service[Key] | undefined }> {
  const isOn = (name: string): true | undefined => (options[name] === true ? true : undefined);
  const seconds = wholeNumber('--stop-timeout', options['stopTimeout']);
  return {
    cap_add: list(options['capAdd']),
    cap_drop: list(options['capDrop']),
    group_add: list(options['groupAdd']),
    init: isOn('init'),
    privileged: isOn('privileged'),
    read_only: isOn('readOnly'),
    stdin_open: isOn('interactive'),
    tty: isOn('tty'),
    use_api_socket: isOn('useApiSocket'),
    stop_signal: text(options['stopSignal']) ?? undefined,
    stop_grace_period: seconds === null ? undefined : `${seconds}s`,
    user: text(options['user']) ?? undefined,
    working_dir: text(options['workdir']) ?? undefined,
  };
}

function healthcheckOf(options: Options): Healthcheck | undefined {
  // NOTE: options that start with `--no-` are `true` by default.
  if (options['healthcheck'] === false) return { disable: true };
  const check = {
    test: text(options['healthCmd']) === null ? null : ['CMD-SHELL', String(options['healthCmd'])],
    interval: text(options['healthInterval']),
    timeout: text(options['healthTimeout']),
    retries: wholeNumber('--health-retries', options['healthRetries']),
    start_period: text(options['healthStartPeriod']),
    start_interval: text(options['healthStartInterval']),
  };
  const given = Object.entries(check).filter(([, value]) => value !== null);
  return given.length === 0 ? undefined : Object.fromEntries(given);
}

function loggingOf(options: Options): Service['logging'] {
  const [driver, opts] = [text(options['logDriver']), pairs('option', options['logOpt'])];
  if (driver === null && opts === undefined) return undefined;
  return {
    ...(driver === null ? {} : { driver }),
    ...(opts === undefined ? {} : { options: opts }),
  };
}
