import { expect, test } from 'vitest';
import { press, see } from './browser.ts';
import { look, open, page, row, usePage, world } from './use-page.ts';

usePage();

test('a domain and a database are removed under Configuration', async () => {
  const web = {
    image: 'busybox',
    command: 'httpd -f',
    stop_signal: 'KILL',
    'x-ingress': [{ host: 'wiki.localhost', port: 80 }],
  };
  const cwd = world.project({ 'compose.yaml': JSON.stringify({ name: 'wiki', services: { web } }) });
  const run = (line: string) => world.ok(line.split(' '), { cwd, timeoutMs: 120_000 });
  for (const line of [
    'pull redis',
    'tag redis redis:8',
    'compose up -d',
    'domain add wkii.localhost',
    'database add redis',
  ])
    await run(line);
  await page.goto('/applications/wiki');
  await open('Configuration', 'Domains and databases');
  await row('wiki.localhost').getByText('edit the file').waitFor();
  await page.getByText('The override file').click();
  await see(page, 'REDIS_URL');
  await look('additions');
  for (const [button, title] of [
    ['domain wkii.localhost', 'wkii.localhost'],
    ['Redis', 'Redis'],
  ]) {
    await press(page, `Remove ${button}`);
    await press(page, 'Remove');
    await page
      .getByRole('group', { name: `Remove ${title}` })
      .getByText('Done', { exact: true })
      .waitFor();
  }
  expect((await run('domain ls -q')).stdout).not.toContain('wkii');
  expect((await run('ps --format {{.Names}}')).stdout).toBe('wiki-web-1\n');
  expect((await run('volume ls -q')).stdout).toContain('wiki_redis-data');
}, 300_000);
