import { setTimeout as sleep } from 'node:timers/promises';
import { seededRandom } from '../fakes/seeded-random.ts';
import { recovered, startCluster } from './fault-app.ts';
import { faults, inject, pick } from './fault-list.ts';
import { type Lab, openLab } from './lab.ts';
import type { Machine } from './machine.ts';
import { growthOf } from './soak-growth.ts';
import { daemonPidOn, startProbed, type Usage, usageOf } from './soak-usage.ts';

// `make lab-soak`: each minute, an application is deployed, used, updated and removed, and one fault happens. Two
// managers and a worker are watched. A restart would hide their leaks, so only the other two nodes get such faults.
// In: a registry on this host's loopback, minutes, and a seed.
const [mirror = '', minutes = '120', seed = '1'] = process.argv.slice(2);
const watchedNames = new Set(['node1', 'node2', 'node4']);
const random = seededRandom(Number(seed));
const failures: string[] = [];

const lab = await openLab({ nodes: 5, mirror, diskMb: 1024 });
try {
  await soak(lab);
  console.log(
    failures.length === 0 ? 'no failures' : `${failures.length} failed:\n${failures.join('\n')}`,
  );
} finally {
  await lab.close();
}
process.exit(failures.length === 0 ? 0 : 1);

async function soak({ machines }: Lab): Promise<void> {
  const watched = machines.filter((one) => watchedNames.has(one.name));
  await Promise.all(watched.map(startProbed));
  await startCluster(lab);
  const pids = watched.map(daemonPidOn);
  const samples = new Map(watched.map((one) => [one, [] as Usage[]]));
  const end = performance.now() + Number(minutes) * 60_000;
  for (let round = 1; performance.now() < end; round += 1) {
    const next = sleep(60_000);
    await attempt(`round ${round}: deploys`, () => deploy(pick(random, watched.slice(0, 2)), round));
    await attempt(`round ${round}: fault`, () => disturb(round));
    for (const [machine, list] of samples) {
      list.push(await usageOf(machine));
      const values = Object.values(list.at(-1) ?? {}).map((one) => Number(one.toFixed(1)));
      console.log(`  ${machine.name}: ${values.join(' ')}`);
    }
    await next;
  }
  if (watched.map(daemonPidOn).join() !== pids.join()) failures.push('a watched daemon has restarted');
  for (const [{ name }, list] of samples)
    for (const { what, peaks, isLevel } of growthOf(list)) {
      const line = `${name}, ${what}: ${peaks.map((one) => Number(one.toFixed(1))).join(', ')}`;
      console.log(line);
      if (!isLevel) failures.push(`keeps growing: ${line}`);
    }
}

async function attempt(name: string, work: () => Promise<void>): Promise<void> {
  try {
    await work();
  } catch (error) {
    failures.push(`${name}: ${String(error).split('\n')[0]}`);
    console.log(`FAILED ${name}: ${String(error)}`);
  }
}

/** All names are new in each round, so that whatever is kept by name adds up. */
async function deploy(manager: Machine, round: number): Promise<void> {
  const compose = (args: readonly string[], project: object, name = `round${round}`): Promise<string> =>
    manager.ok(['compose', '-p', name, '-f', '-', ...args], {
      input: JSON.stringify(project),
      timeoutMs: 180_000,
    });
  const [first, second] = [projectOf(round, 'a'), projectOf(round, 'b')];
  try {
    await compose(['up', '-d', '--wait'], first);
    await compose(['exec', '-T', `web${round}`, 'nslookup', '-type=a', `keeper${round}.`], first);
    await compose(['up', '-d', '--wait'], second);
    await compose(['logs'], second);
  } finally {
    await compose(['down', '-v', '-t', '0'], second);
  }
  // This one stays, and gathers a history.
  const lasting = { ...sleeper(String(round)), deploy: { replicas: 1 + (round % 3) } };
  await compose(['up', '-d', '--wait'], { services: { lasting } }, 'lasting');
}

function projectOf(round: number, version: string): object {
  const web = {
    ...sleeper(version),
    command: ['sh', '-c', 'echo started; exec httpd -f -v -h /etc'],
    healthcheck: {
      test: ['CMD', 'wget', '-qO-', 'http://127.0.0.1/hosts'],
      interval: '2s',
      timeout: '20s',
    },
    ports: [`${9000 + round}:80`],
    configs: ['settings'],
    deploy: { replicas: 3, update_config: { parallelism: 0 } },
  };
  return {
    services: { [`web${round}`]: web, [`keeper${round}`]: { ...sleeper('a'), volumes: ['data:/data'] } },
    volumes: { data: {} },
    configs: { settings: { content: `${round}${version}` } },
  };
}

function sleeper(version: string): object {
  return {
    image: 'busybox',
    command: ['sleep', '1d'],
    environment: { version },
    stop_grace_period: '0s',
  };
}

async function disturb(round: number): Promise<void> {
  const machine = pick(random, lab.machines);
  const kinds = watchedNames.has(machine.name) ? ['disturbance'] : ['disturbance', 'restart'];
  const fault = pick(
    random,
    faults.filter(({ kind }) => kinds.includes(kind)),
  );
  const name = await inject(fault, { lab, machine, random });
  console.log(`round ${round}: ${name}`);
  console.log(`  recovered after ${(await recovered(lab)).toFixed(1)} s`);
}
