import { isWithin } from '../../base/absolute-path.ts';

/** Sockets, kernel file systems and the time zone exist on every node, and contain no data. */
const pathsOfEveryNode: readonly string[] = [
  '/run',
  '/var/run',
  '/dev',
  '/proc',
  '/sys',
  '/etc/localtime',
  '/etc/timezone',
];

export function isOfEveryNode(path: string): boolean {
  return pathsOfEveryNode.some((root) => isWithin(root, path));
}
