import type { Difference } from './differences.ts';
import type { Outcome } from './reference.ts';
import type { Container, Scene } from './scene.ts';
import {
  containersOf,
  definitionOf,
  isDeployment,
  serves,
  servicesIn,
  type Turn,
  verbOf,
  wasScaled,
} from './turn.ts';
import { checkoutOf, hasBrokenVersion, isBroken, isEdit, needsOf } from './workspace.ts';

export type Intended = {
  /** Words of the manual that state the difference. A unit test looks for them. */
  readonly quote: string;
  readonly explains: (one: Difference, turn: Turn) => boolean;
};

const hasEdited = ({ earlier }: Turn, pattern: RegExp): boolean =>
  earlier
    .slice(earlier.findIndex((one) => /^(?:compose|stack) /.test(one)))
    .some((one) => pattern.test(one));

/** Whether the step has left the containers of this service as they were. Without a service: the volumes. */
function isUntouched({ before, after }: Outcome, service: string): boolean {
  const of = (scene: Scene): string =>
    service === ''
      ? scene.volumes.join()
      : containersOf(scene, service)
          .map((one) => [one.id, one.startedAt, one.state])
          .join();
  return of(before) === of(after);
}

/** Whether only Docker has replaced a container into which `watch` has copied files. */
function hasLostSyncedFiles(turn: Turn, service: string): boolean {
  const isSynced = JSON.stringify(definitionOf(turn, service).develop ?? {}).includes('sync');
  const hasKept = ({ before, after }: Outcome): boolean =>
    containersOf(after, service).every(({ id }) => before.containers.some((one) => one.id === id));
  return isSynced && hasKept(turn.ours) && !hasKept(turn.docker);
}

/** Whether Docker's `start` has waited for a failed job, although no service that needs it has a container. */
function hasWaitedForNobody(turn: Turn): boolean {
  const [, job] = /service "(\S+)" didn't complete successfully/.exec(turn.docker.stderr) ?? [];
  return (
    verbOf(turn.step) === 'compose start' &&
    job !== undefined &&
    servicesIn(turn.docker.before).every((one) => !needsOf(definitionOf(turn, one)).includes(job))
  );
}

function withoutSecrets(files: string): string {
  return files.replace(/\/(?:run\/secrets\/token|settings)=\w+| /g, '');
}

export const intended: readonly Intended[] = [
  {
    quote: 'A failed update is rolled back',
    explains: ({ aspect }, turn) =>
      isDeployment(turn) &&
      (hasBrokenVersion(turn.workspace) ||
        isBroken(turn.step) ||
        isBroken(JSON.stringify(turn.docker.after))) &&
      (turn.ours.code !== 0 ||
        (aspect !== 'exit' &&
          (!turn.step.startsWith('compose ') || turn.docker.stderr.includes('optional dependency')))),
  },
  {
    quote: 'fail before they stop or replace anything',
    explains: ({ service }, { docker, ours }) =>
      docker.code !== 0 && ours.code !== 0 && isUntouched(ours, service),
  },
  {
    quote: 'The change takes effect with the next `up`.',
    explains: ({ aspect, docker, ours }) =>
      aspect === 'files' &&
      ours.split('=').length === docker.split('=').length &&
      withoutSecrets(docker) === withoutSecrets(ours),
  },
  {
    quote:
      'A container is also replaced if the content of a secret, a config, an `env_file` or a [mounted file]',
    explains: ({ aspect, service, ours }, turn) =>
      (aspect === 'files'
        ? containersOf(turn.ours.after, service).every(({ id }) =>
            turn.ours.before.containers.every((one) => one.id !== id),
          )
        : /^(?:identity|state)$/.test(aspect) && /new|created/.test(ours)) &&
      hasEdited(turn, /^write (?:token|settings|file|bind)/) &&
      containersOf(turn.ours.after, service).some(
        (one) => /token|settings|file|bind/.test(Object.keys(one.files).join()) || one.pid === 0,
      ),
  },
  {
    quote: '`deploy.update_config`, `deploy.labels` and `depends_on` change without a new container.',
    explains: ({ aspect, service, docker, ours }, turn) =>
      (aspect === 'identity' ? docker.includes('new') : docker === 'created' && ours === 'stopped') &&
      hasEdited(
        turn,
        new RegExp(
          `^(?:un)?set ${service.replace(/^[^_]+_/, '')}\\.(?:restart|deploy|depends_on|develop)`,
        ),
      ),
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
      (aspect === 'identity'
        ? !ours.includes('new')
        : aspect === 'files' && hasLostSyncedFiles(turn, service)) &&
      containersOf(turn.ours.after, service).some((one) => 'BUILT' in one.variables) &&
      (hasEdited(turn, /^cd |watch.* &$/) || turn.step.includes('watch')),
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
    quote: '`down -v` and a volume that the project has not created',
    explains: ({ aspect, docker, ours }, turn) =>
      aspect === 'volumes' &&
      ours.length > docker.length &&
      (turn.ours.stderr.includes('this application has not created it') ||
        (turn.step.includes('down -v') && hasEdited(turn, /^cd other/)) ||
        (/down -v \w/.test(turn.step) && hasEdited(turn, /^volume create/))),
  },
  {
    quote: 'A running service is updated, after its migration.',
    explains: ({ aspect, docker, service }, { step, ours }) =>
      /compose create|--no-start/.test(step.replace('--profile tools ', '')) &&
      aspect === 'state' &&
      /created|stopped/.test(docker) &&
      (containersOf(ours.before, service).some((one) => one.pid !== 0 || one.state === 'crashing') ||
        service.endsWith('_init')),
  },
  {
    quote: 'A command for some services keeps it if others use it, and warns.',
    explains: ({ aspect, docker, ours }, turn) =>
      turn.ours.stderr.includes('WARN CLUSTER_NETWORK_IN_USE') ||
      (/not connected to (?:the )?network|has active endpoints/.test(turn.docker.stderr) &&
        hasEdited(turn, /^declare networks/)) ||
      ((aspect === 'identity' || (docker === 'stopped' && ours === 'created')) &&
        isDeployment(turn) &&
        hasEdited(turn, /^declare networks/)),
  },
  {
    quote: 'A new label keeps the network.',
    explains: ({ aspect, service }, turn) =>
      isDeployment(turn) &&
      definitionOf(turn, service).networks !== undefined &&
      /^(?:state|identity)$/.test(aspect) &&
      hasEdited(turn, /^declare networks\.\w+ \{(?:labels|attachable|driver:)/) &&
      isUntouched(turn.ours, service) &&
      !isUntouched(turn.docker, service),
  },
  {
    quote: 'It passes on no secrets and configs.',
    explains: ({ aspect, docker, ours, service }, turn) =>
      aspect === 'files' &&
      definitionOf(turn, service).volumes_from !== undefined &&
      withoutSecrets(docker) === withoutSecrets(ours) &&
      docker.length > ours.length,
  },
  {
    quote: 'A published port is reserved even if all networks of its service are internal.',
    explains: (_, { ours, workspace }) =>
      ours.stderr.includes('CLUSTER_PORT_IN_USE') &&
      JSON.stringify(workspace).includes('"internal":true'),
  },
  {
    quote: 'a taken port in `compose create`',
    explains: (_, { step, ours }) =>
      / create|--no-start/.test(step) && /port \S+ is published by/.test(ours.stderr),
  },
  {
    quote: '`up -V SERVICE` leaves the anonymous volumes of a changed dependency alone',
    explains: ({ aspect, docker, service }, { step }) =>
      aspect === 'data' &&
      docker.includes('/anonymous=empty') &&
      / -V \w+$/.test(step) &&
      !step.endsWith(service.replace(/^[^_]+_/, ' ')),
  },
  {
    quote: '`up --pull always` builds an image again if no registry has it',
    explains: ({ aspect, service }, turn) => {
      const { build, image, pull_policy } = definitionOf(turn, service);
      const isBuilt = build !== undefined && (image !== undefined || pull_policy === 'build');
      return (
        turn.step.includes('--pull always') && isBuilt && /^(?:identity|variables|files)$/.test(aspect)
      );
    },
  },
  {
    quote: '`stack deploy --resolve-image never` uses the image that the node has.',
    explains: ({ aspect, service }, turn) =>
      /^(?:state|variables)$/.test(aspect) &&
      definitionOf(turn, service).image === 'latest' &&
      [...turn.earlier, turn.step].some((one) => one.includes('--resolve-image never')) &&
      hasEdited(turn, /^tag /),
  },
  {
    quote: 'With `start-first` and a port in host mode, the old container stops first.',
    explains: ({ service }, turn) =>
      JSON.stringify(definitionOf(turn, service).ports ?? '').includes('host') &&
      (isUntouched(turn.docker, service) || !serves(turn.docker.after, service)) &&
      [/mode\W+host/, /start-first/].every((pattern) =>
        [...turn.earlier, turn.step].some((one) => pattern.test(one)),
      ),
  },
  {
    quote: 'it also replaces those that share its network',
    explains: ({ aspect, service }, turn) => {
      const { network_mode, volumes_from } = definitionOf(turn, service);
      const isRenewed = (owner: string): boolean =>
        !isUntouched(turn.ours, service.replace(/_.*/, `_${owner}`));
      // A new container lacks the files that `watch` has copied into the former one.
      const isOfReplacement =
        aspect === 'identity' || (aspect === 'files' && isUntouched(turn.docker, service));
      return isOfReplacement && needsOf({ network_mode, volumes_from }).some(isRenewed);
    },
  },
  {
    quote: 'Update the service that had the name first',
    explains: (_, { docker, ours }) =>
      docker.code === 0 && ours.stderr.includes('update that service first'),
  },
  {
    quote: 'If a published port has two targets, the last one applies.',
    explains: (_, { step, docker, ours, workspace }) =>
      docker.code !== 0 &&
      (ours.stderr.includes('again with another target') ||
        // `run` is silent about the files of its dependencies.
        (verbOf(step) === 'compose run' &&
          docker.stderr.includes('port is already allocated') &&
          JSON.stringify(checkoutOf(workspace).override).includes(':81')) ||
        (step.includes('--publish-add') && docker.stderr.includes('duplicate published ports'))),
  },
  {
    quote: 'A container that you `stop` stays stopped.',
    explains: ({ service }, { step, ours }) =>
      step === `stop @${service}` && containersOf(ours.before, service).some((one) => one.isTask),
  },
  {
    quote: 'The next deployment or `service update` starts it again.',
    explains: ({ aspect, service, docker }, { step, earlier }) =>
      aspect === 'state' &&
      docker === '' &&
      /^(?:stack deploy|service update)/.test(step) &&
      (earlier.includes(`stop @${service}`) ||
        (earlier.includes(`kill @${service}`) && earlier.join().includes('condition: none'))),
  },
  {
    quote: "`start` and `restart` don't let a new version pass a dependency that has failed.",
    explains: ({ service }, { step, docker, ours }) => {
      const variablesOf = ({ before }: Outcome): string =>
        JSON.stringify(containersOf(before, service).map((one) => one.variables));
      return (
        /^(?:compose )?(?:re)?start$/.test(verbOf(step)) &&
        ours.stderr.includes('CLUSTER_DEPENDENCY_FAILED') &&
        (variablesOf(docker) !== variablesOf(ours) ||
          ours.before.containers.some((one) => one.state === 'created'))
      );
    },
  },
  {
    quote: 'The port is balanced over the healthy replicas.',
    explains: ({ service }, { docker, ours }) =>
      servicesIn(ours.after).some((one) => {
        const isPublished = containersOf(docker.after, one).some(({ ports }) => ports.length > 0);
        return (
          (one === service || docker.code !== 0) &&
          isPublished &&
          containersOf(ours.after, one).length > 1
        );
      }),
  },
  {
    // Swarm also replaces a task if its image gains a digest, or a volume a label. Compose does after `scale`.
    quote: 'A container is replaced if its definition or its image has changed.',
    explains: ({ aspect, ours }, { step, earlier }) =>
      aspect === 'identity' &&
      ours.includes('kept') &&
      !/--force|-V|--always/.test(step) &&
      (/^(?:stack|service) /.test(step) ||
        [...earlier, step].some((one) => /^compose .*scale /.test(one))),
  },
  {
    quote: 'A new container keeps the anonymous volumes of the one that it replaces.',
    explains: ({ aspect, docker, ours }, { earlier }) => {
      const named = (text: string): string => text.match(/\/data=\w+(?: from step \d+)?/g)?.join() ?? '';
      return (
        aspect === 'data' &&
        named(docker) === named(ours) &&
        earlier.some((one) => one.startsWith('stack '))
      );
    },
  },
  {
    quote: '`stack deploy` restores the image of the file',
    explains: ({ aspect, service }, { step, earlier }) =>
      aspect === 'variables' &&
      /--resolve-image (?:changed|never)/.test(step) &&
      earlier.some((one) => one.includes('--image') && one.endsWith(service)),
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
    quote: 'also if the command names only the dependency',
    explains: ({ aspect, ours, service }, turn) =>
      aspect === 'identity' &&
      ours.includes('started again') &&
      isDeployment(turn) &&
      (verbOf(turn.step) === 'compose run' || !turn.step.includes(service.replace(/^[^_]+_/, ' '))) &&
      turn.earlier.some((one) => one.includes('restart: true')),
  },
  {
    quote: 'The secrets and configs of a stack belong to it.',
    explains: (_, { step, ours }) =>
      / solo\b/.test(step) && /CLUSTER_(?:SECRET|CONFIG)_NOT_FOUND/.test(ours.stderr),
  },
  {
    // Swarm refuses that, depending on the order of the services.
    quote: 'If a published port passes to another service or address',
    explains: (_, { docker, ours }) =>
      ours.code === 0 && /already in use by service/.test(docker.stderr),
  },
  {
    quote: 'The rollback is refused if a secret or config of that version has been removed.',
    explains: (_, { step, ours }) =>
      step.includes('rollback') && ours.stderr.includes('which has been removed'),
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
        (step.includes('--no-start') && docker.stderr.includes('no service selected')) ||
        (step.includes(' scale ') && docker.stderr.includes('No such image')) ||
        (step.includes('--network-rm') && /network \w+ not found/.test(docker.stderr))),
  },
  {
    quote: 'Some harmless calls that Docker refuses succeed',
    explains: ({ aspect }, turn) => aspect === 'exit' && hasWaitedForNobody(turn),
  },
  {
    quote: 'A change of `placement` replaces the containers',
    // Swarm then also keeps them for the next change of a port.
    explains: ({ aspect }, { step, earlier }) =>
      aspect === 'identity' &&
      (step.includes('--publish') ? earlier : [step]).some((one) =>
        /--(?:constraint|placement-pref|replicas-max)/.test(one),
      ),
  },
  {
    quote: 'A missing external volume is an error.',
    explains: (_, { step, ours }) =>
      step.startsWith('stack ') && ours.stderr.includes('CLUSTER_VOLUME_NOT_FOUND'),
  },
  {
    quote: 'A deployment that leaves the service as it is does not count.',
    explains: (one, { step, earlier, docker }) => {
      // Such a rollback may also have left another name for the same image.
      const wasRolledBack = earlier.some(
        (former) => former.includes('rollback') && former.endsWith(one.service),
      );
      if (one.aspect === 'identity' && wasRolledBack && step.startsWith('stack ')) return true;
      const service = /rollback (?:-d )?(\w+)$/.exec(step)?.[1];
      if (service === undefined) return false;
      const last = earlier.findLast(
        (former) =>
          former.startsWith('stack deploy') || new RegExp(`^service .*${service}`).test(former),
      );
      const of = (scene: Scene): string =>
        JSON.stringify(
          containersOf(scene, service).map((one) => [
            one.variables,
            one.files,
            one.settings,
            one.networks,
          ]),
        );
      return !/--force|--limit/.test(`${last}`) && of(docker.before) === of(docker.after);
    },
  },
  {
    quote: 'The other services are deployed.',
    explains: ({ service }, turn) => {
      const { before, after, code } = turn.docker;
      const isUnreached = ({ id, startedAt, state }: Container): boolean =>
        state === 'created' ||
        before.containers.some((one) => one.id === id && one.startedAt === startedAt);
      const haveFailed = code !== 0 && turn.ours.code !== 0;
      return isDeployment(turn) && haveFailed && containersOf(after, service).every(isUnreached);
    },
  },
  {
    quote: 'With `order: start-first`, the new container gets empty anonymous volumes.',
    explains: ({ aspect }, { ours }) =>
      aspect === 'data' && ours.stderr.includes('get empty anonymous volumes'),
  },
  {
    quote: "Its name begins with the project's.",
    explains: ({ aspect, docker }, { step }) =>
      aspect === 'volumes' && step.includes(' -v data:') && docker.split(',').includes('data'),
  },
  {
    quote: 'the anonymous volumes of a service, also while the service is scaled to 0',
    explains: ({ aspect, docker, ours }, { earlier }) =>
      aspect === 'data' &&
      docker.includes('/anonymous=empty') &&
      !ours.includes('/anonymous=empty') &&
      earlier.some((one) => /scale |replicas/.test(one)),
  },
  {
    quote: 'A new version of a migration stops no dependent.',
    explains: ({ aspect, docker, ours, service }, turn) =>
      aspect === 'identity' &&
      docker.includes('started again') &&
      ours.includes('kept') &&
      definitionOf(turn, service).depends_on?.init?.restart === true,
  },
  {
    quote: 'A service that loses its last network is cut off',
    explains: ({ aspect, docker, ours }) => aspect === 'networks' && docker === '' && ours === 'none',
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
    quote: 'All services are built.',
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
    quote: 'A service with 0 replicas gets no volume.',
    explains: ({ aspect }, { step, earlier, docker, ours }) =>
      aspect === 'volumes' &&
      ours.after.volumes.every((one) => docker.after.volumes.includes(one)) &&
      ours.before.volumes.every((one) => ours.after.volumes.includes(one)) &&
      [...earlier, step].some((one) => /replicas 0|=0/.test(one)),
  },
  {
    quote: 'But `down -v` of another service keeps a volume that it has.',
    explains: ({ aspect }, { ours, earlier }) =>
      aspect === 'volumes' &&
      ours.stderr.includes('CLUSTER_VOLUME_IN_USE') &&
      earlier.some((one) => /replicas 0|=0|rm -f/.test(one)),
  },
  {
    quote: 'So is a taken port with `mode: host`.',
    // Swarm's task waits instead, and starts when the other service is removed.
    explains: (one, { step, earlier, ours }) =>
      (/CLUSTER_PORT_IN_USE|no such service/.test(ours.stderr) ||
        (/^(?:stack|service) rm/.test(step) && one.ours === '')) &&
      !step.startsWith('compose ') &&
      earlier.some((one) => /mode\W+host/.test(one)),
  },
  {
    quote: '`volumes_from` also works for a service with a tmpfs.',
    explains: (_, { docker }) => docker.stderr.includes('get: no such volume'),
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
      (/has no container to start|CLUSTER_PROJECT_NOT_FOUND/.test(ours.stderr) ||
        docker.stderr.includes('is missing dependency')),
  },
  {
    quote:
      '`flotilla compose up --no-deps` only creates the networks and volumes that its services use.',
    explains: ({ aspect }, { step }) => aspect === 'volumes' && step.includes('--no-deps'),
  },
  {
    quote: '`flotilla rm` of one replica of several starts a new one',
    explains: ({ service, aspect }, { ours, earlier }) =>
      ours.stderr.includes('and a new one is created') ||
      // Scaling down then keeps the new container, because it has the lower number.
      (aspect === 'identity' && earlier.at(-1) === `rm @${service}`) ||
      (aspect === 'state' &&
        earlier.findLast((one) => !isEdit(one)) === `rm -f @${service}` &&
        !earlier.some((one) => one.startsWith('stack '))),
  },
];
