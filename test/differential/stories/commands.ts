import { pick, type Step } from '../steps.ts';
import { chance, containerOf, type Drawing, servicesOf, someService } from './edits.ts';
import { repository } from './registry.ts';
import { stackDeploy, swarmCommand, words } from './swarm-commands.ts';
import { checkoutOf, isBroken, projectOf } from './workspace.ts';

// The commands and flags are those of `docker compose --help`.

/** The command that applies the files. */
export function deployment(drawing: Drawing): Step {
  const { random, kind, workspace } = drawing;
  if (kind === 'swarm') return stackDeploy(drawing);
  const { model } = checkoutOf(workspace);
  const name = someService(drawing);
  const build = JSON.stringify(model).includes('./src') && chance(random, 60) ? '--build' : '';
  // Only the end of the tests may end the command. With a second one-off service, the result would be a race.
  if ('tests' in model.services && !('init' in model.services) && chance(random, 35)) {
    const until = pick(random, ['--exit-code-from tests', '--abort-on-container-exit']);
    return words('compose up', build, until, 'tests');
  }
  const { init, tests } = model.services;
  const isAwaited = tests?.depends_on?.init !== undefined && tests.depends_on.init.required !== false;
  // After a failed migration, the tests never start, so there is no race.
  if (isAwaited && isBroken(JSON.stringify(init ?? '')) && chance(random, 50))
    return words('compose up', build, '--exit-code-from tests');
  const flags = chance(random, 50)
    ? ''
    : pick(random, [
        '--wait',
        '--wait',
        '--remove-orphans',
        '--remove-orphans',
        '--force-recreate',
        '--no-recreate',
        '--always-recreate-deps',
        '--no-deps',
        '--no-start',
        '--pull always',
        '--pull always',
        '--pull never',
        '-V',
        '-t 0',
        '--no-build',
        `--scale ${name}=${scaleOf(drawing, name)}`,
      ]);
  return words(
    compose(drawing),
    'up -d',
    flags === '--no-build' ? '' : build,
    flags,
    chance(random, flags === '--no-deps' ? 90 : 25) ? name : '',
  );
}

/** Any other command that changes something. `version` is new in this story. */
export function command(drawing: Drawing, version: number): Step {
  return themed(drawing, () => anyCommand(drawing, version));
}

/** Mostly draws again until the result suits the theme. */
export function themed<T extends Step | readonly Step[]>({ random, theme }: Drawing, draw: () => T): T {
  const drawn = Array.from({ length: chance(random, 70) ? 10 : 1 }, draw);
  return drawn.find((one) => theme.commands.test(String(one))) ?? drawn[0];
}

/** A command that takes services away, and one that brings them back. An empty name stands for all services. */
export function opposites(
  drawing: Drawing,
  name: string = pick(drawing.random, ['', someService(drawing)]),
): readonly [away: Step, back: Step] {
  const { random, kind, workspace } = drawing;
  const stack = projectOf(workspace);
  if (kind === 'swarm' && name === '') return [`stack rm ${stack}`, stackDeploy(drawing)];
  if (kind === 'swarm')
    return pick(random, [
      [`service rm ${stack}_${name}`, stackDeploy(drawing)],
      [`service scale -d ${stack}_${name}=0`, `service scale -d ${stack}_${name}=1`],
    ]);
  const [away, back] = pick(random, [
    ['stop', 'start'],
    ['stop', pick(random, ['start', 'restart', 'up -d'])],
    ['kill', 'start'],
    ['pause', 'unpause'],
    ['down', 'up -d'],
    ['down -v', 'up -d'],
    ['down -v', 'up -d'],
    [pick(random, ['rm -fs', 'rm -fs -v']), 'up -d'],
  ]);
  return [words(compose(drawing), away, name), words(compose(drawing), back, name)];
}

/** What users try when a service has failed: to get rid of it, to try it again, or to go on without it. */
export function reaction(drawing: Drawing, broken: string): Step {
  const { random, kind, workspace } = drawing;
  const other = pick(random, servicesOf(drawing));
  const full = (name: string): string => `${projectOf(workspace)}_${name}`;
  if (kind === 'swarm')
    return pick(random, [
      `service rm ${full(broken)}`,
      `service update -d --force ${full(broken)}`,
      `service update -d --label-add tier=c ${full(broken)}`,
      `service scale -d ${full(other)}=2`,
    ]);
  return pick(random, [
    `rm -f @${full(broken)}`,
    ...['rm -fs', 'stop', 'down', 'up -d --force-recreate'].map((verb) => `compose ${verb} ${broken}`),
    ...['stop', 'start', 'restart'].map((verb) => words('compose', verb, pick(random, ['', other]))),
  ]);
}

function anyCommand(drawing: Drawing, version: number): Step {
  const { random, kind } = drawing;
  if (chance(random, 18)) return containerCommand(drawing);
  return kind === 'compose' || chance(random, 12)
    ? composeCommand(drawing)
    : swarmCommand(drawing, version);
}

function compose({ random, workspace }: Drawing): string {
  if (chance(random, 1)) return 'compose --env-file typo.env';
  const hasProfiles = JSON.stringify(checkoutOf(workspace).model).includes('profiles');
  return hasProfiles && chance(random, 40) ? 'compose --profile tools' : 'compose';
}

function scaleOf({ random, workspace }: Drawing, name: string): number {
  const service = checkoutOf(workspace).model.services[name];
  return pick(random, 'ports' in service || 'network_mode' in service ? [0, 1] : [0, 1, 2, 3]);
}

function composeCommand(drawing: Drawing): Step {
  const { random, kind } = drawing;
  // A one-off command mostly runs in a service that needs others.
  const { services } = checkoutOf(drawing.workspace).model;
  const dependents = servicesOf(drawing).filter((one) => 'depends_on' in services[one]);
  const name = someService(drawing);
  const some = pick(random, ['', name]);
  const any = (...flags: string[]): string => pick(random, ['', ...flags]);
  const run = (): string =>
    words(
      'run -T --rm',
      any(
        '--no-deps',
        '--build',
        '--use-aliases',
        '-P',
        '--remove-orphans',
        '-e EXTRA=run',
        '--pull always',
        '--env-from-file vars.env',
        '-v data:/data',
      ),
      dependents.length > 0 && chance(random, 70) ? pick(random, dependents) : name,
      pick(random, ['true', 'true', 'false']),
    );
  if (kind === 'swarm')
    return words(
      'compose',
      pick(random, [
        run().replace('--build', ''),
        run().replace('--build', ''),
        pick(random, ['pull', 'down', 'down -v', 'up -d', `restart ${name}`]),
      ]),
    );
  return words(
    compose(drawing),
    pick(random, [
      run(),
      run(),
      words(
        'run -d',
        any('--no-deps', '--name one', '-P', '--rm', '-u 1000', '-w /var', '-l tier=c'),
        name,
      ),
      words(
        'create',
        any('--build', '--force-recreate', '--no-recreate', '--remove-orphans', '--pull always'),
        some,
      ),
      words('down', any('-v', '--remove-orphans', '--rmi local'), some),
      words('down', any('-v', '--remove-orphans'), some),
      words('start', some),
      words('stop', any('-t 0'), some),
      words('restart', any('--no-deps'), some),
      words('restart', some),
      words('kill', any('--remove-orphans'), some),
      words('rm -f', any('-s', '-s -v', '-v'), some),
      words(pick(random, ['pause', 'unpause']), some),
      words('scale', any('--no-deps'), `${name}=${scaleOf(drawing, name)}`),
      words('build', any('--no-cache', '--pull', '--with-dependencies', '--build-arg BUILT=flag'), some),
      words('pull', any('--ignore-buildable', '--ignore-pull-failures', '--include-deps'), some),
      words('push', any('--ignore-push-failures', '--include-deps'), some),
      words('cp', any('-a', '-L'), `file.txt ${name}:/tmp/copied`),
      words('exec -T', any('-u 0', '-w /tmp', '--index 2'), name, 'cp /tmp/index.html /tmp/copied'),
      // A step has no quotes, so `$IFS` stands for a space.
      words('exec -T', name, 'sh -c sleep$IFS"999"&true'),
    ]),
  );
}

/** Prints, waits for the end of its input, and then leaves a file. */
const readingScript = ['echo', 'cat', 'cp /tmp/index.html /tmp/copied']
  .join('&&')
  .replaceAll(' ', '${IFS}');

function containerCommand(drawing: Drawing): Step {
  const { random, kind } = drawing;
  if (kind === 'swarm' && chance(random, 15)) return `exec ${containerOf(drawing)}.task true`;
  if (chance(random, 8)) return `hang-up exec -i ${containerOf(drawing)} sh -c ${readingScript}`;
  const verbs =
    kind === 'swarm' ? ['kill', 'kill', 'rm -f', 'stop'] : ['kill', 'rm -f', 'stop', 'start', 'restart'];
  return chance(random, 80)
    ? `${pick(random, verbs)} ${containerOf(drawing)}`
    : pick(random, [
        'volume prune -af',
        'network prune -f',
        'yes network prune',
        'image prune -af',
        `pull ${repository}:latest`,
        'volume rm app_data',
        'volume create app_store',
      ]);
}
