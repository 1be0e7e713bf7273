import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../e2e/product/world.ts';
import { admit } from './admit.ts';
import { print, timed } from './demo-print.ts';
import type { Machine } from './machine.ts';

// The parts of `make lab-demo` that put the database of examples/fullstack at risk.
const volume = 'fullstack_db-data';

function nodeStates(manager: Machine): Promise<string> {
  return manager.ok(['node', 'ls', '--format', '{{.ID}} {{.Hostname}} {{.Status}}']);
}

/** The texts of all notes, once the application answers through this node. */
export async function readNotes(client: Machine, through: Machine): Promise<string[]> {
  const ask = async (): Promise<string> =>
    client.shell(`curl -fs -m 5 http://${through.address}:8080/api/notes || true`);
  const text = await eventually(ask, (answer) => answer.includes('"body"'), 90_000);
  return [...text.matchAll(/"body":\s*"([^"]*)"/g)].map(([, body = '']) => body).sort();
}

/** Errors: if a note is missing. */
export async function compareNotes(
  client: Machine,
  through: Machine,
  written: readonly string[],
): Promise<string> {
  const read = await readNotes(client, through);
  const missing = written.filter((one) => !read.includes(one));
  if (missing.length > 0) throw new Error(`notes were lost: ${missing.join(', ')}`);
  return `all ${written.length} notes read back through ${through.name}`;
}

export async function stall(node: Machine, manager: Machine): Promise<void> {
  print(`\n${node.name}, which has the database, stalls for 8 s:`);
  node.signalDaemon('SIGSTOP');
  await sleep(8_000);
  node.signalDaemon('SIGCONT');
  await timed(async () => {
    await eventually(
      () => nodeStates(manager),
      (text) => text.includes(`${node.name} Ready`),
    );
    return `${node.name} is ready again`;
  });
}

/** Follows docs/backup.md. `old`: all nodes; `fresh`: two machines that were never used. */
export async function restoreOnNewMachines(options: {
  readonly manager: Machine;
  readonly database: Machine;
  readonly old: readonly Machine[];
  readonly fresh: readonly [Machine, Machine];
}): Promise<void> {
  const {
    manager,
    database,
    old,
    fresh: [first, second],
  } = options;
  const [backup, archive] = [join(first.dir, 'swarm.backup'), join(first.dir, 'data.tar')];
  print('\nThe cluster and the volume are backed up, and then all five machines are lost:');
  await timed(async () => {
    await manager.ok(['store', 'backup', backup]);
    await manager.ok(['compose', '-p', 'fullstack', 'stop', 'db']);
    database.shell(
      `tar -cf ${archive} --numeric-owner -C "$(flotilla volume inspect -f '{{.Mountpoint}}' ${volume})" .`,
    );
    await Promise.all(old.map((one) => one.powerOff()));
    return 'two files are left';
  });
  await timed(async () => {
    await first.ok(['store', 'restore', backup]);
    await first.ok(['swarm', 'init']);
    await admit(first, second, 'worker');
    return `${first.name} has the cluster's state, and ${second.name} has joined`;
  });
  await timed(async () => {
    const isDown = (text: string): boolean => old.every(({ name }) => text.includes(`${name} Down`));
    await eventually(() => nodeStates(first), isDown, 60_000);
    await first.ok(['service', 'scale', 'fullstack_db=0']);
    await first.ok(['node', 'rm', '--force', ...old.map((one) => one.name)]);
    first.shell(`flotilla run --rm -i -v ${volume}:/data busybox tar -x -C /data < ${archive}`);
    await first.ok(['service', 'scale', 'fullstack_db=1']);
    return `the old nodes are removed, and the database runs on ${first.name} with the copy of its volume`;
  });
}
