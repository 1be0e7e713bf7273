import type { WantedVolume } from '../../api/missing-volumes.ts';
import { formatDuration } from '../../base/duration.ts';
import { isImageIdText, parseImageName } from '../../base/image-reference.ts';
import type { StandaloneContainer } from '../../model/deployment.ts';
import type { Healthcheck, Service } from '../../model/project.ts';
import { requestKey } from '../../model/standalone.ts';
import { dockerWordsOf } from '../error-words.ts';
import { badRequest } from '../errors.ts';
import type { Query } from '../query.ts';
import type { Settings } from '../settings.ts';
import { readHostConfig } from './host-config.ts';
import { readMounts } from './mounts.ts';
import { readNetworks, readPorts } from './networks.ts';
import { type Loose, withValues } from './loose.ts';
import { checkCreate } from './check-create.ts';

export type CreateRequest = {
  readonly container: StandaloneContainer;
  /** Volumes with labels or options, which have to exist first. */
  readonly volumes: readonly WantedVolume[];
};

/** The longest time that a timer can wait. Docker's -1 means no limit. */
const graceSecondsMax = 2_000_000;

export function graceMsOf(seconds: number): number {
  return 1000 * (seconds < 0 ? graceSecondsMax : Math.min(seconds, graceSecondsMax));
}

/** The body of `POST /containers/create`. Errors: DOCKER_BAD_REQUEST, DOCKER_UNSUPPORTED. */
export function readCreate(config: Settings, query: Query): CreateRequest {
  const image = config.text('Image');
  if (image === undefined)
    throw badRequest('config cannot be empty in order to create a container', 'Image is missing');
  const name = parseImageName(image);
  if (!name.ok && !isImageIdText(image)) throw badRequest(dockerWordsOf(name));
  const host = config.object('HostConfig');
  checkCreate(config, host);
  const { mounts, volumes } = readMounts(config, host);
  const { networks, endpoints, formerAddresses } = readNetworks(config, host);
  const entrypoint = config.words('Entrypoint') ?? null;
  const service: Service = {
    ...withValues({
      ...readProcess(config),
      ...readHostConfig(host),
      ...readPorts(config, host),
      ...mounts,
      ...networks,
      platform: query.text('platform'),
    }),
    image,
    command: config.words('Cmd') ?? null,
    entrypoint: entrypoint?.join('') === '' ? [] : entrypoint,
    [requestKey]: { ...asGiven(config, host), Endpoints: endpoints, FormerAddresses: formerAddresses },
  };
  const isAutoRemoved = host.flag('AutoRemove') ?? false;
  if (isAutoRemoved && service.restart !== undefined)
    throw badRequest("can't create 'AutoRemove' container with restart policy");
  const container = {
    name: query.text('name')?.replace(/^\//, '') ?? null,
    service,
    run: { isAutoRemoved, hasInputOnce: config.flag('StdinOnce') ?? false },
    hasAllPorts: host.flag('PublishAllPorts') ?? false,
  };
  return { container, volumes };
}

function readProcess(config: Settings): Loose<Service> {
  // These describe how an image was built. Some clients repeat the query in the body.
  config.ignore('ArgsEscaped', 'OnBuild', 'Shell', 'name', 'platform');
  const seconds = config.integer('StopTimeout');
  const variables = (config.texts('Env') ?? []).map((line) => {
    const [name = '', value = null] = line.split(/=(.*)/s);
    if (name === '') throw badRequest(`invalid environment variable: ${line}`);
    return [name, value] as const;
  });
  return {
    environment: Object.fromEntries(variables),
    labels: config.textMap('Labels'),
    hostname: config.text('Hostname'),
    domainname: config.text('Domainname'),
    user: config.text('User'),
    working_dir: config.text('WorkingDir'),
    tty: config.flag('Tty'),
    stdin_open: config.flag('OpenStdin'),
    stop_signal: config.text('StopSignal'),
    stop_grace_period: seconds === undefined ? undefined : `${graceMsOf(seconds) / 1000}s`,
    healthcheck: readHealthcheck(config.object('Healthcheck')),
  };
}

/** What is empty or 0 is inherited from the image. */
function readHealthcheck(check: Settings): Healthcheck {
  const duration = (key: string): string | undefined => {
    const nanos = check.integer(key) ?? 0;
    if (nanos !== 0 && nanos < 1e6) throw badRequest(`${key} in Healthcheck cannot be less than 1ms`);
    return nanos === 0 ? undefined : formatDuration(BigInt(nanos));
  };
  if ((check.integer('Retries') ?? 0) < 0) throw badRequest('Retries in Healthcheck cannot be negative');
  return withValues({
    test: check.texts('Test'),
    interval: duration('Interval'),
    timeout: duration('Timeout'),
    start_period: duration('StartPeriod'),
    start_interval: duration('StartInterval'),
    retries: check.integer('Retries') || undefined,
  });
}

const keptOfConfig = [
  'AttachStdin',
  'AttachStdout',
  'AttachStderr',
  'StdinOnce',
  'Volumes',
  'StopTimeout',
];
const keptOfHost = [
  'Annotations',
  'Binds',
  'ConsoleSize',
  'ContainerIDFile',
  'DeviceCgroupRules',
  'DeviceRequests',
  'Isolation',
  'Mounts',
  'NetworkMode',
  'PortBindings',
  'PublishAllPorts',
  'VolumeDriver',
  'VolumesFrom',
];

/** What `inspect` can't derive from the container. Tools compare it with what they want, or clone it. */
function asGiven(config: Settings, host: Settings): object {
  const pick = (from: Settings, keys: readonly string[]): object =>
    Object.fromEntries(keys.flatMap((key) => (from.has(key) ? [[key, from.value(key)]] : [])));
  return { Config: pick(config, keptOfConfig), HostConfig: pick(host, keptOfHost) };
}
