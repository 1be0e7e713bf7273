import type { Difference } from './differences.ts';
import { containersOf, serves, servicesIn, type Turn, verbOf, wasScaled } from './turn.ts';
import { hasBrokenVersion, isBroken } from './workspace.ts';

export type Intended = {
  /** Words of the manual that state the difference. A unit test looks for them. */
  readonly quote: string;
  readonly explains: (one: Difference, turn: Turn) => boolean;
};

const isDeployment = ({ step }: Turn): boolean =>
  /^(?:compose (?:up|run|create|scale|watch)|stack deploy|service (?:update|rollback)|write)$/.test(
    verbOf(step),
  );
const hasEdited = ({ earlier }: Turn, pattern: RegExp): boolean =>
  earlier
    .slice(earlier.findIndex((one) => /^(?:compose|stack) /.test(one)))
    .some((one) => pattern.test(one));

export const intended: readonly Intended[] = [
  {
    quote: 'A failed update is rolled back',
    explains: ({ aspect }, turn) =>
      isDeployment(turn) &&
      (hasBrokenVersion(turn.workspace) ||
        isBroken(turn.step) ||
        isBroken(JSON.stringify(turn.docker.after))) &&
      (turn.ours.code !== 0 || (aspect !== 'exit' && !turn.step.startsWith('compose '))),
  },
  {
    quote: 'fail before they stop or replace anything',
    explains: (_, { docker, ours }) => docker.code !== 0 && ours.code !== 0,
  },
  {
    quote: 'The change takes effect with the next `up`.',
    explains: ({ aspect, docker, ours }) => {
      const others = (text: string): string => text.replace(/(?:token|settings)=\w+/g, '');
      return aspect === 'files' && others(docker) === others(ours);
    },
  },
  {
    quote:
      'A container is also replaced if the content of a secret, a config, an `env_file` or a [mounted file]',
    explains: ({ aspect, service, ours }, turn) =>
      /^(?:identity|data)$/.test(aspect) &&
      /new|empty/.test(ours) &&
      hasEdited(turn, /^write (?:token|settings|file|bind)/) &&
      containersOf(turn.ours.after, service).some(
        (one) => /token|settings|file|bind/.test(Object.keys(one.files).join()) || one.pid === 0,
      ),
  },
  {
    quote:
      'Limits, restart policies, `deploy.update_config`, `deploy.labels` and `depends_on` change without a new container.',
    explains: ({ aspect, service, docker }, turn) =>
      aspect === 'identity' &&
      docker.includes('new') &&
      (/--limit-|--restart-/.test(turn.step) ||
        hasEdited(
          turn,
          new RegExp(`^(?:un)?set ${service.replace(/^[^_]+_/, '')}\\.(?:restart|deploy|depends_on)`),
        )),
  },
  {
    quote: 'A deployment keeps the number of containers that `service scale` has set',
    explains: ({ aspect, service }, turn) =>
      aspect === 'state' && isDeployment(turn) && wasScaled(turn, service),
  },
  {
    // Docker's builds get other IDs in another directory, and in `watch`.
    quote: "The directory, the name of the compose file and the manager don't count as changes.",
    explains: ({ aspect, service, ours }, turn) =>
      aspect === 'identity' &&
      ours.includes('kept') &&
      containersOf(turn.ours.after, service).some((one) => 'BUILT' in one.variables) &&
      hasEdited(turn, /^cd |watch.* &$/),
  },
  {
    quote: 'Its named volumes are [kept for a week]',
    explains: ({ aspect }, { step }) => aspect === 'volumes' && /down -v \w/.test(step),
  },
  {
    quote: '`down -v` and a volume that another project has created',
    explains: ({ aspect, docker, ours }, turn) =>
      aspect === 'volumes' &&
      turn.step.includes('down -v') &&
      ours.length > docker.length &&
      hasEdited(turn, /^cd other/),
  },
  {
    quote: 'A running service is updated.',
    explains: ({ aspect, docker, service }, { step, ours }) =>
      /compose create|--no-start/.test(step.replace('--profile tools ', '')) &&
      aspect === 'state' &&
      docker.includes('created') &&
      serves(ours.before, service),
  },
  {
    quote: 'A command for some services keeps it if others use it, and warns.',
    explains: ({ aspect }, turn) =>
      turn.ours.stderr.includes('WARN CLUSTER_NETWORK_IN_USE') ||
      (aspect === 'identity' && isDeployment(turn) && hasEdited(turn, /^declare networks/)),
  },
  {
    quote: 'A container that you `stop` stays stopped.',
    explains: ({ service }, { step, ours }) =>
      step === `stop @${service}` && containersOf(ours.before, service).some((one) => one.isTask),
  },
  {
    quote: 'The port is balanced over the healthy replicas.',
    explains: (_, { docker, ours }) =>
      servicesIn(ours.after).some((service) => {
        const isPublished = containersOf(docker.after, service).some((one) => one.ports.length > 0);
        return isPublished && containersOf(ours.after, service).length > 1;
      }),
  },
  {
    // Swarm also replaces a task if the same image has only gained or lost its digest.
    quote: 'A container is replaced if its definition or its image has changed.',
    explains: ({ aspect, ours }, { step, earlier }) =>
      aspect === 'identity' &&
      ours.includes('kept') &&
      step.startsWith('stack deploy') &&
      [...earlier, step].some((one) => one.includes('--resolve-image never')),
  },
  {
    quote: '`flotilla pause` and `unpause` succeed if the container is already in that state',
    explains: (_, { step, docker, ours }) =>
      verbOf(step).endsWith('pause') && docker.code !== 0 && ours.code === 0,
  },
  {
    quote: 'They are removed too, but keep their volumes.',
    explains: ({ ours, service }, { step, earlier }) =>
      verbOf(step) === 'compose down' &&
      (service === '' || ours === '') &&
      earlier.some((one) => one.includes('.profiles')),
  },
  {
    quote: '`flotilla compose down` also removes the containers of `compose run`',
    explains: ({ service }, { step, docker }) =>
      verbOf(step) === 'compose down' &&
      (service.endsWith('/run') ||
        (service === '' && docker.after.containers.some((one) => one.service.endsWith('/run')))),
  },
  {
    quote: '`up --wait` and a container that exits with 0',
    explains: ({ aspect }, { step, docker }) =>
      aspect === 'exit' && step.includes('--wait') && docker.stderr.includes('exited (0)'),
  },
  {
    quote: '`flotilla compose up` and `run` warn about a paused container',
    explains: (_, { ours }) => ours.stderr.includes('stays paused'),
  },
  {
    quote: '`flotilla compose start` fails for a named service without containers',
    explains: (_, { step, ours, docker }) =>
      verbOf(step) === 'compose start' &&
      (ours.stderr.includes('has no container to start') ||
        docker.stderr.includes('is missing dependency')),
  },
  {
    quote:
      '`flotilla compose up --no-deps` only creates the networks and volumes that its services use.',
    explains: ({ aspect }, { step }) => aspect === 'volumes' && step.includes('--no-deps'),
  },
  {
    quote: '`flotilla rm` of one replica of several starts a new one',
    explains: (_, { ours }) => ours.stderr.includes('and a new one is created'),
  },
];
