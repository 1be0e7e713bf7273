import type { Difference } from '../differences.ts';
import type { Outcome } from '../reference.ts';
import { definitionOf, isDeployment, servicesIn, type Turn, verbOf } from '../turn.ts';
import { checkoutOf, projectOf } from '../workspace.ts';
import { type Intended, isUntouched } from './rule.ts';

/** The questions that Flotilla answers differently on purpose. */
export const ofAnswers: readonly Intended[] = [
  {
    quote: '`service inspect` shows a tag without its digest.',
    explains: ({ docker, ours }) => docker.replaceAll('@sha256:ID', '') === ours,
  },
  {
    quote: 'Some harmless calls that Docker refuses succeed',
    explains: ({ ours }, { docker }) =>
      (ours === '' && docker.stderr.includes('nothing found in stack')) ||
      (ours === '<no value>' && lacksField(docker)),
  },
  {
    quote: '`service inspect` shows a completed update until the next one.',
    explains: ({ ours }, { docker, earlier }) =>
      ours === 'completed' &&
      lacksField(docker) &&
      earlier.filter((one) => /^(?:stack deploy|service (?:update|scale|rollback)) /.test(one)).length >
        2,
  },
  {
    quote: 'A deployment that leaves the service as it is does not count.',
    explains: ({ docker }, turn) =>
      turn.step.includes('.PreviousSpec.') &&
      turn.earlier.filter((one) => one.startsWith('stack deploy')).length > 1 &&
      docker
        .replace('@sha256:ID', '')
        .endsWith(`:${definitionOf(turn, turn.step.replace(/.* /, '')).image}`),
  },
  {
    quote: '`monitor` is 0 s by default',
    // A rollback has a `monitor` of its own, which no story sets.
    explains: ({ docker, ours }, turn) =>
      (docker === 'rollback_started' && ours === 'rollback_completed') ||
      (docker === 'updating' &&
        ours === 'completed' &&
        definitionOf(turn, turn.step.replace(/.* /, '')).deploy?.update_config?.monitor === undefined),
  },
  {
    quote: '`service ps` numbers the containers of a global service',
    explains: ({ docker, ours }, { step }) =>
      /^ask (?:service|stack) ps /.test(step) && docker.replaceAll('.ID', '.1') === ours,
  },
  {
    quote: '`service ls` also shows the ports with `mode: host`',
    explains: ({ docker, ours }, turn) => {
      const inHostMode = Object.values(checkoutOf(turn.workspace).model.services).flatMap(
        ({ ports = [] }) =>
          ports.flatMap((one) => (one.mode === 'host' ? `*:${one.published}->${one.target}/tcp` : [])),
      );
      const shown = ours.replaceAll('127.0.0.1:', '*:');
      return (
        turn.step.endsWith('{{.Ports}}') &&
        inHostMode.reduce((text, one) => text.replace(one, ''), shown) === docker
      );
    },
  },
  {
    quote: 'The secrets and configs of a stack lack the label',
    explains: ({ ours }, { step }) => ours === '' && /^ask (?:secret|config) ls .* -f label=/.test(step),
  },
  {
    quote: 'the named volumes of an application that is still deployed',
    explains: (one, turn) =>
      turn.step.endsWith('dangling=true') && lacksOnly(one, (name) => isOfDeployed(name, turn)),
  },
  {
    quote: '`up -V` deletes the anonymous volumes that it replaces',
    explains: (one, turn, former) =>
      turn.step.endsWith('dangling=true') &&
      former.some(({ step }) => step.includes(' -V') && !step.includes('--dry-run')) &&
      lacksOnly(one, (name) => name === 'ID' || isOfDeployed(name, turn)),
  },
  {
    quote: '`down SERVICE` keeps the networks',
    explains: (one, { step, earlier }) =>
      step.startsWith('ask network ls') &&
      /down(?: -\S+| local)* (?!local)\w+$/.test(
        earlier.findLast((former) => verbOf(former) === 'compose down') ?? '',
      ) &&
      lacksOnly({ docker: one.ours, ours: one.docker }, () => true),
  },
  {
    quote: '`down` also removes unused networks that an earlier version of the file has created.',
    explains: (one, { step }, former) =>
      step.startsWith('ask network ls') && lacksOnly(one, (name) => wasDropped(name, former)),
  },
  {
    quote: 'A refused `up` leaves no new network behind.',
    explains: (one, { step }, former) =>
      step.startsWith('ask network ls') && lacksOnly(one, (name) => wasRefusedWith(name, former)),
  },
];

/** Whether the project that last used this network has been taken down since, with a file that no longer has it. */
function wasDropped(network: string, former: readonly Turn[]): boolean {
  const index = former.findLastIndex((turn) => isDeployment(turn) && networksOf(turn).includes(network));
  const isWholeDown = (turn: Turn): boolean =>
    /^compose (?:--profile tools )?down(?: -\S+| local| all| \d+)*$/.test(turn.step) &&
    turn.ours.code === 0 &&
    projectOf(turn.workspace) === projectOf(former[index].workspace) &&
    !networksOf(turn).includes(network);
  return index >= 0 && former.slice(index).some(isWholeDown);
}

/** The names of the networks that the services of the present file use. */
function networksOf({ workspace }: Turn): string[] {
  const { services, networks: declared = {} } = checkoutOf(workspace).model;
  return Object.values<any>(services)
    .filter((one) => one.network_mode === undefined)
    .flatMap(({ networks = ['default'] }) =>
      Array.isArray(networks) ? networks : Object.keys(networks),
    )
    .map((key) => declared[key]?.name ?? `${projectOf(workspace)}_${key}`);
}

/** Whether both engines have refused a deployment of this network's project. */
function wasRefusedWith(network: string, former: readonly Turn[]): boolean {
  const isRefused = (turn: Turn): boolean =>
    isDeployment(turn) &&
    turn.docker.code !== 0 &&
    turn.ours.stderr.includes('error ') &&
    servicesIn(turn.ours.after).every((service) => isUntouched(turn.ours, service));
  const hasNetwork = ({ workspace }: Turn): boolean =>
    network === 'shared' || network.startsWith(`${projectOf(workspace)}_`);
  return former.some((turn) => isRefused(turn) && hasNetwork(turn));
}

/** Whether Flotilla's answer is Docker's without some lines, all of which pass the test. */
function lacksOnly(
  { docker, ours }: Pick<Difference, 'docker' | 'ours'>,
  mayLack: (line: string) => boolean,
): boolean {
  const [theirs, own] = [docker, ours].map((answer) => new Set(answer.match(/[^ |]+/g)));
  return (
    ![docker, ours].includes('an error') &&
    own.isSubsetOf(theirs) &&
    theirs.difference(own).values().every(mayLack)
  );
}

function isOfDeployed(volume: string, { ours }: Turn): boolean {
  return ours.after.containers.some(
    ({ service }) => volume === 'shared' || volume.split('_')[0] === service.split('_')[0],
  );
}

function lacksField({ stderr }: Outcome): boolean {
  return /nil pointer evaluating|map has no entry/.test(stderr);
}
