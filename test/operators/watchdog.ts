import { writeSync } from 'node:fs';
import { Session } from 'node:inspector';
import { isMainThread, Worker, workerData } from 'node:worker_threads';

const eventName = 'watchdog';

/**
 * Ends the process if one run takes too much CPU time, which doesn't depend on the machine's load. An endless loop lets
 * no timer fire, so another thread interrupts it through the inspector.
 * Out: call it when a run begins, with a function that describes the run.
 */
export function startWatchdog(cpuMsMax: number): (describe: () => string) => void {
  let run: { readonly describe: () => string; readonly since: NodeJS.CpuUsage } | null = null;
  process.on(eventName, () => {
    const { user, system } = process.cpuUsage(run?.since);
    if (run === null || (user + system) / 1000 < cpuMsMax) return;
    Error.stackTraceLimit = 30;
    const { stack } = new Error(`the run has not ended after ${cpuMsMax} ms of CPU time`);
    writeSync(process.stdout.fd, `${run.describe()}\n${stack}\n`);
    process.exit(1);
  });
  new Worker(import.meta.filename, { workerData: cpuMsMax / 10, execArgv: [] }).unref();
  return (describe) => void (run = { describe, since: process.cpuUsage() });
}

if (!isMainThread)
  setInterval(() => {
    const session = new Session();
    session.connectToMainThread();
    session.post('Runtime.evaluate', { expression: `process.emit('${eventName}')` }, () =>
      session.disconnect(),
    );
  }, Number(workerData));
