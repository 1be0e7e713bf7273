import type { Outcome } from './reference.ts';
import type { Container, Scene } from './scene.ts';
import { containersOf, type Finding, servicesIn, type Turn } from './turn.ts';

export type Difference = Finding & { readonly docker: string; readonly ours: string };

const pairs = (values: object, leftOut = ''): string =>
  Object.entries(values)
    .filter(([key]) => key !== leftOut)
    .map((one) => one.join('='))
    .join(' ');

/** What is compared of each container. Of a service, only the first aspect that differs is reported. */
const aspects: Readonly<Record<string, (one: Container, before: Scene) => string>> = {
  state: (one) => one.state,
  variables: (one) => pairs(one.variables),
  files: (one) => pairs(one.files, '/tmp/copied'),
  data: (one) => pairs(one.data, '/scratch'),
  settings: (one) => (one.state === 'serving' ? pairs(one.settings) : ''),
  networks: (one) => (one.state === 'serving' ? networksOf(one) : ''),
  identity: (one, before) => {
    const former = before.containers.find(({ id }) => id === one.id);
    // Swarm replaces a task where Flotilla starts its container again.
    if (former === undefined || (one.isTask && former.startedAt !== one.startedAt)) return 'new';
    return former.startedAt === one.startedAt || [one, former].some(({ state }) => state === 'crashing')
      ? 'kept'
      : 'started again';
  },
  // These files end with their container, so they come after the identity.
  scratch: ({ files, data }) => [files['/tmp/copied'], data['/scratch']].filter(Boolean).join(' '),
  programs: ({ programs = [] }) => programs.join(' '),
};

export function differencesOf({ step, docker, ours }: Turn): Difference[] {
  const exitOf = ({ code }: Outcome): string => (code === 0 ? '0' : 'an error');
  const isInterrupted = /^(?:\^C|interrupt )/.test(step);
  const all = [
    ...(isInterrupted ? [] : differing('exit', '', exitOf(docker), exitOf(ours))),
    ...differing('volumes', '', docker.after.volumes.join(), ours.after.volumes.join()),
  ];
  for (const service of servicesIn(docker.after, ours.after))
    all.push(
      ...Object.entries(aspects)
        .flatMap(([aspect, show]) => {
          const of = ({ before, after }: Outcome): string =>
            containersOf(after, service)
              .map((one) => show(one, before))
              .sort()
              .join(' + ');
          return differing(aspect, service, of(docker), of(ours));
        })
        .slice(0, 1),
    );
  return all;
}

export function answerDifferenceOf({ docker, ours }: Turn): Difference[] {
  const of = ({ code, answer = '' }: Outcome): string => (code === 0 ? answer : 'an error');
  return differing('answer', '', of(docker), of(ours));
}

/** Whether both engines had the same containers before the step, so that they should agree after it. */
export function beganAlike(turn: Turn): boolean {
  return servicesIn(turn.docker.before, turn.ours.before).every((service) =>
    hadSame(turn, service, versionOf),
  );
}

/** Other versions in one service don't keep the states, and the other services, from being compared. */
export function isTelling({ aspect, service }: Finding, turn: Turn): boolean {
  if (aspect === 'scratch' && !hadSame(turn, service, aspects['scratch'])) return false;
  // A command for one service of Swarm doesn't depend on the others.
  const alone = /^service (?:update|rollback|scale) .*?(\w+)(?:=\d)?$/.exec(turn.step)?.[1];
  if (alone !== undefined && (aspect === 'exit' || service === alone))
    return hadSame(turn, alone, versionOf);
  if (service === '') return beganAlike(turn);
  const hadSameStates = servicesIn(turn.docker.before, turn.ours.before).every((one) =>
    hadSame(turn, one, aspects['state']),
  );
  return hadSameStates && (aspect === 'state' || hadSame(turn, service, versionOf));
}

function versionOf(one: Container): string {
  return [
    one.state,
    /(?:one|two)$/.exec(one.name)?.[0],
    pairs(one.variables),
    one.files['/src/version'],
    pairs(one.settings),
    networksOf(one),
  ].join();
}

/** Without the network that an engine chooses for a service of `service create`. */
function networksOf({ networks, service }: Container): string {
  return networks.filter((one) => one !== 'bridge' && one !== `${service}_default`).join();
}

function hadSame(
  { docker, ours }: Turn,
  service: string,
  show: (one: Container, before: Scene) => string,
): boolean {
  const of = ({ before }: Outcome): string =>
    containersOf(before, service)
      .map((one) => show(one, before))
      .sort()
      .join();
  return of(docker) === of(ours);
}

function differing(aspect: string, service: string, docker: string, ours: string): Difference[] {
  const text = `Docker has ${docker || 'nothing'}, Flotilla has ${ours || 'nothing'}`;
  return docker === ours ? [] : [{ aspect, service, docker, ours, text }];
}
