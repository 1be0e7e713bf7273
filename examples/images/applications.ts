// The images of `make lab-apps`. They are only built when they are named.
import { execFile } from 'node:child_process';
import { mkdir, readdir, rm, symlink, writeFile } from 'node:fs/promises';
import { machine } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { ImageSettings } from './push.ts';
import {
  byRoot,
  debian,
  inSuite,
  maintenance,
  path,
  postgresOf,
  type Recipe,
  under,
  versionTags,
} from './recipes.ts';
import { addAccounts, addScript } from './tree.ts';

const run = promisify(execFile);

type Application = Pick<ImageSettings, 'cmd' | 'exposed' | 'stopSignal'> & {
  readonly name: string;
  /** The first one gives the version. */
  readonly packages: readonly [string, ...string[]];
  readonly dropped?: readonly string[];
  /** The volume of the image. */
  readonly dataDir: string;
  /** It owns the volume, and runs the command. Without one, root does. */
  readonly user?: string;
  readonly env?: readonly string[];
  /** A shell script that runs as root before the command. */
  readonly setup?: string;
  readonly finish?: (root: string) => Promise<void>;
};

const applications: readonly Application[] = [
  {
    name: 'mariadb',
    packages: ['mariadb-server-core', 'mariadb-client'],
    dataDir: '/var/lib/mysql',
    user: 'mysql',
    cmd: ['mariadbd'],
    exposed: ['3306/tcp'],
    finish: finishMariadb,
  },
  {
    name: 'wordpress',
    packages: ['wordpress', 'php-fpm', 'php-mysql', 'nginx'],
    dropped: ['nginx', 'nginx-common', 'mariadb-client', 'mariadb-client-core', 'systemd'],
    dataDir: '/var/www/html',
    cmd: ['php-fpm', '--nodaemonize', '--fpm-config', '/etc/php-fpm.conf'],
    exposed: ['9000/tcp'],
    stopSignal: 'SIGQUIT',
    setup: '[ -e index.php ] || { cp -rL /usr/share/wordpress/. . && chown -R www-data: .; }',
    finish: finishWordpress,
  },
  {
    name: 'rabbitmq',
    packages: ['rabbitmq-server', 'amqp-tools', 'procps'],
    dataDir: '/var/lib/rabbitmq',
    user: 'rabbitmq',
    env: [path.replace('=', '=/usr/lib/rabbitmq/bin:'), 'LANG=C.UTF-8', 'RABBITMQ_LOGS=-'],
    cmd: ['rabbitmq-server'],
    exposed: ['5672/tcp'],
    setup: 'install -d -o rabbitmq /var/log/rabbitmq',
  },
  {
    name: 'eclipse-mosquitto',
    packages: ['mosquitto', 'mosquitto-clients'],
    dataDir: '/mosquitto/data',
    user: 'mosquitto',
    cmd: ['mosquitto', '-c', '/mosquitto/config/mosquitto.conf'],
    exposed: ['1883/tcp'],
  },
  {
    name: 'prometheus',
    packages: ['prometheus', 'curl'],
    dataDir: '/prometheus',
    user: 'prometheus',
    cmd: [
      'prometheus',
      '--config.file=/etc/prometheus/prometheus.yml',
      '--storage.tsdb.path=/prometheus',
    ],
    exposed: ['9090/tcp'],
  },
];

/** For `make lab-first-hour`. It has libpq, because the lab's index has no wheel that brings its own. */
const pythonRecipe: Recipe = {
  name: 'python',
  base: 'debian',
  packages: ['python3', 'python3-venv', 'libpq5', 'tzdata'],
  dropped: maintenance.filter((one) => !one.startsWith('libtirpc')),
  finish: async (root) => {
    await mkdir(join(root, 'usr/local/bin'), { recursive: true });
    await symlink('/usr/bin/python3', join(root, 'usr/local/bin/python'));
    // The cache below lacks the C library of the base image, so psycopg tries this name.
    await symlink(`${machine()}-linux-gnu/libc.so.6`, join(root, 'usr/lib/libc.so'));
    // Python looks for libraries in this cache.
    await run('/sbin/ldconfig', ['-r', root]);
  },
  ownerOf: byRoot,
  modes: {},
  settings: () => ({ env: [path, 'LANG=C.UTF-8'], cmd: ['python'] }),
  version: { package: 'python3' },
  tags: (version) => ['latest', ...versionTags(version, [''])],
};

/** Debian 13 with the packages that the Dockerfile of examples/patroni installs. */
const patroniRecipe: Recipe = {
  ...debian(),
  name: 'patroni',
  suite: 'trixie',
  packages: [
    ...debian().packages,
    ...'patroni python3-etcd postgresql-17 etcd-server etcd-client haproxy curl'.split(' '),
  ],
  dropped: [
    ...debian().dropped,
    'libllvm19',
    'libz3-4',
    'locales',
    'postgresql-common',
    'postgresql-client-common',
  ],
  finish: async (root, cacheDir) => {
    await debian().finish(root, cacheDir);
    await rm(join(root, 'usr/lib/postgresql/17/lib/bitcode'), { recursive: true, force: true });
    await rm(join(root, 'usr/lib/postgresql/17/lib/llvmjit.so'), { force: true });
    for (const dir of ['var/lib/postgresql', 'run/postgresql'])
      await mkdir(join(root, dir), { recursive: true });
    await addAccounts(root, [
      { name: 'postgres', id: 999, home: '/var/lib/postgresql', shell: '/bin/bash' },
    ]);
  },
  ownerOf: (name) => (/^(var\/lib|run)\/postgresql$/.test(name) ? { uid: 999, gid: 999 } : byRoot()),
  version: { package: 'patroni' },
  tags: () => ['latest'],
};

export const applicationRecipes: readonly Recipe[] = [
  ...applications.map(recipeOf),
  ...applications.flatMap((one) =>
    one.name === 'mariadb' ? inSuite(recipeOf(one), 'trixie', '11.8') : [],
  ),
  postgresOf('forky', 18),
  pythonRecipe,
  patroniRecipe,
];

function recipeOf(application: Application): Recipe {
  const { name, packages, dropped = [], dataDir, user, setup = '', finish, ...settings } = application;
  const entrypoint = `#!/bin/sh\nset -e\n${setup}\nexec ${user === undefined ? '' : `gosu ${user} `}"$@"\n`;
  return {
    name,
    base: 'debian',
    packages,
    dropped: [...maintenance.filter((one) => !one.startsWith('libtirpc')), ...dropped],
    finish: async (root) => {
      for (const dir of [dataDir, 'usr/local/bin']) await mkdir(join(root, dir), { recursive: true });
      await addScript(root, 'gosu', 'usr/local/bin/gosu');
      await writeFile(join(root, 'usr/local/bin/docker-entrypoint.sh'), entrypoint, { mode: 0o755 });
      await addAccounts(
        root,
        user === undefined ? [] : [{ name: user, id: 999, home: dataDir, shell: '/bin/sh' }],
      );
      await finish?.(root);
    },
    ownerOf: user === undefined ? byRoot : under(dataDir.slice(1), { uid: 999, gid: 999 }),
    modes: {},
    settings: () => ({
      env: [path],
      entrypoint: ['docker-entrypoint.sh'],
      workingDir: dataDir,
      volumes: [dataDir],
      ...settings,
    }),
    version: { package: packages[0] },
    tags: (version) => ['latest', ...versionTags(version, [''])],
  };
}

async function finishMariadb(root: string): Promise<void> {
  await addScript(root, 'mariadb-entrypoint.sh', 'usr/local/bin/docker-entrypoint.sh');
  await writeFile(join(root, 'etc/my.cnf'), '[mariadbd]\nskip-name-resolve\ninnodb-log-file-size=16M\n');
  const needed = [
    'mariadb',
    'mariadb-dump',
    'mariadb-admin',
    'mariadb-check',
    'mariadb-upgrade',
    'my_print_defaults',
    'resolveip',
  ];
  await run('find', [
    join(root, 'usr/bin'),
    '-size',
    '+2M',
    ...needed.flatMap((one) => ['!', '-name', one]),
    '-delete',
  ]);
}

/** Like `wordpress:fpm`, but it never calls other hosts. */
async function finishWordpress(root: string): Promise<void> {
  const [php = ''] = await readdir(join(root, 'etc/php'));
  await symlink(`/usr/sbin/php-fpm${php}`, join(root, 'usr/local/bin/php-fpm'));
  await symlink(`/usr/bin/php${php}`, join(root, 'usr/local/bin/php'));
  const extensions = ['mysqlnd', 'mysqli', 'ctype'].map((one) => `extension=${one}\n`).join('');
  for (const kind of ['fpm', 'cli'])
    await writeFile(join(root, 'etc/php', php, kind, 'php.ini'), extensions);
  await writeFile(
    join(root, 'etc/php-fpm.conf'),
    '[global]\nerror_log=/proc/self/fd/2\nprocess_control_timeout=10\n' +
      '[www]\nuser=www-data\nlisten=9000\npm=static\npm.max_children=3\nclear_env=no\n',
  );
  const site = join(root, 'usr/share/wordpress');
  // These lead to files that the scripts of packages would have made.
  await run('find', [site, '-type', 'l', '(', '-lname', '/*', '-o', '-xtype', 'l', ')', '-delete']);
  await rm(join(site, 'wp-config.php'), { force: true });
  await writeFile(
    join(site, 'wp-config.php'),
    `<?php
foreach (['HOST', 'NAME', 'USER', 'PASSWORD'] as $key) define("DB_$key", getenv("WORDPRESS_DB_$key"));
define('WP_HTTP_BLOCK_EXTERNAL', true);
define('DISABLE_WP_CRON', true);
$table_prefix = 'wp_';
require_once ABSPATH . 'wp-settings.php';
`,
  );
}
