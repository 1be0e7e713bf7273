import { expect, test } from 'vitest';
import { isSystemPath } from '../../src/model/data/system-paths.ts';

const homes = ['/home/ann'];

test.for([
  '/',
  '/tmp',
  '/var/tmp',
  '/var/log',
  '/var/lib',
  '/etc',
  '/home',
  '/root',
  '/usr/local',
  '/opt',
  '/etc/hosts',
  '/etc/ssh/sshd_config',
  '/lib/modules',
  '/var/lib/docker',
  '/var/log/journal',
  '/home/ann',
  '/home/ann/.ssh',
  '/root/.ssh/authorized_keys',
])('%s belongs to the system', (path) => {
  expect(isSystemPath(path, homes)).toBe(true);
});

test.for([
  '/srv',
  '/srv/shop',
  '/opt/shop',
  '/tmp/shop',
  '/var/log/shop',
  '/var/lib/postgresql',
  '/var/www',
  '/etc/letsencrypt',
  '/etc/hosts.d',
  '/home/data',
  '/home/ann/shop',
  '/root/shop/data',
  '/library',
])('%s may be the data of an application', (path) => {
  expect(isSystemPath(path, homes)).toBe(false);
});
