import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';

/** Options for a test or a `describe`. If the machine lacks something, the summary of `make test` gives the reason. */
export function skipUnless(isThere: boolean, reason: string) {
  return { skip: !isThere, meta: { skipReason: reason } };
}

/** User ID 0 is not enough: the root of an ordinary container may not mount. */
export const canMount =
  spawnSync('unshare', ['--mount', '--net', 'true']).status === 0 && isMachineRoot();
export const needsMounts = skipUnless(canMount, 'this user may not create mounts and namespaces');

/** The root of a user namespace may mount, but may not create devices or set trusted attributes. */
function isMachineRoot(): boolean {
  return (
    !existsSync('/proc/self/uid_map') ||
    readFileSync('/proc/self/uid_map', 'utf8').includes('4294967295')
  );
}

export function isInstalled(program: string): boolean {
  return spawnSync('sh', ['-c', 'command -v "$0"', program]).status === 0;
}

export function needsProgram(program: string) {
  return skipUnless(isInstalled(program), `${program} is not installed`);
}

/** For tests that give files to root or to others. The root of an ordinary container may do that. */
export const needsOwners = skipUnless(
  process.getuid?.() === 0,
  'this user may not change the owners of files',
);

/** The reason to skip an end-to-end test on this kernel. The release check then runs its file in a VM. */
export const kernelLacks = (feature: string): string => `the kernel has no ${feature}`;
