import { strict as assert } from 'node:assert';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../e2e/product/world.ts';
import { print } from './demo-print.ts';
import { cutPower, type Lab } from './lab.ts';
import { checkedCount, deployLedger, growingCount, query } from './ledger.ts';
import type { Machine } from './machine.ts';
import { nextCopy, standbyOf, untilStatus } from './standby-lab.ts';
import { startSwarm } from './start-swarm.ts';

const volume = 'ledger_postgres';
const gapMsMax = 100_000;

const runsDatabase = async (machine: Machine): Promise<boolean> =>
  (await machine.ok(['ps', '--format', '{{.Names}}'])).includes('ledger-postgres-1');

/**
 * Plays a bad night with the guide's `x-standby` on three managers. The first has the databases, and leads. It loses
 * power. Then the second one stalls, and is cut off.
 */
export async function night(lab: Lab): Promise<void> {
  const [first, second, third] = lab.machines as [Machine, Machine, Machine];
  await startSwarm(lab.machines);
  await first.ok(['node', 'promote', second.name, third.name], { timeoutMs: 120_000 });
  const on = (rule: string) => `deploy: {placement: {constraints: [node.hostname${rule}${third.name}]}}`;
  await first.ok(['node', 'update', '--availability', 'pause', second.name]);
  const volumes = 'x-standby: {every: 1m, failover: auto, failover_after: 1m}';
  await deployLedger(first, { writer: on('=='), postgres: on('!='), sqlite: on('!='), volumes });
  await first.ok(['node', 'update', '--availability', 'active', second.name]);

  await failOver(third, 'a power cut', () => cutPower(lab, first));
  lab.heal();
  await first.powerOn();
  await first.ok(['info']);
  await untilStatus(third, first, 'Ready');
  await nextCopy(third, volume);

  const started = () => query(third, 'postgres', 'select pg_postmaster_start_time()');
  const before = await started();
  second.signalDaemon('SIGSTOP');
  await sleep(13_000);
  second.signalDaemon('SIGCONT');
  await sleep(10_000);
  assert.equal(await started(), before, 'a stall of 13 s has stopped the database');

  await failOver(third, 'a cut link', async () => {
    lab.isolate(second.name);
    await eventually(
      () => runsDatabase(second),
      (isRunning) => !isRunning,
      60_000,
    );
    assert(!(await runsDatabase(first)), 'the copy has taken over before the old writer had stopped');
  });
  lab.heal();
  await untilStatus(third, second, 'Ready');
  const { stdout } = await third.run(['status', 'ledger', '--since', '10m']);
  assert.equal(
    stdout.match(/-1 was stopped after \S+ had no contact with a leader for 30 s/g)?.length,
    2,
    stdout,
  );
}

/** Loses the node with the databases, and judges how long writes fail, and what is lost. */
async function failOver(manager: Machine, title: string, lose: () => Promise<unknown>): Promise<void> {
  const copied = await growingCount(manager, 'postgres');
  const { timeMs } = await nextCopy(manager, volume);
  assert.equal((await standbyOf(manager, 'ledger_sqlite')).timeMs, timeMs);
  const beganMs = Date.now();
  await lose();
  await sleep(Math.max(0, beganMs + 55_000 - Date.now()));
  await query(manager, 'postgres', 'update mark set n = n + 1');
  const gapMs = Date.now() - beganMs;
  print(`after ${title}, writes failed for ${Math.round(gapMs / 1000)} s`);
  assert(gapMs <= gapMsMax, `the goal is ${gapMsMax / 1000} s`);
  assert((await checkedCount(manager, 'postgres')) >= copied, 'rows from before the copy are lost');
  await growingCount(manager, 'sqlite');
  assert.match(
    (await manager.run(['status'])).stdout,
    /has taken over from \S+ without the writes from/,
  );
}
