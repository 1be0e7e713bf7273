import type { Difference } from './compare.ts';
import type { Outcome } from './facts.ts';
import type { Step } from './steps.ts';

export type Intended = {
  /** The sentence in docs/migrating.md, which also gives the reason. */
  readonly text: string;
  readonly explains?: (one: Difference) => boolean;
  /** Whether Flotilla says that it takes another way than Docker. That ends the sequence. */
  readonly parts?: (ran: Ran) => boolean;
};

type Ran = {
  readonly step: Step;
  readonly earlier: readonly Step[];
  /** That of Flotilla. */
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
      'If `flotilla compose up` replaces a container, it also replaces those that share its network, even with ' +
      '`--no-deps`. Docker Compose leaves them running without a network.',
    parts: ({ step, stderr }) =>
      /^compose (?:up|run) .*(?: web| db| side true)\b(?!=)/.test(step) &&
      /app-(?:side|web)-1  Recreate/.test(stderr),
  },
  {
    text:
      'If a tool such as Watchtower has replaced a container whose network others share, `flotilla compose up` ' +
      'replaces them all, so that they share one network again.',
    parts: ({ stderr, earlier }) =>
      earlier.includes('recreate app-web-1') && stderr.includes('app-web-1  Recreate'),
  },
  {
    text: '`flotilla compose start` fails for a named service without containers, because nothing was started.',
    parts: ({ step, stderr }) =>
      /^compose start \w/.test(step) && /error \w+: .* has no container to start/.test(stderr),
  },
  {
    text:
      '`prune` keeps the stopped containers that `flotilla compose up` has created, because a completed migration ' +
      'would otherwise run again.',
    explains: ({ way, step, key, docker }) =>
      way === 'command' &&
      step === 'container prune -f' &&
      (key === 'stdout' ? docker?.includes('app-') === true : /^app-\w+-\d\./.test(key)),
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
      'Flotilla refuses at once what Docker only notices at the next start: a missing network, or the namespace of a ' +
      'missing or stopped container. So `restart` and `compose up` fail before they stop or replace anything.',
    explains: ({ key, docker = '', flotilla = '' }) =>
      key === 'stderr' && docker.includes('No such container') && flotilla.includes('Conflict'),
    parts: ({ step, stderr, docker }) =>
      (/^network connect|^create .*--network extra/.test(step) &&
        docker.code === 0 &&
        /not found|no such network/.test(stderr)) ||
      (step.includes('--network container:') && /no such container/i.test(stderr)) ||
      (docker.code !== 0 &&
        !/^(?:start|recreate) /.test(step) &&
        /(?:join\w*|share) \w+ namespace/.test(stderr)),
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
