import { eventually } from '../e2e/product/world.ts';
import { seededRandom } from '../fakes/seeded-random.ts';
import { recovered, startCluster } from './fault-app.ts';
import { faults, inject, pick } from './fault-list.ts';
import { type Lab, openLab } from './lab.ts';
import type { Machine } from './machine.ts';

// `make lab-faults`: an application on three managers and two workers, and a fault every minute. After each one,
// exactly the containers that were asked for must be running, and the page must answer on every node. At the end,
// nothing may be left.
// In: a registry on this host's loopback, minutes, a seed, and the path of libfaketime.
const [mirror = '', minutes = '30', seed = '1', clockLibrary = ''] = process.argv.slice(2);
const random = seededRandom(Number(seed));

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

const pause = (seconds: number): Promise<void> =>
  new Promise((resolve) => setTimeout(resolve, seconds * 1000));

/** Memory and descriptors of the daemons: neither may grow with the number of faults. */
function daemonsText({ machines }: Lab): string {
  return machines
    .map((machine) => {
      const pid = `$(cat ${machine.dir}/run/daemon.pid)`;
      const kb = machine.shell(`awk '/VmRSS/ {print $2}' /proc/${pid}/status`);
      return `${Math.round(Number(kb) / 1024)} MB, ${machine.shell(`ls /proc/${pid}/fd | wc -l`).trim()} fds`;
    })
    .join('; ');
}

/** What is left of containers after `down`. */
function leftOn(machine: Machine): readonly string[] {
  const found = [
    machine.shell('pgrep -a conmon || true'),
    machine.shell(`grep -o ' ${machine.dir}.*/rootfs ' /proc/self/mounts || true`),
    machine.shell('ip -o link | grep -o " fl[^:@]*" | grep -v "\\(gw\\|vx\\|wg\\)$" || true'),
  ];
  return found.flatMap((text) => text.split('\n')).filter((line) => line !== '');
}

async function run(lab: Lab): Promise<readonly string[]> {
  const failures: string[] = [];
  await startCluster(lab);
  await recovered(lab);
  print(`before: ${daemonsText(lab)}`);
  const end = performance.now() + Number(minutes) * 60_000;
  while (performance.now() < end) {
    const began = performance.now();
    const name = await inject(pick(random, faults), {
      lab,
      machine: pick(random, lab.machines),
      random,
    });
    try {
      const took = await recovered(lab);
      print(`${new Date().toISOString().slice(11, 19)}  ${name}: recovered after ${took.toFixed(1)} s`);
    } catch (error) {
      failures.push(`${name}: ${String(error)}`);
      print(`FAILED ${failures.at(-1)}`);
      for (const one of lab.machines) print(`--- ${one.name}\n${one.log(25)}`);
    }
    await pause(Math.max(0, 60 - (performance.now() - began) / 1000));
  }
  print(`after: ${daemonsText(lab)}`);
  await lab.machines[1]?.ok(['compose', '-p', 'app', 'down', '-t', '0'], { timeoutMs: 120_000 });
  for (const machine of lab.machines) {
    const left = await eventually(
      () => leftOn(machine),
      (lines) => lines.length === 0,
    ).catch(() => leftOn(machine));
    if (left.length > 0) failures.push(`left on ${machine.name}: ${left.join(', ')}`);
  }
  return failures;
}

const lab = await openLab({ nodes: 5, mirror, diskMb: 512, clockLibrary });
try {
  const failures = await run(lab);
  print(failures.length === 0 ? 'no failures' : `${failures.length} failed:\n${failures.join('\n')}`);
  process.exitCode = failures.length === 0 ? 0 : 1;
} finally {
  await lab.close();
}
process.exit();
