import { Socket } from 'node:net';
import { expect, test } from 'vitest';
import { silentLog } from '../../src/base/log.ts';
import { NameLink } from '../../src/net/dns/name-link.ts';
import { realClock } from '../../src/os/real-clock.ts';

test('a request on a connection that is closing only fails once its owner knows, and can try again', async () => {
  const socket = new Socket();
  let isKnown = false;
  const onClose = (): void => void (isKnown = true);
  const link = new NameLink(socket, {
    clock: realClock,
    log: silentLog,
    answerMs: 60_000,
    isStarting: false,
    onClose,
  });
  socket.destroy();
  expect(await link.replace([]).catch(() => isKnown)).toBe(true);
  await expect(link.replace([])).rejects.toThrow('closed');
});
