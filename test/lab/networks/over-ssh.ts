import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { checkout, giveOwnSystem, ok, serveSsh, sh } from '../../e2e/install/packages.ts';
import type { Lab } from '../lab.ts';
import { routerAddressOf } from '../switch.ts';
import { print } from './shop.ts';

/** The README's commands, on machines that only have private addresses. */
export async function addBehindNat(lab: Lab): Promise<void> {
  const [first, second] = lab.machines;
  const key = join(first.dir, '..', 'key');
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key]);
  writeFileSync(`${key}.known`, `* ${readFileSync(`${key}.pub`, 'utf8')}`);
  for (const [index, one] of lab.machines.entries()) {
    await lab.moveBehind(one.name, index + 1, { isForwarding: true });
    giveOwnSystem(one);
  }
  await serveSsh(second, key);
  await ok(first, `${checkout}/packaging/install.sh; flotilla swarm init`);
  const ssh = `-o IdentityFile=${key} -o IdentitiesOnly=yes -o UserKnownHostsFile=${key}.known -o BatchMode=yes`;
  const added = await sh(first, `flotilla node add ${ssh} --role manager admin@${routerAddressOf(2)}`);
  print(added.stdout + added.stderr);
  assert.equal(added.code, 0);
  assert.doesNotMatch(added.stderr, /NET_NODE_SILENT/);
  assert.match(await ok(first, 'flotilla node ls'), /node2 +Ready +Active +Reachable/);
}
