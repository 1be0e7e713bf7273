import { execFile } from 'node:child_process';

/** Whether git tracks this file of a directory. Outside of a repository and without git, it doesn't. */
export function isCommitted(dir: string, name: string): Promise<boolean> {
  const words = ['-c', 'core.fsmonitor=false', 'ls-files', '--error-unmatch', '--', name];
  return new Promise((resolve) => {
    execFile('git', words, { cwd: dir, timeout: 10_000 }, (error) => resolve(error === null));
  });
}
