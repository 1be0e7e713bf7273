import assert from 'node:assert/strict';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Lab } from '../lab.ts';
import { address6Of, addressOf, routerAddressOf } from '../switch.ts';
import { deployShop, flotilla, joinLine, untilConnected, untilShown } from './shop.ts';

const threeManagers = /(?:Ready +Active +(?:Leader|Reachable)[^]*){3}/;

/** Each machine has only a private address, as on AWS. */
export async function joinBehindNat(lab: Lab): Promise<void> {
  const [first, second, third] = lab.machines;
  for (const [index, one] of lab.machines.entries())
    await lab.moveBehind(one.name, index + 1, { isForwarding: true });
  await flotilla(first, 'swarm init');
  const asManager = await joinLine(first, 'manager', routerAddressOf(1));
  assert.match(
    await flotilla(second, `${asManager} --advertise-addr eth0`, 1),
    /--advertise-addr 198.18.0.202/,
  );
  assert.doesNotMatch(await flotilla(first, 'node ls'), /node2/);
  await flotilla(second, asManager);
  // The second manager only knows the private address of the leader from its store.
  await flotilla(third, await joinLine(first, 'worker', routerAddressOf(2)));
  await deployShop(second);
  await untilConnected(lab.machines);
  await flotilla(first, 'node promote node3');
  await untilShown(third, 'node ls', threeManagers);
  await untilShown(third, 'status', /No problems/);

  for (const one of [second, third])
    appendFileSync(join(one.dir, 'hosts'), `${routerAddressOf(1)} shop.test\n`);
  await first.powerOff();
  await untilShown(second, 'status', /shop\.test A 198\.18\.0\.201/);
  await first.powerOn();
  await untilShown(first, 'node ls', threeManagers);
  await untilConnected(lab.machines);
}

/** The first and the last machine have only IPv6. The one between them advertises IPv4. */
export async function joinOverIpv6({ machines }: Lab): Promise<void> {
  const [first, second, third] = machines;
  for (const one of machines) await one.ok(['pull', 'busybox']);
  for (const one of [first, third]) one.shell('ip -4 address flush dev eth0');
  assert.match(await flotilla(first, 'swarm init'), /\[2001:2::1\]:2377/);
  await flotilla(
    second,
    `${await joinLine(first, 'worker', address6Of(1))} --advertise-addr ${second.address}`,
  );
  await flotilla(
    third,
    `${await joinLine(first, 'manager', address6Of(1))} --advertise-addr ${address6Of(3)}`,
  );
  assert.match(await deployShop(first), /enable_ipv6/);
  await untilConnected(machines);
}

/** A new router gives all managers other addresses. */
export async function moveManagers({ machines }: Lab): Promise<void> {
  const [first, second, third] = machines;
  // Otherwise, they would find each other over IPv6.
  for (const one of machines) one.shell('ip -6 address flush dev eth0');
  await flotilla(first, 'swarm init');
  for (const one of [second, third]) await flotilla(one, await joinLine(first, 'manager'));
  await deployShop(first);
  for (const [index, one] of machines.entries())
    one.shell(`ip -4 address flush dev eth0; ip address add ${addressOf(101 + index)}/24 dev eth0`);
  for (const line of ['status', 'doctor'])
    await untilShown(first, line, /set-address --advertise-addr 198.18.0.101/);
  assert.match(await flotilla(first, 'swarm set-address --advertise-addr eth0'), /not found a leader/);
  for (const one of [second, third])
    await flotilla(one, `swarm set-address --advertise-addr eth0 ${addressOf(101)}`);
  await untilShown(third, 'node ls', threeManagers);
  await untilConnected(machines);
  await untilShown(second, 'status', /No problems/);
}

/** Two managers advertise a private network that the worker lacks. The worker's firewall drops UDP at first. */
export async function joinWithTwoInterfaces({ machines }: Lab): Promise<void> {
  const [first, second, third] = machines;
  for (const one of machines) one.shell('ip -6 address flush dev eth0');
  for (const [index, one] of [first, second].entries())
    one.shell(`ip link add eth1 type vxlan id 9 dstport 9999 remote ${machines[1 - index].address} &&
      ip address add 192.0.2.${index + 1}/24 dev eth1 && ip link set eth1 up`);
  assert.match(await flotilla(first, 'swarm init', 1), /several addresses[^]*--advertise-addr/);
  await flotilla(first, 'swarm init --advertise-addr eth1');
  assert.doesNotMatch(await flotilla(second, await joinLine(first, 'manager', '192.0.2.1')), /WARN/);
  third.shell(`nft 'add table inet closed; add chain inet closed in { type filter hook input priority -10; };
    add rule inet closed in udp dport 2377 drop'`);
  assert.match(
    await flotilla(third, await joinLine(first, 'worker', second.address)),
    /ufw allow 2377.udp/,
  );
  const status = await untilShown(first, 'status', /between node3 and node1, node2/);
  assert.equal(status.match(/is broken/g)?.length, 1);
  third.shell('nft delete table inet closed');
  await deployShop(first);
  await untilConnected(machines);
  await untilShown(first, 'status', /^APPLICATION[^✘]*$/);

  await flotilla(first, 'service create --name free --replicas 3 --init busybox sleep 999');
  await flotilla(
    first,
    'service create --name tied --constraint node.hostname==node2 --init busybox sleep 999',
  );
  await flotilla(first, 'node update --availability drain --wait node3');
  assert.equal(await third.ok(['ps', '-q']), '');
  assert.match(
    await flotilla(first, 'node update --availability drain --wait node2', 1),
    /tied.* could not leave/,
  );
}
