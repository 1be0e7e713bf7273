import type { Machine } from './machine.ts';
import type { Operator } from './operator.ts';
import { pick } from './world.ts';

const faultDelayMsMax = 1_500;

/** Waits until the faults so far are over, and all machines have been back for this long. */
export async function untilBack({ world, cluster }: Operator, ms: number): Promise<void> {
  await world.pass(faultDelayMsMax);
  await world.pass(60_000, () => [...cluster.machines].every((one) => cluster.inTouchMs(one) > ms));
}

export function turnOn(
  operator: Pick<Operator, 'world' | 'cluster'>,
  machine: Machine,
  afterMs: number,
): void {
  const { world, cluster } = operator;
  const { process } = machine;
  world.scheduler.after(afterMs, () => {
    if (machine.process === process && cluster.machines.has(machine)) boot(operator, machine);
  });
}

/** The end of an earlier fault may have turned the machine on already, and it never has two daemons. */
function boot({ world, cluster }: Pick<Operator, 'world' | 'cluster'>, machine: Machine): void {
  if (machine.process.state !== 'dead') return;
  world.note(`${machine.name} is turned on`);
  cluster.start(machine);
}

/** Lets something happen to a running machine: now, or in the middle of the next steps. */
async function strike(
  { world, cluster, random }: Operator,
  fault: (machine: Machine) => void,
): Promise<void> {
  const machine = pick(random, [...cluster.machines]);
  const delayMs = random.float() < 0.5 ? 0 : Math.floor(random.float() * faultDelayMsMax);
  world.scheduler.after(delayMs, () => machine.isRunning && fault(machine));
  await world.pass(0);
}

export function stall(operator: Operator): Promise<void> {
  const { world, random } = operator;
  const ms =
    pick(random, [1_000, 3_000, 4_000, 5_000, 8_000, 15_000]) + Math.floor(random.float() * 1_000);
  const isSuspended = random.float() < 0.3;
  return strike(operator, (machine) => {
    world.note(`${machine.name} ${isSuspended ? 'is suspended' : 'stalls'} for ${ms} ms`);
    machine.process.stall(ms, isSuspended);
  });
}

export function reboot(operator: Operator): Promise<void> {
  const offMs = pick(operator.random, [1_000, 5_000, 15_000]);
  return strike(operator, (machine) => {
    operator.world.note(`${machine.name} loses its power`);
    machine.cutPower();
    turnOn(operator, machine, offMs);
  });
}

export async function rebootAll(operator: Operator): Promise<void> {
  operator.world.note('all machines lose their power');
  for (const machine of operator.cluster.machines) {
    machine.cutPower();
    turnOn(operator, machine, pick(operator.random, [500, 1_000, 8_000]));
  }
}

export function restartDaemon(operator: Operator): Promise<void> {
  return strike(operator, (machine) => {
    operator.world.note(`the daemon of ${machine.name} is killed, and starts again`);
    operator.cluster.restart(machine);
  });
}

/** The machine's packets are lost for this long: all of them, or those in one direction. */
export function cutOff({ world, random }: Operator, { name, outage }: Machine, ms: number): void {
  const verb = pick(random, ['sends', 'receives', 'sends and receives'] as const);
  world.note(`${name} ${verb} nothing for ${ms} ms`);
  world.count(verb === 'sends and receives' ? 'partitions' : 'one-way partitions');
  if (verb !== 'sends') outage.inUntilMs = Math.max(outage.inUntilMs, world.nowMs + ms);
  if (verb !== 'receives') outage.outUntilMs = Math.max(outage.outUntilMs, world.nowMs + ms);
}

export function blip(operator: Operator): Promise<void> {
  const ms = pick(operator.random, [2_000, 3_600, 4_000, 5_000, 15_000]);
  return strike(operator, (machine) => cutOff(operator, machine, ms));
}

/** Turns a machine on, which then finds no leader for longer than it waits for one. */
export async function bootCutOff(operator: Operator, machine: Machine): Promise<void> {
  const { world } = operator;
  cutOff(operator, machine, 36_000);
  boot(operator, machine);
  await world.pass(35_000);
  world.count('boots without a leader');
  if (machine.runningContainers.length > 0) world.count('boots without a leader that run containers');
}

/** One machine boots alone. Either the others are off, or they go on without it. */
export async function bootAlone(operator: Operator): Promise<void> {
  const { world, cluster, random } = operator;
  const machine = pick(random, [...cluster.machines]);
  const others = random.float() < 0.5 ? [...cluster.machines].filter((one) => one !== machine) : [];
  for (const one of [machine, ...others]) {
    world.note(`${one.name} loses its power`);
    one.cutPower();
  }
  await bootCutOff(operator, machine);
  for (const one of others) turnOn(operator, one, 0);
}
