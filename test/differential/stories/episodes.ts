import { pick, type Step } from '../steps.ts';
import { command, deployment, opposites, reaction, themed } from './commands.ts';
import { breakage, chance, containerOf, type Drawing, edit, repair, someService } from './edits.ts';
import { repository } from './registry.ts';
import { cleanUp, scriptedUndo, serviceChange, serviceRollback, words } from './swarm-commands.ts';
import type { EpisodeName, StackEpisodeName } from './themes.ts';
import { checkoutOf, projectOf } from './workspace.ts';

// An episode is a few steps that belong together in a user's day. Each of its steps is drawn.

/** `now` returns the drawing after the steps so far. `version` is new in this story. */
type Episode = (now: () => Drawing, version: number) => Generator<Step>;

const episodes: Readonly<Record<EpisodeName, Episode>> = {
  release,
  newImage,
  failure,
  newDependency,
  undo,
  pause,
  turns,
  hostNetwork,
  adoption,
  blueGreen,
  slowBuild,
  failedRun,
  cancelledRun,
  reservations,
  move,
  foreground,
  rehearsal,
  accident,
  command: function* (now, version) {
    yield command(now(), version);
  },
};

/** Only a theme of Swarm draws these. */
const stackEpisodes: Readonly<Record<StackEpisodeName, Episode>> = { pipeline, expiredLogin };

export function* episode(now: () => Drawing, version: number): Generator<Step> {
  const { random, theme } = now();
  const any = ['release', 'release', 'release', ...Array(6).fill('command'), ...Object.keys(episodes)];
  const name = pick(random, chance(random, 65) ? theme.episodes : any);
  yield* { ...episodes, ...stackEpisodes }[name](now, version);
}

function* release(now: () => Drawing, version: number): Generator<Step> {
  const { random, kind } = now();
  for (let left = pick(random, [0, 1, 1, 1, 1, 1, 2, 2]); left > 0; left -= 1) yield* edit(now, version);
  if (chance(random, 15)) yield command(now(), version);
  else if (kind === 'compose' && chance(random, 8)) yield `interrupt ${deployment(now())}`;
  else yield* perhapsUnread(now(), deployment(now()));
}

/** Now and then, nobody reads the command's output, as after `| head`. */
function perhapsUnread({ random }: Drawing, step: Step): Step[] {
  return chance(random, 10) && !step.includes('--abort-on') ? ['close stdout', step] : [step];
}

/** A tag gets another image on this machine, and the next command is about something else. */
function* newImage(now: () => Drawing, version: number): Generator<Step> {
  yield* [`tag ${version}`, `pull ${repository}:latest`];
  yield command(now(), version);
}

/** A version fails, life goes on, and the version is mended. */
export function* failure(now: () => Drawing, version: number): Generator<Step> {
  const { random } = now();
  const broken = yield* breakage(now(), version);
  yield* chance(random, 80) ? perhapsUnread(now(), deployment(now())) : [command(now(), version)];
  if (chance(random, 35)) yield reaction(now(), broken);
  if (chance(random, 40)) yield command(now(), version);
  if (chance(random, 50)) yield 'reboot';
  yield* repair(now(), version);
  yield deployment(now());
}

/** A service that serves gets a new database, whose first version fails. */
function* newDependency(now: () => Drawing, version: number): Generator<Step> {
  const { random, kind, workspace } = now();
  if (kind === 'swarm' || 'db' in checkoutOf(workspace).model.services)
    return yield* failure(now, version);
  const name = someService(now());
  yield `set db {image: ${pick(random, ['crash', 'sick'])}, healthcheck: {}, restart: always}`;
  yield* [`set ${name}.depends_on {db: {condition: service_healthy}}`, 'compose up -d', 'reboot'];
  yield* repair(now(), version);
  yield 'compose up -d';
}

/** One or two changes, perhaps a removal of what is no longer used, and the way back. */
function* undo(now: () => Drawing, version: number): Generator<Step> {
  const { random, kind, theme } = now();
  if (kind === 'compose') return yield* release(now, version);
  if (chance(random, 15)) return yield* scriptedUndo(now(), version);
  if (chance(random, theme.edits.includes('content') ? 80 : 40)) {
    yield* edit(now, version);
    yield deployment(now());
  } else yield serviceChange(now(), version);
  if (chance(random, theme.edits.includes('content') ? 15 : 60)) yield serviceChange(now(), version);
  if (chance(random, theme.edits.includes('content') ? 75 : 15)) yield cleanUp(now());
  yield serviceRollback(now());
}

/** A command, its opposite, and perhaps something in between. */
function* pause(now: () => Drawing, version: number): Generator<Step> {
  const { random, kind, workspace } = now();
  const name = someService(now());
  const [port] =
    /808\d/.exec(JSON.stringify(checkoutOf(workspace).model.services[name].ports ?? '')) ?? [];
  // A developer runs one service outside the engine for a while.
  if (kind === 'compose' && port !== undefined && chance(random, 20))
    return yield* [
      `compose stop ${name}`,
      `listen ${port}`,
      `compose up -d --scale ${name}=0`,
      'listen 0',
    ];
  if (kind === 'compose' && port === undefined && chance(random, 15))
    return yield* rollout(name, `@${projectOf(workspace)}_${name}`);
  const [away, back] = themed(now(), () => opposites(now()));
  yield away;
  if (chance(random, 15)) yield 'reboot';
  else if (chance(random, 30)) yield* edit(now, version);
  yield back;
}

/** A script adds a container, and then removes the former one. */
function* rollout(name: string, container: string): Generator<Step> {
  yield `compose up -d --no-deps --no-recreate --scale ${name}=2 ${name}`;
  yield* [`stop ${container}`, `rm ${container}`];
  yield `compose up -d --no-deps --no-recreate --scale ${name}=1 ${name}`;
}

/** Two projects want the same ports and names, and each makes way for the other, not always in time. */
function* turns(now: () => Drawing): Generator<Step> {
  const { random, workspace } = now();
  const there = `cd ${workspace.cwd === 'other' ? 'app' : 'other'}`;
  const [away, back] = themed(now(), () => opposites(now(), ''));
  yield* [away, there];
  yield deployment(now());
  const [otherAway] = opposites(now(), '');
  const here = `cd ${workspace.cwd}`;
  if (chance(random, 70)) yield* [here, back, there];
  yield* [otherAway, here, back];
}

/** A service moves to the host's network and back, and keeps its port on the host. */
function* hostNetwork(now: () => Drawing, version: number): Generator<Step> {
  const { random, kind, workspace } = now();
  const name = someService(now());
  const { model, override } = checkoutOf(workspace);
  const isUnsuited =
    /network|replicas|JOB|:81/.test(JSON.stringify([model.services[name], override[name]])) ||
    new RegExp(`8084|service:${name}`).test(JSON.stringify(workspace));
  if (isUnsuited) return yield* release(now, version);
  const published = `set ${name}.ports ["8084:80"]`;
  const [key, value] = kind === 'swarm' ? ['networks', '[host]'] : ['network_mode', 'host'];
  if (kind === 'compose' && chance(random, 50)) yield* [published, 'compose up -d'];
  yield* [`unset ${name}.ports`, `set ${name}.${key} ${value}`];
  yield deployment(now());
  yield `unset ${name}.${key}`;
  yield chance(random, 70) ? `set ${name}.ports ["8084:8084"]` : published;
  yield deployment(now());
}

/** A service that was created by hand for a stack is later written into the stack's file. */
function* adoption(now: () => Drawing, version: number): Generator<Step> {
  const { kind, workspace, steps } = now();
  const stack = projectOf(workspace);
  const name = ['cache', 'api', 'worker'].find((one) => !steps.join().includes(one));
  if (kind === 'compose' || name === undefined) return yield* release(now, version);
  yield words(
    `service create -d --name ${stack}_${name} --label com.docker.stack.namespace=${stack}`,
    `-e NAME=${name} -e VERSION=1 ${repository}:1`,
  );
  yield `set ${name} {image: 1}`;
  yield deployment(now());
  yield `type-hint ${stack}_${name}`;
}

/** Two projects have the same services on one network, and a service of one of them stops. */
function* blueGreen(now: () => Drawing, version: number): Generator<Step> {
  const { kind, workspace } = now();
  const { model, override } = checkoutOf(workspace);
  const names = Object.keys(model.services).filter(
    (one) => model.services[one].environment?.JOB === undefined,
  );
  const isUnsuited = /ports|network|container_name/.test(JSON.stringify([model, override]));
  if (kind === 'swarm' || isUnsuited || 'other' in workspace.checkouts)
    return yield* release(now, version);
  yield* names.map((name) => `set ${name}.networks [front]`);
  yield* ['declare networks.front {name: shared}', 'compose up -d', 'cd other', 'compose up -d'];
  yield* [`compose stop ${someService(now())}`, `cd ${workspace.cwd}`];
}

/** A container joins a network that was idle when a build began. */
function* slowBuild(now: () => Drawing, version: number): Generator<Step> {
  if (now().kind === 'swarm') return yield* release(now, version);
  yield* ['build slow &', `run --rm ${repository}:1 true`, '^C'];
}

/** A one-off command that the image lacks, while the service is down. */
function* failedRun(now: () => Drawing, version: number): Generator<Step> {
  if (now().kind === 'swarm') return yield* release(now, version);
  const name = someService(now());
  yield pick(now().random, ['compose down', `compose rm -fs ${name}`]);
  yield* [`compose run -T --rm ${name} nosuch`, 'compose up -d'];
}

/** Ctrl-C for a one-off command that still waits for its dependency. */
function* cancelledRun(now: () => Drawing, version: number): Generator<Step> {
  if (now().kind === 'swarm') return yield* release(now, version);
  yield 'set gate {image: 1, command: [sleep, "3"]}';
  yield 'set chore {image: 1, depends_on: {gate: {condition: service_completed_successfully}}}';
  yield* ['interrupt compose run -T chore', 'compose rm -fs gate', 'unset chore', 'unset gate'];
}

/** An update of two services whose reservations fill most of a machine with two cores. */
function* reservations(now: () => Drawing, version: number): Generator<Step> {
  const names = ['left', 'right'];
  const deploying = wholeDeployment(now());
  const reserving = '{image: 1, healthcheck: {}, deploy: {resources: {reservations: {cpus: "0.75"}}}}';
  yield* [...names.map((name) => `set ${name} ${reserving}`), deploying];
  yield* [...names.map((name) => `set ${name}.environment.VERSION ${version}`), deploying];
  yield* [...names.map((name) => `unset ${name}`), deploying];
}

/** A pipeline pushes two releases of a service whose file also says how to build it. */
function* pipeline(now: () => Drawing, version: number): Generator<Step> {
  const deploying = wholeDeployment(now());
  yield* [`tag ${version}`, 'set shop {image: latest, build: ./src}', deploying];
  yield* [`tag ${version + 100}`, deploying];
}

/** The registry denies access to the image of a service that could also be built. */
function* expiredLogin(now: () => Drawing, version: number): Generator<Step> {
  // Only once, because afterwards the built image is here, and is used without a pull.
  if (now().steps.join().includes('denied')) return yield* release(now, version);
  const deploying = wholeDeployment(now());
  yield* ['set office {image: denied, build: ./src}', deploying, 'unset office', deploying];
}

/** The deployment that also removes the services that the file no longer has. */
function wholeDeployment({ kind, workspace }: Drawing): Step {
  return kind === 'swarm'
    ? `stack deploy -c compose.yaml --prune --detach=false ${projectOf(workspace)}`
    : 'compose up -d --remove-orphans';
}

/** Work goes on in a second project, or a second checkout. */
function* move(now: () => Drawing, version: number): Generator<Step> {
  const { random, workspace } = now();
  const others = ['app', 'other', 'copy/app'].filter((one) => one !== workspace.cwd);
  yield `cd ${pick(random, others)}`;
  if (chance(random, 50)) yield* edit(now, version);
  yield deployment(now());
  // There, each later deployment would only fail for the same port.
  const isOfOther = [workspace.cwd, now().workspace.cwd].includes('other');
  if (isOfOther && JSON.stringify(checkoutOf(workspace).model).includes('"ports"'))
    yield `cd ${workspace.cwd}`;
}

/** A command that runs until Ctrl-C, and edits meanwhile. */
function* foreground(now: () => Drawing, version: number): Generator<Step> {
  const { random, kind, workspace } = now();
  if (kind === 'swarm') return yield command(now(), version);
  const { services } = checkoutOf(workspace).model;
  // An override file for a pipeline often leaves the restart policy as it is.
  if ('tests' in services && !('init' in services) && chance(random, 50))
    return yield* [
      'set tests.restart unless-stopped',
      'compose up --exit-code-from tests tests',
      'set tests.restart "no"',
    ];
  if (JSON.stringify(checkoutOf(workspace).model).includes('"watch"')) {
    yield `compose ${pick(random, ['watch', 'watch', 'up --watch', 'watch --no-up'])} &`;
    if (chance(random, 50)) yield `write src/version ${pick(random, ['crash', 'crash', 'unbuildable'])}`;
    yield `write src/version ${version}`;
  } else
    yield `compose up${pick(random, ['', ` ${someService(now())}`, ' --abort-on-container-failure'])} &`;
  yield '^C';
}

/** A dry run, and then the run. */
function* rehearsal(now: () => Drawing, version: number): Generator<Step> {
  const { random, kind } = now();
  if (kind === 'swarm') return yield* release(now, version);
  yield* edit(now, version);
  const step = chance(random, 70) ? deployment(now()) : opposites(now())[0];
  if (!/exit|--wait/.test(step)) yield step.replace('compose ', 'compose --dry-run ');
  yield step;
}

function* accident(now: () => Drawing): Generator<Step> {
  const crash = `end-process ${containerOf(now())}`;
  yield pick(now().random, ['restart-daemon', 'reboot', crash, crash]);
}
