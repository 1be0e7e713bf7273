import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { disks } from './disks.ts';

// What runs get instead of src/actions/git/remote.ts and of a jail: the user's repository, checked out in place.

export { prepareSourceProcess, startSourceProcess } from '../releases/fake-process.ts';
export { generateKey } from '../releases/fake-git.ts';

const jail = '/n1/jail';

export async function openJail(_: unknown, dir: string) {
  return { root: jail, close: async () => rmSync(dir, { recursive: true, force: true }) };
}

export const Remote = {
  async use(_parts, _source, work) {
    const git = (...args: string[]): string =>
      execFileSync('git', args, { cwd: `${disks.dir}/srv/repo`, encoding: 'utf8' }).trim();
    const result = await work({
      tip: async () => git('rev-parse', 'HEAD'),
      checkOut: async (_wanted, { dir }) => {
        git('checkout-index', '--all', `--prefix=${dir.slice(jail.length)}/`);
        return { commit: git('rev-parse', 'HEAD'), subject: 'A change' };
      },
    });
    return { result, knownHosts: '' };
  },
};
