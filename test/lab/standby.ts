import { strict as assert } from 'node:assert';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { rebootMsMax } from '../../src/model/standby/policy.ts';
import { eventually } from '../e2e/product/world.ts';
import { print } from './demo-print.ts';
import { type Lab, openLab } from './lab.ts';
import { StandbyLab, steps } from './standby-lab.ts';
import { night } from './standby-night.ts';
import { reboot, rebootAll, rebootUnderOldLeader } from './standby-shutdowns.ts';
import { printTotals } from '../totals.ts';

// `make lab-standby`: cuts the power of either node at each step of a standby copy, and then lets `failover: auto`
// take over from a node that is cut off. The `stories` have three managers, and the guide's settings.
// In: a registry on this host's loopback; the names of cases, or nothing for all.
async function failOver(own: StandbyLab): Promise<void> {
  const { lab, source, standby } = own;
  await own.deploy('auto');
  const counts = await own.copiedCounts();
  const running = async (node = source) =>
    ((await node.ok(['ps', '--format', '{{.Names}}'])).match(/ledger-(postgres|sqlite)-1/g) ?? [])
      .length;
  lab.isolate(source.name);
  const beganMs = Date.now();
  await eventually(running, (count) => count === 0, 60_000);
  assert.equal(await running(standby), 0, 'the copy has taken over before the old writers had stopped');
  await eventually(
    () => running(standby),
    (count) => count === 2,
    rebootMsMax + 120_000,
  );
  assert(Date.now() - beganMs > rebootMsMax - 5_000, 'the copy has taken over too early');
  await own.checkTakeOver(counts);
  lab.heal();
  await own.checkReturn();
}

const cases = new Map<string, (own: StandbyLab) => Promise<void>>();
for (const step of steps)
  for (const side of ['source', 'standby'] as const)
    cases.set(`${side}-${step}`, (own) => own.cut(side, step));
cases.set('auto', failOver);

const stories = { night, reboot, 'reboot-all': rebootAll, 'old-leader': rebootUnderOldLeader };

/** Builds version 0.6.0, and returns its command. */
function oldProgram(): string {
  const home = join(import.meta.dirname, '../..');
  execFileSync(join(home, 'scripts/build-release.sh'), ['df04ae64']);
  return join(home, '.cache/releases/df04ae64/bin/flotilla');
}

const [mirror = '', only = ''] = process.argv.slice(2);
const names = [...cases.keys(), ...Object.keys(stories)];
const chosen = only === '' ? names : only.split(',');
const unknown = chosen.find((name) => !names.includes(name));
if (unknown !== undefined) throw new Error(`there is no case ${unknown}: ${names.join(', ')}`);

async function playIn(lab: Lab, play: () => Promise<void>): Promise<void> {
  const interrupt = () => void lab.close().then(() => process.exit(130));
  process.once('SIGINT', interrupt);
  await play().finally(() => lab.close());
  process.off('SIGINT', interrupt);
}

if (chosen.some((name) => cases.has(name))) {
  const own = await StandbyLab.open(mirror || null);
  await playIn(own.lab, async () => {
    for (const name of chosen.filter((one) => cases.has(one))) {
      await cases.get(name)?.(own);
      print(`ok ${name}`);
    }
  });
}
for (const [name, play] of Object.entries(stories).filter(([one]) => chosen.includes(one))) {
  const programs = name === 'old-leader' ? { node1: oldProgram() } : {};
  const lab = await openLab({ nodes: 3, mirror: mirror || null, programs });
  await playIn(lab, () => play(lab));
  print(`ok ${name}`);
}
process.exit(printTotals(chosen.length, 0));
