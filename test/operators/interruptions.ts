import { recordsOf } from '../../src/cluster/state/records.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { restoreRecords } from '../../src/model/backups/records.ts';
import type { Service } from './application.ts';
import type { Outcome } from './command.ts';
import { repository } from './fake-restic.ts';
import { blip, reboot, restartDaemon, stall, untilBack } from './faults.ts';
import type { Container } from './machine.ts';
import { flotilla, lacksWorker, type Operator } from './operator.ts';
import { readyMs } from './oracle.ts';
import { pick } from './world.ts';

const faults = [
  null,
  null,
  null,
  'Ctrl-C',
  'hang-up',
  'repository',
  reboot,
  reboot,
  restartDaemon,
  stall,
  blip,
] as const;

/**
 * Runs a command, which often meets a fault or Ctrl-C. However it ends, the containers that were running must run again
 * without another command.
 */
export async function interrupted(
  operator: Operator,
  services: readonly Service[],
  line: string,
  {
    onLine,
    afterwards,
    waitsMs,
  }: {
    readonly waitsMs?: number;
    readonly onLine?: (line: string) => void;
    readonly afterwards?: () => unknown;
  } = {},
): Promise<Outcome> {
  const { world, cluster, random } = operator;
  const fault = pick(random, faults);
  const afterMs = Math.ceil(random.float() * 1_500);
  if (typeof fault === 'function') await fault(operator);
  const failure = world.scheduler.after(
    afterMs / 3,
    () => (repository.isFailing = fault === 'repository'),
  );
  const outcome = await flotilla(operator, line, {
    onLine,
    waitsMs,
    interruptMs: fault === 'hang-up' ? afterMs : undefined,
    ctrlCMs: fault === 'Ctrl-C' ? afterMs : undefined,
  });
  world.scheduler.cancel(failure);
  repository.isFailing = false;
  await afterwards?.();
  await untilBack(operator, readyMs + 2_000);
  // What a node had begun may go on after its command has ended.
  await world.pass(3_000);
  const hasEnded = (): boolean => recordsOf(cluster.store.log.view(), restoreRecords).length === 0;
  await world.pass(30_000, hasEnded);
  if (!hasEnded())
    world.fail('restore', `the restore is neither undone nor finished after flotilla ${line}`);
  if (line.endsWith('app restore')) await repeatInterruptedStep(operator);
  for (const service of services) await expectRunning(operator, service, `flotilla ${line}`);
  return outcome;
}

/** Like `up`, a restore runs a migration again. If a power cut ends that, only a command may repeat it. */
async function repeatInterruptedStep(operator: Operator): Promise<void> {
  const errors = allOf(operator.cluster.store.log.view(), 'task').map(
    (one) => one.status.error?.message ?? '',
  );
  if (errors.some((one) => one.endsWith('was interrupted before it completed')))
    await flotilla(operator, 'compose -p app start');
}

export async function expectRunning(operator: Operator, service: Service, after: string): Promise<void> {
  if (!isSound(operator, service)) return;
  const isRunning = (): boolean => containersOf(operator, service).length >= service.replicas;
  await operator.world.pass(30_000, isRunning);
  if (!isRunning()) operator.world.fail('stopped', `${service.name} stays stopped after ${after}`);
}

/** Nothing keeps it from running as the file says. */
export function isSound(operator: Operator, service: Service): boolean {
  const { cluster, deployed } = operator;
  return (
    deployed.has(service) &&
    service.behaviour !== 'crashes' &&
    !lacksWorker(operator) &&
    ![...cluster.machines].some((one) => cluster.isDrained(one))
  );
}

export function containersOf({ cluster }: Operator, { name }: Service): Container[] {
  return [...cluster.machines]
    .flatMap((one) => one.runningContainers)
    .filter((one) => one.service === name);
}
