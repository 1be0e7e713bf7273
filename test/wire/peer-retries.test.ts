import { expect, onTestFinished, test } from 'vitest';
import { silentLog } from '../../src/base/log.ts';
import { realClock } from '../../src/os/real-clock.ts';
import { openPeerTransport } from '../../src/wire/peer-transport.ts';

test('messages for a member that is out of reach leave one timer for each lane', async () => {
  const timers = new Set<() => void>();
  let failures = 0;
  const after = (_: number, fire: () => void): (() => void) => {
    failures += 1;
    timers.add(fire);
    return () => void timers.delete(fire);
  };
  const open = (name: string) =>
    openPeerTransport({
      memberId: name,
      clusterKey: name,
      listen: { host: '127.0.0.1', port: 0 },
      security: null,
      clock: { ...realClock, after },
      log: silentLog,
      onFrame: () => undefined,
      onLost: () => undefined,
    });
  const [own, refusing] = [await open('a'), await open('b')];
  for (const one of [own, refusing]) onTestFinished(() => one.close());
  own.setPeers(new Map([['b', `127.0.0.1:${refusing.port}`]]));
  for (let count = 2; count <= 5; count += 1) {
    await expect.poll(() => failures, { timeout: 10_000 }).toBe(count);
    expect(timers.size).toBe(2);
    own.send('b', 'beat', new Uint8Array(1));
  }
});
