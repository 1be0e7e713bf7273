import type { Container, Scene } from '../scene.ts';
import {
  containersOf,
  definitionOf,
  isDeployment,
  serves,
  type Turn,
  verbOf,
  wasScaled,
} from '../turn.ts';
import { notedImage, projectOf } from '../workspace.ts';
import { hasEdited, type Intended, isUntouched } from './rule.ts';

function changesPlacement(step: string): boolean {
  return /--(?:constraint|placement-pref|replicas-max)/.test(step);
}

/** The service's updates since the last deployment. */
function updatesOf({ earlier }: Turn, service: string): readonly string[] {
  return earlier
    .slice(earlier.findLastIndex((one) => one.startsWith('stack deploy')) + 1)
    .filter((one) => one.startsWith('service update') && one.endsWith(` ${service}`));
}

/** A deployment takes back all of these updates, and a rollback only the last one. */
function undoneBy(turn: Turn, service: string): readonly string[] {
  if (turn.step.startsWith('stack deploy')) return updatesOf(turn, service);
  return turn.step.includes('rollback') ? updatesOf(turn, service).slice(-1) : [];
}

/** Where `stack` and `service` differ from Swarm on purpose. */
export const ofStacks: readonly Intended[] = [
  {
    quote: 'A deployment keeps the number of containers that `service scale` has set',
    explains: ({ aspect, service }, turn) =>
      aspect === 'state' && isDeployment(turn) && wasScaled(turn, service),
  },
  {
    quote: '`stack deploy --resolve-image never` uses the image that the node has.',
    explains: ({ aspect, service }, turn) =>
      /^(?:state|variables)$/.test(aspect) &&
      (definitionOf(turn, service).image === 'latest' || turn.step.includes('rollback')) &&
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
    quote: 'Update the service that had the name first',
    explains: (_, { docker, ours }) =>
      docker.code === 0 && ours.stderr.includes('update that service first'),
  },
  {
    quote: 'both run, and `stack deploy` warns',
    explains: ({ aspect, service }, { ours }) =>
      aspect === 'state' && ours.stderr.includes(`is also called ${service},`),
  },
  {
    quote: 'The `--mount` of a service refuses `volume-opt` and `volume-label`.',
    explains: ({ aspect, service }, { ours }) =>
      (/^(?:exit|volumes)$/.test(aspect) || (aspect === 'state' && service === 'solo')) &&
      ours.stderr.includes("a service can't set the driver, options"),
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
    quote: '`service scale` starts the stopped containers',
    explains: ({ aspect, service, ours }, turn) => {
      const [, count] = new RegExp(`^service scale .*${service}=(\\d)`).exec(turn.step) ?? [];
      return (
        aspect === 'state' &&
        ours.split(' + ').length === Number(count) &&
        turn.ours.before.containers.some((one) => one.service === service && one.state === 'stopped')
      );
    },
  },
  {
    quote: '`stack deploy` starts a container again that has failed for good',
    explains: ({ aspect, service, docker }, turn) =>
      aspect === 'state' &&
      docker === '' &&
      verbOf(turn.step) === 'stack deploy' &&
      turn.earlier.includes(`end-process @${service}`) &&
      definitionOf(turn, service).deploy?.restart_policy?.condition === 'none',
  },
  {
    quote: 'Scaling down keeps the containers with the lowest numbers.',
    explains: ({ aspect, service, docker }, { ours }) => {
      const [before, after] = [ours.before, ours.after].map(({ containers }) =>
        containers.filter((one) => one.service === service),
      );
      const isKept = ({ id, isTask, startedAt }: Container): boolean =>
        isTask &&
        before.some((one) => one.id === id && (one.state === 'stopped' || one.startedAt === startedAt));
      return (
        aspect === 'identity' &&
        !docker.includes('new') &&
        after.length < before.length &&
        after.every(isKept)
      );
    },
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
    quote: '`service inspect` shows a tag without its digest.',
    explains: ({ aspect }, { step }) => aspect === 'variables' && step.includes(notedImage),
  },
  {
    quote: "`service update` prefers the keys of the stack's file",
    explains: ({ aspect }, { step }) =>
      /^(?:volumes|data)$/.test(aspect) && /^service update .*src=data,/.test(step),
  },
  {
    quote: 'The secrets and configs of a stack belong to it.',
    explains: (_, { step, ours }) =>
      / solo\b/.test(step) && /CLUSTER_(?:SECRET|CONFIG)_NOT_FOUND/.test(ours.stderr),
  },
  {
    // Only Swarm has given the stack's secret or config to `solo`, which now keeps it from being removed.
    quote: 'The secrets and configs of a stack belong to it.',
    explains: ({ aspect }, { step, earlier, docker }) =>
      aspect === 'exit' &&
      /^(?:secret|config) rm/.test(step) &&
      docker.stderr.trim().endsWith('in use by the following service: solo') &&
      !earlier.some((one) => one.startsWith(step.replace(' rm ', ' create '))),
  },
  {
    quote: '`stack deploy` applies a new subnet to an existing network',
    explains: ({ aspect, service }, turn) => {
      const [, owner] = /CLUSTER_SUBNET_OVERLAP: .* of network ([^_]+)_/.exec(turn.ours.stderr) ?? [];
      return (
        turn.step.startsWith('stack deploy') &&
        owner !== undefined &&
        owner !== projectOf(turn.workspace) &&
        hasEdited(turn, /^declare networks.*subnet/) &&
        (aspect === 'exit' || isUntouched(turn.ours, service))
      );
    },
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
    quote: 'A change of `placement` replaces the containers',
    // Swarm then also keeps them for the next change of a port.
    explains: ({ aspect }, { step, earlier }) =>
      aspect === 'identity' && (step.includes('--publish') ? earlier : [step]).some(changesPlacement),
  },
  {
    quote: 'A change of `placement` replaces the containers',
    explains: ({ aspect, docker, service }, turn) =>
      aspect === 'identity' &&
      !docker.includes('new') &&
      undoneBy(turn, service).some((one) => changesPlacement(one) && !one.includes('-rm ')),
  },
  {
    quote: '`--publish-add 8080:80` opens that port on all addresses.',
    explains: ({ aspect, docker, service }, turn) => {
      const { ports = [] } = definitionOf(turn, service);
      const opensPort = (step: string): boolean =>
        ports.includes(`127.0.0.1:${/--publish-add (\S+)/.exec(step)?.[1]}`);
      const isFirst = opensPort(turn.step) && !updatesOf(turn, service).some(opensPort);
      return (
        aspect === 'identity' &&
        !docker.includes('new') &&
        (isFirst || undoneBy(turn, service).some(opensPort))
      );
    },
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
    quote: 'A service with 0 replicas gets no volume.',
    explains: ({ aspect }, { step, earlier, docker, ours }) =>
      aspect === 'volumes' &&
      ours.after.volumes.every((one) => docker.after.volumes.includes(one)) &&
      ours.before.volumes.every((one) => ours.after.volumes.includes(one)) &&
      [...earlier, step].some((one) => /replicas 0|=0/.test(one)),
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
    quote: 'With `condition: none`, an unhealthy container of a stack keeps running',
    explains: ({ aspect }, { step, docker, ours }) =>
      aspect === 'exit' &&
      docker.stderr.includes('No such container: absent') &&
      ours.before.containers.some(
        ({ service, state, policy }) =>
          step.includes(`@${service}`) && state === 'unhealthy' && policy === 'no',
      ),
  },
];
