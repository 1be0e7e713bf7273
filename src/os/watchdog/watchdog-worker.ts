import { readFileSync } from 'node:fs';
import process from 'node:process';
import { workerData } from 'node:worker_threads';
import { connectUnixDatagrams } from '../sockets/unix-datagram.ts';
import { createProgressJudge, parseThreadStat } from './progress.ts';
import type { WatchdogData } from './watchdog.ts';

// The thread of watchdog.ts. It must never touch a disk. Source: sd_notify(3).

const { socketPath, deadlineMs, everyMs, turns }: WatchdogData = workerData;
const hasProgressed = createProgressJudge();
let socket = connectUnixDatagrams(socketPath);

socket.send(Buffer.from(`WATCHDOG_USEC=${Math.round(deadlineMs * 1000)}`));
setInterval(() => {
  if (isWorking()) sendSign();
}, everyMs);

function isWorking(): boolean {
  try {
    const stat = readFileSync(`/proc/self/task/${process.pid}/stat`, 'utf8');
    return hasProgressed({ turns: Atomics.load(turns, 0), ...parseThreadStat(stat) });
  } catch {
    // A lack of descriptors or of memory is no hang.
    return true;
  }
}

function sendSign(): void {
  try {
    socket.send(Buffer.from('WATCHDOG=1'));
  } catch {
    reconnect();
  }
}

/** systemd may have a new socket after its own upgrade. */
function reconnect(): void {
  try {
    const next = connectUnixDatagrams(socketPath);
    socket.close();
    socket = next;
  } catch {
    // The next sign tries again.
  }
}
