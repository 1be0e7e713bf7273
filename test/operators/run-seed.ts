import { inspect } from 'node:util';
import { seededRandom } from '../fakes/seeded-random.ts';
import { Application, describe, type Service } from './application.ts';
import { assignmentCheck } from './assignments.ts';
import { backUp } from './backups.ts';
import { Cluster } from './cluster.ts';
import { emptyRepository } from './fake-restic.ts';
import { untilBack } from './faults.ts';
import { files } from './memory-files.ts';
import { moveToWorkers } from './moves.ts';
import { deploy, flotilla, lacksWorker, type Operator } from './operator.ts';
import { Oracle, readyMs } from './oracle.ts';
import { join, type Step, steps } from './steps.ts';
import { checkRepository } from './volume-backups.ts';
import { startWatchdog } from './watchdog.ts';
import { pick, World } from './world.ts';

export type Result = Pick<World, 'failure' | 'trace' | 'tally'>;

/** Instead of what a seed would choose. `roles`: of the machines that join. */
type Script = {
  readonly name?: string;
  readonly roles: readonly ('manager' | 'worker')[];
  readonly db: Partial<Service>;
  readonly steps: readonly Step[];
};

const stepCount = 12;
const watchMs = 250;
/** A usual run takes two seconds. */
const watchRun = startWatchdog(60_000);
const hungLinesMax = 60;

let current: World | null = null;
for (const event of ['unhandledRejection', 'uncaughtException'])
  process.on(event, (error: unknown) =>
    current?.fail('error', error instanceof Error ? `${error.stack}` : inspect(error)),
  );

/** Sets up a cluster, deploys, takes random steps except the `skipped` ones, and then checks that it recovers. */
export async function runSeed(
  seed: number,
  skipped: ReadonlySet<number> = new Set(),
  script?: Script,
): Promise<Result> {
  files.clear();
  emptyRepository();
  const world = new World(seed);
  current = world;
  watchRun(() =>
    [
      `${script?.name ?? `SEED=${seed}`} hangs at ${Math.floor(world.nowMs)} ms`,
      ...world.trace.slice(-hungLinesMax).map(({ text }) => text),
    ].join('\n    '),
  );
  const oracle = new Oracle(world);
  const cluster = new Cluster(world, oracle);
  const randomOf = (step: number) => seededRandom(seed * 100 + step);
  const random = randomOf(99);
  const roles =
    script?.roles ??
    pick(random, [
      [],
      ['worker'],
      ['worker', 'worker'],
      ['manager', 'worker'],
      ['manager', 'manager'],
    ] as const);
  const app = new Application(random, cluster.registry, { hasWorkers: roles.at(-1) === 'worker' });
  Object.assign(app.services[0] ?? {}, script?.db);
  const operator: Operator = {
    world,
    cluster,
    app,
    oracle,
    random,
    directory: '/srv/a',
    backup: null,
    deployed: new Set(),
  };
  const checkAssignments = assignmentCheck(cluster);
  const watch = (): void => {
    cluster.store.elect();
    oracle.watch(cluster);
    checkAssignments();
    world.scheduler.after(watchMs, watch);
  };
  const setUp: Step = async () => {
    world.note(`stack.yaml has ${app.services.map(describe).join(', ')}`);
    cluster.begin();
    watch();
    await world.pass(100);
    for (const role of roles) await join(operator, role);
    await deploy(operator);
    await backUp(operator);
  };
  const chosen = script?.steps ?? Array.from({ length: stepCount }, () => pick(random, steps));
  for (const [number, step] of [setUp, ...chosen, recover].entries()) {
    if (world.failure !== null || skipped.has(number)) continue;
    operator.random = randomOf(number);
    await step(operator).catch((error: Error) => world.fail('error', `${error.stack}`));
    await world.pass(pick(operator.random, [0, 0, 500, 2_000, 7_000]));
    checkRepository(operator);
  }
  return world;
}

/** The same failure with fewer steps. */
export async function shortened(seed: number, result: Result): Promise<Result> {
  let [skipped, shortest] = [new Set<number>(), result];
  for (let step = stepCount; step > 0 && result.failure !== null; step -= 1) {
    const fewer = new Set([...skipped, step]);
    const tried = await runSeed(seed, fewer);
    if (tried.failure?.invariant === result.failure.invariant) [skipped, shortest] = [fewer, tried];
  }
  return shortest;
}

/** Whatever has happened: once all machines are back, good versions can be deployed, and find their data. */
async function recover(operator: Operator): Promise<void> {
  const { world, cluster, app } = operator;
  await untilBack(operator, readyMs + 500);
  for (const machine of cluster.machines)
    if (cluster.isDrained(machine))
      await flotilla(operator, `node update --availability active ${machine.name}`);
  if (lacksWorker(operator)) await join(operator, 'worker');
  await moveToWorkers(operator);
  for (const service of app.servers) {
    app.release(service, 'serves');
    service.replicas = Math.max(1, service.replicas);
  }
  world.note(`good versions are published: ${app.servers.map(describe).join(', ')}`);
  const outcome = await deploy(operator);
  if (outcome !== 'ok')
    world.fail('stuck', `all machines are back, but the deployment ends as ${outcome}`);
}
