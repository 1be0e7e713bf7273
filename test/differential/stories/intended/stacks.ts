import type { Container, Scene } from '../scene.ts';
import { containersOf, definitionOf, isDeployment, serves, type Turn, wasScaled } from '../turn.ts';
import { notedImage } from '../workspace.ts';
import { hasEdited, type Intended, isUntouched } from './rule.ts';

function changesPlacement(step: string): boolean {
  return /--(?:constraint|placement-pref|replicas-max)/.test(step);
}

/** The steps since the last deployment, if this one is a deployment or a rollback, and so may take them back. */
function undoneBy({ step, earlier }: Turn): readonly string[] {
  const since = earlier.findLastIndex((one) => one.startsWith('stack deploy'));
  return /^stack deploy|rollback/.test(step) ? earlier.slice(since + 1) : [];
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
    quote: 'Scaling down keeps the containers with the lowest numbers.',
    explains: ({ aspect, service, docker }, { ours }) => {
      const [before, after] = [ours.before, ours.after].map(({ containers }) =>
        containers.filter((one) => one.service === service),
      );
      const hasStartedAgain = ({ id }: Container): boolean =>
        before.some((one) => one.id === id && one.state === 'stopped');
      return (
        aspect === 'identity' &&
        !docker.includes('new') &&
        after.length < before.length &&
        after.some(hasStartedAgain)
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
    // So a service of `service create` that has asked for one doesn't keep it from being removed.
    quote: 'The secrets and configs of a stack belong to it.',
    explains: ({ aspect }, { step, docker, ours }) =>
      aspect === 'exit' &&
      /^(?:secret|config) rm/.test(step) &&
      docker.stderr.trim().endsWith('in use by the following service: solo') &&
      containersOf(ours.before, 'solo').every(
        ({ files }) => !((step.startsWith('secret') ? '/run/secrets/token' : '/settings') in files),
      ),
  },
  {
    quote: '`stack deploy` applies a new subnet to an existing network',
    explains: ({ aspect, service }, turn) =>
      turn.step.startsWith('stack deploy') &&
      turn.ours.stderr.includes('CLUSTER_SUBNET_OVERLAP') &&
      hasEdited(turn, /^declare networks.*subnet/) &&
      (aspect === 'exit' || isUntouched(turn.ours, service)),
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
    // The next deployment, or a rollback, takes such a change back.
    explains: ({ aspect, docker, service }, turn) =>
      aspect === 'identity' &&
      !docker.includes('new') &&
      undoneBy(turn).some((one) => changesPlacement(one) && one.endsWith(` ${service}`)),
  },
  {
    // So it is a change to publish the same port on all addresses, and to take that back.
    quote: "`network_mode` and a port's `host_ip`",
    explains: ({ aspect, docker, service }, turn) => {
      const steps = [...undoneBy(turn), turn.step];
      const added = steps.map((one) => new RegExp(`--publish-add (\\S+) ${service}$`).exec(one)?.[1]);
      const { ports = [] } = definitionOf(turn, service);
      return (
        aspect === 'identity' &&
        !docker.includes('new') &&
        added.some((port) => ports.includes(`127.0.0.1:${port}`))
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
];
