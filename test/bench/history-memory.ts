// Prints the megabytes that two hours of recording 50 services add to a process. In: the file of a history.
// In a daemon, the garbage of the start comes and goes, and hides this figure.
import { Recorder } from '../../src/actions/history/recorder.ts';
import { createUsageMeter } from '../../src/os/machine-usage.ts';
import { realClock } from '../../src/os/real-clock.ts';

let nowMs = Date.now();
const ids = Array.from({ length: 50 }, (_, index) => String(index).padStart(64, 'a'));
const tasks = ids.map((containerId, index) => ({
  task: { containerId },
  service: { projectName: 'app', name: `s${index}` },
}));
const usage = () => ({
  cpuMs: nowMs,
  memoryBytes: 3e8,
  network: { receivedBytes: 1, sentBytes: 1 },
  disk: { readBytes: 1, writtenBytes: 1 },
});
const parts = {
  path: process.argv[2],
  clock: { ...realClock, nowMs: () => nowMs },
  log: { warn: () => process.exit(1) },
  facts: { hostname: 'node1', cpuCount: 2 },
  machineUsage: createUsageMeter('/'),
  assigned: () => ({ tasks }),
  engine: { containers: { list: () => ids.map((id) => ({ id })), usage } },
  ingress: async () => ({ state: { services: [] } }),
};

async function residentBytes(): Promise<number> {
  globalThis.gc?.();
  await realClock.sleep(2_000);
  return process.memoryUsage.rss();
}

await parts.machineUsage();
const before = await residentBytes();
const recorder = new Recorder(parts as never, { startMs: nowMs, crashes: [] });
for (let round = 0; round < 240; round += 1, nowMs += 30_000) await recorder.round();
process.stdout.write(String(((await residentBytes()) - before) / 1e6));
await recorder.close();
