import { parse } from 'yaml';
import { type Random, randomBelow } from '../../../src/base/random.ts';
import { pick, type Step } from '../steps.ts';
import { repository } from './registry.ts';
import { sharedAlias } from './scene.ts';
import type { EditName, Theme } from './themes.ts';
import { checkoutOf, isBroken, projectOf, type Workspace } from './workspace.ts';

export type Kind = 'compose' | 'swarm';
export type Drawing = {
  readonly random: Random;
  readonly kind: Kind;
  readonly theme: Theme;
  readonly workspace: Workspace;
  /** The story so far. */
  readonly steps: readonly Step[];
};

/** A service only depends on those before it, so there is no cycle. */
export const serviceNames = ['db', 'init', 'cache', 'api', 'web', 'worker', 'tests'];
/** A migration, which others wait for, and tests, which wait for others. */
const oneOffs = ['init', 'tests'];
export const ports = [8081, 8082, 8083];

export function chance(random: Random, percent: number): boolean {
  return randomBelow(random, 100) < percent;
}

export function servicesOf({ workspace }: Drawing): string[] {
  return Object.keys(checkoutOf(workspace).model.services);
}

/** Users stay with one thing for a while, so this is often the service that the story has named last. */
export function someService(drawing: Drawing): string {
  const all = servicesOf(drawing);
  const lasting = all.filter((one) => !oneOffs.includes(one));
  const names = lasting.length > 0 && chance(drawing.random, 70) ? lasting : all;
  const words = drawing.steps.join(' ').split(/[^a-z]+/);
  const last = words.findLast((one) => names.includes(one));
  return last !== undefined && chance(drawing.random, 55) ? last : pick(drawing.random, names);
}

/** `@app_web` stands for the first container of that service. */
export function containerOf(drawing: Drawing): string {
  return `@${projectOf(drawing.workspace)}_${someService(drawing)}`;
}

const aliased = `{default: {aliases: [${sharedAlias}]}}`;

/** A key of a service, the percentage of new services that have it, and its values. */
type Key = readonly [path: string, percent: number, values: readonly string[]];

/** From the Compose Specification. Swarm refuses or ignores the keys that only Compose has here. */
function keysOf({ kind, workspace }: Drawing, name: string): Key[] {
  const { services } = checkoutOf(workspace).model;
  const earlier = serviceNames.slice(0, serviceNames.indexOf(name)).filter((one) => one in services);
  const common: Key[] = [
    ['healthcheck', 45, ['{}']],
    [
      'ports',
      30,
      ports.flatMap((port) => ['', '', '127.0.0.1:'].map((host) => `["${host}${port}:80"]`)),
    ],
    ['networks', 25, ['[front]', '[back]', '[front, back]', '[default, back]', aliased, aliased]],
    [
      'volumes',
      45,
      [
        '[data:/data]',
        '[data:/data]',
        '[store:/data]',
        '["data:/data:ro"]',
        '[/anonymous]',
        '[/anonymous]',
        '[./bind:/bind]',
        '["./file.txt:/file:ro"]',
        '[{type: tmpfs, target: /scratch}]',
        '[store:/data, /anonymous]',
        ...(kind === 'compose' ? [`[{type: image, source: "${repository}:1", target: /image}]`] : []),
      ],
    ],
    ['secrets', 15, ['[token]']],
    ['configs', 15, ['[settings]']],
    ['env_file', 15, ['[vars.env]']],
    ['labels', 3, ['{tier: a}', '{tier: b}']],
    ['user', 2, ['"1000"']],
    ['hostname', 2, ['box']],
    ['working_dir', 2, ['/var']],
    ['extra_hosts', 2, ['["extra:127.0.0.2"]']],
    ['cap_add', 2, ['[NET_ADMIN]']],
    ['init', 2, ['true']],
    ['ulimits', 2, ['{nofile: 512}']],
    ['deploy.replicas', 12, ['2', '2', '1', '0']],
    ['deploy.resources.limits.memory', 3, ['64M', '96M']],
    [
      'deploy.update_config',
      kind === 'swarm' ? 40 : 5,
      [
        '{order: start-first, monitor: 1s}',
        '{order: stop-first, monitor: 1s}',
        '{failure_action: rollback, monitor: 2s}',
        '{parallelism: 2, monitor: 1s}',
      ],
    ],
  ];
  if (kind === 'swarm')
    return [
      ...common,
      ['ports', 8, ports.map((port) => `[{target: 80, published: ${port}, mode: host}]`)],
      ['ports', 4, ports.map((port) => `["${port}:80", "${port}:80/udp"]`)],
      oneOffs.includes(name)
        ? ['deploy.mode', 50, ['replicated-job', 'global-job']]
        : ['deploy.mode', 8, ['global']],
      [
        'deploy.restart_policy',
        30,
        [
          ...(oneOffs.includes(name) ? [] : ['{delay: 1s}']),
          '{condition: on-failure, delay: 1s}',
          '{condition: none}',
        ],
      ],
      ['deploy.labels', 3, ['{tier: a}', '{tier: b}']],
      ['build', 12, ['./src']],
      ['depends_on', 25, earlier.map((one) => `[${one}]`)],
    ];
  const conditionOf = ({ environment, healthcheck }: any): string =>
    environment?.JOB ? 'completed_successfully' : healthcheck ? 'healthy' : 'started';
  const dependencies = earlier.flatMap((one) =>
    ['', '', '', '', ', restart: true', ', required: false'].map(
      (more) => `{${one}: {condition: service_${conditionOf(services[one])}${more}}}`,
    ),
  );
  const lasting = earlier.filter((one) => one !== 'init');
  return [
    ...common,
    [
      'restart',
      oneOffs.includes(name) ? 0 : 75,
      oneOffs.includes(name) ? ['"no"'] : ['always', 'unless-stopped', 'unless-stopped', 'on-failure:1'],
    ],
    ['depends_on', 65, dependencies],
    ['profiles', 10, ['[tools]']],
    ['environment.DOTENV', 10, ['"${DOTENV}"']],
    ['container_name', 5, ['one', 'two']],
    ['pull_policy', 5, 'build' in services[name] ? ['build'] : ['always']],
    ['network_mode', 4, lasting.map((one) => `service:${one}`)],
    ['volumes_from', 3, lasting.map((one) => `[${one}]`)],
    [
      'develop.watch',
      70,
      'build' in services[name]
        ? [
            '[{action: rebuild, path: ./src}]',
            '[{action: sync, path: ./src, target: /src}]',
            '[{action: sync+restart, path: ./src, target: /src}]',
          ]
        : [],
    ],
  ];
}

/** Keys that a valid service doesn't have together. */
const exclusive = [
  ['network_mode', 'networks'],
  ['network_mode', 'ports'],
  // The program's replicas would listen on one port.
  ['network_mode', 'deploy.replicas'],
  ['network_mode', 'hostname'],
  ['network_mode', 'extra_hosts'],
  ['deploy.replicas', 'container_name'],
  ['deploy.replicas', 'deploy.mode'],
];

function valueAt({ workspace }: Drawing, name: string, path: string): unknown {
  return path.split('.').reduce((one, key) => one?.[key], checkoutOf(workspace).model.services[name]);
}

/** The values that suit the other keys. Docker Compose can't give one port to two replicas. */
function suitable(drawing: Drawing, name: string, [path, , values]: Key): readonly string[] {
  const pairs = drawing.kind === 'compose' ? [...exclusive, ['deploy.replicas', 'ports']] : exclusive;
  const rivals = pairs
    .filter((pair) => pair.includes(path))
    .flat()
    .filter((one) => one !== path);
  if (rivals.some((one) => valueAt(drawing, name, one) !== undefined)) return [];
  if (
    oneOffs.includes(name) &&
    /^(?:healthcheck|ports|deploy\.(?:replicas|update_config)|profiles)$/.test(path)
  )
    return [];
  const others = servicesOf(drawing).filter((one) => one !== name);
  const taken = JSON.stringify(others.map((one) => valueAt(drawing, one, path)));
  const unique = /^(?:ports|container_name)$/.test(path) ? /808\d|one|two/ : /^$/;
  return values.filter((one) => !taken.includes(unique.exec(one)?.[0] ?? '\n'));
}

/** `now` returns the drawing after the steps so far. */
export function* newService(now: () => Drawing, name: string): Generator<Step> {
  const { random, kind, theme } = now();
  const has = (key: string, percent: number): boolean =>
    chance(
      random,
      theme.keys.test(key) ? Math.max(percent, key === 'profiles' ? 45 : 85) : percent * 0.7,
    );
  const source =
    kind === 'compose' && has('build', 12)
      ? pick(random, ['build: ./src', 'build: ./src', `build: ./src, image: built-${name}`])
      : `image: ${has('latest', 25) ? 'latest' : 1}`;
  const once = kind === 'swarm' ? ', deploy: {restart_policy: {condition: on-failure}}' : '';
  yield `set ${name} {${source}${oneOffs.includes(name) ? `, environment: {JOB: 1}${once}` : ''}}`;
  for (const key of keysOf(now(), name)) {
    const values = suitable(now(), name, key);
    if (values.length > 0 && has(key[0], key[1])) yield `set ${name}.${key[0]} ${pick(random, values)}`;
  }
}

/** One change of the files, or of the registry. `version` is new in this story. */
export function* edit(now: () => Drawing, version: number): Generator<Step> {
  const drawing = now();
  const { random } = drawing;
  const names = servicesOf(drawing);
  const name = someService(drawing);
  const free = serviceNames.filter((one) => !names.includes(one) && !oneOffs.includes(one));
  const edits: Record<EditName, () => Iterable<Step>> = {
    variable: () => [`set ${name}.environment.VERSION ${version}`],
    content: () => pick(random, newContents(drawing, version)),
    handOver: () => handOver(now, chance(random, 35) && free.length > 0 ? pick(random, free) : name),
    addition: () => (free.length > 0 ? newService(now, pick(random, free)) : []),
    renaming: () =>
      free.length > 0 && !oneOffs.includes(name) ? [`move ${name} ${pick(random, free)}`] : [],
    removal: () => [
      ...(names.length > 2 ? [`unset ${name}`] : []),
      ...(drawing.kind === 'swarm' && chance(random, 30) ? ['write .env COMPOSE_REMOVE_ORPHANS=1'] : []),
    ],
    declaration: () => [declaration(drawing)],
    key: () => [keyChange(drawing, name)],
  };
  const any = ['variable', 'content', 'content', 'key', ...Object.keys(edits)];
  yield* edits[pick(random, chance(random, 75) ? drawing.theme.edits : any)]();
}

function keyChange(drawing: Drawing, name: string): Step {
  const { random, theme } = drawing;
  const all = keysOf(drawing, name);
  const themed = all.filter(([path, , values]) => theme.keys.test(path) && values.length > 1);
  const key = pick(random, themed.length > 0 && chance(random, 65) ? themed : all);
  const values = suitable(drawing, name, key);
  const present = valueAt(drawing, name, key[0]);
  if (values.length === 0 || (present !== undefined && chance(random, 25)))
    return `unset ${name}.${key[0]}`;
  // Most edits change a detail, so the new value often has the port or the volume of the present one.
  const [text, core] = [JSON.stringify(present ?? ''), /808\d|data|store|front|back/];
  const others = values.filter((one) => JSON.stringify(parse(one)) !== text);
  const near = others.filter((one) => one.includes(core.exec(text)?.[0] ?? '\n'));
  const choices = near.length > 0 && chance(random, 70) ? near : others.length > 0 ? others : values;
  return `set ${name}.${key[0]} ${pick(random, choices)}`;
}

/** New versions of what the services use. */
function newContents(drawing: Drawing, version: number): Step[][] {
  const text = JSON.stringify(checkoutOf(drawing.workspace).model.services);
  const name = someService(drawing);
  const published = /"(808\d):80"/.exec(JSON.stringify(valueAt(drawing, name, 'ports') ?? ''))?.[1];
  // In Swarm, new content needs a new name.
  const renamed = (path: string): Step[] =>
    drawing.kind === 'swarm' ? [`declare ${path}.name v${version}-${path.replace(/.*\./, '')}`] : [];
  const byUse: Record<string, Step[]> = {
    './src': [drawing.kind === 'swarm' ? `tag ${version}` : `write src/version ${version}`],
    './bind': [`write bind/version ${version}`],
    './file': [`write file.txt ${version}`],
    token: [`write token.txt ${version}`, ...renamed('secrets.token')],
    settings: [`write settings.txt ${version}`, ...renamed('configs.settings')],
    'vars.env': [`write vars.env FROM_FILE=${version}`],
    DOTENV: [`write .env DOTENV=${version}`],
    latest: [`tag ${version}`],
  };
  return [
    ...Object.entries(byUse).flatMap(([use, steps]) =>
      text.includes(use) ? [steps, steps, steps] : [],
    ),
    ...['token', 'settings', 'file'].flatMap((use) =>
      new RegExp(`"${use}"|/${use}\\.txt`).test(text) ? [[`chmod 755 ${use}.txt`]] : [],
    ),
    [`override ${name}.environment.EXTRA ${version}`],
    // The program also listens on port 81.
    ...(published === undefined ? [] : [[`override ${name}.ports ["${published}:81"]`]]),
    [
      isBuilt(drawing, name)
        ? `set ${name}.build {context: ./src, args: {BUILT: ${version}}}`
        : `set ${name}.image 2`,
    ],
  ];
}

function isBuilt(drawing: Drawing, name: string): boolean {
  return drawing.kind === 'compose' && valueAt(drawing, name, 'build') !== undefined;
}

/** A version that fails, often in a release that changes the other services too. Returns its service. */
export function* breakage(drawing: Drawing, version: number): Generator<Step, string> {
  const { random } = drawing;
  const names = servicesOf(drawing);
  // What others depend on comes first, and its failure has more consequences.
  const name = chance(random, 35) ? pick(random, names) : names.includes('init') ? 'init' : names[0];
  const how =
    valueAt(drawing, name, 'healthcheck') === undefined ? 'crash' : pick(random, ['crash', 'sick']);
  if (chance(random, 50))
    for (const one of servicesOf(drawing))
      if (one !== name) yield `set ${one}.environment.VERSION ${version}`;
  const image = valueAt(drawing, name, 'image');
  const isLate = drawing.kind === 'swarm' && valueAt(drawing, name, 'deploy.replicas') === 2;
  if (drawing.kind === 'compose' && chance(random, 8)) yield `set ${name}.cpuset 0-999`;
  else if (chance(random, 55)) yield `set ${name}.environment.VERSION ${isLate ? 'slowcrash' : how}`;
  else if (isBuilt(drawing, name)) yield `write src/version ${pick(random, [how, 'unbuildable'])}`;
  else yield image === 'latest' ? `tag ${how}` : `set ${name}.image ${pick(random, [how, 'missing'])}`;
  return name;
}

/** Mends all that `breakage` has done. */
export function* repair({ workspace }: Drawing, version: number): Generator<Step> {
  const { model, files } = checkoutOf(workspace);
  if (isBroken(workspace.tag)) yield `tag ${version}`;
  if (isBroken(files['src/version'])) yield `write src/version ${version}`;
  for (const [name, { image, environment, cpuset }] of Object.entries<any>(model.services)) {
    if (cpuset !== undefined) yield `unset ${name}.cpuset`;
    if (isBroken(`${image}`)) yield `set ${name}.image 1`;
    if (isBroken(`${environment?.VERSION}`)) yield `set ${name}.environment.VERSION ${version}`;
  }
}

/** Two services exchange what only one container can have. One of them may be new. */
function* handOver(now: () => Drawing, name: string): Generator<Step> {
  if (oneOffs.includes(name)) return;
  if (!servicesOf(now()).includes(name)) yield `set ${name} {image: 1}`;
  const drawing = now();
  const owned = servicesOf(drawing).flatMap((one) =>
    ['ports', 'container_name', 'volumes']
      .filter((key) => one !== name && valueAt(drawing, one, key) !== undefined)
      .map((key) => [one, key]),
  );
  if (owned.length === 0) return;
  const themed = owned.filter(([, key]) => drawing.theme.keys.test(key));
  const [other, key] = pick(drawing.random, themed.length > 0 ? themed : owned);
  for (const [to, from] of [
    [other, name],
    [name, other],
  ]) {
    const value = valueAt(drawing, from, key);
    yield value === undefined ? `unset ${to}.${key}` : `set ${to}.${key} ${JSON.stringify(value)}`;
  }
}

function declaration({ random, kind, workspace }: Drawing): Step {
  const text = JSON.stringify(checkoutOf(workspace).model.services);
  const all = [
    ...['front', 'back'].flatMap((name, index) =>
      [
        '{name: shared}',
        '{internal: true}',
        '{labels: {tier: a}}',
        '{attachable: true}',
        `{driver: ${kind === 'swarm' ? 'overlay' : 'bridge'}}`,
        '{driver_opts: {com.docker.network.driver.mtu: 1400}}',
        `{ipam: {config: [{subnet: 10.5${index}.0.0/24}]}}`,
      ].map((value) => `networks.${name} ${value}`),
    ),
    ...['data', 'store'].flatMap((name) =>
      ['{name: shared}', '{name: app_data, external: true}', '{labels: {tier: a}}'].map(
        (value) => `volumes.${name} ${value}`,
      ),
    ),
  ];
  const used = all.filter((one) => text.includes(`"${/\.(\w+)/.exec(one)?.[1]}`));
  return `declare ${pick(random, used.length > 0 ? used : all)}`;
}
