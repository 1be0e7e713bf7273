// The image of `make lab-first-hour`. It is only built when it is named.
import { execFile } from 'node:child_process';
import { mkdir, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { byRoot, maintenance, path, type Recipe, versionTags } from './recipes.ts';

/** It has libpq, because the lab's index has no wheel that brings its own. */
export const pythonRecipe: Recipe = {
  name: 'python',
  base: 'debian',
  packages: ['python3', 'python3-venv', 'libpq5', 'tzdata'],
  dropped: maintenance.filter((one) => !one.startsWith('libtirpc')),
  finish: async (root) => {
    await mkdir(join(root, 'usr/local/bin'), { recursive: true });
    await symlink('/usr/bin/python3', join(root, 'usr/local/bin/python'));
    // Python looks for libraries in this cache.
    await promisify(execFile)('/sbin/ldconfig', ['-r', root]);
  },
  ownerOf: byRoot,
  modes: {},
  settings: () => ({ env: [path, 'LANG=C.UTF-8'], cmd: ['python'] }),
  version: { package: 'python3' },
  tags: (version) => ['latest', ...versionTags(version, [''])],
};
