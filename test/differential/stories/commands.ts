import { pick, type Step } from '../steps.ts';
import { chance, type Drawing, ports, servicesOf } from './edits.ts';
import { repository } from './registry.ts';
import { checkoutOf, projectOf } from './workspace.ts';

// The commands and flags are those of `docker compose --help`, `docker stack --help` and `docker service --help`.

/** The command that applies the files. */
export function deployment(drawing: Drawing): Step {
  const { random, kind, workspace } = drawing;
  const { model, override } = checkoutOf(workspace);
  if (kind === 'swarm') {
    const files = `-c compose.yaml${Object.keys(override).some((one) => one in model.services) ? ' -c compose.override.yaml' : ''}`;
    const flags = pick(random, [
      '',
      '',
      '',
      '--prune',
      '--prune',
      '--resolve-image changed',
      '--resolve-image never',
    ]);
    return words(
      'stack deploy',
      files,
      flags,
      chance(random, 40) ? '--detach=false' : '',
      projectOf(workspace),
    );
  }
  const name = pick(random, servicesOf(drawing));
  const build = JSON.stringify(model).includes('./src') && chance(random, 60) ? '--build' : '';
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
        '--dry-run',
        `--scale ${name}=${scaleOf(drawing, name)}`,
      ]);
  return words(
    compose(drawing),
    'up -d',
    build,
    flags,
    chance(random, flags === '--no-deps' ? 90 : 25) ? name : '',
  );
}

/** Any other command that changes something. `version` is new in this story. */
export function command(drawing: Drawing, version: number): Step {
  const drawn = Array.from({ length: chance(drawing.random, 65) ? 8 : 1 }, () =>
    anyCommand(drawing, version),
  );
  return drawn.find((one) => drawing.theme.commands.test(one)) ?? drawn[0];
}

function anyCommand(drawing: Drawing, version: number): Step {
  const { random, kind } = drawing;
  if (chance(random, 18)) return containerCommand(drawing);
  return kind === 'compose' || chance(random, 12)
    ? composeCommand(drawing)
    : swarmCommand(drawing, version);
}

function compose({ random, workspace }: Drawing): string {
  const hasProfiles = JSON.stringify(checkoutOf(workspace).model).includes('profiles');
  return hasProfiles && chance(random, 40) ? 'compose --profile tools' : 'compose';
}

function scaleOf({ random, workspace }: Drawing, name: string): number {
  return pick(random, 'ports' in checkoutOf(workspace).model.services[name] ? [0, 1] : [0, 1, 2, 3]);
}

function composeCommand(drawing: Drawing): Step {
  const { random, kind } = drawing;
  const name = pick(random, servicesOf(drawing));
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
      ),
      name,
      pick(random, ['true', 'true', 'false']),
    );
  if (kind === 'swarm')
    return words(
      'compose',
      pick(random, [
        run().replace('--build', ''),
        `run -T --rm ${name} true`,
        'pull',
        'down',
        'up -d',
        `restart ${name}`,
      ]),
    );
  return words(
    compose(drawing),
    pick(random, [
      run(),
      run(),
      words('run -d', any('--no-deps', '--name one', '-P', '--rm'), name),
      words(
        'create',
        any('--build', '--force-recreate', '--no-recreate', '--remove-orphans', '--pull always'),
        some,
      ),
      words('down', any('-v', '--remove-orphans', '--rmi local', '--dry-run'), some),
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
    ]),
  );
}

/** `@app_web` stands for the first container of that service. */
function containerCommand(drawing: Drawing): Step {
  const { random, kind, workspace } = drawing;
  const container = `@${projectOf(workspace)}_${pick(random, servicesOf(drawing))}`;
  const verbs =
    kind === 'swarm' ? ['kill', 'kill', 'rm -f', 'stop'] : ['kill', 'rm -f', 'stop', 'start', 'restart'];
  return chance(random, 80)
    ? `${pick(random, verbs)} ${container}`
    : pick(random, [
        'volume prune -af',
        'network prune -f',
        'image prune -af',
        `pull ${repository}:latest`,
        'volume rm app_data',
      ]);
}

function swarmCommand(drawing: Drawing, version: number): Step {
  const { random, workspace } = drawing;
  const stack = projectOf(workspace);
  const service = `${stack}_${pick(random, servicesOf(drawing))}`;
  const port = pick(random, ports);
  const change = (): string =>
    pick(random, [
      `--env-add VERSION=${version}`,
      `--env-add VERSION=${version}`,
      `--env-add VERSION=crash ${pick(random, ['', '--update-failure-action rollback'])}`,
      `--image ${repository}:${pick(random, ['2', 'latest', 'latest', 'crash'])}`,
      '--force',
      '--force',
      `--replicas ${pick(random, [0, 1, 2])}`,
      pick(random, [
        '--env-rm VERSION',
        '--label-add tier=c',
        '--container-label-add tier=c',
        '--limit-memory 80M',
        '--no-healthcheck',
        '--update-order start-first',
        '--restart-condition none',
        '--hostname box',
      ]),
      pick(random, [`--publish-add ${port}:80`, '--publish-rm 80']),
      pick(random, ['--mount-add type=volume,src=shared,dst=/data', '--mount-rm /data']),
      pick(random, [`--network-add ${stack}_back`, `--network-rm ${stack}_back`]),
      pick(random, [
        `--secret-rm ${stack}_token`,
        `--config-rm ${stack}_settings`,
        `--secret-add source=${stack}_token,target=token`,
      ]),
    ]);
  const detach = chance(random, 70) ? '-d' : '';
  const update = (): Step => words('service update', detach, change(), service);
  return pick(random, [
    update(),
    update(),
    update(),
    update(),
    words('service scale', detach, `${service}=${pick(random, [0, 1, 2, 3])}`),
    `service scale -d ${service}=${pick(random, [0, 2])}`,
    words('service rollback', detach, service),
    pick(random, [`service rollback -d ${service}`, `service update -d --rollback ${service}`]),
    `service rm ${pick(random, [service, service, 'solo'])}`,
    words(
      'service create -d --name solo -e NAME=solo',
      pick(random, [
        '',
        `-p ${port}:80`,
        `--network ${stack}_default`,
        `--mount src=${stack}_data,dst=/data`,
      ]),
      `${repository}:latest`,
    ),
    `stack rm ${stack}`,
    pick(random, [
      `secret rm ${stack}_token`,
      `config rm ${stack}_settings`,
      `secret create ${stack}_token token.txt`,
      `config create ${stack}_settings settings.txt`,
    ]),
  ]);
}

function words(...parts: string[]): string {
  return parts.join(' ').replace(/ +/g, ' ').trim();
}
