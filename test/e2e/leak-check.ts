import { existsSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { createClient } from '../../src/api/client.ts';
import { ping } from '../../src/api/ping.ts';
import { isAppError } from '../../src/base/app-error.ts';
import { listTables } from '../../src/os/netlink-nft.ts';
import { netlinkFamily, openNetlink } from '../../src/os/netlink-socket.ts';
import { httpTransport } from '../../src/wire/http-client.ts';

/** What containers and networks leave behind in the kernel and as processes, as sorted text. */
export type Traces = Readonly<
  Record<
    'mounts' | 'namespaces' | 'links' | 'cgroups' | 'nft' | 'processes' | 'descriptors',
    readonly string[]
  >
>;

/**
 * Lists the machine's current state: everything if `scope` is empty, otherwise only what contains one of its
 * words (a data directory, a parent cgroup, a prefix of links), so that others can use the machine at the
 * same time.
 */
export function takeTraces(scope: readonly string[] = []): Traces {
  const inScope = (text: string): boolean =>
    scope.length === 0 || scope.some((word) => text.includes(word));
  return {
    mounts: readFileSync('/proc/self/mountinfo', 'utf8')
      .split('\n')
      .map((line) => line.split(' ')[4] ?? '')
      .filter((path) => path !== '' && inScope(path))
      .sort(),
    namespaces: namesIn('/run/netns').concat(namesIn('/var/run/flotilla/netns')).filter(inScope).sort(),
    links: namesIn('/sys/class/net').filter(inScope).sort(),
    cgroups: cgroupDirs('/sys/fs/cgroup', 4).filter(inScope).sort(),
    nft: nftTables().filter(inScope),
    processes: processLines()
      .filter((line) => /(?:^|\/)(?:conmon|crun|runc)\s/.test(line) && inScope(line))
      .sort(),
    descriptors: openDescriptors(),
  };
}

/** Without descriptors for a product that runs in other processes: the test's own connections are no leak. */
export type Baseline = Omit<Traces, 'descriptors'> & Partial<Traces>;

/**
 * Describes what has been added since then; [] if nothing leaked. Descriptors are compared by number, because
 * their names change.
 */
export function leaks(before: Baseline, after: Traces): string[] {
  const kinds = ['mounts', 'namespaces', 'links', 'cgroups', 'nft', 'processes'] as const;
  const found = kinds.flatMap((kind) =>
    after[kind].filter((one) => !before[kind].includes(one)).map((one) => `${kind}: ${one}`),
  );
  const { descriptors = after.descriptors } = before;
  const more = after.descriptors.filter((one) => !descriptors.includes(one));
  const count = after.descriptors.length - descriptors.length;
  return count > 0 ? [...found, `descriptors: ${count} more (${more.join(', ')})`] : found;
}

export function settledLeaks(
  before: Baseline,
  scope: readonly string[],
  kept?: RegExp,
): Promise<string[]> {
  return settled(() => leaks(before, takeTraces(scope)).filter((one) => kept?.test(one) !== true));
}

/** The kernel releases these a moment after their last user, and tells nobody. */
const releasedByKernel = /^(?:links|cgroups|processes|descriptors):/;
const releaseMsMax = 3000;

/**
 * Returns what is left when the daemon at `socketPath` has finished its clean-up. A mount or a rule is then a leak at
 * once. Without a daemon that can be asked, everything gets as much time as the kernel.
 */
export async function settled(findLeft: () => string[], socketPath?: string): Promise<string[]> {
  const isCleanedUp = socketPath !== undefined && (await cleanedUp(socketPath));
  const end = performance.now() + releaseMsMax;
  for (;;) {
    const left = findLeft();
    const mayChange = left.some((one) => !isCleanedUp || releasedByKernel.test(one));
    if (!mayChange || performance.now() > end) return left;
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

/** false if no daemon runs, if it is locked, or if it is of an earlier release. */
async function cleanedUp(socketPath: string): Promise<boolean> {
  try {
    await createClient(httpTransport({ socketPath })).call(ping, { cleanedUp: true });
    return true;
  } catch (error) {
    if (isAppError(error, 'DAEMON_TIMEOUT')) throw error;
    return false;
  }
}

function namesIn(dir: string): string[] {
  return existsSync(dir) ? readdirSync(dir) : [];
}

function cgroupDirs(dir: string, depth: number): string[] {
  if (depth === 0) return [];
  let entries;
  try {
    entries = readdirSync(dir, { withFileTypes: true });
  } catch {
    // It has disappeared in the meantime.
    return [];
  }
  return entries
    .filter((one) => one.isDirectory())
    .flatMap((one) => [join(dir, one.name), ...cgroupDirs(join(dir, one.name), depth - 1)]);
}

/** NOTE: not by `nft list tables`, which reads all rules, and starts again whenever another program changes one. */
function nftTables(): string[] {
  const socket = openNetlink(netlinkFamily.netfilter);
  try {
    return listTables(socket).sort();
  } finally {
    socket.close();
  }
}

function processLines(): string[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .flatMap((pid) => {
      try {
        return [readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ')];
      } catch {
        return [];
      }
    });
}

/**
 * The open descriptors of this process. NOTE: a child process that counts them sometimes also sees its own
 * pipes, which we have not closed yet.
 */
export function openDescriptors(): string[] {
  return readdirSync('/proc/self/fd').flatMap((fd) => {
    try {
      return [readlinkSync(`/proc/self/fd/${fd}`)];
    } catch {
      return [];
    }
  });
}
