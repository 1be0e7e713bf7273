import { createInterface } from 'node:readline';
import { startChild } from './spawn.ts';

/**
 * When something in a directory was last written, added or removed; undefined if it is empty. A faithful copy has the
 * same time as its source.
 */
export async function lastWriteMs(dir: string): Promise<number | undefined> {
  const child = startChild(['find', `${dir}/.`, '-xdev', '-printf', String.raw`%T@ %C@\n`], {
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  let lastSeconds = 0;
  let count = 0;
  if (child.stdout !== null)
    for await (const line of createInterface({ input: child.stdout })) {
      // A program can set a time of modification in the future, but it can't set the change time.
      lastSeconds = Math.max(lastSeconds, Math.min(...line.split(' ').map(Number)));
      count += 1;
    }
  await child.ended;
  return count > 1 ? Math.floor(lastSeconds * 1000) : undefined;
}
