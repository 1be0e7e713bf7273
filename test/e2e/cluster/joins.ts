import { randomBytes } from 'node:crypto';
import type { Machine } from '../../lab/machine.ts';
import { writeFiles } from '../releases/release.ts';

/** Writes more than the leader sends at once, and too little for a snapshot. */
export async function fillLog(machine: Machine): Promise<void> {
  for (let round = 0; round < 8; round += 1) {
    const lines = ['A', 'B'].map((key) => `${key}=${randomBytes(66_000).toString('base64')}\n`);
    writeFiles(machine, { 'filler.env': lines.join('') });
    await machine.ok(['env', 'set', 'filler', '--env-file', 'filler.env']);
  }
}

/** Lets a machine join as a manager. Unlike the command, the API does not wait a minute for its vote. */
export async function beginJoin(manager: Machine, machine: Machine): Promise<void> {
  const token = (await manager.ok(['swarm', 'join-token', '-q', 'manager'])).trim();
  await machine.ok(['info']);
  machine.shell(`curl -fsS --unix-socket $FLOTILLA_RUN/flotilla.sock http://daemon/v1/swarm/join \
    --json '${JSON.stringify({ token, managers: [manager.address] })}'`);
}
