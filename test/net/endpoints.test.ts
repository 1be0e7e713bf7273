import { expect, test } from 'vitest';
import { searchEndpoint } from '../../src/net/overlay/endpoint-rules.ts';
import { afterRound, newPath } from '../../src/net/overlay/path-rules.ts';

/** A peer that advertises `a`. `run` returns WireGuard's endpoint after each round. */
function tunnel() {
  let [path, search, hasSession] = [newPath, undefined, false];
  const peer = {
    endpoint: 'a',
    run: (rounds, working) =>
      Array.from({ length: rounds }, () => {
        const answerBytes = working.includes(peer.endpoint) ? 1440 : 0;
        hasSession ||= answerBytes > 0;
        path = afterRound(path, {
          answerBytes,
          fullBytes: 1440,
          handshakeAgeS: hasSession ? 1 : Infinity,
        });
        search = searchEndpoint(search, {
          path,
          endpoint: peer.endpoint,
          hasSession,
          advertised: 'a',
          others: ['b', 'c'],
        });
        return (peer.endpoint = search.current);
      }).join(''),
  };
  return peer;
}

test('each address of a new peer gets the time for a handshake, and the one that answers is kept', () => {
  expect(tunnel().run(200, 'c')).toMatch(/^aab{6}a{6}c+$/);
});

test('a short break changes no address', () => {
  const peer = tunnel();
  expect(peer.run(5, 'abc') + peer.run(7, '') + peer.run(5, 'abc')).toMatch(/^a+$/);
});

test('a peer is reached at another address while its advertised one fails', () => {
  const peer = tunnel();
  peer.run(5, 'abc');
  expect(peer.run(12, 'c')).toMatch(/^a+bac+$/);
  expect(peer.run(20, 'abc')).toMatch(/^c+a+$/);
});

test('an address that a silent peer was heard from is not given up', () => {
  const peer = tunnel();
  peer.run(5, '');
  peer.endpoint = 'x';
  expect(peer.run(30, '')).toMatch(/^x{6}.{6}x{6}.{6}x{6}$/);
});
