import type { Difference, Way } from './compare.ts';
import type { Outcome } from './facts.ts';
import type { Step } from './steps.ts';

export type Intended = {
  /** The sentence in docs/internals/conformance.md, which also gives the reason. */
  readonly text: string;
  readonly explains?: (one: Difference, ran: Ran) => boolean;
  /** Whether Flotilla says that it takes another way than Docker. That ends the sequence. */
  readonly parts?: (ran: Ran) => boolean;
};

type Ran = {
  readonly way: Way;
  readonly step: Step;
  readonly earlier: readonly Step[];
  /** Those of Flotilla. */
  readonly code: number;
  readonly stderr: string;
  readonly docker: Outcome;
};

export const intended: readonly Intended[] = [
  {
    text:
      '`flotilla pause` and `unpause` succeed if the container is already in that state, so that a ' +
      'script can repeat them.',
    explains: ({ way, step, key, docker, flotilla }) =>
      way === 'command' &&
      /^(?:un)?pause /.test(step) &&
      (key === 'exit' ? flotilla === '0' : key === 'stdout' && docker === undefined),
  },
  {
    text: "`flotilla create` fails with the exit code 125, like `run`. Docker's `create` uses 1.",
    explains: ({ step, docker, flotilla }) =>
      step.startsWith('create ') && docker === '1' && flotilla === '125',
  },
  {
    text:
      '`flotilla compose up` restores the limits and the restart policy of the file after an ' +
      '`update`, because the file is the truth.',
    explains: ({ way, step, key }) =>
      way === 'command' &&
      /^compose (?:-f \S+ )*(?:up|run) /.test(step) &&
      /\.HostConfig\.(?:Cpu|Memory|RestartPolicy)/.test(key),
  },
  {
    text:
      '`flotilla compose up` replaces a container without a temporary name, so its events have ' +
      'another order, and no `rename`.',
    explains: ({ way, step, key, docker = '' }) =>
      way === 'command' &&
      key.endsWith('.events') &&
      docker.includes('rename') &&
      step.startsWith('compose '),
  },
  {
    text:
      'If a command creates a container again, it also replaces those that share its network or its volumes, even with ' +
      '`--no-deps`. Docker Compose leaves them without a network, or with the former volumes.',
    parts: ({ way, step, code, docker }) =>
      way === 'command' &&
      /^compose (?:up|run) /.test(step) &&
      code === docker.code &&
      wasCreated(docker, 'web') &&
      !wasCreated(docker, 'side') &&
      containersOf(docker, 'side').length > 0,
  },
  {
    text:
      '`flotilla compose start` fails for a named service without containers, or for an application that is not ' +
      'deployed, because nothing was started. It starts a service even if `up --no-deps` has left out its dependency.',
    parts: ({ way, step, stderr, earlier, docker }) =>
      way === 'command' &&
      step.startsWith('compose start') &&
      (/error \w+: .* has no container to start/.test(stderr)
        ? step !== 'compose start'
        : docker.stderr.includes('is missing dependency') &&
          earlier.some((one) => one.includes('--no-deps'))),
  },
  {
    text:
      '`prune` keeps the stopped containers that `flotilla compose up` has created, because a completed migration ' +
      'would otherwise run again.',
    explains: ({ way, step, key, docker = '' }, { earlier }) => {
      const renamed = earlier.flatMap((one) => /^rename app-\S+ (\w+)/.exec(one)?.[1] ?? []);
      const isOfService = (name: string): boolean => /^app-\w+-\d$/.test(name) || renamed.includes(name);
      const names = key === 'stdout' ? docker.split(' + ') : [key.split('.')[0]];
      return way === 'command' && step === 'container prune -f' && names.some(isOfService);
    },
  },
  {
    text:
      '`flotilla compose up` and `run` warn about a paused container, so that the other services still start. ' +
      'Docker Compose fails.',
    parts: ({ stderr }) => stderr.includes('stays paused'),
  },
  {
    text: '`flotilla compose up --no-deps` only creates the networks and volumes that its services use.',
    explains: ({ way, step, key, docker = '', flotilla = '' }) =>
      way === 'command' &&
      step.includes('--no-deps') &&
      /^(?:networks|volumes|stderr)$/.test(key) &&
      docker.split(' + ').every((one) => flotilla.includes(one) || /app_(?:default|data)/.test(one)),
  },
  {
    text:
      "`flotilla compose kill` stops the services, so that their restart policies don't start them " +
      'again. It therefore also causes `stop` events.',
    explains: ({ way, step, docker, flotilla }) =>
      way === 'command' && step.startsWith('compose kill') && flotilla === `${docker} stop`,
  },
  {
    text:
      'If you remove a network, stopped containers are disconnected from it, and can still start. In Docker, they fail ' +
      'to start. `prune` keeps such a network, and so does a stopped service of `flotilla compose up`.',
    explains: ({ step, key, docker = '', flotilla = '' }) =>
      /^(?:network rm|compose down)/.test(step)
        ? /\.NetworkSettings\.Networks\.|\.NetworkMode$/.test(key)
        : /^(?:network|system) prune/.test(step) &&
          (key === 'networks'
            ? flotilla.length > docker.length
            : key === 'stdout' && docker.includes('Networks')),
  },
  {
    text:
      'Flotilla refuses at once what Docker only notices at the next start: a missing network, a taken port in `compose create`, `network connect` ' +
      'for a container without a network of its own, or the namespace of a missing or stopped container. ' +
      'So `restart` and `compose up` fail before they stop or replace anything.',
    explains: ({ step, key, docker = '', flotilla = '' }) =>
      key === 'stderr' &&
      // The request has two faults, and each side names the one that it notices first.
      ((docker.includes('No such container') && flotilla.includes('Conflict')) ||
        (/^network (?:dis)?connect/.test(step) &&
          /container sharing network|\(none\) mode|is not connected/.test(docker) &&
          flotilla.includes('network extra not found'))),
    parts: ({ step, stderr, docker }) =>
      (/^network connect|^create .*--network extra/.test(step) &&
        docker.code === 0 &&
        /not found|no such network|cannot be connected to/.test(stderr)) ||
      (docker.stderr.includes('networking: network extra not found') &&
        step.startsWith('run ') &&
        /not found|no such network/.test(stderr)) ||
      (/--(?:network|pid) container:/.test(step) && /no such container/i.test(stderr)) ||
      (docker.code !== 0 &&
        !/^(?:start|recreate) /.test(step) &&
        /(?:join\w*|share) \w+ namespace/.test(stderr)),
  },
  {
    text: 'A container can be killed while a paused one shares its processes. With cgroup v1, Docker fails to do that.',
    parts: ({ docker, earlier }) =>
      docker.stderr.includes('did not receive an exit event') &&
      /--pid container:.*pause /.test(earlier.join()),
  },
  {
    text:
      '`flotilla rm` of one replica of several starts a new one, and says so, because the service still needs ' +
      'that replica.',
    parts: ({ stderr }) => stderr.includes('and a new one is created'),
  },
  {
    text: '`flotilla compose down` also removes the containers of `compose run`, so that nothing is left.',
    explains: ({ way, step, key }) =>
      way === 'command' &&
      step.startsWith('compose down') &&
      /-run\.|^stderr$|^volumes$|^networks$/.test(key),
  },
  {
    text: 'A paused container keeps its health, so that a backup does not take it out of service. Docker calls it unhealthy.',
    explains: ({ key, docker, flotilla }) =>
      key.endsWith('.Health.Status') && docker === 'unhealthy' && flotilla === 'healthy',
  },
  {
    text:
      'For a container that the command `flotilla` has created, `inspect` shows the settings that apply, and not how ' +
      'they were typed: `-v data:/data` becomes `data:/data:rw`, and defaults such as the log driver are filled in. ' +
      "An updater's copy therefore keeps the anonymous volumes.",
    explains: ({ way, step, key }) =>
      way === 'command' &&
      (/\.(?:Config\.(?:Attach|StdinOnce|StopTimeout|Volumes|Labels.*number)|HostConfig\.(?:Binds|Mounts|Cap|LogConfig)|Mode$|Aliases$)/.test(
        key,
      ) ||
        (step.startsWith('network disconnect') && /\.NetworkMode$|\.Networks\.none/.test(key)) ||
        (step.startsWith('recreate ') && key === 'volumes')),
  },
  {
    text: 'If `flotilla run` fails to start its container, no container is left, so that the command can be repeated.',
    explains: ({ way, step, key, docker, flotilla }) =>
      way === 'command' &&
      step.startsWith('run ') &&
      key.endsWith('.Status') &&
      docker === 'created' &&
      flotilla === undefined,
  },
  {
    text: 'If `flotilla compose up` replaces a container with a volume, the new one keeps the host name, because some programs store that name with their data.',
    explains: ({ way, key, flotilla }, { step, earlier }) =>
      way === 'command' &&
      key.endsWith('.Config.Hostname') &&
      flotilla === 'ID' &&
      [...earlier, step].some((one) => /--force-recreate|^compose (?:rm|down)/.test(one)),
  },
  {
    text: 'Progress lines only say `Stopping` and `Stopped` for a container that was running, and that is not replaced.',
    explains: ({ way, key, docker, flotilla }) => {
      const [theirs, ours] = [docker, flotilla].map((lines) => new Set(lines?.split(' + ')));
      const missing = [...theirs.difference(ours)];
      return (
        way === 'command' &&
        key === 'stderr' &&
        ours.isSubsetOf(theirs) &&
        missing.every((line) => line.includes(' Stopp'))
      );
    },
  },
];

function containersOf({ containers }: Outcome, service: string): readonly any[] {
  return containers.filter(
    ({ Config: { Labels } }) =>
      Labels['com.docker.compose.service'] === service &&
      Labels['com.docker.compose.oneoff'] === 'False',
  );
}

function wasCreated({ events }: Outcome, service: string): boolean {
  return events.some(({ action, name }) => action === 'create' && name.endsWith(`app-${service}-1`));
}
