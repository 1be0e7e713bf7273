import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readList } from '../../build/replace-build.ts';
import { root } from './rooms.ts';

const read = (path: string): string => readFileSync(join(root, path), 'utf8');
const bundled = () =>
  Array.from(read('dist/licenses.md').matchAll(/^## (\S+) - (\d\S*)/gm), ([, name, version]) => ({
    name,
    version,
  }));

test('the notices of what is bundled are part of the build, and so of every package', () => {
  expect(readList(join(root, 'dist'))).toContain('licenses.md');
  expect(bundled().map((one) => one.name)).toEqual(
    expect.arrayContaining([
      'yaml',
      'ws',
      'commander',
      'openid-client',
      'oauth4webapi',
      '@sigstore/verify',
      'react',
    ]),
  );
  expect(read('dist/licenses.md')).toContain('Copyright Eemeli Aro');
});

test('npm audit --omit=dev sees every package that is bundled', () => {
  const locked = Object.entries<{ version: string; dev?: true }>(
    JSON.parse(read('package-lock.json')).packages,
  );
  const audited = locked
    .filter(([, one]) => !one.dev)
    .map(([path, one]) => `${path.split('node_modules/').at(-1)} ${one.version}`);
  const hidden = bundled().filter(({ name, version }) => !audited.includes(`${name} ${version}`));
  expect(hidden, 'move them to dependencies in package.json').toEqual([]);
});

test('the installer, the Debian package and doctor know the same programs', () => {
  const installer = read('packaging/dependencies.sh');
  const installed = Array.from(
    installer.matchAll(/(?:\bneed|"\$optional) ([a-z][\w-]+)(?=[;"\n])/g),
    ([, name]) => name,
  );
  const debian = read('packaging/debian/control')
    .match(/^(Depends|Recommends|Suggests):.*/gm)!
    .join()
    .split(/[ ,|]+/);
  // The alternative to crun, Fedora's names for three packages, and a package that Debian always has.
  expect(installed.filter((one) => !debian.includes(one!))).toEqual([
    'runc',
    'libatomic',
    'iproute',
    'bind-utils',
    'util-linux',
  ]);
  const commands = installer.replace(/^ *#.*/gm, '');
  const looked = new Set(Array.from(commands.matchAll(/\bhas ([\w-]+)/g), ([, name]) => name));
  expect(looked).toContain('git');
  const doctor = read('src/os/doctor.ts') + read('src/os/doctor-wireguard.ts');
  expect([...looked].filter((one) => !new RegExp(`\\b${one}\\b`).test(doctor))).toEqual(
    ['apt-get', 'dnf'].filter((one) => !doctor.includes(one)),
  );
});
