import { join } from 'node:path';
import { needDebian } from '../programs.ts';
import type { World } from './world.ts';

export const timeoutMs = 600_000;

export async function giveRepository(world: World): Promise<void> {
  await needDebian('restic=restic', 'rsync=rsync');
  world.setEnv('RESTIC_REPOSITORY', join(world.dir, 'storage'));
  world.setEnv('RESTIC_PASSWORD', 'correct-horse');
}

const kinds = {
  postgres: {
    image: 'postgres:15',
    target: '/var/lib/postgresql/data',
    check: 'pg_isready -h 127.0.0.1',
  },
  mariadb: {
    image: 'mariadb:10.11',
    target: '/var/lib/mysql',
    check: 'mariadb-admin ping -h 127.0.0.1',
  },
};

/** The files of a project with the one service `db`. `secret` is at /run/secrets/password. */
export function databaseFiles(
  kind,
  { environment, init = '', secret = 'none', backup = kind, ...more },
) {
  const { image, target, check } = { ...kinds[kind], ...more };
  const db = {
    image,
    environment,
    secrets: ['password'],
    volumes: [`data:${target}`, './init.sql:/docker-entrypoint-initdb.d/init.sql:ro'],
    healthcheck: { test: check, interval: '1s', start_period: '5m', start_interval: '300ms' },
  };
  const file = {
    services: { db },
    volumes: { data: { 'x-backup': backup } },
    secrets: { password: { file: 'password' } },
  };
  return { 'compose.yaml': JSON.stringify(file), 'init.sql': init, password: `${secret}\n` };
}

/** Commands for the application `name`. Each returns all that it has printed. */
export function application(world: World, name: string) {
  const flotilla = async (args: string[], cwd?: string) => {
    const { stdout, stderr } = await world.ok(args, { timeoutMs, cwd });
    return (stdout + stderr).trim();
  };
  const compose = (line: string, cwd?: string) =>
    flotilla(['compose', '-p', name, ...line.split(' ')], cwd);
  const exec = (...args: string[]) => flotilla(['exec', `${name}-db-1`, ...args]);
  return {
    compose,
    exec,
    up: (files) => compose('up --wait', world.project(files)),
    /** `login` is `USER:PASSWORD/DATABASE`. */
    psql: (login: string, sql: string) =>
      exec(
        'env',
        ...['PGUSER', 'PGPASSWORD', 'PGDATABASE'].map((key, at) => `${key}=${login.split(/[:/]/)[at]}`),
        'psql',
        '-wqAtc',
        sql,
      ),
    mariadb: (login: string, sql: string) =>
      exec(
        'mariadb',
        '--skip-ssl',
        '-h127.0.0.1',
        `-u${login.split(':')[0]}`,
        `-p${login.split(':')[1]}`,
        '-Ne',
        sql,
      ),
  };
}
