import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { startGitServer } from '../../e2e/git-server.ts';
import { eventually } from '../../e2e/product/world.ts';
import { print } from '../demo-print.ts';
import { cutPower, type Lab, openLab } from '../lab.ts';
import type { Machine } from '../machine.ts';
import { shopFiles, shopPort } from './shop.ts';
import { type Role, roles, Site, stepMsMax } from './site.ts';
import { startVisitor, type Visitor } from './visitor.ts';

// `make lab-patroni`: examples/patroni on three managers, under a visitor who writes rows. Each round cuts the power
// of a machine, and then the link of one. No confirmed row may be lost, and writes may fail for 45 s at most.
// In: a registry on this host's loopback; the number of rounds; the names of steps, or nothing for all.
const [mirror = '', rounds = '10', only = ''] = process.argv.slice(2);
const gapMsMax = 45_000;
/** Long enough for Patroni and for the managers to give a machine up. */
const outageMsMin = 35_000;

type Scene = { lab: Lab; site: Site; visitor: Visitor };

const dir = mkdtempSync(join(tmpdir(), 'lab-patroni-'));
const gitServer = await startGitServer(dir);
const repository = await gitServer.repository('shop');
const late: string[] = [];

/** Runs a step under the visitor, waits until all is whole again, and judges what the visitor has seen. */
async function judged({ site, visitor }: Scene, title: string, step: () => Promise<readonly Machine[]>) {
  const beganMs = Date.now();
  const entrances = await step();
  await site.untilWhole();
  await visitor.untilWriting(site.members);
  const ids = visitor.ids();
  await site.requireRows(ids);
  const gapMs = Math.max(...entrances.map((one) => visitor.longestGapMs([one], beganMs)));
  if (gapMs > gapMsMax) late.push(title);
  print(
    `${gapMs > gapMsMax ? 'LATE' : 'ok'} ${title}: no write for ${(gapMs / 1000).toFixed(1)} s; all ${ids.length} rows are there`,
  );
}

/** Takes the machine with a role away, until the others write again. Returns the others. */
async function lose(
  { lab, site, visitor }: Scene,
  role: Role,
  how: 'power' | 'link',
): Promise<Machine[]> {
  const machine = await site.holderOf(role);
  site.lost = machine;
  if (how === 'power') await cutPower(lab, machine);
  else lab.isolate(machine.name);
  await sleep(outageMsMin);
  await site.untilStatus(machine, 'Down');
  await visitor.untilWriting(site.survivors);
  return site.survivors;
}

async function bringBack({ lab, site }: Scene): Promise<void> {
  const machine = site.lost;
  assert(machine !== null);
  lab.heal();
  if (!machine.isOn) await machine.powerOn();
  await machine.ok(['info'], { timeoutMs: stepMsMax });
  await site.untilStatus(machine, 'Ready');
  site.lost = null;
}

async function cuts(scene: Scene): Promise<void> {
  for (let round = 0; round < Number(rounds); round += 1)
    for (const how of ['power', 'link'] as const) {
      const role = roles[round % roles.length];
      await judged(scene, `round ${round + 1}, ${how} of the ${role}`, async () => {
        const others = await lose(scene, role, how);
        await bringBack(scene);
        return others;
      });
    }
}

async function untilVersion(machines: readonly Machine[], version: string): Promise<void> {
  const versions = async () =>
    machines.map((one) => one.shell(`curl -s -m 5 ${one.address}:${shopPort} || true`));
  await eventually(versions, (all) => all.every((one) => one === version), stepMsMax);
}

/** The push also changes the database's members, which have to wait for the lost one. */
function push(scene: Scene): Promise<void> {
  const { site } = scene;
  const names = async () => (await site.run('compose -p shop ps -q pg')).trim().split('\n');
  return judged(scene, 'a push while the primary has no power', async () => {
    const others = await lose(scene, 'primary', 'power');
    const before = await names();
    const settings = `${shopFiles['patroni/patroni.yml']}log: {level: INFO}\n`;
    const commit = await repository.push({
      'app/version.txt': 'second',
      'patroni/patroni.yml': settings,
    });
    const log = await site.untilDeployed(commit);
    assert.match(log, /shop-web-\d follows when it is back/);
    assert.match(log, /the update of service pg waits/);
    await untilVersion(others, 'second');
    assert.deepEqual(await names(), before);
    await bringBack(scene);
    await untilVersion(site.members, 'second');
    await eventually(
      names,
      (all) => all.length === 3 && all.every((id) => !before.includes(id)),
      stepMsMax,
    );
    return others;
  });
}

/** Three commands: the new machine joins, and the two that `status` names remove the lost one. */
function replace(scene: Scene): Promise<void> {
  const { lab, site } = scene;
  return judged(scene, 'the primary is replaced for good', async () => {
    await site.run('compose -p shop backup --init');
    const others = await lose(scene, 'primary', 'power');
    const [status, name, spare] = [await site.look('status'), site.lost?.name, lab.machines[3]];
    assert.doesNotMatch(status, /restore|scale/);
    assert.match(status, new RegExp(`flotilla node demote ${name} && flotilla node rm ${name}`));
    await site.admit(spare);
    await site.run(`node demote ${name}`);
    await site.run(`node rm ${name}`);
    [site.members, site.lost] = [[...others, spare], null];
    return others;
  });
}

/** Restores over the running database, and then on machines that have nothing. */
async function restore(scene: Scene): Promise<void> {
  const ids = scene.visitor.ids();
  await scene.site.run('compose -p shop backup --init');
  await scene.site.run('compose -p shop restore');
  await scene.site.untilWhole();
  await scene.site.requireRows(ids);
  print(`ok a restore in place: all ${ids.length} rows are there`);
  scene.visitor.stop();
  await scene.lab.close();
  Object.assign(scene, await open(3));
  await scene.site.form();
  await scene.site.run('compose -p shop restore');
  await scene.site.untilWhole();
  await scene.visitor.untilWriting(scene.site.members);
  await scene.site.requireRows([...ids, ...scene.visitor.ids()]);
  print(`ok a restore on empty machines: all ${ids.length} rows are there`);
}

async function open(nodes: number): Promise<Scene> {
  const lab = await openLab({ nodes, mirror: mirror === '' ? null : mirror });
  return { lab, site: new Site(lab.machines.slice(0, 3), dir), visitor: startVisitor(lab) };
}

const steps = new Map(Object.entries({ cuts, push, replace, restore }));
const chosen = only === '' ? [...steps.keys()] : only.split(',');
const unknown = chosen.find((name) => !steps.has(name));
if (unknown !== undefined)
  throw new Error(`there is no step ${unknown}: ${[...steps.keys()].join(', ')}`);
const scene = await open(4);
const close = () => scene.lab.close().then(() => rmSync(dir, { recursive: true }));
process.once('SIGINT', () => void close().then(() => process.exit(130)));
try {
  await scene.site.form();
  const commit = await repository.push(shopFiles);
  const url = `http://${scene.lab.relay(Number(new URL(repository.url).port))}/shop`;
  await scene.site.run(`git add shop ${url} --poll 10s`);
  await scene.site.untilDeployed(commit);
  await scene.site.untilWhole();
  await scene.visitor.untilWriting(scene.site.members);
  print(`deployed after ${Math.round(process.uptime())} s`);
  for (const name of chosen) await steps.get(name)?.(scene);
  assert.deepEqual(late, [], `writes failed for more than ${gapMsMax / 1000} s`);
  print(`passed after ${Math.round(process.uptime())} s`);
} catch (error) {
  print(`FAILED ${error instanceof Error ? error.stack : String(error)}`);
  await scene.site.printState();
  if (process.env['KEEP'] === '1') await sleep(24 * 3_600_000);
  process.exitCode = 1;
} finally {
  await close();
}
process.exit();
