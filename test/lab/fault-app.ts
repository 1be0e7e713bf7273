import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../e2e/product/world.ts';
import { admit } from './admit.ts';
import type { Lab } from './lab.ts';
import type { Machine } from './machine.ts';

// The application that has to survive the faults of fault-list.ts.
const app = { copies: 6, webs: 2 };
const settleMsMax = 90_000;

const compose = {
  services: {
    one: {
      image: 'busybox',
      network_mode: 'none',
      command: ['sleep', '72000'],
      restart: 'always',
      stop_grace_period: '0s',
      deploy: { replicas: app.copies },
    },
    each: {
      image: 'busybox',
      network_mode: 'none',
      command: ['sleep', '73000'],
      restart: 'always',
      stop_grace_period: '0s',
      deploy: { mode: 'global' },
    },
    web: {
      image: 'busybox',
      hostname: 'web-{{.Task.Slot}}',
      command: ['sh', '-c', 'mkdir /www; hostname >/www/hostname; exec httpd -f -h /www'],
      healthcheck: { test: ['CMD', 'wget', '-qO-', 'http://127.0.0.1/hostname'], interval: '5s' },
      ports: ['8080:80'],
      restart: 'always',
      stop_grace_period: '1s',
      deploy: { replicas: app.webs },
    },
  },
};

/** Three managers, with the application. Further machines become workers. */
export async function startCluster(lab: Lab): Promise<void> {
  const [first, ...others] = lab.machines;
  await first?.ok(['swarm', 'init']);
  for (const [index, machine] of others.entries())
    await admit(first, machine, index < 2 ? 'manager' : 'worker');
  await first?.ok(['compose', '-p', 'app', '-f', '-', 'up', '-d', '--wait'], {
    input: JSON.stringify(compose),
    timeoutMs: 120_000,
  });
}

/** Waits until it is as wanted for two seconds, and answers on all nodes. Returns the time until then, in seconds. */
export async function recovered(lab: Lab): Promise<number> {
  const began = performance.now();
  let steadySince = began;
  while (performance.now() - steadySince <= 2_000) {
    const running = lab.machines.map(runningOn);
    if (!isAsWanted(running)) {
      steadySince = performance.now();
      if (steadySince - began > settleMsMax)
        throw new Error(`not as wanted: ${JSON.stringify(running)}`);
    }
    await sleep(500);
  }
  await eventually(
    () => answersEverywhere(lab),
    (isAnswering) => isAnswering,
  );
  return (steadySince - began) / 1000;
}

type Running = { readonly one: number; readonly each: number; readonly web: number };

/** The containers that run on a node, whatever a manager believes. */
function runningOn(machine: Machine): Running {
  const commands = machine.shell('ps -eo args').split('\n');
  const count = (start: string): number => commands.filter((one) => one.startsWith(start)).length;
  return { one: count('sleep 72000'), each: count('sleep 73000'), web: count('httpd -f -h /www') };
}

function isAsWanted(all: readonly Running[]): boolean {
  const sum = (key: keyof Running): number => all.reduce((total, one) => total + one[key], 0);
  return sum('one') === app.copies && sum('web') === app.webs && all.every(({ each }) => each === 1);
}

function answersEverywhere({ machines }: Lab): boolean {
  return machines.every((machine) =>
    machines.every((other) =>
      machine
        .shell(`curl -sS -m 2 http://${other.address}:8080/hostname 2>&1 || true`)
        .startsWith('web'),
    ),
  );
}
