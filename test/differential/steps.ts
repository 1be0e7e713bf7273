import { type Random, randomBelow } from '../../src/base/random.ts';
import { seededRandom } from '../fakes/seeded-random.ts';

/** The arguments of `docker` and of `flotilla`, separated by spaces. `recreate NAME` stands for an updater's requests. */
export type Step = string;

const idle = 'image: busybox, command: [sleep, "9999"], stop_signal: SIGKILL';

/** The directory in which the steps run. */
export const files: Readonly<Record<string, string>> = {
  note: 'copied\n',
  'compose.yaml': `name: app
services:
  db:
    {${idle}, restart: always, volumes: ["data:/data"],
     healthcheck: {test: [CMD, "true"], interval: 1h, start_period: 1h, start_interval: 100ms}}
  web: {${idle}, restart: unless-stopped, depends_on: {db: {condition: service_healthy}}}
  side: {${idle}, network_mode: "service:web"}
volumes: {data: {}}
`,
  'changed.yaml': 'services: {web: {environment: [VERSION=2]}}',
  'tools.yaml': `{name: app, services: {tool: {${idle}}}}`,
};

const settings = [
  '',
  '--restart always',
  '--restart unless-stopped',
  '-v shared:/shared',
  '-v /anonymous',
  '--network extra',
  '--network container:one',
  '--network none',
  '--memory 64m',
  '--label stage=test',
  '--pid container:one',
  '--volumes-from one',
  '--rm',
  '--init -e A=b -w /etc -u 1000 -h box',
  '--cap-add NET_ADMIN --cap-drop chown --read-only --tmpfs /tmp --expose 80',
  '--cpus 0.5 --pids-limit 50 --ulimit nofile=64 --dns 192.0.2.1 --add-host a:192.0.2.2',
  '--mount type=volume,src=shared,dst=/shared,ro',
  '--mount src=shared,dst=/shared,volume-driver=local,volume-label=stage=test',
  '--mount src=small,dst=/small,volume-opt=type=tmpfs,volume-opt=device=tmpfs',
  '--health-cmd true --health-interval 1h --health-start-period 1h --health-start-interval 100ms',
];

/** The same seed gives the same steps. Many of them fail, which both sides have to agree on. */
export function stepsOf(seed: number, count: number): Step[] {
  const random = seededRandom(seed);
  const hasApplication = seed % 2 === 0;
  const first = hasApplication
    ? [`compose up -d${pick(random, ['', '', ' --scale db=2'])}`]
    : [creation(random, 'run -d', 'one'), creation(random, 'run -d', 'two')];
  const names = hasApplication
    ? ['app-db-1', 'app-web-1', 'app-side-1', 'app-db-2', 'one']
    : ['one', 'one', 'two', 'two', 'three'];
  // If Docker Compose recreates and scales down at once, chance decides which replica stays.
  const scale = first[0].endsWith('db=2') ? ' --scale db=2' : '';
  const next = (): Step =>
    hasApplication && randomBelow(random, 2) === 0
      ? composeStep(random).replace('--force-recreate', `$&${scale}`)
      : containerStep(random, pick(random, names));
  return ['network create extra', ...first, ...Array.from({ length: count }, next)];
}

/** The files that these steps may have written. */
export function pathsOf(steps: readonly Step[]): string[] {
  return [...new Set(steps.join(' ').match(/\/[\w/]*note/g))];
}

function creation(random: Random, verb: string, name: string): Step {
  const flags = pick(
    random,
    settings.filter((one) => !one.endsWith(name)),
  );
  return `${verb} --name ${name} --stop-signal SIGKILL ${flags} busybox sleep 9999`.replace('  ', ' ');
}

function containerStep(random: Random, name: string): Step {
  const free = pick(random, ['one', 'two', 'three']);
  return pick(random, [
    creation(random, pick(random, ['create', 'run -d']), free),
    ...['start', 'stop', 'kill', 'restart', 'pause', 'unpause', 'rm', 'rm -f', 'rm -fv', 'recreate'].map(
      (verb) => `${verb} ${name}`,
    ),
    pick(random, [`kill -s HUP ${name}`, `run -d --name ${free} --restart on-failure:1 busybox false`]),
    `rename ${name} ${free}`,
    `update ${pick(random, ['--cpu-shares 512', '--restart no', '--memory 96m --memory-swap 96m'])} ${name}`,
    `network ${pick(random, ['connect', 'disconnect'])} extra ${name}`,
    `cp note ${name}:/note`,
    `exec ${name} ${pick(random, ['touch /note', 'touch /data/note', 'touch /shared/note', 'false'])}`,
    pick(random, [
      'container prune -f',
      'volume prune -f',
      'network prune -f',
      'system prune -f --filter label=stage=test',
    ]),
    pick(random, ['volume rm shared', 'network rm extra']),
  ]);
}

function composeStep(random: Random): Step {
  const service = pick(random, ['db', 'web', 'side']);
  const some = pick(random, ['', ` ${service}`]);
  return `compose ${pick(random, [
    `up -d${some}`,
    pick(random, ['up -d --remove-orphans', `up -d --no-deps ${service}`]),
    pick(random, [
      '-f compose.yaml -f changed.yaml up -d',
      `-f tools.yaml ${pick(random, ['up -d', 'stop'])}`,
    ]),
    `up -d --force-recreate${some}`,
    ...['stop', 'start', 'restart', 'kill', 'rm -f', 'rm -sf'].map((verb) => `${verb}${some}`),
    `run -T ${pick(random, ['--rm ', ''])}${service} true`,
    pick(random, ['down', 'down -v']),
  ])}`;
}

export function pick<T>(random: Random, choices: readonly T[]): T {
  return choices[randomBelow(random, choices.length)] as T;
}
