import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { AppError } from '../../base/app-error.ts';
import { programVersion } from '../../base/version.ts';
import { run } from '../spawn.ts';
import { refuseOnWindows } from '../desktop/windows.ts';

/**
 * Runs a script of packaging/ with the user's terminal, where sudo and ssh may ask for a password. Its output goes to
 * standard error. Returns whether it succeeded.
 */
export function runPackaging(
  [script = '', ...args]: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
): Promise<boolean> {
  refuseOnWindows('installing a server');
  if (!existsSync(packagingFile(script)))
    throw new AppError({
      code: 'OS_PACKAGE',
      message: 'this needs a complete installation, and not the client package',
      hint: 'run it on the server',
    });
  const child = spawn(packagingFile(script), args, { env, stdio: [0, 2, 2] });
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('exit', (code) => resolve(code === 0));
  });
}

export function packagingFile(name: string): string {
  // The program runs from dist/, or from src/cli.
  const dir = dirname(process.argv[1] ?? '');
  return join(dir, existsSync(join(dir, '../packaging')) ? '..' : '../..', 'packaging', name);
}

/** Whether this is the npm package of the command alone, which has no daemon. */
export function isClientOnly(): boolean {
  return existsSync(packagingFile('over-ssh.sh')) && !existsSync(packagingFile('run-daemon.sh'));
}

/** `path` is a file, or stands for a copy of this installation. Either is the argument PACKAGE of over-ssh.sh. */
export type Package = { readonly path: string; readonly version: string; readonly architecture: string };

/** This installation, for a server of an architecture. Errors: CLI_INSTALL for the client package. */
export function ownCopy(architecture: string): Package {
  if (!isClientOnly()) return { path: `--copy=${architecture}`, version: programVersion, architecture };
  throw new AppError({
    code: 'CLI_INSTALL',
    message: 'this installation only has the command, so it has no Flotilla for a server',
    hint:
      'install the full npm package or the git URL with `npm install --global`, ' +
      `or name a package as --help describes; \`make package ARCH=${architecture}\` builds one`,
  });
}

/** What a file of `make package` says about itself. Errors: OS_PACKAGE. */
export async function readPackage(path: string): Promise<Package> {
  if (!existsSync(path)) throw new AppError({ code: 'OS_PACKAGE', message: `no such file: ${path}` });
  let reason = 'it has other contents';
  const name = await (path.endsWith('.deb') ? nameOfDeb(path) : nameOfTarball(path)).catch(
    (error: unknown) => {
      reason = error instanceof Error ? error.message : String(error);
      return '';
    },
  );
  const [, version, architecture] = /^flotilla-([^/]+)-linux-(\w+)$/.exec(name) ?? [];
  if (version !== undefined && architecture !== undefined)
    return { path, version: version.replace('~', '-'), architecture };
  throw new AppError({
    code: 'OS_PACKAGE',
    message: `${path} is not a package of Flotilla: ${reason}`,
    hint: '`make package` builds a .deb and a .tar.gz for each architecture',
  });
}

async function nameOfTarball(path: string): Promise<string> {
  const { code, stdout, stderr } = await run(['tar', '-t', '-z', '-f', path]);
  if (code !== 0) throw new Error(stderr.trim().split('\n')[0]);
  return stdout.split('/', 1)[0] ?? '';
}

async function nameOfDeb(path: string): Promise<string> {
  const { Package, Version, Architecture } = await (
    await import('./deb-control.ts')
  ).readDebControl(path);
  return `${Package}-${Version}-linux-${Architecture}`;
}
