import { once } from 'node:events';
import { createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { AppError } from '../../src/base/app-error.ts';
import { clusterAddresses } from '../../src/membership/addresses.ts';
import { awaitCallBack, callBack } from '../../src/membership/call-back.ts';
import { reachManager } from '../../src/membership/reach-manager.ts';
import { usableAddresses } from '../../src/model/node-addresses.ts';
import { steppedClock } from '../fakes/stepped-clock.ts';

// Each address is named after what happens there.
test.for([
  [['works', 'silent'], 'works', ['works']],
  [['silent', 'works'], 'works', ['works']],
  [['WIRE_NOT_TRUSTED', 'works'], 'works', ['works']],
  [['silent', 'MANAGER_NOT_LEADER'], 'MANAGER_NOT_LEADER', ['MANAGER_NOT_LEADER']],
  [['WIRE_NO_MANAGER', 'WIRE_NOT_TRUSTED', 'silent'], 'WIRE_NO_MANAGER', []],
])('a manager with the addresses %j gives %s', async ([addresses, expected, answered]) => {
  using clock = steppedClock(100, 1);
  const ask = async (address, ended) => {
    if (address === 'works') return address;
    if (address !== 'silent') throw new AppError({ code: address, message: '' });
    await once(ended, 'abort');
    throw ended.reason;
  };
  const used = [];
  const asked = reachManager({ addresses, clock, ask, onAnswer: (one) => used.push(one) });
  expect(await asked.catch((error) => error.code)).toBe(expected);
  expect(used).toEqual(answered);
});

test.for([
  [['2001:db8::1'], undefined, '2001:db8::1', '::'],
  [['192.0.2.1', '2001:db8::1'], undefined, '192.0.2.1', '::'],
  [['192.0.2.1', '2001:db8::1'], 'eth0', '192.0.2.1', '::'],
  [['192.0.2.1', '2001:db8::1'], '2001:db8::1', '2001:db8::1', '::'],
  [['192.0.2.1'], undefined, '192.0.2.1', '0.0.0.0'],
])(
  'a machine with %j that is given %s advertises %s, and listens on %s',
  ([all, advertise, host, listen]) => {
    const known = all.map((address) => ({ link: 'eth0', address }));
    expect(clusterAddresses({ advertise }, known, null)).toEqual({
      advertise: { host, port: 2377 },
      listen: { host: listen, port: 2377 },
    });
  },
);

test('a node can only name addresses that another machine could have', () => {
  expect(
    usableAddresses(['127.0.0.1', '169.254.1.1', '::1', 'fe80::1', '224.0.0.1', 'text', '10.0.0.1']),
  ).toEqual(['10.0.0.1']);
});

test('the leader only admits a manager at an address where that machine answers', async () => {
  const silent = createServer().listen(0, '127.0.0.1');
  await once(silent, 'listening');
  onTestFinished(() => void silent.close());
  const { port } = silent.address();
  using _ = await awaitCallBack(`127.0.0.2:${port}`, 'word');
  using clock = steppedClock(20, 1);
  const node = { address: `127.0.0.1:${port}`, origin: '127.0.0.2', word: 'word', isChosen: false };
  const hintFor = (fields) => callBack({ ...node, ...fields }, clock).catch((error) => error.hint);
  expect(await callBack(node, clock)).toBe(`127.0.0.2:${port}`);
  expect(await hintFor({ isChosen: true })).toContain(`--advertise-addr 127.0.0.2:${port}`);
  expect(await hintFor({ word: 'other' })).toContain(`open port ${port}`);
});
