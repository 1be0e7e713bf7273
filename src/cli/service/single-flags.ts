import type { Deploy, Resource, Service, UpdateConfig } from '../../model/project.ts';
import { wordOf } from '../compose/options.ts';
import { bytesOf, durationOf, numberOf, wholeOf, wordsOf } from './read-flag.ts';

/** Returns the fields that a flag changes. */
export type Change<Value> = (value: Value, service: Service) => Partial<Service>;
export type SingleFlag = {
  readonly flags: string;
  readonly about: string;
  readonly change: Change<string>;
};
export type SwitchFlag = {
  readonly flags: string;
  readonly about: string;
  readonly change: Change<boolean>;
};

/** The flags with one value that `docker service create` and `update` have in common. */
export const singleFlags: readonly SingleFlag[] = [
  plain('--entrypoint <command>', 'Overwrite the default ENTRYPOINT of the image', (value) => ({
    entrypoint: value === '' ? null : wordsOf('entrypoint', value),
  })),
  plain('--hostname <string>', 'Container hostname', (hostname) => ({ hostname })),
  plain('-u, --user <string>', 'Username or UID (format: <name|uid>[:<group|gid>])', (user) => ({
    user,
  })),
  plain('-w, --workdir <string>', 'Working directory inside the container', (value) => ({
    working_dir: value,
  })),
  plain('--stop-signal <string>', 'Signal to stop the container', (value) => ({ stop_signal: value })),
  plain(
    '--stop-grace-period <duration>',
    'Time to wait before force killing a container (ns|us|ms|s|m|h)',
    (value) => ({ stop_grace_period: durationOf('stop-grace-period', value) }),
  ),
  plain('--oom-score-adj <int>', "Tune host's OOM preferences (-1000 to 1000)", (value) => ({
    oom_score_adj: Number(value),
  })),
  plain('--log-driver <string>', 'Logging driver for service', (driver, { logging }) => ({
    logging: driver === logging?.driver ? { ...logging, driver } : { driver },
  })),
  ofDeploy('--replicas <uint>', 'Number of tasks', (value) => ({
    replicas: wholeOf('replicas', value),
  })),
  ofDeploy('--endpoint-mode <string>', 'Endpoint mode (vip or dnsrr)', (value) => ({
    endpoint_mode: value,
  })),
  ofDeploy(
    '--replicas-max-per-node <uint>',
    'Maximum number of tasks per node (default 0 = unlimited)',
    (value, { placement }) => ({
      placement: {
        ...placement,
        max_replicas_per_node: wholeOf('replicas-max-per-node', value),
      },
    }),
  ),
  ...limits('limit', 'limits', 'Limit'),
  ...limits('reserve', 'reservations', 'Reserve'),
  ofRestart(
    'condition <string>',
    'Restart when condition is met ("none", "on-failure", "any")',
    (value) => ({
      condition: value,
    }),
  ),
  ofRestart('delay <duration>', 'Delay between restart attempts (ns|us|ms|s|m|h)', (value) => ({
    delay: durationOf('restart-delay', value),
  })),
  ofRestart('max-attempts <uint>', 'Maximum number of restarts before giving up', (value) => ({
    max_attempts: wholeOf('restart-max-attempts', value),
  })),
  ofRestart(
    'window <duration>',
    'Window used to evaluate the restart policy (ns|us|ms|s|m|h)',
    (value) => ({
      window: durationOf('restart-window', value),
    }),
  ),
  ...updates('update'),
  ...updates('rollback'),
  ofHealth('cmd <string>', 'Command to run to check health', (value) => ({
    test: ['CMD-SHELL', value],
  })),
  ofHealth('interval <duration>', 'Time between running the check (ms|s|m|h)', (value) => ({
    interval: durationOf('health-interval', value),
  })),
  ofHealth('retries <int>', 'Consecutive failures needed to report unhealthy', (value) => ({
    retries: wholeOf('health-retries', value),
  })),
  ofHealth(
    'start-interval <duration>',
    'Time between running the check during the start period (ms|s|m|h)',
    (value) => ({ start_interval: durationOf('health-start-interval', value) }),
  ),
  ofHealth(
    'start-period <duration>',
    'Start period for the container to initialize before counting retries towards unstable (ms|s|m|h)',
    (value) => ({ start_period: durationOf('health-start-period', value) }),
  ),
  ofHealth('timeout <duration>', 'Maximum time to allow one check to run (ms|s|m|h)', (value) => ({
    timeout: durationOf('health-timeout', value),
  })),
];

export const switchFlags: readonly SwitchFlag[] = [
  ofSwitch('--init', 'Use an init inside each service container', 'init'),
  ofSwitch('-t, --tty', 'Allocate a pseudo-TTY', 'tty'),
  ofSwitch('--read-only', "Mount the container's root filesystem as read only", 'read_only'),
  {
    flags: '--no-healthcheck',
    about: 'Disable any container-specified HEALTHCHECK',
    change: () => ({ healthcheck: { disable: true } }),
  },
];

/** A service's `deploy`, which always has these two keys. */
export function deployOf({ deploy }: Service): Deploy {
  return { resources: {}, placement: {}, ...deploy };
}

function plain(flags: string, about: string, change: Change<string>): SingleFlag {
  return { flags, about, change };
}

/** Leaves a missing key missing if the flag turns it off, because `false` would replace the containers. */
function ofSwitch(flags: string, about: string, key: 'init' | 'tty' | 'read_only'): SwitchFlag {
  return { flags, about, change: (isOn, service) => (isOn || key in service ? { [key]: isOn } : {}) };
}

function ofDeploy(
  flags: string,
  about: string,
  change: (value: string, deploy: Deploy) => Partial<Deploy>,
): SingleFlag {
  return plain(flags, about, (value, service) => {
    const deploy = deployOf(service);
    return { deploy: { ...deploy, ...change(value, deploy) } };
  });
}

function ofRestart(
  flags: string,
  about: string,
  change: (value: string) => NonNullable<Deploy['restart_policy']>,
): SingleFlag {
  return ofDeploy(`--restart-${flags}`, about, (value, { restart_policy: policy }) => ({
    restart_policy: { ...policy, ...change(value) },
  }));
}

function ofHealth(
  flags: string,
  about: string,
  change: (value: string) => NonNullable<Service['healthcheck']>,
): SingleFlag {
  return plain(`--health-${flags}`, about, (value, { healthcheck }) => {
    const { disable: _, ...known } = healthcheck ?? {};
    return { healthcheck: { ...known, ...change(value) } };
  });
}

function limits(prefix: string, key: 'limits' | 'reservations', verb: string): readonly SingleFlag[] {
  const one = (flags: string, about: string, change: (value: string) => Resource): SingleFlag =>
    ofDeploy(`--${prefix}-${flags}`, about, (value, { resources }) => ({
      resources: { ...resources, [key]: { ...resources[key], ...change(value) } },
    }));
  return [
    one('cpu <decimal>', `${verb} CPUs`, (value) => ({ cpus: numberOf(`${prefix}-cpu`, value) })),
    one('memory <bytes>', `${verb} Memory`, (value) => ({ memory: bytesOf(`${prefix}-memory`, value) })),
    ...(key === 'limits'
      ? [
          one('pids <int>', 'Limit maximum number of processes (default 0 = unlimited)', (value) => ({
            pids: wholeOf('limit-pids', value),
          })),
        ]
      : []),
  ];
}

function updates(what: 'update' | 'rollback'): readonly SingleFlag[] {
  const key = `${what}_config` as const;
  const words =
    what === 'update'
      ? { order: 'Update order', during: 'during an update', done: 'updated' }
      : { order: 'Rollback order', during: 'during a rollback', done: 'rolled back' };
  const one = (flags: string, about: string, change: (value: string) => UpdateConfig): SingleFlag =>
    ofDeploy(`--${what}-${flags}`, about, (value, deploy) => ({
      [key]: { ...deploy[key], ...change(value) },
    }));
  const actions = what === 'update' ? ['pause', 'continue', 'rollback'] : ['pause', 'continue'];
  return [
    one('delay <duration>', `Delay between task ${what}s (ns|us|ms|s|m|h)`, (value) => ({
      delay: durationOf(`${what}-delay`, value),
    })),
    one('failure-action <string>', `Action on ${what} failure ("${actions.join('", "')}")`, (value) => ({
      failure_action: wordOf(`--${what}-failure-action`, value, actions),
    })),
    one('max-failure-ratio <float>', `Failure rate to tolerate ${words.during}`, (value) => ({
      max_failure_ratio: numberOf(`${what}-max-failure-ratio`, value),
    })),
    one('monitor <duration>', `Duration after each task ${what} to monitor for failure`, (value) => ({
      monitor: durationOf(`${what}-monitor`, value),
    })),
    one('order <string>', `${words.order} ("start-first", "stop-first")`, (value) => ({
      order: wordOf(`--${what}-order`, value, ['start-first', 'stop-first']),
    })),
    one(
      'parallelism <uint>',
      `Maximum number of tasks ${words.done} simultaneously (0 for all at once)`,
      (value) => ({ parallelism: wholeOf(`${what}-parallelism`, value) }),
    ),
  ];
}
