import { pick, type Step } from '../steps.ts';
import { chance, type Drawing, ports, someService } from './edits.ts';
import { repository } from './registry.ts';
import { checkoutOf, mergedFile, notedImage, projectOf } from './workspace.ts';

// The commands and flags are those of `docker stack --help`, `docker service --help`, `secret` and `config`.

export function stackDeploy({ random, workspace }: Drawing): Step {
  const { model, override } = checkoutOf(workspace);
  const hasOverride = Object.keys(override).some((one) => one in model.services);
  const resolving = ['always', 'changed', 'never'].map((one) => `--resolve-image ${one}`);
  const plain = `compose.yaml${hasOverride && chance(random, 50) ? ' -c compose.override.yaml' : ''}`;
  return words(
    `stack deploy -c ${chance(random, 8) ? mergedFile : plain}`,
    pick(random, ['', '', '', '', '--prune', '--prune', ...resolving]),
    chance(random, 40) ? '--detach=false' : '',
    projectOf(workspace),
  );
}

export function swarmCommand(drawing: Drawing, version: number): Step {
  const { random, workspace } = drawing;
  const stack = projectOf(workspace);
  if (chance(random, 50)) return serviceChange(drawing, version);
  return pick(random, [
    serviceRollback(drawing),
    `service rm ${serviceOf(drawing)}`,
    serviceCreate(drawing),
    serviceCreate(drawing),
    // A script's variable may be empty.
    `stack rm ${pick(random, [stack, stack, stack, '""', 'solo'])}`,
    cleanUp(drawing),
    pick(random, [
      `secret create ${stack}_token token.txt`,
      `config create ${stack}_settings settings.txt`,
    ]),
  ]);
}

/** Flags that `service create` and `service update` share. */
const sharedFlags = [
  '--limit-memory 80M',
  '--limit-cpu 0.5',
  '--limit-pids 90',
  '--reserve-memory 8M',
  '--hostname box',
  '--init',
  '--init=false',
  '--user 1000',
  '--workdir /var',
  '--oom-score-adj 100',
  '--cap-add NET_ADMIN',
  '--cap-drop CHOWN',
  '--cap-drop ALL --cap-add CHOWN',
  '--no-healthcheck',
  '--health-cmd true --health-interval 2s',
  '--endpoint-mode dnsrr',
  '--stop-grace-period 1s',
  '--log-driver none',
  '--restart-condition none',
  '--restart-condition on-failure --restart-delay 1s',
  '--restart-max-attempts 1',
  '--replicas-max-per-node 3',
  '--update-order start-first',
  '--update-parallelism 0',
  '--update-delay 1s',
  '--update-failure-action continue',
  '--rollback-order start-first',
];

/** A list's flag for `service create`, a value, and how `service update` removes that value. */
const lists = [
  ['--env', 'EXTRA=flag', 'EXTRA'],
  ['--label', 'tier=c', 'tier'],
  ['--container-label', 'tier=c', 'tier'],
  ['--host', 'extra:127.0.0.2', 'extra'],
  ['--group', '50', '50'],
  ['--ulimit', 'nofile=512', 'nofile'],
  ['--dns-option', 'attempts:4', 'attempts:4'],
  ['--constraint', 'node.role==manager', 'node.role==manager'],
  ['--placement-pref', 'spread=node.labels.zone', 'spread=node.labels.zone'],
  ['--mount', 'type=volume,src=shared,dst=/data', '/data'],
  // `data` is also a key in the stack's file.
  ['--mount', 'type=volume,src=data,dst=/data', '/data'],
  ['--mount', 'type=tmpfs,dst=/scratch', '/scratch'],
];

export function serviceChange(drawing: Drawing, version: number): Step {
  const { random, workspace } = drawing;
  const [stack, service] = [projectOf(workspace), serviceOf(drawing)];
  const detach = chance(random, 70) ? '-d' : '';
  if (chance(random, 15))
    return words('service scale', detach, `${service}=${pick(random, [0, 1, 2, 3])}`);
  const [list, added, removed] = pick(random, lists);
  const target = pick(random, ['80', '80', '81', '80/udp']);
  const change = pick(random, [
    `--env-add VERSION=${version}`,
    `--env-add VERSION=${version}`,
    `--env-add VERSION=crash ${pick(random, ['', '--update-failure-action rollback'])}`,
    `--image ${repository}:${pick(random, ['2', 'latest', 'latest', 'crash'])}`,
    '--force',
    `--replicas ${pick(random, [0, 1, 2])}`,
    pick(random, sharedFlags),
    pick(random, sharedFlags),
    pick(random, sharedFlags),
    `${list}-add ${added}`,
    pick(random, [`${list}-add ${added}`, `${list}-rm ${removed}`, '--env-rm VERSION']),
    pick(random, [`--publish-add ${pick(random, ports)}:${target}`, `--publish-rm ${target}`]),
    pick(random, [
      `--network-add ${networkOf(drawing, 'back')}`,
      `--network-rm ${networkOf(drawing, pick(random, ['back', 'default']))}`,
      `--secret-rm ${stack}_token`,
      `--config-rm ${stack}_settings`,
      `--secret-add source=${stack}_token,target=${pick(random, ['token', 'copy'])}`,
      `--config-add source=${stack}_settings,target=/settings`,
    ]),
  ]);
  return words('service update', detach, change, service);
}

export function serviceRollback(drawing: Drawing): Step {
  const verb = pick(drawing.random, ['rollback', 'rollback -d', 'rollback -d', 'update -d --rollback']);
  return `service ${verb} ${serviceOf(drawing)}`;
}

/** How scripts undo an update: by a rollback after its failure, or with the image that they have noted. */
export function scriptedUndo(drawing: Drawing, version: number): Step[] {
  const service = serviceOf(drawing);
  const update = (image: string): Step => `service update -d --image ${image} ${service}`;
  return pick(drawing.random, [
    [update(`${repository}:missing`), `service rollback -d ${service}`],
    [`note-image ${service}`, `tag ${version}`, update(`${repository}:latest`), update(notedImage)],
  ]);
}

/** Removes something that the story has used. After a rotation, that is mostly the former secret or config. */
export function cleanUp({ random, workspace, steps }: Drawing): Step {
  const stack = projectOf(workspace);
  const declared = steps.flatMap((one) => /^declare \w+\.\w+\.name (\S+)/.exec(one)?.[1] ?? []);
  const names = [`${stack}_token`, `${stack}_settings`, ...declared];
  const kindOf = (name: string): string => (name.endsWith('token') ? 'secret' : 'config');
  const former = names.findLast(
    (name, index) => kindOf(name) === kindOf(declared.at(-1) ?? '') && index < names.length - 1,
  );
  if (declared.length === 0 && chance(random, 50))
    return pick(random, ['image prune -af', 'network prune -f']);
  const name = declared.length > 0 && chance(random, 85) ? `${former}` : pick(random, names);
  return `${kindOf(name)} rm ${name}`;
}

function serviceCreate(drawing: Drawing): Step {
  const { random, workspace } = drawing;
  const stack = projectOf(workspace);
  const job = '-e JOB=1 --restart-condition on-failure --mode';
  return words(
    'service create --name solo -e NAME=solo',
    pick(random, [
      '-d',
      '-d',
      '-d --replicas 2',
      '-d --mode global',
      `-d ${job} replicated-job`,
      `-d ${job} global-job`,
      '--health-cmd true --health-interval 2s',
    ]),
    pick(random, [
      '',
      pick(
        random,
        sharedFlags.filter((one) => !/^--(?:restart|replicas|update|rollback)/.test(one)),
      ),
    ]),
    pick(random, [
      pick(random, lists).slice(0, 2).join(' '),
      '--env-file vars.env',
      `-p ${pick(random, ports)}:80`,
      `--network ${networkOf(drawing, 'default')}`,
      `--mount src=${stack}_data,dst=/data`,
      '--mount src=small,dst=/scratch,volume-opt=type=tmpfs,volume-opt=device=tmpfs',
      `--secret source=${stack}_token,target=token`,
    ]),
    `${repository}:latest`,
  );
}

/** A network of the stack, by its name or by its ID. */
function networkOf({ random, workspace }: Drawing, key: string): string {
  return `${chance(random, 30) ? '%' : ''}${projectOf(workspace)}_${key}`;
}

function serviceOf(drawing: Drawing): string {
  const hasSolo = drawing.steps.some((one) => one.startsWith('service create'));
  if (hasSolo && chance(drawing.random, 40)) return 'solo';
  return `${projectOf(drawing.workspace)}_${someService(drawing)}`;
}

export function words(...parts: string[]): string {
  return parts.join(' ').replace(/ +/g, ' ').trim();
}
