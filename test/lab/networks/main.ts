import assert from 'node:assert/strict';
import { openLab } from '../lab.ts';
import { joinBehindNat, joinOverIpv6, joinWithTwoInterfaces, moveManagers } from './addresses.ts';
import { addBehindNat } from './over-ssh.ts';
import { breakPaths } from './paths.ts';
import { bootSnapshots, returnAfterMonths } from './refusals.ts';
import { print } from './shop.ts';
import { upgradeAndReboot } from './upgrade.ts';

// `make lab-networks`: each story gets new machines. In: a registry on this host's loopback, names of stories,
// and libfaketime.
const [mirror = '', only = '', clockLibrary = ''] = process.argv.slice(2);
const stories = {
  paths: { nodes: 3, play: breakPaths },
  nat: { nodes: 3, play: joinBehindNat },
  ssh: { nodes: 2, play: addBehindNat },
  ipv6: { nodes: 3, play: joinOverIpv6 },
  interfaces: { nodes: 3, play: joinWithTwoInterfaces },
  moves: { nodes: 3, play: moveManagers },
  snapshots: { nodes: 3, play: bootSnapshots },
  expired: { nodes: 2, play: returnAfterMonths, clockLibrary },
  upgrade: { nodes: 4, play: upgradeAndReboot },
};

for (const name of only === '' ? Object.keys(stories) : only.split(',')) {
  assert.ok(name in stories, `the stories are ${Object.keys(stories).join(', ')}`);
  const { play, ...options } = stories[name];
  const lab = await openLab({ mirror, ...options });
  try {
    await play(lab);
    print(`PASSED ${name}`);
  } catch (error) {
    for (const one of lab.machines) print(`--- ${one.name}\n${one.log(15)}`);
    print(`FAILED ${name}: ${error instanceof Error ? error.stack : String(error)}`);
    process.exitCode = 1;
  } finally {
    await lab.close();
  }
}
process.exit();
