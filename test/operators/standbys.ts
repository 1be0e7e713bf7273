import { copyOf, standbyNamed } from '../../src/cluster/decide/standby/groups.ts';
import { leaseMsMax } from '../../src/model/standby/lease.ts';
import { rebootMsMax } from '../../src/model/standby/policy.ts';
import { bootCutOff, cutOff, reboot, restartDaemon, stall, turnOn, untilBack } from './faults.ts';
import { containersOf, expectRunning, interrupted, isSound } from './interruptions.ts';
import type { Machine } from './machine.ts';
import { deploy, flotilla, type Operator } from './operator.ts';
import { readyMs } from './oracle.ts';
import { chooseVolume, contentOf, includesAll, machineWith } from './volume-backups.ts';
import { pick } from './world.ts';

const losses = ['daemon', 'power', 'network'] as const;
type Loss = (typeof losses)[number];

/** Starts a service on its standby copy, often after its machine was lost. That machine returns afterwards. */
export async function promote(operator: Operator): Promise<void> {
  const { world, cluster, oracle, random } = operator;
  const target = await chooseVolume(operator);
  const from = target && machineWith(operator, target.name);
  if (target?.service.hasStandby !== true || from == null || cluster.machines.size < 2) return;
  const { name } = target;
  const before = await contentOf(operator, name);
  const isLost = random.float() < 0.6 && isDispensable(operator, from);
  const loss = isLost ? pick(random, losses) : null;
  if (loss !== null) {
    lose(operator, from, loss);
    await world.pass(pick(random, [0, 10_000, 10_000]), () => cluster.nodeOf(from)?.status === 'down');
  }
  const takeBack = oracle.giveUp(({ into }) => into.source === name);
  let isSwitchedOff = false;
  let shownMs = Infinity;
  let wasPromoted = false;
  const outcome = await interrupted(operator, [target.service], `volume promote --yes ${name}`, {
    waitsMs: target.service.failover === 'auto' ? leaseMsMax : 0,
    onLine: (line) => {
      if (line.includes('Make sure that it is switched off') && !isSwitchedOff) {
        world.count('warnings of a second writer');
        isSwitchedOff = true;
        lose(operator, from, 'power');
      }
      shownMs = Math.min(shownMs, Date.parse(/ old \((\S+)\)/.exec(line)?.[1] ?? '') || Infinity);
      wasPromoted ||= line.includes('Already promoted');
      // Such a copy promises nothing about the present files.
      if (line.includes('files from before that restore')) shownMs = 0;
    },
    afterwards: async () => {
      if (loss === 'network') await bringBack(operator, from, loss);
      if ((loss !== null || isSwitchedOff) && from.process.state === 'dead')
        await bringBack(operator, from, 'power');
    },
  });
  const after = await contentOf(operator, name);
  takeBack();
  const isPromoted = machineWith(operator, name) !== from;
  if (isPromoted) oracle.forget(({ into }) => into.source === name);
  world.count(isPromoted ? 'promotions' : 'promotions that changed nothing');
  const promised = before.filter((one) => !isPromoted || one.modifiedMs < shownMs);
  if ((outcome === 'ok' && !isPromoted && !wasPromoted) || !includesAll(after, promised))
    world.fail(
      'standby',
      `the promotion ends as ${outcome}, and ${name} lacks files from before its copy`,
    );
  if (!includesAll(await from.volumeEntries(), before))
    world.fail('standby', `${from.name} has lost its files of ${name} in the promotion`);
}

/** Gives a volume `failover: auto`, which the later steps then meet. Sometimes, its machine or its daemon dies. */
export async function failOver(operator: Operator): Promise<void> {
  const { world, cluster, oracle, random } = operator;
  const target = await chooseVolume(operator);
  if (target?.service.hasStandby !== true) return;
  const { name, service } = target;
  service.failover = 'auto';
  const delayMs = pick(random, [60_000, 60_000, 90_000, rebootMsMax]);
  service.failoverAfter = delayMs === rebootMsMax ? undefined : `${delayMs / 1000}s`;
  world.note(`the file gives ${name} failover: auto, after ${delayMs / 1000} s`);
  await deploy(operator);
  await untilBack(operator, readyMs + 7_000);
  const [from, view] = [machineWith(operator, name), cluster.store.log.view()];
  const standby = standbyNamed(view, name);
  const copy =
    standby === undefined || standby.record.failure !== undefined ? null : copyOf(view, standby);
  if (
    from === undefined ||
    copy === null ||
    // It was made while the stack was removed, and no constraint applied.
    (service.isOnWorkers && copy.node.role === 'manager') ||
    !isSound(operator, service) ||
    !isDispensable(operator, from)
  )
    return;
  const before = await contentOf(operator, name);
  const takeBack = oracle.giveUp(({ into }) => into.source === name);
  const loss = pick(random, losses);
  lose(operator, from, loss);
  const isPromoted = (): boolean => machineWith(operator, name) !== from;
  const writes = (): boolean => containersOf(operator, service).some((one) => one.machine === from);
  // The delay begins with the last heartbeat.
  await world.pass(delayMs - 1_500, isPromoted);
  if (isPromoted()) world.fail('fence', `the copy of ${name} has taken over too early`);
  await pick(random, [null, null, reboot, restartDaemon, stall])?.(operator);
  // A new leader counts again.
  await world.pass(delayMs + 60_000, isPromoted);
  world.count('failovers');
  if (!isPromoted()) world.fail('standby', `the copy of ${name} does not take over`);
  if (writes())
    world.fail('fence', `the copy of ${name} has taken over while ${from.name} still writes`);
  await expectRunning(operator, service, 'the failover');
  // The operator follows the alarm's advice too late.
  const holder = machineWith(operator, name);
  await flotilla(operator, `volume promote --yes ${name}`);
  if (machineWith(operator, name) !== holder) world.fail('standby', `${name} was promoted twice`);
  await bringBack(operator, from, loss);
  await world.pass(10_000, writes);
  if (writes()) world.fail('fence', `${from.name} starts its former container again`);
  await untilBack(operator, readyMs);
  takeBack();
  oracle.forget(({ into }) => into.source === name);
  if (
    !includesAll(
      await contentOf(operator, name),
      before.filter((one) => one.modifiedMs < copy.timeMs),
    )
  )
    world.fail('standby', `after the failover, ${name} lacks files from before its copy`);
  if (!includesAll(await from.volumeEntries(), before))
    world.fail('standby', `${from.name} has lost its files of ${name} in the failover`);
}

export function lose(operator: Operator, machine: Machine, loss: Loss): void {
  operator.world.note(`${machine.name} loses its ${loss}`);
  if (loss === 'daemon') machine.process.kill({ hasPower: true });
  else if (loss === 'power') machine.cutPower();
  else cutOff(operator, machine, 3 * rebootMsMax);
}

export async function bringBack(operator: Operator, machine: Machine, loss: Loss): Promise<void> {
  const { nowMs } = operator.world;
  if (loss === 'network') {
    Object.assign(machine.outage, { inUntilMs: nowMs, outUntilMs: nowMs });
    // Their packets are still held back until the planned end of the outage.
    for (const socket of machine.process.sockets) machine.process.handle(() => socket.destroy());
  } else if (operator.random.float() < 0.5) await bootCutOff(operator, machine);
  else turnOn(operator, machine, 0);
}

/** The cluster has a leader without it. */
function isDispensable({ cluster: { store } }: Operator, machine: Machine): boolean {
  return !store.members.has(machine) || store.members.size > 2;
}
