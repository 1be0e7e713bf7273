import { execFile, spawn } from 'node:child_process';
import { closeSync, existsSync, fstatSync, mkdirSync, openSync, readFileSync } from 'node:fs';
import { resolve as resolvePath } from 'node:path';
import { AppError } from '../base/app-error.ts';
import type { Check } from './doctor-disk.ts';
import { readText } from './node-facts.ts';
import { processId } from './process-handle.ts';

/** The daemon's exit code if another process uses its directories. */
export const lockedExitCode = 4;

export const daemonUsage = `Usage: flotilla daemon

Run the daemon in the foreground. It needs root. Containers keep running when it stops, and the next daemon adopts them.
Commands start the daemon if none is running. To start it at boot: sudo systemctl enable --now flotilla
For a daemon of your own, without root: flotilla rootless enable

Settings (docs/configuration.md):
  /etc/flotilla/config.json   registries, proxies, address pools, log level
  FLOTILLA_ROOT               data directory (default /var/lib/flotilla)
  FLOTILLA_RUN                run directory, on a tmpfs (default /run/flotilla)
  FLOTILLA_SOCKET             socket (default $FLOTILLA_RUN/flotilla.sock)
  FLOTILLA_CONFIG             configuration file (default /etc/flotilla/config.json)

Options:
  --log-file <file>   file that standard error is redirected to, so that the daemon can rotate it
  --ready-fd <fd>     file descriptor to write to once the daemon is ready
  --check-config      instead of running, check the configuration file
  --check-network     instead of running, test the container network and print the results as JSON
  --remove-network    instead of running, remove all links, routes and firewall rules of containers
  -h, --help          display help for command
`;

/**
 * Starts the daemon in its own session and resolves when it reports on descriptor 3 that it is ready: with
 * null, or with the error if another daemon has locked its directories. Errors: OS_DAEMON_START with the end
 * of its log, if it exits before.
 */
export function startDaemon(options: {
  /** The path of packaging/run-daemon.sh. */
  readonly launcher: string;
  readonly script: string;
  readonly logDir: string;
  readonly env: Readonly<Record<string, string | undefined>>;
}): Promise<AppError | null> {
  mkdirSync(options.logDir, { recursive: true, mode: 0o700 });
  const logFile = resolvePath(options.logDir, 'daemon.log');
  const log = openSync(logFile, 'a', 0o600);
  const earlierBytes = fstatSync(log).size;
  // NOTE: in the same session, a Ctrl-C in the terminal would also reach the daemon. It runs in `/` to keep
  // no other directory busy.
  const child = spawn(
    options.launcher,
    [process.execPath, options.script, 'daemon', '--ready-fd', '3', '--log-file', logFile],
    {
      detached: true,
      cwd: '/',
      // NOTE: the token belongs to the user of this command only.
      env: { ...options.env, FLOTILLA_ACCESS_TOKEN: undefined },
      stdio: ['ignore', log, log, 'pipe'],
    },
  );
  closeSync(log);
  return new Promise((resolve, reject) => {
    const failure = (why: string): AppError =>
      new AppError({
        code: 'OS_DAEMON_START',
        message: `the daemon failed to start: ${why}`,
        hint: lastLines(logFile, earlierBytes),
      });
    child.once('error', (error) => reject(failure(error.message)));
    child.once('exit', (code, signal) => {
      const error = failure(`it ended with ${signal ?? `code ${code ?? 0}`}`);
      if (code === lockedExitCode) resolve(error);
      else reject(error);
    });
    const ready = child.stdio[3];
    ready?.once('data', () => {
      ready.destroy();
      child.removeAllListeners('exit');
      child.unref();
      resolve(null);
    });
  });
}

/** A daemon writes its process ID into the lock first, and into daemon.pid when it is ready. */
export function isDaemonStarting(runDir: string): boolean {
  const holder = Number(readText(`${runDir}/lock`));
  return holder !== Number(readText(`${runDir}/daemon.pid`)) && processId(holder) !== null;
}

/** Runs `flotilla daemon --check-network` or `--check-config`. Errors: DAEMON_BAD_CONFIG, OS_DAEMON_START. */
export function checkWithDaemonProgram(
  script: string,
  subject: 'network' | 'config',
  env: Readonly<Record<string, string | undefined>>,
): Promise<Check[]> {
  return new Promise((resolve, reject) => {
    execFile(
      process.execPath,
      [script, 'daemon', `--check-${subject}`],
      { env },
      (error, stdout, stderr) => {
        // The daemon prints the code of its error before the message.
        const code = 'DAEMON_BAD_CONFIG';
        const [, mistakes] = stderr.trim().split(`${code}: `);
        if (error === null) resolve(JSON.parse(stdout || '[]'));
        else if (mistakes !== undefined) reject(new AppError({ code, message: mistakes }));
        else reject(new AppError({ code: 'OS_DAEMON_START', message: stderr.trim() || error.message }));
      },
    );
  });
}

/** Whether systemd starts the daemon at boot, with the settings that `env` requests. */
export function isServiceEnabled(env: Readonly<Record<string, string | undefined>>): boolean {
  const isOwn = Object.entries(env).some(
    ([name, value]) => name.startsWith('FLOTILLA_') && value !== undefined,
  );
  return (
    !isOwn &&
    existsSync('/run/systemd/system') &&
    existsSync('/etc/systemd/system/multi-user.target.wants/flotilla.service')
  );
}

/** Starts the systemd service and resolves when it is ready. Errors: OS_DAEMON_START. */
export function startService(): Promise<void> {
  // NOTE: if systemctl asks for a password, its output would go to the terminal.
  const child = spawn('systemctl', ['start', '--no-ask-password', 'flotilla.service'], {
    stdio: 'ignore',
  });
  return new Promise((resolve, reject) => {
    const failed = (why: string): void =>
      reject(
        new AppError({
          code: 'OS_DAEMON_START',
          message: `systemd failed to start the daemon: ${why}`,
          hint: 'journalctl -u flotilla -n 20',
        }),
      );
    child.once('error', (error) => failed(error.message));
    child.once('exit', (code, signal) => {
      if (code === 0) resolve();
      else failed(`systemctl ended with ${signal ?? `code ${code ?? 0}`}`);
    });
  });
}

/** Lines of earlier daemons are left out if this one has added any. */
export function lastLines(file: string, earlierBytes: number): string {
  try {
    const log = readFileSync(file);
    return `the end of ${file}:\n${log
      .toString('utf8', log.length > earlierBytes ? earlierBytes : 0)
      .trimEnd()
      .split('\n')
      .slice(-5)
      .map((line) => `    ${line}`)
      .join('\n')}`;
  } catch {
    return `see ${file}`;
  }
}

/** Returns the path of the daemon's script, next to our own. */
export function daemonScript(own: string): string {
  const dir = own.slice(0, own.lastIndexOf('/'));
  return own.endsWith('.ts') ? `${dir}/../daemon/main.ts` : `${dir}/daemon.js`;
}
