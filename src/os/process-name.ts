import { writeFileSync } from 'node:fs';

/**
 * Sets the name that `top` and the kernel's messages show for this process. The kernel keeps 15 characters.
 * NOTE: `process.title` would overwrite the command line, by which all releases recognize their processes.
 */
export function nameProcess(name: `flotilla${string}`): void {
  try {
    writeFileSync('/proc/self/comm', name, { flag: 'r+' });
  } catch {
    // Other systems have no such file, and a sandbox may protect it.
  }
}
