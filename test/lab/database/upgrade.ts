import assert from 'node:assert/strict';
import { eventually } from '../../e2e/product/world.ts';
import { untilPrinted } from '../../processes.ts';
import { runProcess } from '../../run-process.ts';
import { print } from '../demo-print.ts';
import { boot } from '../fault-steps.ts';
import { cutPower } from '../lab.ts';
import type { Machine } from '../machine.ts';
import { stepMsMax } from '../patroni/site.ts';
import { nextCopy } from '../standby-lab.ts';
import type { Shop } from './shop.ts';

const command = 'database upgrade -p shop --to 18';

/** A step has begun when the command prints its word. During the last two, the upgrade may outrun the cut. */
const steps = [
  'Pulling',
  'Fetching',
  'Stopping',
  'Dumping',
  'Replacing',
  'Loading',
  'Comparing',
  'Equal',
];
const lateSteps = steps.slice(-2);
const roles = ['leader', 'database'] as const;

/** Upgrades PostgreSQL from 17 to 18, with a power cut at each step. `cuts` matches names like `Loading leader`. */
export async function upgrade(shop: Shop, cuts: RegExp): Promise<void> {
  const { site } = shop;
  const edit = 'flotilla override show | sed s/postgres:17/postgres:18/ >../override.yaml';
  const refusal = await shop.type(`${edit}; ! flotilla override set ../override.yaml 2>&1`);
  assert.match(refusal, /CLUSTER_DATABASE_VERSION/);
  if (cuts.test('Loading takeover')) await takeOver(shop);
  for (const step of steps)
    for (const role of roles.filter((one) => cuts.test(`${step} ${one}`))) {
      if ((await shop.majorVersion()) === '18') break;
      const machine = await (role === 'leader'
        ? site.holderOf('manager-leader')
        : site.machineOf('db-1'));
      await cutAt(shop, step, machine);
      await shop.requireAllOrders(`a power cut of the ${role} (${machine.name}) at ${step}`);
      await shop.untilNoProblem();
      if (!lateSteps.includes(step)) assert.equal(await shop.majorVersion(), '17');
    }
  await site.run(command);
  assert.equal(await shop.majorVersion(), '18');
  await shop.requireAllOrders('the upgrade');
  assert.match(await site.run('volume kept'), /shop_db-data\./);
  // The override file, the backups and the standby copy follow the new server.
  await shop.type('flotilla deploy');
  assert.equal(await shop.majorVersion(), '18');
  await site.run('backup run shop');
  await nextCopy(site.desk, 'shop_db-data');
  await shop.requireAllOrders('a deployment after the upgrade');
  await shop.untilNoProblem();
}

/** The database's machine stays off until its standby copy serves the former version. */
async function takeOver(shop: Shop): Promise<void> {
  const { site } = shop;
  // A copy lacks the writes that follow it, so the site is closed before the last one.
  await shop.type('flotilla domain maintenance on');
  await Promise.all(['shop_db-data', 'shop_web-app-uploads'].map((one) => nextCopy(site.desk, one)));
  await cutAt(shop, 'Loading', await site.machineOf('db-1'), async () => {
    const version = () => shop.majorVersion().catch(String);
    await eventually(version, (text) => text === '17', stepMsMax);
  });
  await shop.type('flotilla domain maintenance off');
  await shop.requireAllOrders('a takeover during the upgrade');
  for (const [, fix] of (await site.look('status')).matchAll(/`flotilla (volume rm \S+)`/g))
    await site.run(fix);
  await shop.untilNoProblem();
}

/** Starts the upgrade on another machine, cuts the power when the step begins, and boots the machine again. */
async function cutAt(
  { lab, site }: Shop,
  step: string,
  machine: Machine,
  whileOff = async (): Promise<void> => undefined,
): Promise<void> {
  site.lost = machine;
  const child = site.desk.start(['flotilla', ...command.split(' ')]);
  const running = runProcess(() => child, { timeoutMs: stepMsMax });
  await untilPrinted(child.stderr, new RegExp(step));
  await cutPower(lab, machine);
  await site.untilStatus(machine, 'Down');
  await whileOff();
  lab.heal();
  await boot(machine);
  await site.untilStatus(machine, 'Ready');
  site.lost = null;
  const { code, stderr } = await running;
  if (process.env['VERBOSE'] === '1') print(`the command has ended with ${code}:\n${stderr}`);
  // Exit 0 has to mean that the upgrade has happened.
  const image = () => site.look('compose -p shop ps db --format {{.Image}}');
  if (code === 0) await eventually(image, (text) => text.startsWith('postgres:18'));
}
