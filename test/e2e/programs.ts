import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { isInstalled } from '../capabilities.ts';

const scripts = join(import.meta.dirname, '..', '..', 'scripts');

/** Tests that need conda-forge skip themselves without micromamba: `skip(!hasMicromamba, noMicromamba)`. */
export const hasMicromamba = isInstalled('micromamba');
export const noMicromamba = 'micromamba is not installed';

/** Installs packages (`traefik=3.7.1`) from conda-forge once, and returns the directory that has their `bin`. */
export async function condaPrefix(...packages: string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(join(scripts, 'need-conda.sh'), packages);
  return stdout.trim();
}

/** Installs Debian's packages (`restic=restic`: program or file, and package), unless they are there. */
export async function needDebian(...pairs: string[]): Promise<void> {
  await promisify(execFile)(join(scripts, 'need.sh'), pairs);
}

/** Unpacks a package of a Debian release once, and returns the directory that has its `usr`. */
export async function debianPrefix(suite: string, name: string): Promise<string> {
  const { stdout } = await promisify(execFile)(join(scripts, 'need-debian.sh'), [suite, name]);
  return stdout.trim();
}
