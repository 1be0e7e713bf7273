import type { Difference } from './differences.ts';
import { isUntouched } from './intended/rule.ts';
import type { Container } from './scene.ts';
import {
  containersOf,
  definitionOf,
  hasMissedNetwork,
  isDeployment,
  servicesIn,
  timedOut,
  type Turn,
  verbOf,
} from './turn.ts';
import { checkoutOf, hasBrokenVersion, isBroken } from './workspace.ts';

/** Whether a difference is one of Docker's known faults. */
export function isFaultOfDocker(difference: Difference, turn: Turn): boolean {
  const { aspect, ours, service } = difference;
  const { step, docker, workspace } = turn;
  // `scale` and `watch` don't read `env_file`, so they replace a container with one that lacks these variables.
  const isWithoutFile =
    /^compose .*(?:scale|watch) |^write /.test(step) && 'env_file' in definitionOf(turn, service);
  if (
    isWithoutFile &&
    aspect === 'variables' &&
    ours.replaceAll(/ FROM_FILE=\w+/g, '') === difference.docker
  )
    return true;
  if (isWithoutFile && aspect === 'identity' && difference.docker.includes('new')) return true;
  // Swarm takes a task that is killed soon after an update for a failure of that update.
  const rollsBack = definitionOf(turn, service).deploy?.update_config?.failure_action === 'rollback';
  const hasKeptReplicas = ours !== '' && ours === serving(containersOf(docker.before, service).length);
  if (
    rollsBack &&
    /^(?:end-process|kill|rm) /.test(step) &&
    (/^(?:variables|files|settings)$/.test(aspect) || (aspect === 'state' && hasKeptReplicas))
  )
    return /^(?:stack deploy|service update)/.test(turn.earlier.at(-1) ?? '');
  // Swarm removes the networks of a stack some time after `stack rm` has returned.
  if (/failed to create service \w+: .*network \w+ not found/.test(docker.stderr)) return true;
  if (isHeldByRemovedTasks(turn) && aspect === 'exit') return true;
  if (isHeldByRemovedTasks(turn) && aspect === 'volumes')
    return (
      ours === docker.after.volumes.filter((one) => !docker.stderr.includes(`remove ${one}:`)).join()
    );
  // On a busy machine, the health check of a sound task can time out.
  const tasks = docker.after.containers.filter(
    (one) => one.service === service && one.isTask && one.pid !== 0,
  );
  if (aspect === 'state' && !hasBrokenVersion(workspace) && tasks.some(isSoundButUnhealthy))
    return ours === serving(tasks.length);
  // `stack deploy` merges the ports of two files by their numbers, so it loses one of two protocols.
  if (aspect === 'settings' && / -c .* -c /.test(step) && /published=(\d+)\/tcp,\1\/udp/.test(ours))
    return [/\d+\/tcp,/, /,\d+\/udp/].some((lost) => ours.replace(lost, '') === difference.docker);
  const areTestsRestarted = checkoutOf(workspace).model.services.tests?.restart === 'unless-stopped';
  // Docker Compose reports the exit of tests that their policy has restarted, and that it has killed itself.
  if (aspect === 'exit' && docker.code === timedOut && docker.stderr.includes('Aborting'))
    return areTestsRestarted;
  // While it aborts, Docker Compose may report that it has cancelled one of its own requests.
  if (aspect === 'exit' && /Aborting.*\ncontext canceled/.test(docker.stderr))
    return !hasBrokenVersion(workspace) && turn.ours.code === 0;
  // On both engines, tests that have passed may be restarted before the command stops them.
  const hasPassed = step.includes('--exit-code-from tests') && turn.ours.code === 0;
  if (hasPassed && areTestsRestarted && aspect === 'state' && service.endsWith('_tests'))
    return (
      !hasBrokenVersion(workspace) && [difference.docker, ours].sort().join() === 'completed,stopped'
    );
  // Docker Compose finds an external volume that the same file defines, if it happens to create that one first.
  const [, external] = /external volume "app_(\w+)" not found/.exec(turn.ours.stderr) ?? [];
  const isDefined =
    external !== undefined &&
    !turn.ours.before.volumes.includes(`app_${external}`) &&
    JSON.stringify(checkoutOf(workspace).model.services).includes(`"${external}:`);
  if (isDefined && (aspect === 'exit' || isUntouched(turn.ours, service))) return true;
  // `up` fails for a service that it has just scaled to 0.
  if (isDeployment(turn) && docker.stderr.includes('has no container to start')) return true;
  if (hasMissedNetwork(docker)) return true;
  // Docker's dry run foresees no failure, and has some of its own. The next step shows whether ours was right.
  if (step.includes('--dry-run'))
    return (
      aspect === 'exit' &&
      (docker.code !== 1 || /No such image|dependency failed to start/.test(docker.stderr))
    );
  // If it scales outdated replicas down, Docker Compose may keep the anonymous volume of the last instead of the first.
  const isScaledDown =
    containersOf(docker.after, service).length < containersOf(docker.before, service).length;
  if (aspect === 'data' && isScaledDown && /^\/anonymous=anonymous [^+/]*$/.test(ours)) return true;
  // If `run` or `scale` replaces a container, Docker Compose gives it empty anonymous volumes.
  if (aspect === 'data' && /^compose (?:run|scale)$/.test(verbOf(step)) && !service.endsWith('/run'))
    return ours.replaceAll(/anonymous data of \w+ from step \d+/g, 'empty') === difference.docker;
  // Docker Compose overlooks that a network has another name, unless the service is on no other one.
  if (aspect === 'networks' && turn.earlier.join().includes('{name: shared}'))
    return (
      ours.includes('shared') && JSON.stringify(checkoutOf(workspace).model.networks).includes('shared')
    );
  // `create` overlooks an image that was built again.
  if (aspect === 'identity' && step.includes(' create') && turn.earlier.join().includes('--no-cache'))
    return ours.includes('new');
  if (step.startsWith('write ') && isReplacedInPassing(turn, service)) return true;
  // A rebuild under `watch` may lose a replica, or replace a dependency without starting it.
  const { replicas = 1 } = definitionOf(turn, service).deploy ?? {};
  if (step.startsWith('write ') && aspect === 'state' && !hasBrokenVersion(workspace))
    return ours === serving(replicas) || (ours === 'completed' && difference.docker === 'created');
  const written = `/src/version=${checkoutOf(workspace).files['src/version']}`;
  return aspect === 'files' && /watch|^write /.test(step) && ours.split(' ').includes(written);
}

/** Whether Swarm has refused to remove a volume, because it keeps the containers of a removed service for a while. */
function isHeldByRemovedTasks({ docker, ours }: Turn): boolean {
  const [, ids = ''] = /volume is in use - \[(.*)\]/.exec(docker.stderr) ?? [];
  const holders = docker.before.containers.filter((one) => ids.includes(one.id));
  const isLeftOver = ({ isTask, pid, service }: Container): boolean =>
    isTask && pid === 0 && !servicesIn(ours.before).includes(service);
  return holders.length > 0 && holders.every(isLeftOver);
}

/** Whether Docker's `watch` has replaced a service that it doesn't watch, and has not started it. */
function isReplacedInPassing(turn: Turn, service: string): boolean {
  const { docker, ours } = turn;
  return (
    definitionOf(turn, service).develop?.watch === undefined &&
    isUntouched(ours, service) &&
    !isUntouched(docker, service) &&
    containersOf(docker.after, service).some((one) => one.state === 'created')
  );
}

function isSoundButUnhealthy(container: Container): boolean {
  return container.state === 'unhealthy' && !isBroken(JSON.stringify(container));
}

/** The state of a service that has this many working containers. */
function serving(count: number): string {
  return Array(count).fill('serving').join(' + ');
}
