import { describe, expect, test } from 'vitest';
import { decideRecords, servingAddresses } from '../../src/model/dns-records/decide-records.ts';
import { fc } from '../property.ts';

const [a, b, c, v6, other] = ['192.0.2.1', '192.0.2.2', '192.0.2.3', '2001:db8::1', '198.51.100.9'];
const up = (ip, seconds = 999, addedAgoMs = Infinity) => ({
  ip,
  isServing: true,
  lastedMs: seconds * 1000,
  addedAgoMs,
});
const down = (ip, seconds = 999) => ({ ...up(ip, seconds), isServing: false });

describe('the records of a name', () => {
  test.for([
    ['stay during a short failure', [a, b], [up(a), down(b, 14)], [], []],
    ['lose an address that has failed for 15 s', [a, b], [up(a), down(b, 15)], [], [b]],
    ['wait for an address that has just returned', [a], [up(a), up(b, 119)], [], []],
    ['get it after two steady minutes', [a], [up(a), up(b, 120)], [b], []],
    ['get it at once if no other one serves', [a], [down(a), up(b, 0, 0)], [b], [a]],
    ['do not get one that was added a short while ago', [a], [up(a), up(b, 120, 200_000)], [], []],
    ['stay if no node serves', [a, b], [down(a), down(b)], [], []],
    ['stay if only the address of a stranger would remain', [a, other], [down(a)], [], []],
    ['stay while nothing is known about the others', [a, b], [down(a)], [], []],
    ['keep the last IPv4 address', [a, v6], [down(a), up(v6)], [], []],
    ['lose the last IPv6 address if IPv4 serves', [a, v6], [up(a), down(v6)], [], [v6]],
  ])('%s', ([, listed, health, added, removed]) => {
    expect(decideRecords(listed, health)).toEqual({ added, removed });
  });

  test('only lose failing addresses of nodes, and then keep one that serves', async () => {
    const health = (ip) =>
      fc.record({
        ip: fc.constant(ip),
        isServing: fc.boolean(),
        lastedMs: fc.nat(200_000),
        addedAgoMs: fc.nat(900_000),
      });
    const all = fc.subarray([a, b, c, v6]).chain((ips) => fc.tuple(...ips.map(health)));
    await fc.assert(
      fc.property(fc.subarray([a, b, c, v6, other]), all, (listed, healths) => {
        const { added, removed } = decideRecords(listed, healths);
        const serves = (ip) => healths.find((one) => one.ip === ip)?.isServing;
        const after = [...listed.filter((ip) => !removed.includes(ip)), ...added];
        expect(added.filter((ip) => serves(ip) !== true)).toEqual([]);
        expect(removed.filter((ip) => serves(ip) !== false)).toEqual([]);
        expect(removed.length === 0 || after.some(serves)).toBe(true);
        expect(decideRecords(after, healths)).toEqual({ added: [], removed: [] });
      }),
    );
  });
});

describe('an address serves', () => {
  const probed = (ip, outside, inside) => ({ ip, isOfLeader: ip === a, outside, inside });
  test.for([
    ['not if its health path fails', [probed(b, 'refuses', 'serves')], []],
    [
      'if the leader does not reach its own one',
      [probed(a, 'silent', 'serves'), probed(b, 'serves', 'serves')],
      [a, b],
    ],
    [
      'not if only this one is silent',
      [probed(b, 'silent', 'serves'), probed(c, 'serves', 'serves')],
      [c],
    ],
    [
      'if a firewall hides all from the leader',
      [probed(a, 'serves', 'serves'), probed(b, 'silent', 'serves')],
      [a, b],
    ],
    [
      'if the leader has no IPv6',
      [probed(b, 'serves', 'serves'), probed(v6, 'silent', 'serves')],
      [b, v6],
    ],
    [
      'not if it is silent on both ways',
      [probed(a, 'serves', 'serves'), probed(b, 'silent', 'silent')],
      [a],
    ],
  ])('%s', ([, all, serving]) => {
    expect([...servingAddresses(all)]).toEqual(serving);
  });
});
