import assert from 'node:assert/strict';
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Lab } from '../lab.ts';
import { loadText, startLoad } from '../start-load.ts';
import { startSwarm } from '../start-swarm.ts';
import { deployShop, flotilla, joinLine, print, untilConnected, untilShown } from './shop.ts';

/** The third machine boots a snapshot of the worker, and then one of the only manager. */
export async function bootSnapshots({ machines }: Lab): Promise<void> {
  const [first, second, copy] = machines;
  await startSwarm([first, second]);
  await deployShop(first);
  await untilConnected([first, second]);
  const load = startLoad(first, [`http://${second.address}:8080/`], 'load.ts', 100);
  for (const original of [second, first]) {
    await copy.powerOff();
    rmSync(join(copy.dir, 'root'), { recursive: true });
    cpSync(join(original.dir, 'root'), join(copy.dir, 'root'), {
      recursive: true,
      filter: (path) => !/\/engine\/|\.sock$/.test(path),
    });
    await copy.powerOn();
    await copy.run(['info']);
    await untilShown(
      first,
      'status',
      new RegExp(`${copy.address} as ${original.name}.*${original.address}`),
    );
    await untilShown(copy, 'doctor', /✘ cluster: .*is a copy/);
    assert.doesNotMatch(copy.shell('ip link'), /wg:/);
    await flotilla(first, 'compose -p shop logs');
  }
  await flotilla(copy, 'swarm leave --force');
  assert.doesNotMatch(await flotilla(copy, 'compose ls -a'), /shop/);
  await untilShown(first, 'status', /No problems/);
  const results = await load.end();
  print(loadText(results));
  assert.deepEqual(
    results.flatMap((one) => one.failures),
    [],
  );
}

export async function returnAfterMonths({ machines }: Lab): Promise<void> {
  const [first, second] = machines;
  await startSwarm(machines);
  const ids = await flotilla(first, 'node ls -q');
  await second.powerOff();
  for (const one of machines) one.setClock(200 * 24 * 3600);
  await second.powerOn();
  await second.run(['info']);
  await untilShown(first, 'status', /as node2: its certificate has expired/);
  await untilShown(second, 'doctor', /✘ cluster: .*has expired/);
  await flotilla(second, await joinLine(first, 'worker'));
  assert.equal(await flotilla(first, 'node ls -q'), ids);
  await untilShown(first, 'status', /No problems/);
}
