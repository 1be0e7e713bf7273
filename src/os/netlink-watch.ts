import { decodeMessages } from './netlink-message.ts';
import type { NetlinkReply } from './netlink-message.ts';
import { checked, errnoOf } from './libc.ts';
import { afNetlink, netlinkFamily, openRawNetlink, solNetlink } from './netlink-socket.ts';

/**
 * Notices changes to links, addresses, routes and rules, at no cost while there are none: the kernel queues
 * its notifications, and nothing reads them until somebody asks.
 */
export type NetlinkWatch = {
  /** Whether anything has changed since the last call. */
  readonly hasChanged: () => boolean;
  readonly close: () => void;
};

/** The groups of notifications, for IPv4 and IPv6. Source: linux/rtnetlink.h, RTNLGRP_*. */
export const routingGroups = {
  links: [1],
  addresses: [5, 9],
  routes: [7, 11],
  nextHops: [32],
  rules: [8, 19],
} as const;

const addMembership = 1;
const doNotWait = 0x40;
const enobufs = 105;
const eagain = 11;

/**
 * In: groups of the family (by default RTNLGRP_*), and which notifications count. The socket stays in the current
 * network namespace.
 */
export function openNetlinkWatch(
  groups: readonly number[],
  isRelevant: (notification: NetlinkReply) => boolean,
  family: number = netlinkFamily.route,
): NetlinkWatch {
  const { fd, libc, set } = openRawNetlink(family);
  const address = Buffer.alloc(12);
  address.writeUInt16LE(afNetlink, 0);
  checked('bind', libc.bind(fd, address, address.length));
  for (const group of groups) checked('setsockopt', set(solNetlink, addMembership, group));
  return {
    hasChanged: () => {
      let found = false;
      for (;;) {
        const count = libc.recv(fd, libc.buffer, libc.buffer.length, doNotWait);
        const errno = errnoOf(count);
        if (errno === eagain) return found;
        // NOTE: ENOBUFS: there were more notifications than fit into the socket.
        if (errno !== 0 && errno !== enobufs) return true;
        found ||= errno !== 0 || decodeMessages(libc.buffer.subarray(0, count)).some(isRelevant);
      }
    },
    close: () => libc.close(fd),
  };
}

/** Keeps the result of `dump` until the kernel sends a notification to one of these groups. */
export function watchedDump<T extends object>(
  groups: readonly number[],
  dump: () => T,
): { readonly read: () => T; readonly close: () => void } {
  const watch = openNetlinkWatch(groups, () => true);
  let known: T | null = null;
  return {
    read: () => {
      if (watch.hasChanged()) known = null;
      return (known ??= dump());
    },
    close: watch.close,
  };
}
