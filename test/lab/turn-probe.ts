import { appendFileSync } from 'node:fs';

// Loaded into a daemon with `--import`. It records the CPU time between two runs of a timer, which is how long the
// timers of the store have to wait on an idle machine. Other processes don't affect it.
const file = `${process.env['HOME']}/turns`;
let lastMs = usedMs();

if (process.argv[1]?.endsWith('/daemon.js') === true)
  setInterval(() => {
    const turnMs = usedMs() - lastMs;
    if (turnMs > 20) appendFileSync(file, `${Math.round(turnMs)}\n`);
    lastMs = usedMs();
  }, 10).unref();

function usedMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}
