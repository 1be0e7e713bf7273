import { isRecord } from '../../base/record.ts';
import { ramInBytes } from '../../base/units.ts';
import { isVolatile, readAlone } from '../data/mount-kinds.ts';
import { replicasIn } from '../services/service-kinds.ts';
import {
  bound,
  honoured,
  ignored,
  invalid,
  matching,
  prefersHome,
  refused,
  type ValueRule,
  type Verdict,
  withBadValue,
} from './table.ts';
import { isCdiName } from '../services/device-names.ts';
import { isApiSocket } from '../services/docker-socket.ts';
import { forwardingVerdict } from './log-values.ts';
import { isForwardingDriver } from '../services/log-driver.ts';
import { refreshMsOf } from '../services/pull-policy.ts';

/**
 * Annotations that control the OCI runtime must not come from a compose file. The engine removes them, too:
 * see engine/container/oci-spec.ts.
 */
export const annotationRule: ValueRule = matching(
  'all except those that control the OCI runtime (`run.oci.…`)',
  (value) =>
    isRecord(value) &&
    Object.keys(value).every(
      (name) => !/^(?:run\.oci\.|io\.katacontainers|krun|module\.wasm|org\.criu)/.test(name),
    ),
  [
    'annotations that control the OCI runtime are not allowed',
    'remove those that begin with run.oci., io.katacontainers, krun, module.wasm or org.criu',
  ],
);

const isolated = 'builds have no more privileges than a container';

/** The keys of `build:` that have no effect here, as text; null if there are none. */
function withoutEffect(build: Readonly<Record<string, unknown>>): string | null {
  const { platforms } = build;
  if (Array.isArray(platforms) && platforms.length > 1)
    return `only one of \`platforms\` is built: that of this machine, or else the first, ${String(platforms[0])}`;
  return null;
}

export const buildRule: ValueRule = {
  words:
    'all except `privileged` and the entitlement `security.insecure`; ' +
    'of several `platforms`, only that of this machine, or else the first, is built',
  check: (value, { target }) => {
    if (!isRecord(value)) return honoured;
    if (value['privileged'] === true)
      return refused(`privileged: ${isolated}`, 'remove `privileged` below `build`');
    const entitlements = value['entitlements'];
    if (Array.isArray(entitlements) && entitlements.includes('security.insecure'))
      return refused(`security.insecure is not allowed: ${isolated}`, 'remove the entitlement');
    const network = value['network'];
    if (network !== undefined && !['default', 'none', 'host'].includes(String(network)))
      return refused(
        `network ${String(network)}: a build can't join the project's networks`,
        'use default, none or host',
      );
    const lost = withoutEffect(value);
    if (lost !== null) return ignored(lost);
    return target === 'cluster'
      ? bound('the image is on the machine that built it, until it is pushed to a registry')
      : honoured;
  },
};

export const pullPolicyRule: ValueRule = {
  words:
    '`always` `missing` `if_not_present` `never` `daily` `weekly` `every_12h`; `build` if the service has a `build:`',
  check: (value, { service }) => {
    const text = String(value);
    const hint = 'use always, missing, if_not_present, never, build, daily, weekly or every_12h';
    if (/^(always|missing|if_not_present|never)$/.test(text) || refreshMsOf(text) !== null)
      return honoured;
    if (text === 'build')
      return service?.build === undefined
        ? refused('build: the service has no `build:` section', hint)
        : honoured;
    return invalid(`${text} is not a pull policy`, hint);
  },
};

export const restartRule: ValueRule = {
  words: '`no` `always` `unless-stopped` `on-failure[:count]`',
  check: (value) =>
    /^(no|always|unless-stopped|on-failure(:\d+)?)$/.test(String(value))
      ? honoured
      : withBadValue(
          invalid(
            `${String(value)} is not a restart policy`,
            'use no, always, unless-stopped or on-failure[:count]',
          ),
          'restart',
          value,
        ),
};

export const restartConditionRule: ValueRule = {
  words: '`none` `on-failure` `any` `always` `unless-stopped`',
  check: (value) =>
    /^(none|on-failure|any|always|unless-stopped)$/.test(String(value))
      ? honoured
      : invalid(`${String(value)} is not a restart condition`, 'use none, on-failure or any'),
};

export const pidRule: ValueRule = {
  words: '`host` `private` `service:…`; on a laptop also `container:…`',
  check: (value, { target }) => {
    const text = String(value);
    if (text === 'host' || text === 'private') return honoured;
    if (text.startsWith('service:'))
      return target === 'laptop' ? honoured : bound('both services must run on the same node');
    if (text.startsWith('container:') && target === 'laptop') return honoured;
    return refused(
      `${text}: the PID namespace can be private, the host's or that of a service or a container on the same node`,
      'use host, service:NAME or container:NAME',
    );
  },
};

export const ipcRule: ValueRule = {
  words:
    '`none` `private` `shareable` `host` `container:…`; `service:…` of a service that is `shareable`',
  check: (value, { project, target }) => {
    const text = String(value);
    if (/^(?:none|private|shareable|host|container:.+)$/.test(text)) return honoured;
    if (!text.startsWith('service:'))
      return withBadValue(
        refused(
          `${text}: this IPC mode is unknown`,
          'use none, private, shareable, host, service:NAME or container:NAME',
        ),
        'ipc',
        text,
      );
    const name = text.slice('service:'.length);
    const owner = project.services[name];
    if (owner !== undefined && ['', 'none', 'private'].includes(owner.ipc ?? ''))
      return invalid(
        `service ${name} does not share its IPC namespace`,
        `add \`ipc: shareable\` to ${name}`,
      );
    return target === 'laptop' ? honoured : bound('both services must run on the same node');
  },
};

export const securityOptionRule: ValueRule = {
  words:
    '`seccomp=unconfined` `seccomp=FILE` `no-new-privileges` `apparmor=unconfined` `apparmor=docker-default` ' +
    '`systempaths=unconfined` `label=disable`; other labels are ignored with a warning',
  check: (value) => {
    const text = String(value);
    const known =
      /^(?:seccomp[:=](?:unconfined$|builtin$|\s*\{)|(?:no-new-privileges(?:[:=](?:true|false)?)?|apparmor[:=](?:unconfined|docker-default)|systempaths[:=]unconfined|label[:=]disable)$)/;
    if (known.test(text)) return honoured;
    if (/^label[:=]/.test(text)) return ignored('containers have no SELinux labels');
    return /^seccomp[:=]/.test(text)
      ? refused(`${text}: the daemon does not read profiles from files`, 'send the content: seccomp={…}')
      : refused(
          `${text}: the option is unknown, or names an AppArmor profile`,
          'use seccomp=FILE, seccomp=unconfined, no-new-privileges, apparmor=unconfined or label=disable',
        );
  },
};

export const deviceRule: ValueRule = matching(
  'a path on the host, or a CDI name',
  (value) => String(value).startsWith('/') || isCdiName(String(value)),
  ['this is neither a path nor a CDI name', 'write it as /dev/dri:/dev/dri or nvidia.com/gpu=all'],
);

/** `isGpu`: it need not have the capability. */
export function deviceRequestRule({ isGpu }: { readonly isGpu: boolean }): ValueRule {
  return {
    words: 'GPUs that have a CDI description on the node, and `driver: cdi` with `device_ids`',
    check: (value) => {
      const { driver = '', capabilities, device_ids: given } = isRecord(value) ? value : {};
      const ids = Array.isArray(given) ? given.map(String) : [];
      if (driver === 'cdi')
        return ids.length > 0 && ids.every(isCdiName)
          ? honoured
          : invalid(
              'driver cdi needs the names of devices',
              'add `device_ids: [vendor.com/class=name]`',
            );
      if (
        !/^(?:[a-z][\w-]*)?$/i.test(String(driver)) ||
        !ids.every((id) => isCdiName(id) || /^\w[\w.:-]*$/.test(id))
      )
        return invalid('the driver or an ID is not a valid name', 'write them as nvidia and "0"');
      return isGpu ||
        driver === 'nvidia' ||
        (Array.isArray(capabilities) && capabilities.includes('gpu'))
        ? honoured
        : refused(
            'only GPUs can be requested by their capabilities',
            'use `capabilities: [gpu]`, or `driver: cdi`',
          );
    },
  };
}

export const volumesFromRule: ValueRule = {
  words: '`SERVICE[:ro|:rw]` `container:NAME[:ro|:rw]`',
  check: (value, { target }) => {
    if (!/^(?:container:)?[\w][\w.-]*(?::r[ow])?$/.test(String(value)))
      return invalid(
        `${String(value)} is not a name with an optional mode`,
        'write it as NAME, NAME:ro or NAME:rw',
      );
    return target === 'laptop' ? honoured : bound('both containers must run on the same node');
  },
};

export const logDriverRule: ValueRule = {
  words: '`local` `json-file` `none` `journald` `syslog` `fluentd` `gelf` `loki`',
  check: (value, { parent }) => {
    if (/^(?:local|json-file|none)$/.test(String(value))) return honoured;
    if (!isForwardingDriver(value))
      return withBadValue(
        refused(
          `${String(value)}: there is no such log driver, and plugins can't be installed`,
          'use local, none, journald, syslog, fluentd, gelf or loki',
        ),
        'logging.driver',
        value,
      );
    // If there are options, a problem is reported there.
    const options = isRecord(parent) ? parent['options'] : null;
    return isRecord(options) && Object.keys(options).length > 0 ? honoured : forwardingVerdict(parent);
  },
};

/** A log line only has its time, stream and text; other fields are not stored. */
const logOptions: readonly string[] = [
  'max-size',
  'max-file',
  'mode',
  'compress',
  'max-buffer-size',
  'tag',
  'labels',
  'labels-regex',
  'env',
  'env-regex',
];

export const logOptionsRule: ValueRule = {
  words:
    '`max-size` `max-file`; ignored with a warning: `mode: non-blocking`, `compress`, `tag`, `labels`, `env`; ' +
    'other drivers have [their own](logs.md)',
  check: (value, { parent }) => {
    if (isRecord(parent) && !['', 'local', 'json-file', 'none'].includes(String(parent['driver'] ?? '')))
      return forwardingVerdict(parent);
    const idle: string[] = [];
    for (const [name, text] of isRecord(value) ? Object.entries(value) : []) {
      const size = name === 'max-size' ? ramInBytes(String(text)) : null;
      if (size !== null && (!size.ok || size.value <= 0))
        return refused(`max-size ${String(text)} is not a valid size`, 'write it as 10m');
      if (name === 'max-file' && !/^[1-9]\d{0,5}$/.test(String(text)))
        return refused(`max-file ${String(text)} is not a valid number`, 'write it as "3"');
      if (!logOptions.includes(name))
        return withBadValue(
          refused(`the option ${name} is unknown`, 'use max-size and max-file, or remove the option'),
          'logging.options',
          name,
        );
      if (name === 'mode' && String(text) !== 'blocking')
        idle.push('output is always written to the log before the program continues');
      if (name === 'compress' && String(text) !== 'false') idle.push('logs are not compressed');
      if (['tag', 'labels', 'labels-regex', 'env', 'env-regex'].includes(name))
        idle.push(`${name}: log lines only contain the time and the text`);
    }
    return idle.length === 0 ? honoured : ignored(idle.join('; '));
  },
};

/**
 * Options of one mount type that are used with another type. NOTE: the short syntax `data:/data:z` sets
 * `bind.selinux` on a volume.
 */
export function mountOptionsRule(type: string): ValueRule {
  return {
    words: `for mounts of type ${type}; otherwise ignored with a warning`,
    check: (value, { parent }) => {
      const isOwn = isRecord(parent) && parent['type'] === type;
      return isOwn || (isRecord(value) && Object.keys(value).every((key) => key === 'selinux'))
        ? honoured
        : ignored(`it only applies to mounts of type ${type}`);
    },
  };
}

/** Like mountOptionsRule. In addition, a recursively read-only mount must itself be read-only and private. */
export const bindRule: ValueRule = {
  words: `${mountOptionsRule('bind').words}; \`recursive: readonly\` requires \`read_only: true\``,
  check: (value, place) => {
    const { parent } = place;
    if (
      isRecord(value) &&
      value['recursive'] === 'readonly' &&
      isRecord(parent) &&
      parent['type'] === 'bind'
    ) {
      if (parent['read_only'] !== true)
        return refused(
          'recursive: readonly only applies to read-only mounts',
          'add `read_only: true` to the mount',
        );
      if (
        value['propagation'] !== undefined &&
        value['propagation'] !== '' &&
        value['propagation'] !== 'rprivate'
      )
        return refused(
          `with propagation ${String(value['propagation'])} writable mounts can appear below it later`,
          'use propagation: rprivate',
        );
    }
    return mountOptionsRule('bind').check(value, place);
  },
};

export const mountTypeRule: ValueRule = {
  words: '`volume` `bind` `tmpfs` `image`',
  check: (value, { target, parent }) => {
    const type = String(value);
    if (type === 'image' && isRecord(parent) && !parent['source'])
      return invalid('an image mount needs an image', 'name it in `source`');
    if (type === 'volume' || type === 'tmpfs' || type === 'image') return honoured;
    if (type === 'bind')
      return target === 'laptop' || !isRecord(parent) ? honoured : pathOnCluster(parent);
    return refused(`${type}: this mount type is not supported`, 'use type volume, bind, tmpfs or image');
  },
};

function pathOnCluster(mount: Readonly<Record<string, unknown>>): Verdict {
  const { kind, source, isWritable } = readAlone({
    type: 'bind',
    source: String(mount['source']),
    read_only: mount['read_only'] === true,
    'x-shared': mount['x-shared'],
  });
  if (kind === 'everywhere') return honoured;
  if (isApiSocket(source))
    return prefersHome(
      'the socket lists the containers of one node, so those on its networks run beside it',
    );
  if (isWritable && !isVolatile(source)) return bound(`it runs where its data in ${source} is`);
  return kind === 'host'
    ? prefersHome(`each node has its own ${source}`)
    : bound(`it runs on a node that has ${source}, unless that is in the project and gets copied`);
}

export const cpusRule: ValueRule = matching(
  'not together with `cpu_quota` or `cpu_period`',
  (_value, { service }) => (service?.cpu_quota ?? 0) === 0 && (service?.cpu_period ?? 0) === 0,
  ['cpus and cpu_quota/cpu_period set the same limit', 'keep one of them'],
);

export const limitNames: readonly string[] = [
  'as',
  'core',
  'cpu',
  'data',
  'fsize',
  'locks',
  'memlock',
  'msgqueue',
  'nice',
  'nofile',
  'nproc',
  'rss',
  'rtprio',
  'rttime',
  'sigpending',
  'stack',
];

export const limitsRule: ValueRule = {
  words: `\`${limitNames.join('` `')}\``,
  check: (value) => {
    const unknown = Object.keys(isRecord(value) ? value : {}).find((name) => !limitNames.includes(name));
    return unknown === undefined
      ? honoured
      : refused(
          `${unknown}: the kernel has no limit of this name`,
          'use names such as nofile and nproc',
        );
  },
};

/**
 * Kernel parameters that belong to the namespaces of the container. The same rules are in
 * engine/container/oci-resources.ts.
 */
export const sysctlsRule: ValueRule = {
  words: '`net.…`, `fs.mqueue.…`, those of System V IPC, `kernel.domainname`: namespaced settings only',
  check: (value, { service }) => {
    const foreign = Object.keys(isRecord(value) ? value : {}).find((name) => {
      if (/^net[./]/.test(name)) return service?.network_mode === 'host';
      if (
        /^kernel\.(msgmax|msgmnb|msgmni|sem|shmall|shmmax|shmmni|shm_rmid_forced)$/.test(name) ||
        name.startsWith('fs.mqueue.')
      )
        return service?.ipc === 'host';
      return name !== 'kernel.domainname' || service?.uts === 'host';
    });
    return foreign === undefined
      ? honoured
      : refused(
          `${foreign}: this is a setting of the host, not of the container`,
          'set it on the host with sysctl -w',
        );
  },
};

const signalNames = [
  ...['HUP', 'INT', 'QUIT', 'ILL', 'TRAP', 'ABRT', 'BUS', 'FPE', 'KILL', 'USR1', 'SEGV', 'USR2', 'PIPE'],
  ...['ALRM', 'TERM', 'STKFLT', 'CHLD', 'CONT', 'STOP', 'TSTP', 'TTIN', 'TTOU', 'URG', 'XCPU', 'XFSZ'],
  ...['VTALRM', 'PROF', 'WINCH', 'IO', 'PWR', 'SYS'],
];
const realTimeSignal = String.raw`RTMIN(\+\d{1,2})?|RTMAX(-\d{1,2})?`;
const signalNumber = String.raw`[1-9]|[1-5]\d|6[0-4]`;
const signalPattern = new RegExp(
  `^(SIG)?(${signalNames.join('|')}|${realTimeSignal}|${signalNumber})$`,
  'i',
);

/** A container with an unknown stop signal could not be stopped. */
export const signalRule: ValueRule = matching(
  'a Linux signal',
  (value) => signalPattern.test(String(value)),
  ['this is not a valid signal', 'write it as SIGTERM, TERM or 15'],
);

export const deviceAccessRule: ValueRule = matching(
  '`c 1:3 rwm`',
  (value) => /^[abc] (\d+|\*):(\d+|\*) [rwm]{1,3}$/.test(String(value)),
  ['this is not a valid device rule', 'write it as c 1:3 rwm'],
);

export const memoryRule: ValueRule = matching(
  '6 MiB and more',
  (value) => Number(value) <= 0 || Number(value) >= 6 * 1024 * 1024,
  ['a container needs 6 MiB of memory', 'write it as 64m'],
);

export const fileOwnerRule: ValueRule = matching(
  'numbers',
  (value) => /^\d{1,10}$/.test(String(value)),
  ['file owners must be numeric', 'use a numeric user or group ID'],
);

/** Whether two containers of the service can't run side by side because of a fixed address. */
const hasFixedAddress = (network: unknown): boolean =>
  isRecord(network) &&
  ['ipv4_address', 'ipv6_address', 'mac_address'].some((key) => network[key] !== undefined);

export const updateOrderRule: ValueRule = {
  words: '`start-first` `stop-first`; `start-first` not together with a fixed address',
  check: (value, { service }) => {
    if (value === 'stop-first') return honoured;
    if (value !== 'start-first')
      return refused('this order is unknown', 'use start-first or stop-first');
    const isFixed =
      service?.mac_address !== undefined || Object.values(service?.networks ?? {}).some(hasFixedAddress);
    return isFixed
      ? refused(
          'two containers cannot have the same fixed address at once',
          'use stop-first, or remove the address',
        )
      : honoured;
  },
};

/** A global service has one container on each node. */
export const modeRule: ValueRule = {
  words: '`replicated` `global` `replicated-job` `global-job`',
  check: (value, { service }) => {
    if (!['replicated', 'global', 'replicated-job', 'global-job'].includes(String(value)))
      return refused(
        `${String(value)}: services are replicated or global, and may be jobs`,
        'use mode: replicated, or remove the key',
      );
    const isRepeated =
      service?.deploy?.restart_policy?.condition === 'any' ||
      /^(?:always|unless-stopped)/.test(service?.restart ?? '');
    if (String(value).endsWith('-job') && isRepeated)
      return refused(
        `${String(value)}: a job ends, so it can't be restarted whenever it has ended`,
        'use condition: on-failure or none in restart_policy',
      );
    if (String(value).startsWith('replicated')) return honoured;
    const replicas = replicasIn(service ?? {});
    return replicas === 1
      ? honoured
      : refused(
          `global: one container on each node, not ${replicas}`,
          'remove the number of replicas, or use mode: replicated',
        );
  },
};

export const volumeOptionsRule: ValueRule = matching(
  '`type` `o` `device`',
  (value) =>
    isRecord(value) && Object.keys(value).every((name) => ['type', 'o', 'device'].includes(name)),
  ['the local driver supports the options type, o and device', 'remove the others'],
);

export const startIntervalRule: ValueRule = {
  words: 'together with `start_period`',
  check: (_value, { service }) =>
    service?.healthcheck?.start_period === undefined
      ? ignored('it only applies during a start period; add start_period, unless the image sets one')
      : honoured,
};
