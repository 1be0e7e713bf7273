import { execFile } from 'node:child_process';
import { copyFile, mkdir, symlink, writeFile } from 'node:fs/promises';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);
/** The one that comes with Node 26. */
const version = '11.21.3';
/** Where this machine reaches the registry through a proxy with an authority of its own, containers do so too. */
export const certificates = '/etc/ssl/certs/ca-certificates.crt';

/** Puts npm, `npx` and this machine's certificates into `root`. The package is fetched once, by this machine's npm. */
export async function addNpm(root: string, cacheDir: string): Promise<void> {
  const archives = join(cacheDir, 'archives');
  const archive = join(archives, `npm-${version}.tgz`);
  if (!existsSync(archive))
    await run('npm', ['pack', '--silent', '--pack-destination', archives, `npm@${version}`], {
      cwd: archives,
    });
  const home = join(root, 'usr/local/lib/node_modules/npm');
  await mkdir(home, { recursive: true });
  await run('tar', ['-xzf', archive, '--strip-components=1', '--no-same-owner', '-C', home]);
  for (const name of ['npm', 'npx'])
    await symlink(`../lib/node_modules/npm/bin/${name}-cli.js`, join(root, 'usr/local/bin', name));
  const settings = ['update-notifier=false'];
  if (existsSync(certificates)) {
    await mkdir(join(root, 'etc/ssl/certs'), { recursive: true });
    await copyFile(certificates, join(root, certificates));
    settings.push(`cafile=${certificates}`);
  }
  await mkdir(join(root, 'usr/local/etc'), { recursive: true });
  await writeFile(join(root, 'usr/local/etc/npmrc'), `${settings.join('\n')}\n`);
}
