import { spawnSync } from 'node:child_process';
import { plainEnvironment } from './spawn.ts';
import { refuseOnWindows } from './desktop/windows.ts';

/**
 * Switches a terminal to raw mode for input and output: the output of a program in another terminal already
 * has its line endings converted, and would get a second carriage return (Node's raw mode only changes the
 * input). The returned function restores the terminal; if this process exits before, Node does. Does nothing
 * if the descriptor is not a terminal.
 */
export function rawTerminal(fd: number): () => void {
  refuseOnWindows('a terminal in a container');
  const before = stty(fd, ['-g']);
  if (before === null) return () => undefined;
  stty(fd, ['raw', '-echo', '-echonl', '-iexten']);
  return () => void stty(fd, [before]);
}

/** Its output; null if it fails. */
function stty(fd: number, words: readonly string[]): string | null {
  const { status, stdout } = spawnSync('stty', words, {
    stdio: [fd, 'pipe', 'ignore'],
    env: { PATH: `${plainEnvironment['PATH']}:${process.env['PATH'] ?? ''}` },
    encoding: 'utf8',
  });
  return status === 0 ? stdout.trim() : null;
}
