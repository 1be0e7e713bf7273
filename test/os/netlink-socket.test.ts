import { expect, test } from 'vitest';
import { netlinkFamily, openNetlink } from '../../src/os/netlink-socket.ts';

const getLinks = { type: 18, flags: 0, payload: Buffer.alloc(16) };

test('a closed socket sends nothing to the next one with its descriptor', async () => {
  const closed = openNetlink(netlinkFamily.route);
  closed.close();
  const next = openNetlink(netlinkFamily.route);
  try {
    expect(next.dump(getLinks).length).toBeGreaterThan(0);
    expect(() => closed.dump(getLinks)).toThrow('the socket is closed');
    expect(() => closed.get(getLinks)).toThrow('the socket is closed');
    expect(() => closed.request([getLinks])).toThrow('the socket is closed');
    await expect(closed.requestSlow([getLinks])).rejects.toThrow('the socket is closed');
  } finally {
    next.close();
  }
});
