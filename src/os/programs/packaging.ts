import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { AppError } from '../../base/app-error.ts';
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

/** The architecture of the servers that can run a copy of this installation; null if none can. */
export function copyArchitecture(): string | null {
  if (process.platform !== 'linux' || isClientOnly()) return null;
  return process.arch === 'x64' ? 'amd64' : process.arch;
}

export function packageHint(architecture: string): string {
  return (
    `in a checkout of Flotilla on any Linux machine, such as that server, run \`make package ARCH=${architecture}\`; ` +
    'then name the .tar.gz in release/ with --package'
  );
}

export type Package = { readonly path: string; readonly version: string; readonly architecture: string };

/** What a file of `make package` says about itself. Errors: OS_PACKAGE. */
export async function readPackage(path: string): Promise<Package> {
  if (!existsSync(path)) throw new AppError({ code: 'OS_PACKAGE', message: `no such file: ${path}` });
  const { code, stdout, stderr } = await run(
    path.endsWith('.deb')
      ? ['dpkg-deb', '--show', '--showformat=${Package}-${Version}-linux-${Architecture}/', path]
      : ['tar', '--list', '--gzip', '--file', path],
  ).catch((error: unknown) => ({ code: 1, stdout: '', stderr: String(error) }));
  const [, version, architecture] = /^flotilla-([^/]+)-linux-(\w+)\//.exec(stdout) ?? [];
  if (code === 0 && version !== undefined && architecture !== undefined)
    return { path, version: version.replace('~', '-'), architecture };
  throw new AppError({
    code: 'OS_PACKAGE',
    message: `${path} is not a package of Flotilla: ${stderr.trim().split('\n')[0] || 'it has other contents'}`,
    hint: '`make package` builds a .deb and a .tar.gz for each architecture; only the .tar.gz can be read without dpkg',
  });
}
