import { setTimeout } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { DockerClient } from '../../docker/client.ts';
import type { Step } from '../steps.ts';
import type { Kind } from './edits.ts';
import { pauseSince, stretched } from './load.ts';
import { Player, type Result } from './player.ts';
import { isQuestion } from './questions.ts';
import type { Scene } from './scene.ts';
import type { Stage } from './stages.ts';
import { verbOf } from './turn.ts';
import { isBroken } from './workspace.ts';

/** What a step has done on one engine. */
export type Outcome = Result & { readonly before: Scene; readonly after: Scene };

/** Docker's outcome of each step, or null for a plain edit. `ports` has the service behind each published port. */
export type Reference = readonly (
  | (Outcome & { readonly ports: Readonly<Record<string, string>> })
  | null
)[];

const restMs = 20_000;
const lateMs = 1500;

export async function playOnDocker(
  stage: Stage,
  kind: Kind,
  steps: readonly Step[],
): Promise<Reference> {
  const player = await Player.on(stage);
  const outcomes: Reference[number][] = [];
  let before = await player.look();
  for (const [index, step] of steps.entries()) {
    let result = await player.play(step);
    // Docker's client loses a race with the end of an earlier update now and then.
    while (result?.stderr.includes('update out of sequence') === true) result = await player.play(step);
    if (result === null) {
      outcomes.push(null);
      continue;
    }
    if (isQuestion(step)) {
      outcomes.push({ ...result, before, after: await player.look(), ports: {} });
      continue;
    }
    // If `up` fails, the daemon still finishes the containers that Compose has asked for.
    if (result.code !== 0 && verbOf(step) === 'compose up') await setTimeout(stretched(lateMs));
    const removed = result.code === 0 ? /^stack rm (\w+)/.exec(step)?.[1] : undefined;
    const after = await sceneAtRest(
      player,
      async () =>
        kind === 'compose' ||
        ((await isSwarmAtRest(stage.api)) && !(await hasNetworks(stage.api, removed))),
    );
    const ofContainers = after.containers.flatMap(({ ports, service, state }) =>
      state === 'serving' ? ports.map((port) => [port, service]) : [],
    );
    const ports = Object.fromEntries([
      ...ofContainers,
      ...(kind === 'swarm' ? await ingressPorts(stage.api, after) : []),
    ]);
    outcomes.push({ ...result, before, after, ports });
    before = await player.endStep(after, index);
  }
  await player.end();
  return outcomes;
}

/** Waits for two looks in a row at which nothing is about to change by itself. */
async function sceneAtRest(
  player: Player,
  isEngineAtRest: () => Promise<boolean> | boolean,
): Promise<Scene> {
  const beganMs = performance.now();
  const isLate = (): boolean => performance.now() > beganMs + stretched(restMs);
  for (let calm = 0; ; await pauseSince(calm === 0 ? beganMs : performance.now())) {
    if (!(await isEngineAtRest()) && !isLate()) {
      calm = 0;
      continue;
    }
    const scene = await player.look();
    // Swarm starts new tasks of a broken version for ever.
    const isStarting = scene.containers.some(
      (one) => one.state === 'starting' && !(one.isTask && isBroken(JSON.stringify(one))),
    );
    calm = isStarting ? 0 : calm + 1;
    if (calm === 2 || isLate()) return scene;
  }
}

/** Each service has its tasks, or has shown that it can't get them. */
async function isSwarmAtRest({ ok }: DockerClient): Promise<boolean> {
  const [services, tasks, running] = await Promise.all(
    ['/services', '/tasks', '/containers/json'].map((path) => ok('GET', path)),
  );
  const isWanted = (task: any): boolean =>
    task.DesiredState === 'running' || task.DesiredState === 'ready';
  const isLeaving = ({ Labels }: any): boolean =>
    'com.docker.swarm.task.id' in Labels &&
    !tasks.some((task) => task.ID === Labels['com.docker.swarm.task.id'] && isWanted(task));
  const isSettled = ({ ID, Spec, UpdateStatus, JobStatus }: any): boolean => {
    const own = tasks.filter((task) => task.ServiceID === ID);
    const isUpdated = (task: any): boolean =>
      isDeepStrictEqual({ ...task.Spec, Runtime: 'container' }, Spec.TaskTemplate) &&
      task.Status.State === 'running';
    // A task still waits for a port in host mode for a moment after its holder has stopped.
    const isPortHeld = running.some(({ Ports }) => Ports.some((one) => one.PublicPort !== undefined));
    const hasNoNode = ({ Status }: any): boolean =>
      Status.State === 'pending' &&
      Status.Err !== undefined &&
      (isPortHeld || !Status.Err.includes('host-mode port'));
    const hasRun = ({ JobIteration, Status }: any): boolean =>
      JobIteration?.Index === JobStatus.JobIteration?.Index &&
      /complete|failed|rejected/.test(Status.State);
    if (JobStatus !== undefined && !own.some(hasRun)) return false;
    const wanted = own.filter(isWanted);
    // An update watches its last task for five more seconds, in which one that runs by now doesn't fail.
    const isUpdating = /^(?:updating|rollback_started)$/.test(UpdateStatus?.State);
    if (isUpdating && !wanted.every(isUpdated) && !wanted.some(hasNoNode)) return false;
    const hasFailed = (task: any): boolean =>
      own.some(
        ({ Spec: tried, Status }) =>
          isDeepStrictEqual(tried, task.Spec) &&
          (/exit \(3\)|unhealthy|No such image|failed to resolve/.test(Status.Err) ||
            Status.State === 'rejected' ||
            Status.State === 'complete'),
      );
    return wanted.every((task) => {
      const { State, ContainerStatus } = task.Status;
      const runs = State === 'running' && running.some((one) => one.Id === ContainerStatus.ContainerID);
      return runs || hasFailed(task) || hasNoNode(task);
    });
  };
  return !running.some(isLeaving) && services.every(isSettled);
}

/** The networks of a removed stack stay for a moment, in which its next deployment fails. */
async function hasNetworks({ ok }: DockerClient, stack: string | undefined): Promise<boolean> {
  return (
    stack !== undefined &&
    (await ok('GET', '/networks')).some((one) => one.Labels?.['com.docker.stack.namespace'] === stack)
  );
}

async function ingressPorts({ ok }: DockerClient, { containers }: Scene): Promise<string[][]> {
  return (await ok('GET', '/services'))
    .filter(({ Spec }) => containers.some((one) => one.service === Spec.Name && one.state === 'serving'))
    .flatMap(({ Spec, Endpoint }) =>
      (Endpoint.Ports ?? [])
        .filter((one) => one.Protocol === 'tcp')
        .map((one) => [String(one.PublishedPort), Spec.Name]),
    );
}
