import { imageOf, type Service } from './application.ts';
import { backUpApplication, restoreApplication } from './application-backups.ts';
import { backUp, restore } from './backups.ts';
import {
  blip,
  bootAlone,
  bootCutOff,
  reboot,
  rebootAll,
  restartDaemon,
  stall,
  turnOn,
} from './faults.ts';
import { settleLostVolumes } from './lost-volumes.ts';
import { moveData } from './moves.ts';
import { withOldDisk } from './old-disks.ts';
import { change, deploy, flotilla, type Operator } from './operator.ts';
import { prune, scaleToZeroAndBack } from './prune.ts';
import { releaseSteps } from './releases/steps.ts';
import { failOver, promote } from './standbys.ts';
import { backUpVolume, restoreVolume } from './volume-backups.ts';
import { pick } from './world.ts';

export type Step = (operator: Operator) => Promise<unknown>;

const machinesMax = 5;

/** What operators do, and what happens to their machines, each as often as it is to be chosen. */
export const steps: readonly Step[] = (
  [
    [2, deploy],
    [4, deployNewVersion],
    [1, deployFromOtherDirectory],
    [1, deployOtherPath],
    [2, updateService],
    [3, scale],
    [2, scaleToZeroAndBack],
    [2, prune],
    [1, rollBack],
    [1, updateAndRollBack],
    [1, stopAndStart],
    [1, removeService],
    [2, removeStack],
    [1, removeVolume],
    [3, join],
    [2, setAvailability],
    [3, moveData],
    [3, removeNode],
    [1, backUp],
    [1, restore],
    [4, backUpVolume],
    [3, restoreVolume],
    [2, backUpApplication],
    [3, restoreApplication],
    [4, promote],
    [2, failOver],
    ...releaseSteps,
    [3, stall],
    [4, blip],
    [2, bootAlone],
    [2, reboot],
    [1, rebootAll],
    [1, restartDaemon],
    [2, withOldDisk(deployNewVersion)],
    [1, withOldDisk(removeStack)],
  ] as const
).flatMap(([weight, step]) => Array<Step>(weight).fill(step));

function release({ app, world, random }: Operator, service: Service): void {
  app.release(service, pick(random, ['serves', 'serves', 'serves', 'migrates', 'crashes']));
  world.note(`version ${service.version} of ${service.name} is published; it ${service.behaviour}`);
}

async function deployNewVersion(operator: Operator): Promise<void> {
  release(operator, pick(operator.random, operator.app.services));
  await deploy(operator);
}

async function deployFromOtherDirectory(operator: Operator): Promise<void> {
  operator.directory = operator.directory === '/srv/a' ? '/srv/b' : '/srv/a';
  await deploy(operator);
}

async function deployOtherPath(operator: Operator): Promise<void> {
  const service = pick(operator.random, operator.app.servers);
  service.path += 1;
  operator.world.note(`the file gives ${service.name} another volume or directory, if it names one`);
  await deploy(operator);
}

async function updateService(operator: Operator): Promise<void> {
  const service = pick(operator.random, operator.app.servers);
  if (!operator.deployed.has(service)) return;
  const isForced = operator.random.float() < 0.3;
  if (!isForced) release(operator, service);
  const flag = isForced ? '--force' : `--image ${imageOf(service)}`;
  await change(operator, `service update ${flag} app_${service.name}`, [service]);
}

async function scale(operator: Operator): Promise<void> {
  const { app, random, deployed } = operator;
  const service = pick(random, app.servers);
  service.replicas = pick(
    random,
    [0, 1, 2, 3].filter((one) => one !== service.replicas),
  );
  if (deployed.has(service))
    await change(operator, `service scale app_${service.name}=${service.replicas}`, [service]);
  else operator.world.note(`the file gets ${service.replicas} replicas of ${service.name}`);
}

async function rollBack(operator: Operator): Promise<void> {
  const { app, oracle, random, deployed } = operator;
  const service = random.float() < 0.5 ? pick(random, app.servers) : null;
  for (const one of service === null ? app.services : [service]) {
    oracle.allowRollback(one);
    // The revision before may have another path, which gives up the one in the file.
    if (one.path > 1) oracle.forget(({ into }) => into.source.endsWith(`${one.name}${one.path}`));
    // The revision before may have another version of a job.
    if (one.kind === 'step' || one.version > 1) oracle.allowRerun(one);
    deployed.delete(one);
  }
  await flotilla(
    operator,
    service === null ? 'compose -p app rollback' : `service rollback app_${service.name}`,
  );
}

/** Here, the operator knows which version the rollback has to bring back. */
async function updateAndRollBack(operator: Operator): Promise<void> {
  const { cluster, app, oracle, random, deployed } = operator;
  const service = pick(random, app.servers);
  if (!deployed.has(service) || service.behaviour === 'crashes') return;
  const before = { ...service };
  release(operator, service);
  const name = `app_${service.name}`;
  if ((await change(operator, `service update --image ${imageOf(service)} ${name}`, [service])) !== 'ok')
    return;
  oracle.allowRollback(service);
  deployed.delete(service);
  if ((await flotilla(operator, `service rollback ${name}`)) === 'ok')
    oracle.checkRunning(cluster, [before], app.epoch);
}

/** Other things may happen before the next deployment starts the containers again. */
async function stopAndStart(operator: Operator): Promise<void> {
  const { cluster, app, oracle, random, deployed } = operator;
  const services = app.servers.filter((one) => deployed.has(one));
  deployed.clear();
  if ((await flotilla(operator, 'compose -p app stop')) !== 'ok') return;
  oracle.checkRunning(
    cluster,
    app.services.map((one) => ({ ...one, replicas: 0 })),
    app.epoch,
  );
  if (random.float() < 0.7) await change(operator, 'compose -p app start', services);
}

async function removeService(operator: Operator): Promise<void> {
  const { cluster, app, oracle, random, deployed } = operator;
  const service = pick(random, app.servers);
  if (service.storage === 'anonymous' || service.storage === 'image') return;
  deployed.delete(service);
  if ((await flotilla(operator, `service rm app_${service.name}`)) === 'ok')
    oracle.checkRunning(cluster, [{ ...service, replicas: 0 }], app.epoch);
}

async function removeStack(operator: Operator): Promise<void> {
  const { cluster, app, oracle, random, deployed } = operator;
  const withVolumes = random.float() < 0.3;
  const { epoch } = app;
  // As in Docker, the next deployment has new anonymous volumes.
  oracle.giveUp(
    ({ by, into }) =>
      by.epoch <= epoch && into.kind !== 'bind' && (withVolumes || into.kind === 'anonymous'),
  );
  app.epoch += 1;
  deployed.clear();
  if ((await flotilla(operator, withVolumes ? 'compose -p app down -v' : 'stack rm app')) === 'ok')
    oracle.checkRunning(
      cluster,
      app.services.map((one) => ({ ...one, replicas: 0 })),
      epoch,
    );
}

async function removeVolume(operator: Operator): Promise<void> {
  const service = operator.app.services.find((one) => one.storage === 'volume');
  if (service === undefined) return;
  const name = `app_${service.name}${service.path}`;
  if ((await flotilla(operator, `volume rm ${name}`)) !== 'failed')
    operator.oracle.forget(({ into }) => into.source === name);
}

export async function join(
  { world, cluster, random }: Operator,
  role?: 'manager' | 'worker',
): Promise<void> {
  const { leader } = cluster;
  if (leader === null || !cluster.store.hasQuorum) return;
  if (role === undefined && cluster.machines.size >= machinesMax) return;
  if (!cluster.isSwarm) {
    world.note(`${leader.machine.name}$ flotilla swarm init`);
    await cluster.init(leader.machine);
    await world.pass(100);
  }
  const chosen = role ?? pick(random, ['manager', 'worker'] as const);
  world.note(`${(await cluster.join(chosen)).name} joins as a ${chosen}`);
  await world.pass(100);
}

async function setAvailability(operator: Operator): Promise<void> {
  const { cluster, random } = operator;
  const machine = pick(random, [...cluster.machines]);
  const availability = cluster.isDrained(machine) ? 'active' : 'drain';
  if (cluster.isSwarm)
    await flotilla(operator, `node update --availability ${availability} ${machine.name}`);
}

/** Turns a machine off, and removes its node. If that is refused, the operator turns it on again, now or later. */
async function removeNode(operator: Operator): Promise<void> {
  const { world, cluster, oracle, random } = operator;
  const { members } = cluster.store;
  const candidates = [...cluster.machines].filter(
    (one) => one.isRunning && (!members.has(one) || members.size > 2),
  );
  if (candidates.length === 0) return;
  const machine = pick(random, candidates);
  const isForced = random.float() < 0.3;
  world.note(`${machine.name} is turned off`);
  machine.cutPower();
  await world.pass(10_000, () => cluster.nodeOf(machine)?.status === 'down');
  if (members.has(machine)) await flotilla(operator, `node update --role worker ${machine.name}`);
  if (cluster.nodeOf(machine)?.role === 'worker') members.delete(machine);
  const takeBack = oracle.giveUp((write) => isForced && machine.has(write));
  const outcome = await flotilla(operator, `node rm ${isForced ? '--force ' : ''}${machine.name}`);
  if (cluster.nodeOf(machine) === undefined) {
    cluster.discard(machine);
    if (!(await settleLostVolumes(operator))) return;
    // Its volumes were restored elsewhere, which it can't know.
    await bootCutOff(operator, machine);
    return machine.cutPower();
  }
  if (outcome === 'ok') world.fail('exit 0', `${machine.name} is still a node`);
  takeBack();
  turnOn(operator, machine, pick(random, [0, 15_000]));
}
