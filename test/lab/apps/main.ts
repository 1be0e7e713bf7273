// main.ts MIRROR [NAME,…]: takes real applications from Docker through the life of a cluster. After each step, an
// application must have the words of all steps before, and accept another one.
import assert from 'node:assert/strict';
import { dirname, join } from 'node:path';
import { print, timed } from '../demo-print.ts';
import { installDocker } from '../docker.ts';
import { type Lab, openLab } from '../lab.ts';
import type { Machine } from '../machine.ts';
import { startSwarm } from '../start-swarm.ts';
import { type Application, execIn, patiently, writeFiles } from './application.ts';
import { applications } from './catalog.ts';
import { playCompany } from './company.ts';
import { printTotals } from '../../totals.ts';

/** What can leave the first node. WordPress' files stay with the configuration that nginx may write to. */
const moves: Readonly<Record<string, readonly string[]>> = {
  wordpress: ['db node2'],
  sentinel: ['one node2', 'two node3'],
  rabbitmq: ['data node3'],
  mosquitto: ['broker node2'],
  prometheus: ['data node3'],
};

async function play(lab: Lab, application: Application): Promise<void> {
  const { name } = application;
  const [old, fresh] = [lab.machines.slice(0, 3), lab.machines.slice(3)];
  const [first, heir] = [old[0], fresh[0]];
  for (const one of lab.machines) mountSrv(one);
  const project = writeFiles(application, first);
  const env = { RESTIC_REPOSITORY: join(dirname(first.dir), 'backups'), RESTIC_PASSWORD: 'example' };
  const options = { env, timeoutMs: 600_000 };
  const run = (line: string, more = {}) =>
    first.ok(line.split(' '), { ...options, env: { ...env, ...project, ...more } });
  const words: string[] = [];
  const step = (word: string, engine: Pick<Machine, 'ok'>, action: () => Promise<unknown>) =>
    timed(async () => {
      await action();
      const exec = execIn(engine, application);
      await patiently(() => application.write(exec, word));
      words.push(word);
      await patiently(async () => {
        const text = await application.read(exec);
        for (const one of words) assert.ok(text.includes(one), `${word}, it lacks "${one}": ${text}`);
      }, 60_000);
      return word;
    });

  const docker = await installDocker(first);
  await step('started', docker, () => docker.ok(['compose', 'up', '-d'], { env: project }));
  await step('imported', first, async () => {
    await run(`import-docker ${name}`);
    await run(`import-docker --finish ${name}`);
  });
  await step('spread', first, async () => {
    await startSwarm(old);
    // On a cluster, a deployment takes the project's read-only files along.
    await run('compose up -d');
    for (const move of moves[name]) await run(`volume move ${name}_${move}`);
    await application.exercise?.(execIn(first, application));
  });
  await step('updated', first, () => run('compose up -d --wait', { V: '2' }));
  await step('rebooted', first, async () => {
    await Promise.all(old.map((one) => one.powerOff()));
    for (const one of old) {
      await one.powerOn();
      mountSrv(one);
      if (one === first) await docker.boot();
      await one.ok(['info']);
    }
    assert.equal(await docker.ok(['ps', '-q']), '');
  });
  await step('saved', first, () => run('compose backup --init', { V: '2' }));
  // This word is newer than the backup.
  words.pop();
  await step('restored', heir, async () => {
    await Promise.all(old.map((one) => one.powerOff()));
    await startSwarm(fresh);
    await heir.ok(['compose', '-p', name, 'restore'], options);
  });
}

/** No other machine has the files of the project. */
function mountSrv(machine: Machine): void {
  machine.shell(`mkdir -p ${machine.dir}/srv && mount --bind ${machine.dir}/srv /srv`);
}

const scenes: Record<string, (lab: Lab) => Promise<void>> = {
  ...Object.fromEntries(applications.map((one) => [one.name, (lab: Lab) => play(lab, one)])),
  company: playCompany,
};
const [mirror, only = ''] = process.argv.slice(2);
const chosen = only === '' ? Object.keys(scenes) : only.split(',');
for (const name of chosen)
  assert.ok(name in scenes, `there is no scene ${name}; there are ${Object.keys(scenes).join(', ')}`);
let failed = 0;
for (const name of chosen) {
  print(name);
  const lab = await openLab({ nodes: 6, mirror });
  const interrupt = () => void lab.close().then(() => process.exit(130));
  process.once('SIGINT', interrupt);
  try {
    await scenes[name](lab);
  } catch (error) {
    failed += 1;
    const manager = lab.machines.find((one) => one.isOn);
    const logs = await manager?.run(['compose', '-p', name, 'logs', '--tail', '15']);
    print(`FAILED ${name}: ${error.stack}\n${logs?.stdout}`);
  } finally {
    process.off('SIGINT', interrupt);
    await lab.close();
  }
}
process.exitCode = printTotals(chosen.length - failed, failed);
