import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { press } from './browser.ts';
import { look, page, row, usePage, world } from './use-page.ts';

usePage();

test('the former files of a path and of an anonymous volume are listed, put back and removed', async () => {
  const web = {
    image: 'busybox',
    command: 'sleep 1d',
    stop_signal: 'KILL',
    volumes: ['./pages:/pages', '/cache'],
  };
  const cwd = world.project({ 'compose.yaml': JSON.stringify({ name: 'wiki', services: { web } }) });
  const home = join(cwd, 'pages/home');
  world.setEnv('RESTIC_REPOSITORY', join(world.dir, 'backups'));
  world.setEnv('RESTIC_PASSWORD', 'horse');
  const compose = (...args: string[]) => world.ok(['compose', ...args], { cwd, timeoutMs: 120_000 });
  await compose('up', '-d');
  await compose('exec', '-T', 'web', 'sh', '-c', 'echo saved | tee /pages/home /cache/page');
  await world.ok(['backup', 'schedule', 'nightly', '--application=wiki', '--init', '--cron=0 0 29 2 *']);
  await compose('backup');
  writeFileSync(home, 'later\n');
  await compose('restore');
  await compose('down');

  await press(page, 'Volumes');
  await row('Kept from /cache of web').waitFor();
  const path = row(`Kept from ${cwd}/pages`);
  await path.waitFor();
  await look('kept-files');
  await path.getByRole('button', { name: 'Put back' }).click();
  await press(page, 'Put back');
  await expect.poll(() => readFileSync(home, 'utf8'), { timeout: 60_000 }).toBe('later\n');
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  await expect.poll(() => path.count(), { timeout: 60_000 }).toBe(1);
  await page.reload();
  await path.getByRole('button', { name: 'Remove volume' }).click();
  await press(page, 'Remove');
  await path.waitFor({ state: 'detached' });
}, 300_000);
