import { eventually } from '../e2e/product/world.ts';
import type { Ran } from '../run-process.ts';
import type { Machine } from './machine.ts';

export async function succeed(running: Promise<Ran>): Promise<void> {
  const { code, stderr } = await running;
  if (code !== 0) throw new Error(`the command ended with ${code}: ${stderr}`);
}

/** SIGUSR2 takes the daemon along the path of a shutdown. systemd would wait for 270 s. */
export async function shutDown(machine: Machine): Promise<void> {
  const pid = machine.shell(`cat ${machine.dir}/run/daemon.pid`).trim();
  machine.signalDaemon('SIGUSR2');
  await eventually(
    () => machine.shell(`cat /proc/${pid}/cmdline 2>/dev/null || true`),
    (command) => command === '',
    270_000,
  ).finally(() => machine.powerOff());
}

export async function boot(machine: Machine): Promise<void> {
  if (!machine.isOn) await machine.powerOn();
  await machine.ok(['info']);
}
