import { appendFileSync, existsSync, writeFileSync } from 'node:fs';
import { setPriority } from 'node:os';

// Loaded into a daemon with `--import`. It records the CPU time between two runs of a timer, which is how long the
// timers of the store have to wait on an idle machine. Other processes don't affect it.
const file = `${process.env['HOME']}/turns`;
let lastMs = usedMs();

if (process.argv[1]?.endsWith('/daemon.js') === true) {
  takePrecedence();
  setInterval(() => {
    const turnMs = usedMs() - lastMs;
    if (turnMs > 20) appendFileSync(file, `${Math.round(turnMs)}\n`);
    lastMs = usedMs();
  }, 10).unref();
}

/** The limits are for a manager that has a core. Other tests on this machine must not cause its elections. */
function takePrecedence(): void {
  const niceness = -7;
  setPriority(niceness);
  // Many kernels share the processor between sessions first, and a daemon has a session of its own.
  if (existsSync('/proc/self/autogroup')) writeFileSync('/proc/self/autogroup', String(niceness));
}

function usedMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}
