import type { Difference } from '../differences.ts';
import type { Outcome } from '../reference.ts';
import type { Container } from '../scene.ts';
import {
  containersOf,
  definitionOf,
  isDeployment,
  serves,
  servicesIn,
  type Turn,
  verbOf,
} from '../turn.ts';
import { checkoutOf, hasBrokenVersion, isBroken, needsOf } from '../workspace.ts';
import { hasEdited, type Intended, isUntouched } from './rule.ts';

function isSynced(turn: Turn, service: string): boolean {
  return JSON.stringify(definitionOf(turn, service).develop ?? {}).includes('sync');
}

/** Whether only Docker has replaced a container into which `watch` has copied files. */
function hasLostSyncedFiles(turn: Turn, service: string): boolean {
  const hasKept = ({ before, after }: Outcome): boolean =>
    containersOf(after, service).every(({ id }) => before.containers.some((one) => one.id === id));
  return isSynced(turn, service) && hasKept(turn.ours) && !hasKept(turn.docker);
}

function withoutSecrets(files: string): string {
  return files.replace(/\/(?:run\/secrets\/token|settings)=\w+| /g, '');
}

/** Whether the settings only differ in a host name that comes from the service whose network is shared. */
function followsHostName({ aspect, docker, ours, service }: Difference, turn: Turn): boolean {
  const [owner] = needsOf({ network_mode: definitionOf(turn, service).network_mode });
  if (aspect !== 'settings' || owner === undefined) return false;
  const hostNameOf = (name: string): string | undefined =>
    containersOf(turn.ours.after, name)[0]?.settings['hostname'];
  return (
    hostNameOf(service) === hostNameOf(service.replace(/_.*/, `_${owner}`)) &&
    docker.replaceAll(/hostname=box| /g, '') === ours.replaceAll(/hostname=box| /g, '')
  );
}

/** Where the result of `compose up` or of another deployment differs from Docker on purpose. */
export const ofDeployments: readonly Intended[] = [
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
    // The container may be older than the present file.
    explains: ({ aspect, docker, ours, service }, turn, former) =>
      aspect === 'files' &&
      [...former, turn].some((one) => definitionOf(one, service).volumes_from !== undefined) &&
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
      if (turn.step.includes('--pull always'))
        return isBuilt && /^(?:identity|variables|files)$/.test(aspect);
      // The files that `watch` has copied hide Docker's old code, until their container is replaced.
      const lastBuild = turn.earlier.findLast((one) => /build|watch|--pull always/.test(one)) ?? '';
      const wasHidden = isSynced(turn, service) && hasEdited(turn, /watch.* &$/);
      const isUncovered = !isUntouched(turn.docker, service) && !/build|watch/.test(turn.step);
      return (
        isBuilt && aspect === 'files' && lastBuild.includes('--pull always') && wasHidden && isUncovered
      );
    },
  },
  {
    quote: '`scale` builds a service with `pull_policy: build`, as `up` does.',
    explains: ({ aspect, service }, turn) =>
      verbOf(turn.step) === 'compose scale' &&
      definitionOf(turn, service).pull_policy === 'build' &&
      /^(?:identity|variables|files)$/.test(aspect),
  },
  {
    quote: '`create SERVICE` also builds the dependencies of that service.',
    explains: ({ aspect, service }, turn) => {
      const named = turn.step.replace(/.* /, '');
      const { build, pull_policy } = definitionOf(turn, service);
      return (
        verbOf(turn.step) === 'compose create' &&
        named in checkoutOf(turn.workspace).model.services &&
        !service.endsWith(`_${named}`) &&
        build !== undefined &&
        (turn.step.includes('--build') || pull_policy === 'build') &&
        /^(?:identity|variables|files)$/.test(aspect)
      );
    },
  },
  {
    quote: 'it also replaces those that share its network',
    explains: (one, turn, former) => {
      const { aspect, service } = one;
      // An orphan still has the definition that the file had last.
      const { network_mode, volumes_from } =
        [...former, turn]
          .map((each) => definitionOf(each, service))
          .findLast((definition) => Object.keys(definition).length > 0) ?? {};
      const isRenewed = (owner: string): boolean =>
        !isUntouched(turn.ours, service.replace(/_.*/, `_${owner}`));
      // A new container lacks the files that `watch` has copied into the former one, and has its owner's host name.
      // It also gets the changes of an `up` that has failed because it scaled the owner to 0.
      const wasScaledAway = (owner: string): boolean =>
        turn.earlier.at(-1)?.includes(`--scale ${owner}=0`) === true;
      const isChanged =
        /^(?:variables|data)$/.test(aspect) &&
        needsOf({ network_mode, volumes_from }).some(wasScaledAway);
      const isOfReplacement =
        aspect === 'identity' ||
        ((aspect === 'files' || isChanged || followsHostName(one, turn)) &&
          isUntouched(turn.docker, service));
      return isOfReplacement && needsOf({ network_mode, volumes_from }).some(isRenewed);
    },
  },
  {
    quote: 'If a published port has two targets, the last one applies.',
    explains: (_, { step, docker, ours, workspace }) =>
      docker.code !== 0 &&
      (ours.stderr.includes('again with another target') ||
        // `run` is silent about the files of its dependencies, and a command in the background has no result yet.
        ((verbOf(step) === 'compose run' || step.endsWith(' &')) &&
          docker.stderr.includes('port is already allocated') &&
          JSON.stringify(checkoutOf(workspace).override).includes(':81')) ||
        (step.includes('--publish-add') && docker.stderr.includes('duplicate published ports'))),
  },
  {
    quote: "A running service that leaves the host's network only keeps its port as `8080:8080`.",
    explains: (one, turn) =>
      /NET_PORT_IN_USE: port 8084/.test(turn.ours.stderr) &&
      (one.aspect === 'exit' || isUntouched(turn.ours, one.service)) &&
      turn.ours.before.containers.some(
        ({ pid, networks, service }) =>
          pid !== 0 &&
          networks.includes('host') &&
          !/"8084:8084"|"network_mode":"host"/.test(JSON.stringify(definitionOf(turn, service))),
      ),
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
    quote: 'also if the command names only the dependency',
    explains: ({ aspect, ours, service }, turn) =>
      aspect === 'identity' &&
      ours.includes('started again') &&
      isDeployment(turn) &&
      (verbOf(turn.step) === 'compose run' || !turn.step.includes(service.replace(/^[^_]+_/, ' '))) &&
      turn.earlier.some((one) => one.includes('restart: true')),
  },
  {
    quote: 'The other services are deployed.',
    explains: ({ service }, turn) => {
      const { before, after, code } = turn.docker;
      const isUnreached = ({ id, startedAt, state }: Container): boolean =>
        state === 'created' ||
        before.containers.some((one) => one.id === id && one.startedAt === startedAt);
      const haveFailed = code !== 0 && turn.ours.code !== 0;
      const isStarting = isDeployment(turn) || verbOf(turn.step) === 'compose start';
      return isStarting && haveFailed && containersOf(after, service).every(isUnreached);
    },
  },
  {
    quote: 'If a dependency recovers, the deployment goes on.',
    explains: ({ aspect, service, docker }, turn) => {
      const { before, after } = turn.ours;
      const hasRecovered = (name: string): boolean => {
        const needed = service.replace(/_.*/, `_${name}`);
        const former = containersOf(before, needed);
        // It may itself have waited for the one that was broken.
        const wasDown =
          isBroken(JSON.stringify(former)) || former.some((one) => one.state === 'created');
        const hasCompleted =
          !isUntouched(turn.ours, needed) &&
          containersOf(after, needed).every((one) => one.state === 'completed') &&
          containersOf(after, needed).length > 0;
        return wasDown && (serves(after, needed) || hasCompleted);
      };
      // Tests that have run before wait in their completed container.
      const hasWaited =
        (aspect === 'state' ? docker === 'created' : aspect === 'identity' && docker === 'kept') &&
        containersOf(before, service).every((one) => /created|completed/.test(one.state));
      return hasWaited && needsOf(definitionOf(turn, service)).some(hasRecovered);
    },
  },
  {
    quote: 'With `order: start-first`, the new container gets empty anonymous volumes.',
    explains: ({ aspect }, { ours }) =>
      aspect === 'data' && ours.stderr.includes('get empty anonymous volumes'),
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
    quote: 'If you have removed it, it is created again.',
    explains: ({ aspect, docker, service }, { ours }) => {
      const [before, after] = [ours.before, ours.after].map((scene) => containersOf(scene, service));
      const isSurplus = ({ name }: Container): boolean => Number(name.replace(/.*-/, '')) > after.length;
      return (
        aspect === 'identity' &&
        !docker.includes('new') &&
        before.length === after.length &&
        before.some(isSurplus) &&
        !after.some(isSurplus)
      );
    },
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
    quote: 'A `deploy.restart_policy` without a `condition` restarts the container',
    explains: ({ aspect, docker, ours, service }, turn) => {
      const policy = definitionOf(turn, service).deploy?.restart_policy;
      return (
        aspect === 'state' &&
        policy !== undefined &&
        policy.condition === undefined &&
        !service.endsWith('/run') &&
        ours.includes('crashing') &&
        docker === ours.replaceAll('crashing', 'stopped')
      );
    },
  },
  {
    quote: 'A service that loses its last network is cut off',
    explains: ({ aspect, docker, ours }) => aspect === 'networks' && docker === '' && ours === 'none',
  },
  {
    quote: '`volumes_from` also works for a service with a tmpfs.',
    explains: (_, { docker }) => docker.stderr.includes('get: no such volume'),
  },
  {
    quote: '`up --wait` and a container that exits with 0',
    explains: ({ aspect }, { step, docker }) =>
      aspect === 'exit' && step.includes('--wait') && docker.stderr.includes('exited (0)'),
  },
  {
    quote:
      '`flotilla compose up --no-deps` only creates the networks and volumes that its services use.',
    explains: ({ aspect }, { step }) => aspect === 'volumes' && step.includes('--no-deps'),
  },
];
