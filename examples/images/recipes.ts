import { chmod, copyFile, link, mkdir, readdir, rm, symlink, writeFile } from 'node:fs/promises';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Owner } from './layer.ts';
import { addNpm } from './npm.ts';
import type { ImageSettings } from './push.ts';
import {
  files,
  addAccounts,
  addScript,
  keepLibraries,
  keepOnly,
  outOfUsr,
  runInside,
  symlinkIfFree,
} from './tree.ts';

const run = promisify(execFile);

/**
 * How one image is made. `packages` are unpacked with all they need (without `dropped` and what the base
 * has), then `finish` shapes the tree.
 */
export type Recipe = {
  readonly name: string;
  /** The name of the image, if that has a recipe for each of several versions. */
  readonly repository?: string;
  /** The image whose layers lie below; null for none. */
  readonly base: string | null;
  /** The Debian release of its packages, if that is not this machine's. It then has no base. */
  readonly suite?: string;
  readonly packages: readonly string[];
  readonly dropped: readonly string[];
  readonly finish: (root: string, cacheDir: string) => Promise<void>;
  readonly ownerOf: (path: string) => Owner;
  readonly modes: Readonly<Record<string, number>>;
  readonly settings: (version: string) => ImageSettings;
  /**
   * The package whose version gives the tags, or a fixed version, or that of the release (/etc/os-release).
   */
  readonly version: { readonly package: string } | { readonly fixed: string } | 'release';
  /** `suite` is the release's code name, as `bookworm`; null in an image without one. */
  readonly tags: (version: string, suite: string | null) => readonly string[];
};

export const path = 'PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
export const byRoot = (): Owner => ({ uid: 0, gid: 0 });
export const under =
  (dir: string, owner: Owner) =>
  (name: string): Owner =>
    name === dir || name.startsWith(`${dir}/`) ? owner : byRoot();
/** Packages that only package scripts need, or that are large and unused here. */
export const maintenance = [
  'adduser',
  'debconf',
  'dpkg',
  'init-system-helpers',
  'install-info',
  'libsemanage-common',
  'libsemanage2',
  'libsepol2',
  'lsb-base',
  'passwd',
  'perl',
  'perl-base',
  'perl-modules-5.36',
  'perl-modules-5.38',
  'perl-modules-5.40',
  'sensible-utils',
  'sysvinit-utils',
  'ucf',
  'usrmerge',
  'usr-is-merged',
  'tar',
  'libdb5.3',
  'libgdbm6',
  'libgdbm6t64',
  'libgdbm-compat4',
  'libgdbm-compat4t64',
  'libperl5.36',
  'libperl5.38',
  'libperl5.38t64',
  'libperl5.40',
  'libperl5.42',
  'gcc-12-base',
  'gcc-14-base',
  'libpam-modules',
  'libpam-modules-bin',
  'libpam-runtime',
  'iproute2',
  'libbpf1',
  'libelf1',
  'libxtables12',
  'libmnl0',
  'libcap2-bin',
  'libtirpc3',
  'libtirpc-common',
];

export const recipes: readonly Recipe[] = [
  busybox(),
  debian(),
  node(),
  nginx(),
  postgres(),
  postgresOf('trixie', 17),
  redis(),
];

/** The tags in the files that Flotilla generates. The stand-ins get them, whatever their real version is. */
export const templateTags: Readonly<Record<string, readonly string[]>> = {
  node: ['24-trixie', '24-trixie-slim'],
  python: ['3.13-trixie', '3.13-slim-trixie', '3.13-bookworm', '3.13-slim-bookworm'],
  nginx: ['stable-trixie', 'stable-bookworm'],
  mariadb: ['11.4'],
  redis: ['8'],
};

/** Builds a recipe from the packages of another Debian release, as one more version of its image. */
export function inSuite(recipe: Recipe, suite: string, version: string): Recipe {
  return {
    ...recipe,
    name: `${recipe.name}-${version}`,
    repository: recipe.name,
    base: null,
    suite,
    packages: [...debian().packages, ...recipe.packages],
    dropped: [...recipe.dropped, 'systemd', 'libsystemd-shared'],
    finish: async (root, cacheDir) => {
      await debian().finish(root, cacheDir);
      await recipe.finish(root, cacheDir);
    },
    modes: { ...debian().modes, ...recipe.modes },
    tags: () => [version, `${version}-trixie`],
  };
}

/** Like the official images, these have openssl, and keep their files in a directory for the version from 18 on. */
export function postgresOf(suite: string, major: number): Recipe {
  const recipe =
    major < 18 ? postgres() : postgres('/var/lib/postgresql', `/var/lib/postgresql/${major}/docker`);
  const dropped = recipe.dropped.filter((one) => one !== 'openssl');
  return inSuite(
    { ...recipe, packages: [`postgresql-${major}`, 'tzdata'], dropped },
    suite,
    String(major),
  );
}

function busybox(): Recipe {
  return {
    name: 'busybox',
    base: null,
    packages: ['busybox'],
    dropped: ['gcc-12-base', 'gcc-14-base', 'libgcc-s1', 'libcrypt1'],
    finish: async (root) => {
      await keepOnly(root, /^(bin|lib|lib64|usr)(\/|$)/);
      await outOfUsr(root);
      const binary = join(root, 'bin', 'busybox');
      await keepLibraries(root, [
        'ld-linux',
        'libc.so',
        'libresolv.so',
        'libm.so',
        'libnss_',
        'libcrypt.so',
      ]);
      const applets = (await runInside(root, binary, ['--list']))
        .split('\n')
        .filter((name) => name !== '' && name !== 'busybox');
      for (const name of applets) await link(binary, join(root, 'bin', name));
      await addAccounts(root, []);
      for (const dir of [
        'dev',
        'etc',
        'home',
        'proc',
        'root',
        'sys',
        'tmp',
        'usr/bin',
        'usr/sbin',
        'var/spool/mail',
        'var/www',
      ])
        await mkdir(join(root, dir), { recursive: true });
      await symlink('/bin/env', join(root, 'usr/bin/env'));
    },
    ownerOf: byRoot,
    modes: { tmp: 0o1777 },
    settings: () => ({ env: [path], cmd: ['sh'] }),
    version: { package: 'busybox' },
    tags: (version) => ['latest', 'glibc', 'stable', ...versionTags(version, [''])],
  };
}

export function debian(): Recipe {
  return {
    name: 'debian',
    base: null,
    packages: [
      'base-files',
      'bash',
      'coreutils',
      'dash',
      'debianutils',
      'diffutils',
      'findutils',
      'grep',
      'gzip',
      'hostname',
      'libc-bin',
      'mawk',
      'sed',
      'tar',
      'util-linux',
      'ncurses-base',
      'netbase',
    ],
    dropped: maintenance.filter((name) => name !== 'tar'),
    finish: async (root) => {
      await addAccounts(root, []);
      for (const dir of [
        'dev',
        'etc',
        'home',
        'proc',
        'root',
        'run',
        'sys',
        'tmp',
        'var/tmp',
        'usr/local/bin',
      ])
        await mkdir(join(root, dir), { recursive: true });
      await symlinkIfFree('/run', join(root, 'var/run'));
      await symlinkIfFree('/run/lock', join(root, 'var/lock'));
      await symlinkIfFree('dash', join(root, 'usr/bin/sh'));
      await symlinkIfFree('mawk', join(root, 'usr/bin/awk'));
    },
    ownerOf: byRoot,
    modes: { tmp: 0o1777, 'var/tmp': 0o1777, root: 0o700 },
    settings: () => ({ env: [path], cmd: ['bash'] }),
    version: 'release',
    tags: (version, suite) => [
      'latest',
      'stable',
      'stable-slim',
      ...versionTags(version, ['', '-slim']),
      ...suiteTags(suite, ['', '-slim']),
    ],
  };
}

function node(): Recipe {
  const version = process.versions.node;
  return {
    name: 'node',
    base: 'debian',
    packages: ['libstdc++6', 'libatomic1'],
    dropped: maintenance,
    finish: async (root, cacheDir) => {
      await mkdir(join(root, 'usr/local/bin'), { recursive: true });
      await copyFile(process.execPath, join(root, 'usr/local/bin/node'));
      await chmod(join(root, 'usr/local/bin/node'), 0o755);
      await symlink('node', join(root, 'usr/local/bin/nodejs'));
      await addNpm(root, cacheDir);
      await addScript(root, 'node-entrypoint.sh', 'usr/local/bin/docker-entrypoint.sh');
      await mkdir(join(root, 'home/node'), { recursive: true });
      await addAccounts(root, [{ name: 'node', id: 1000, home: '/home/node', shell: '/bin/bash' }]);
    },
    ownerOf: under('home/node', { uid: 1000, gid: 1000 }),
    modes: {},
    settings: () => ({
      env: [path, `NODE_VERSION=${version}`],
      entrypoint: ['docker-entrypoint.sh'],
      cmd: ['node'],
    }),
    version: { fixed: version },
    tags: (_, suite) => [
      'latest',
      'lts',
      'slim',
      'lts-slim',
      // The examples and the generated files of earlier releases ask for these tags.
      '24',
      '24-slim',
      ...versionTags(version, ['', '-slim', ...suiteTags(suite, ['', '-slim']).map((one) => `-${one}`)]),
    ],
  };
}

function nginx(): Recipe {
  return {
    name: 'nginx',
    base: 'debian',
    packages: ['nginx', 'gettext-base', 'curl'],
    dropped: maintenance,
    finish: async (root) => {
      for (const dir of [
        'etc/nginx/sites-available',
        'etc/nginx/sites-enabled',
        'etc/nginx/modules-enabled',
        'etc/nginx/modules-available',
        'etc/nginx/conf.d',
        'var/www',
        'etc/init.d',
        'usr/lib/nginx',
      ])
        await rm(join(root, dir), { recursive: true, force: true });
      for (const dir of [
        'etc/nginx/conf.d',
        'etc/nginx/templates',
        'docker-entrypoint.d',
        'var/cache/nginx',
        'var/log/nginx',
        'var/lib/nginx',
        'usr/share/nginx/html',
      ])
        await mkdir(join(root, dir), { recursive: true });
      await copyFile(join(files, 'nginx.conf'), join(root, 'etc/nginx/nginx.conf'));
      await copyFile(join(files, 'nginx-default.conf'), join(root, 'etc/nginx/conf.d/default.conf'));
      await writeFile(
        join(root, 'usr/share/nginx/html/index.html'),
        '<!DOCTYPE html>\n<html><head><title>Welcome to nginx!</title></head>' +
          '<body><h1>Welcome to nginx!</h1></body></html>\n',
      );
      await writeFile(
        join(root, 'usr/share/nginx/html/50x.html'),
        '<!DOCTYPE html>\n<html><head><title>Error</title></head><body><h1>An error occurred.</h1></body></html>\n',
      );
      await symlink('/dev/stdout', join(root, 'var/log/nginx/access.log'));
      await symlink('/dev/stderr', join(root, 'var/log/nginx/error.log'));
      await addScript(root, 'nginx-entrypoint.sh', 'docker-entrypoint.sh');
      await addScript(root, 'nginx-templates.sh', 'docker-entrypoint.d/20-envsubst-on-templates.sh');
      await addAccounts(root, [{ name: 'nginx', id: 101, home: '/nonexistent', shell: '/bin/false' }]);
    },
    ownerOf: under('var/cache/nginx', { uid: 101, gid: 101 }),
    modes: {},
    settings: (version) => ({
      env: [path, `NGINX_VERSION=${version}`],
      entrypoint: ['/docker-entrypoint.sh'],
      cmd: ['nginx', '-g', 'daemon off;'],
      exposed: ['80/tcp'],
      stopSignal: 'SIGQUIT',
    }),
    version: { package: 'nginx' },
    tags: (version, suite) => ['latest', 'stable', 'mainline', ...withSuite(version, suite)],
  };
}

function postgres(volume: string = '/var/lib/postgresql/data', dataDir: string = volume): Recipe {
  const owner = { uid: 999, gid: 999 };
  return {
    name: 'postgres',
    base: 'debian',
    packages: ['postgresql', 'tzdata'],
    dropped: [
      ...maintenance,
      'libllvm14',
      'libllvm17',
      'libllvm17t64',
      'libllvm19',
      'libz3-4',
      'locales',
      'libc-l10n',
      'postgresql',
      'postgresql-common',
      'postgresql-client-common',
      'libjson-perl',
      'ssl-cert',
      'openssl',
      'logrotate',
      'cron',
    ],
    finish: async (root) => {
      const major = (await readdir(join(root, 'usr/lib/postgresql')))[0] ?? '';
      await rm(join(root, 'usr/lib/postgresql', major, 'lib/bitcode'), { recursive: true, force: true });
      for (const name of ['llvmjit.so', 'llvmjit_types.bc'])
        await rm(join(root, 'usr/lib/postgresql', major, 'lib', name), { force: true });
      for (const dir of ['docker-entrypoint-initdb.d', volume, 'run/postgresql'])
        await mkdir(join(root, dir), { recursive: true });
      await mkdir(join(root, 'usr/local/bin'), { recursive: true });
      for (const name of await readdir(join(root, 'usr/lib/postgresql', major, 'bin')))
        await symlinkIfFree(
          `/usr/lib/postgresql/${major}/bin/${name}`,
          join(root, 'usr/local/bin', name),
        );
      await run('sed', [
        '-i',
        "s/^#listen_addresses = 'localhost'/listen_addresses = '*'/",
        join(root, 'usr/share/postgresql', major, 'postgresql.conf.sample'),
      ]);
      await addScript(root, 'postgres-entrypoint.sh', 'usr/local/bin/docker-entrypoint.sh');
      await addScript(root, 'gosu', 'usr/local/bin/gosu');
      await addAccounts(root, [
        { name: 'postgres', id: 999, home: '/var/lib/postgresql', shell: '/bin/bash' },
      ]);
    },
    ownerOf: (name) => (/^(var\/lib\/postgresql|run\/postgresql)(\/|$)/.test(name) ? owner : byRoot()),
    modes: { [volume.slice(1)]: 0o1777, 'run/postgresql': 0o3777 },
    settings: (version) => ({
      env: [
        `${path}:/usr/lib/postgresql/${majorOf(version)}/bin`,
        'LANG=C.UTF-8',
        `PG_MAJOR=${majorOf(version)}`,
        `PG_VERSION=${version}`,
        `PGDATA=${dataDir}`,
      ],
      entrypoint: ['docker-entrypoint.sh'],
      cmd: ['postgres'],
      exposed: ['5432/tcp'],
      volumes: [volume],
      stopSignal: 'SIGINT',
    }),
    version: { package: 'libpq5' },
    tags: (version, suite) => ['latest', ...suiteTags(suite, ['']), ...withSuite(version, suite)],
  };
}

function redis(): Recipe {
  const owner = { uid: 999, gid: 999 };
  return {
    name: 'redis',
    base: 'debian',
    packages: ['redis-server'],
    dropped: maintenance,
    finish: async (root) => {
      for (const dir of ['etc/redis', 'etc/init.d', 'var', 'lib/systemd', 'usr/lib/systemd'])
        await rm(join(root, dir), { recursive: true, force: true });
      await mkdir(join(root, 'data'));
      await mkdir(join(root, 'usr/local/bin'), { recursive: true });
      await addScript(root, 'redis-entrypoint.sh', 'usr/local/bin/docker-entrypoint.sh');
      await addScript(root, 'gosu', 'usr/local/bin/gosu');
      await addAccounts(root, [{ name: 'redis', id: 999, home: '/home/redis', shell: '/bin/sh' }]);
    },
    ownerOf: under('data', owner),
    modes: {},
    settings: (version) => ({
      env: [path, `REDIS_VERSION=${version}`],
      entrypoint: ['docker-entrypoint.sh'],
      cmd: ['redis-server'],
      workingDir: '/data',
      exposed: ['6379/tcp'],
      volumes: ['/data'],
    }),
    version: { package: 'redis-server' },
    tags: (version, suite) => ['latest', ...suiteTags(suite, ['']), ...withSuite(version, suite)],
  };
}

function majorOf(version: string): string {
  return version.split('.')[0] ?? version;
}

/** `7.0.15` → 7, 7.0, 7.0.15, each with every suffix. */
export function versionTags(version: string, suffixes: readonly string[]): string[] {
  const parts = version.split('.');
  return parts.flatMap((_, index) =>
    suffixes.map((suffix) => `${parts.slice(0, index + 1).join('.')}${suffix}`),
  );
}

function suiteTags(suite: string | null, suffixes: readonly string[]): string[] {
  return suite === null ? [] : suffixes.map((suffix) => `${suite}${suffix}`);
}

function withSuite(version: string, suite: string | null): string[] {
  return versionTags(version, ['', ...suiteTags(suite, ['']).map((one) => `-${one}`)]);
}
