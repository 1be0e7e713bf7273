import { uptime } from 'node:os';
import { dirname, join } from 'node:path';
import { type CgroupLayout, freezerFile } from '../cgroup.ts';
import { startChild } from '../spawn.ts';
import { readTextSync, replaceVolatileSync } from '../sync-files.ts';

/** A lease ends in `ms`. With `keepsEarlierEnd`, a lease that exists is not extended. */
export type Lease = { readonly ms: number; readonly keepsEarlierEnd: boolean };

/**
 * Ends when the lease is removed. When the machine's uptime passes the one in the lease, it kills the processes of a
 * control group. The uptime includes the time in which the machine was suspended. In: the lease, the group's directory.
 */
const script = `trap '' HUP INT TERM
while sleep 2; do
  read -r due <"$1" || exit
  read -r now rest </proc/uptime
  [ "\${now%.*}" -ge "$due" ] || continue
  pids=$(find "$2" -name cgroup.procs -exec cat {} +)
  [ -n "$pids" ] || { rm -f "$1"; exit; }
  kill -KILL $pids
done`;

/** Sets the end of a lease. The group's processes are killed then, unless the file was removed. */
export function renewLease(
  file: string,
  group: { readonly layout: CgroupLayout; readonly path: string },
  { ms, keepsEarlierEnd }: Lease,
): void {
  const { layout, path } = group;
  const [former, due] = [readTextSync(file), Math.ceil(uptime() + ms / 1000)];
  if (keepsEarlierEnd && former !== null && Number(former) <= due) return;
  replaceVolatileSync(file, `${due}\n`);
  if (former !== null) return;
  const dir = dirname(freezerFile(layout, path) ?? join(layout.root, 'pids', path, 'cgroup.procs'));
  startChild(['setsid', '--fork', 'sh', '-c', script, 'sh', file, dir], {
    stdio: ['ignore', 'ignore', 'ignore'],
  });
}
