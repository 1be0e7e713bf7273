import type { Outcome } from '../reference.ts';
import type { Container } from '../scene.ts';
import { containersOf, definitionOf, isDeployment, serves, type Turn, verbOf } from '../turn.ts';
import { checkoutOf, isEdit, needsOf } from '../workspace.ts';
import { hasEdited, type Intended, isUntouched } from './rule.ts';

/** Whether Docker's `start` has waited for a failed dependency, although all that need it run, or have no container. */
function hasWaitedForNobody(turn: Turn): boolean {
  const { stderr, before } = turn.docker;
  const [, failed] =
    /service "(\S+)" didn't complete successfully/.exec(stderr) ??
    /dependency failed to start: container \w+-(\w+)-\d/.exec(stderr) ??
    [];
  return (
    verbOf(turn.step) === 'compose start' &&
    failed !== undefined &&
    before.containers.every(
      (one) => one.state === 'serving' || !needsOf(definitionOf(turn, one.service)).includes(failed),
    )
  );
}

/** Whether Docker has refused to share the volumes of a service without containers, although nothing would mount them. */
function hasNobodyToShare({ step, docker, workspace }: Turn): boolean {
  const [, owner] =
    /cannot share volume with service (\w+): container missing/.exec(docker.stderr) ?? [];
  const replicas = Object.entries(checkoutOf(workspace).model.services)
    .filter(([, one]) => one.volumes_from?.includes(owner))
    .map(([name, one]) => Number(new RegExp(` ${name}=(\\d)`).exec(step)?.[1] ?? one.deploy?.replicas));
  return verbOf(step) !== 'compose run' && replicas.length > 0 && replicas.every((one) => one === 0);
}

/** Whether a deployment has left this service waiting for a broken one, of which Docker has created no container. */
function isHeldByUncreated(service: string, turn: Turn): boolean {
  const [, name] = /the last deployment of service (\w+)/.exec(turn.ours.stderr) ?? [];
  if (name === undefined) return false;
  const { services } = checkoutOf(turn.workspace).model;
  const isAffected = service === '' || needsOf(definitionOf(turn, service)).includes(name);
  return isAffected && services[name]?.cpuset === '0-999';
}

/** Where `down`, `start`, `watch` and the other commands beside `up` differ from Docker on purpose. */
export const ofCommands: readonly Intended[] = [
  {
    quote: 'the owner and mode of a secret or config',
    explains: ({ aspect, docker, ours }) =>
      aspect === 'programs' &&
      docker.replace(/\/run\/secrets\/token|\/settings| /g, '') === ours.replaceAll(' ', ''),
  },
  {
    quote: 'Its named volumes are [kept for a week]',
    explains: ({ aspect }, { step, docker, ours }) =>
      aspect === 'volumes' &&
      /down -v \w/.test(step) &&
      ours.before.volumes.every(
        (one) => docker.after.volumes.includes(one) === ours.after.volumes.includes(one),
      ),
  },
  {
    quote: 'After `down`, `down -v SERVICE` keeps all volumes, and names them.',
    explains: ({ aspect }, { docker, ours }) =>
      aspect === 'volumes' &&
      ours.after.volumes.join() === ours.before.volumes.join() &&
      ours.after.volumes
        .filter((one) => !docker.after.volumes.includes(one))
        .every((one) => ours.stderr.includes(`volume ${one} stays: the application is down`)) &&
      ours.stderr.includes('the application is down'),
  },
  {
    quote: '`down -v` and a volume that the project has not created',
    explains: ({ aspect, docker, ours }, turn) =>
      aspect === 'volumes' &&
      ours.length > docker.length &&
      (turn.ours.stderr.includes('this application has not created it') ||
        (turn.step.includes('down -v') && hasEdited(turn, /^cd other/)) ||
        (/down -v \w/.test(turn.step) && hasEdited(turn, /^volume create/))),
  },
  {
    quote: "`start` and `restart` don't let a new version pass a dependency that has failed.",
    explains: ({ service }, turn) => {
      const { step, docker, ours } = turn;
      const variablesOf = ({ before }: Outcome): string =>
        JSON.stringify(containersOf(before, service).map((one) => one.variables));
      return (
        /^(?:compose )?(?:re)?start$/.test(verbOf(step)) &&
        ours.stderr.includes('CLUSTER_DEPENDENCY_FAILED') &&
        (variablesOf(docker) !== variablesOf(ours) ||
          ours.before.containers.some((one) => one.state === 'created') ||
          isHeldByUncreated(service, turn))
      );
    },
  },
  {
    quote: '`flotilla pause` and `unpause` succeed if the container is already in that state',
    explains: (_, { step, docker, ours }) =>
      verbOf(step).endsWith('pause') && docker.code !== 0 && ours.code === 0,
  },
  {
    quote: 'A paused container keeps its health',
    explains: ({ aspect, docker }, { step }) =>
      verbOf(step) === 'compose unpause' && aspect === 'state' && docker.includes('unhealthy'),
  },
  {
    quote: 'Some harmless calls that Docker refuses succeed',
    explains: (_, { step, docker, ours }) =>
      ours.code === 0 &&
      (/is missing dependency|a conflicting target|: disabled|already attached|mode change|network with name \w+ already|has incorrect label/.test(
        docker.stderr,
      ) ||
        (/^compose (?:start|stop|restart|kill|rm|(?:un)?pause)$/.test(verbOf(step)) &&
          docker.stderr.includes('no such service')) ||
        (step === 'compose start' && docker.stderr.includes('has no container to start')) ||
        docker.stderr.includes('replicas can only be used') ||
        docker.stderr.includes("can't be used with dnsrr mode") ||
        (/--no-start|--scale/.test(step) && docker.stderr.includes('no service selected')) ||
        (step.includes(' scale ') && docker.stderr.includes('No such image')) ||
        (step.includes('--network-rm') && /network \w+ not found/.test(docker.stderr))),
  },
  {
    quote: 'Some harmless calls that Docker refuses succeed',
    explains: ({ aspect }, turn) => aspect === 'exit' && hasWaitedForNobody(turn),
  },
  {
    quote: 'Some harmless calls that Docker refuses succeed',
    explains: ({ aspect, service }, turn) =>
      turn.ours.code === 0 &&
      hasNobodyToShare(turn) &&
      (aspect === 'exit' ||
        isUntouched(turn.docker, service) ||
        containersOf(turn.docker.after, service).every((one) => one.state === 'created')),
  },
  {
    quote: "Its name begins with the project's.",
    explains: ({ aspect, docker }, { step }) =>
      aspect === 'volumes' && step.includes(' -v data:') && docker.split(',').includes('data'),
  },
  {
    quote: 'Stopped dependents stay stopped.',
    explains: ({ service }, turn) =>
      turn.step.startsWith('write ') &&
      definitionOf(turn, service).depends_on !== undefined &&
      !serves(turn.ours.before, service) &&
      isUntouched(turn.ours, service),
  },
  {
    quote: 'Here, all services are built.',
    explains: ({ service }, { step, workspace }) => {
      const { build, develop } =
        checkoutOf(workspace).model.services[service.replace(/^[^_]+_/, '')] ?? {};
      return step === 'compose watch &' && build !== undefined && develop?.watch === undefined;
    },
  },
  {
    quote: 'If you remove a network, stopped containers are disconnected from it, and can still start.',
    explains: (_, { docker }) => /container networking: network \w+ not found/.test(docker.stderr),
  },
  {
    quote: 'But `down -v` of another service keeps a volume that it has.',
    explains: ({ aspect }, { ours, earlier }) =>
      aspect === 'volumes' &&
      ours.stderr.includes('CLUSTER_VOLUME_IN_USE') &&
      earlier.some((one) => /replicas 0|=0|rm -f/.test(one)),
  },
  {
    quote: 'They are removed too, but keep their volumes.',
    explains: ({ ours, service }, { step, workspace }) => {
      const inactive = Object.entries<any>(checkoutOf(workspace).model.services).filter(
        ([, one]) => one.profiles,
      );
      const isMeant = inactive.some(
        ([name]) => service === '' || (ours === '' && service.endsWith(`_${name}`)),
      );
      return /^compose down(?: -\S+| local)*$/.test(step) && isMeant;
    },
  },
  {
    quote: '`flotilla compose down` also removes the containers of `compose run`',
    explains: ({ service }, { step, docker }) =>
      verbOf(step) === 'compose down' &&
      (service.endsWith('/run') ||
        (service === '' && docker.after.containers.some((one) => one.service.endsWith('/run')))),
  },
  {
    quote: '`flotilla compose up` and `run` warn about a paused container',
    explains: (_, { ours }) => ours.stderr.includes('stays paused'),
  },
  {
    // Docker Compose keeps such a container, and then fails because it is paused.
    quote: 'A container is also replaced if the content of a secret, a config',
    explains: (_, turn) => {
      const { before, after, code } = turn.ours;
      const isReplaced = ({ id, service }: Container): boolean =>
        serves(after, service) && after.containers.every((one) => one.id !== id);
      return (
        isDeployment(turn) &&
        code === 0 &&
        turn.docker.stderr.includes('cannot start a paused container') &&
        hasEdited(turn, /^write (?:token|settings)/) &&
        before.containers.filter((one) => one.state === 'paused').every(isReplaced)
      );
    },
  },
  {
    quote: '`flotilla compose start` fails for a named service without containers',
    explains: (_, { step, ours, docker }) =>
      verbOf(step) === 'compose start' &&
      (/has no container to start|CLUSTER_PROJECT_NOT_FOUND/.test(ours.stderr) ||
        docker.stderr.includes('is missing dependency')),
  },
  {
    quote: 'If `up` could not create a container',
    explains: ({ aspect }, { step, docker, ours }) => {
      const [, name] = /^(\S+): error .*: container missing/m.exec(ours.stderr) ?? [];
      return (
        aspect === 'exit' &&
        verbOf(step) === 'compose restart' &&
        name !== undefined &&
        docker.before.containers.every((one) => one.name !== name)
      );
    },
  },
  {
    quote: '`flotilla rm` of one replica of several starts a new one',
    explains: ({ service, aspect }, { ours, earlier }) =>
      ours.stderr.includes('and a new one is created') ||
      // Scaling down then keeps the new container, because it has the lower number.
      (/^(?:identity|data)$/.test(aspect) && earlier.at(-1)?.replace(' -f', '') === `rm @${service}`) ||
      (aspect === 'state' &&
        earlier.findLast((one) => !isEdit(one)) === `rm -f @${service}` &&
        !earlier.some((one) => one.startsWith('stack '))),
  },
  {
    quote: '`restart` follows the `depends_on` that is deployed',
    explains: ({ aspect, service }, turn, former) => {
      const [, named = ''] = /^compose .*restart (\w+)$/.exec(turn.step) ?? [];
      const restartsWithIt = (one: Turn): boolean =>
        definitionOf(one, service).depends_on?.[named]?.restart === true;
      const creating = former.findLast((one) => isDeployment(one) && !isUntouched(one.ours, service));
      return (
        /^(?:identity|state)$/.test(aspect) &&
        creating !== undefined &&
        restartsWithIt(creating) !== restartsWithIt(turn)
      );
    },
  },
  {
    quote: '`restart SERVICE` also restarts a dependent with `restart: true` whose profile is inactive',
    explains: ({ aspect, service, ours }, turn) => {
      const { profiles, depends_on = {} } = definitionOf(turn, service);
      const [, named = ''] = /^compose restart .*?(\w+)$/.exec(turn.step) ?? [];
      return (
        aspect === 'identity' &&
        ours.includes('started again') &&
        profiles !== undefined &&
        depends_on[named]?.restart === true
      );
    },
  },
];
