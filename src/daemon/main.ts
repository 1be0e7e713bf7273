import { parseArgs } from 'node:util';
import { AppError } from '../base/app-error.ts';
import { limits } from '../base/limits.ts';
import { jsonLog } from '../base/log.ts';
import { leaveCallersCgroup } from '../os/cgroup-move.ts';
import { daemonUsage, lockedExitCode } from '../os/daemon-start.ts';
import { setUpOutgoingConnections } from '../os/outbound/set-up.ts';
import { openOwnLog } from '../os/own-log.ts';
import { isMachineShuttingDown } from '../os/shutting-down.ts';
import { setOomScoreAdj } from '../os/oom-score.ts';
import { endProcess } from '../os/end-process.ts';
import { keepReturningMemory } from '../os/free-memory.ts';
import { tellReady } from '../os/ready-fd.ts';
import type { HeldKey } from '../membership/autolock.ts';
import { certificateChecks } from '../membership/certificate-check.ts';
import { type Daemon, startDaemon, unlockKeyOf } from './compose-root.ts';
import { checkConfig, readConfig } from './config.ts';
import { startLocked } from './locked.ts';
import { checkWithoutDaemon, removeNetwork } from './open-net.ts';
import { LocalListener } from '../server/local-listener.ts';
import { nameProcess } from '../os/process-name.ts';

/** Just above the value that the OOM killer never kills. */
const protectedScore = -999;

/**
 * `flotilla daemon`: runs until SIGTERM or SIGINT. Containers keep running, unless the machine is
 * shutting down, or the signal is SIGUSR2, which is sent when Flotilla is uninstalled.
 */
async function main(args: readonly string[]): Promise<void> {
  if (args.includes('--help') || args.includes('-h')) return void process.stdout.write(daemonUsage);
  const only = args.filter((one) => one !== 'daemon').join(' ');
  if (only === '--check-config') {
    await checkConfig(process.env);
    return endProcess(0);
  }
  if (process.getuid?.() !== 0)
    throw new AppError({
      code: 'DAEMON_NOT_ROOT',
      message: 'the daemon must run as root to create namespaces, mounts and networks',
      hint: 'sudo flotilla daemon; or, for a daemon of your own: flotilla rootless enable',
    });
  if (only === '--remove-network') {
    await removeNetwork(await readConfig(process.env));
    return endProcess(0);
  }
  if (only === '--check-network') {
    // It takes a moment, and cleans up after itself.
    process.on('SIGINT', () => undefined);
    const config = await readConfig(process.env);
    const checks = [
      ...(await checkWithoutDaemon(config)),
      ...(await certificateChecks(config.rootDir, Date.now())),
    ];
    return void process.stdout.write(`${JSON.stringify(checks)}\n`, () => endProcess(0));
  }
  const { readyFd, logFile } = readArguments(args);
  // With the caller's, the group could not reach the socket, nor the users of containers their files.
  process.umask(0o022);
  const config = await readConfig(process.env);
  const write = openOwnLog({
    fd: 2,
    file: logFile,
    bytesMax: limits.daemonLogBytesMax,
    lost: (lines) =>
      `${JSON.stringify({ time: new Date().toISOString(), level: 'warn', event: 'daemon.log-lines-lost', lines })}\n`,
  });
  const log = jsonLog({ write, nowMs: () => Date.now(), level: config.logLevel });
  process.on('unhandledRejection', (error) =>
    log.error('daemon.unhandled', {
      error: error instanceof Error ? (error.stack ?? error.message) : String(error),
    }),
  );
  // This process holds the store, the API and the health checks: the OOM killer should kill everything
  // else first.
  if (!setOomScoreAdj(protectedScore))
    log.info('daemon.oom-score', { message: "this process can't lower its own" });
  try {
    if (readyFd !== null) leaveCallersCgroup();
  } catch (error) {
    log.warn('daemon.cgroup', { message: 'logging out may end the containers', error: String(error) });
  }
  const localListener = new LocalListener(log);
  const key: HeldKey = { current: unlockKeyOf(process.env) };
  const locked = { config, key, localListener, log, restart: () => void restart() };
  const start = async (): Promise<Daemon> =>
    (await startLocked(locked)) ??
    startDaemon({
      config,
      key,
      env: process.env,
      log,
      localListener,
      restart: () => void restart(),
      onFatal: (error) => {
        // The store can no longer keep its guarantees: exit now, before anything else is acknowledged.
        // Containers keep running.
        log.error('daemon.fatal', { code: error.code, error: error.message, hint: error.hint });
        endProcess(1);
      },
    });
  let daemon = await start();
  let isChanging = false;
  /** Called when the node has joined or left a cluster. New requests wait meanwhile. */
  const restart = async (): Promise<void> => {
    if (isChanging) return;
    isChanging = true;
    log.info('daemon.restart');
    localListener.pause();
    try {
      await daemon.close({ withContainers: false });
      daemon = await start();
      isChanging = false;
    } catch (error) {
      log.error('daemon.restart-failed', {
        error: error instanceof Error ? error.stack : String(error),
      });
      endProcess(1);
    }
  };
  const stop = (signal: NodeJS.Signals): void => {
    // NOTE: during a restart nothing can be closed cleanly; exiting is as harmless as a crash.
    if (isChanging) return endProcess(0);
    isChanging = true;
    void isMachineShuttingDown()
      .then(async (isShuttingDown) => {
        const withContainers = isShuttingDown || signal === 'SIGUSR2';
        if (withContainers) await daemon.vacate?.();
        await localListener.close();
        await daemon.close({ withContainers });
      })
      .then(
        () => endProcess(0),
        (error: unknown) => {
          log.error('daemon.close-failed', { error: String(error) });
          endProcess(1);
        },
      );
  };
  process.once('SIGTERM', stop);
  process.once('SIGINT', stop);
  process.once('SIGUSR2', stop);
  process.on('SIGHUP', () => undefined);
  tellReady(readyFd, process.env['NOTIFY_SOCKET']);
  keepReturningMemory();
  // A daemon that a command has started may have inherited the socket of another service.
  if (readyFd === null && process.env['NOTIFY_SOCKET'] !== undefined)
    (await import('../os/watchdog/watchdog.ts')).startWatchdog(process.env, log);
}

/**
 * Arguments from the process that starts the daemon: a descriptor to report readiness or errors to, and
 * the file for standard error.
 */
function readArguments(args: readonly string[]): {
  readonly readyFd: number | null;
  readonly logFile: string | null;
} {
  const rest = args[0] === 'daemon' ? args.slice(1) : [...args];
  const unknown = (): AppError =>
    new AppError({
      code: 'DAEMON_USAGE',
      message: `flotilla daemon: unknown arguments: ${rest.join(' ')}`,
      hint:
        'its settings are in /etc/flotilla/config.json and FLOTILLA_ROOT, FLOTILLA_RUN, ' +
        'FLOTILLA_SOCKET',
    });
  const options = { 'ready-fd': { type: 'string' }, 'log-file': { type: 'string' } } as const;
  let values: Partial<Record<keyof typeof options, string>>;
  try {
    ({ values } = parseArgs({ args: rest, options }));
  } catch {
    throw unknown();
  }
  const { 'ready-fd': fd = null, 'log-file': logFile = null } = values;
  if ((fd !== null && !/^\d+$/.test(fd)) || logFile?.startsWith('/') === false) throw unknown();
  return { readyFd: fd === null ? null : Number(fd), logFile };
}

nameProcess('flotilla-daemon');
setUpOutgoingConnections();
main(process.argv.slice(2)).catch((error: unknown) => {
  const text =
    error instanceof AppError
      ? `${error.code}: ${error.message}${error.hint === undefined ? '' : `\n  hint: ${error.hint}`}`
      : error instanceof Error
        ? (error.stack ?? error.message)
        : String(error);
  process.stderr.write(`flotilla daemon: ${text}\n`);
  endProcess(exitCodeOf(error));
});

function exitCodeOf(error: unknown): number {
  if (!(error instanceof AppError)) return 1;
  if (error.code === 'DAEMON_USAGE') return 3;
  return error.code === 'OS_DATA_DIR_LOCKED' ? lockedExitCode : 1;
}
