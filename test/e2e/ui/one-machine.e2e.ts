import { mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest';
import type { OwnImages } from '../product/own-images.ts';
import { useOwnImages, useWorld } from '../product/use-world.ts';
import { eventually, type World } from '../product/world.ts';
import {
  callFrom,
  edit,
  flawsOf,
  press,
  see,
  noBrowser,
  skipsBrowser,
  startBrowser,
  visit,
} from './browser.ts';

// A user of the web UI on one machine, in Chromium. The tests build on each other.
let world: World;
let images: OwnImages;
let browser: Browser;
let page: Page;
let errors: readonly string[] = [];
let link: string;
const flaws: string[] = [];

useWorld((made) => (world = made));
useOwnImages((made) => (images = made));
beforeEach(({ skip }) => skip(skipsBrowser, noBrowser));
beforeAll(async () => {
  if (skipsBrowser) return;
  browser = await startBrowser();
  link = (await world.ok(['ui', '--no-open'])).stdout.trim();
  ({ page, errors } = await visit(browser, link));
}, 400_000);
afterAll(() => browser?.close());
afterEach(() => expect([...errors, ...flaws.splice(0)]).toEqual([]));

const look = async (name: string) => void flaws.push(...(await flawsOf(page, name)));
const row = (name: string) =>
  page.getByRole('row').filter({ has: page.getByRole('link', { name, exact: true }) });
const markup = '<img src=x onerror=alert(1)>';

const shop = (script: string, monitor = '0s') => `services:
  web:
    image: busybox
    command: [sh, -c, "${script}"]
    environment: {DB_PASSWORD: hunter2, GREETING: "${markup}"}
    depends_on: [db]
    restart: always
    stop_grace_period: 0s
    deploy: {replicas: 2, update_config: {monitor: ${monitor}, failure_action: rollback}}
  db:
    image: busybox
    command: [sleep, "600"]
    volumes: ["data:/data"]
    stop_grace_period: 0s
volumes: {data: {}}
`;
const serves = shop('echo ready; echo $$GREETING; exec sleep 600');

async function deployFromEditor(text: string): Promise<void> {
  await edit(page, text);
  await press(page, 'Review the plan');
  await press(page, 'Deploy');
}

test('the link signs in once, and an empty installation says what to do', async () => {
  await see(page, 'Nothing is running yet');
  expect(page.url()).toBe(`${new URL(link).origin}/`);
  await look('overview-empty');
  const second = (await visit(browser, link)).page;
  await see(second, 'This link has expired or was already used');
  flaws.push(...(await flawsOf(second, 'sign-in')));
  // A container that has got the cookie can do nothing with it.
  await second.context().addCookies(await page.context().cookies());
  expect(await callFrom(second, 'GET', '/v1/services')).toContain('DAEMON_NOT_SIGNED_IN');
  await second.context().close();
  expect(await callFrom(page, 'POST', '/v1/ui/links')).toContain('DAEMON_NOT_PERMITTED');
});

test('`flotilla ui` opens the link with the browser of the user', async () => {
  const script = join(world.dir, 'browser');
  writeFileSync(script, `#!/bin/sh\necho "$1" >${script}.url\n`, { mode: 0o755 });
  writeFileSync(`${script}.url`, '');
  const { stdout } = await world.ok(['ui'], { env: { BROWSER: script, SUDO_USER: undefined } });
  await eventually(
    () => readFileSync(`${script}.url`, 'utf8'),
    (url) => url === stdout,
  );
});

test('the editor marks a mistake, shows the plan, and deploys', async () => {
  await press(page, 'New application');
  await page.getByLabel('Name').fill('shop');
  await page.keyboard.press('Enter');
  await edit(page, serves.replace('depends_on', 'depend_on'));
  await see(page, /did you mean depends_on/);
  expect(await page.locator('.cm-lintRange-error').innerText()).toBe('depend_on');
  await look('editor-mistake');
  await edit(page, serves);
  await press(page, 'Review the plan');
  await see(page, 'volume shop_data');
  await look('editor-plan');
  await press(page, 'Deploy');
  await see(page, 'See the application');
  await look('editor-deployed');
  await press(page, 'See the application');
  await row('web').getByText('2/2').waitFor();
  await page.getByRole('group', { name: 'Service graph' }).getByText('depends on db').waitFor();
  await look('application');
});

test('logs of all replicas are merged, searched, paused and downloaded, and stay text', async () => {
  await page.goto('/applications/shop/services/web/logs');
  await see(page, '4 lines');
  await look('logs');
  await page.getByLabel('Search the log').fill('onerror');
  await see(page, '2 lines');
  expect(await page.locator('.line span').allInnerTexts()).toEqual([markup, markup]);
  expect(await page.locator('.log img').count()).toBe(0);
  await press(page, 'Pause');
  await world.ok(['exec', 'shop-web-1', 'sh', '-c', 'echo onerror again >/proc/1/fd/1']);
  const [saved] = await Promise.all([page.waitForEvent('download'), press(page, 'Download')]);
  expect(
    readFileSync(await saved.path(), 'utf8')
      .match(/shop-web-\d.*/g)
      ?.sort(),
  ).toEqual([`shop-web-1 ${markup}`, `shop-web-2 ${markup}`]);
  await press(page, 'Resume');
  await see(page, '3 lines');
});

test('a service shows its usage, and its settings without passwords', async () => {
  await press(page, 'Usage');
  await page
    .getByRole('figure', { name: 'Memory' })
    .getByText(/\d[kM]B/)
    .waitFor();
  await page.getByRole('figure', { name: 'CPU' }).getByText(/\d%/).waitFor();
  await look('usage');
  await press(page, 'Settings');
  await see(page, 'DB_PASSWORD');
  expect(await page.content()).not.toContain('hunter2');
  await look('settings');
});

test('an update that fails says why, and is rolled back', async () => {
  await page.goto('/applications/shop/edit');
  await deployFromEditor(shop('echo no such table; exit 3', '2m'));
  await page.getByRole('group', { name: 'Deploy shop' }).getByText('Failed', { exact: true }).waitFor();
  await page.getByRole('alert').getByText('no such table').waitFor();
  await look('editor-failed');
  await press(page, 'Services');
  await row('web').getByText('Rolled back').waitFor();
  await see(page, /keeps exiting|exited/);
  await look('application-rolled-back');
});

test("the editor does not replace someone else's revision unasked", async () => {
  await press(page, 'Configuration');
  await edit(page, `# mine\n${serves}`);
  await world.ok(['service', 'update', '-d', '--env-add', 'THEIRS=1', 'shop_db']);
  await press(page, 'Review the plan');
  await see(page, /has revision 3 by now/);
  await press(page, 'Plan to replace it');
  await see(page, /THEIRS/);
  await press(page, 'Discard edits');
  await press(page, 'Discard');
  // No text belongs to that revision.
  await see(page, 'this text was made from what is deployed');
  await see(page, 'No mistakes found');
});

test('removing an application names the data that it deletes', async () => {
  await press(page, 'Remove');
  await page.getByLabel(/Also delete its volumes: shop_data/).check();
  await see(page, 'All data in shop_data');
  await look('remove');
  await press(page, 'Remove');
  await see(page, 'Nothing is running yet');
  await eventually(
    async () => (await world.ok(['volume', 'ls', '-q'])).stdout,
    (names) => names === '',
  );
});

let file: string;
const blog = (script: string) => `name: blog
services:
  app:
    image: ${images.registry.host}/blog:latest
    command: [sh, -c, "${script}"]
    environment: {TITLE: "\${TITLE:?}"}
    restart: always
    stop_grace_period: 0s
    deploy: {update_config: {failure_action: continue, order: stop-first}}
`;
const runs = 'exec sleep 600';

test('a crashing service is found, understood and rolled back without the command line', async () => {
  images.make('blog');
  const cwd = world.project({ 'compose.yaml': blog(runs), '.env': 'TITLE=Notes' });
  file = join(cwd, 'compose.yaml');
  await world.ok(['compose', 'up', '-d'], { cwd });
  writeFileSync(file, blog('sleep 1; echo cannot reach the database; exit 1'));
  await world.run(['compose', 'up', '-d'], { cwd });
  await page.goto('/');
  await page
    .getByRole('article', { name: 'blog app' })
    .locator('pre', { hasText: 'cannot reach the database' })
    .first()
    .waitFor();
  await look('overview-failing');
  await press(page, 'History and rollback');
  await press(page, 'Differences');
  await page.locator('.diff .added', { hasText: 'cannot reach the database' }).waitFor();
  await look('history');
  await press(page, 'Roll back');
  await page.getByRole('dialog').locator('.diff .added', { hasText: runs }).waitFor();
  await look('rollback');
  await press(page, 'Roll back');
  await press(page, 'Overview');
  await row('blog').getByText('Running').waitFor();
  await see(page, 'Nothing needs attention');
  await look('overview');
});

test('a failed backup is on the overview until it is dealt with', async () => {
  const dir = world.project({ 'notes.txt': '' });
  await world.ok(['backup', 'schedule', 'state', '--cron', '0 3 1 1 *', '--store', dir]);
  rmSync(dir, { recursive: true });
  writeFileSync(dir, '');
  await world.run(['backup', 'run', 'state']);
  await page.getByRole('article', { name: 'Backup state' }).getByText('Backup failed').waitFor();
  await look('overview-backup');
  rmSync(dir);
  mkdirSync(dir);
  await press(page, 'Run the backup');
  await see(page, 'Nothing needs attention');
  await world.ok(['backup', 'rm', 'state']);
});

test("the editor only writes a user's file if asked, and if that has not changed", async () => {
  writeFileSync(file, blog(runs));
  await page.goto('/applications/blog/edit');
  // The editor asks for the new revision at the end. A reload right after a slow answer must not find the old draft.
  await page.route('**/revisions', (route) => sleep(500).then(() => route.continue()));
  await deployFromEditor(blog('exec sleep 601'));
  await see(page, 'See the application');
  expect(readFileSync(file, 'utf8')).toBe(blog(runs));
  await page.reload();
  await see(page, 'differs from the file on disk');
  await see(page, 'sleep 601');
  await page.unrouteAll({ behavior: 'ignoreErrors' });
  const { ino } = statSync(file);
  const save = async () => {
    await press(page, 'Review the plan');
    await page.getByLabel(/Also overwrite/).check();
    await press(page, 'Deploy');
  };
  writeFileSync(file, `# changed meanwhile\n${blog(runs)}`);
  await save();
  await see(page, 'has changed since it was read');
  expect(readFileSync(file, 'utf8')).toContain('changed meanwhile');
  await page.reload();
  await save();
  await see(page, 'See the application');
  expect([readFileSync(file, 'utf8'), statSync(file).ino]).toEqual([blog('exec sleep 601'), ino]);
});

test('a newer image is marked, and one button updates it', async () => {
  images.make('blog', { config: { Env: ['PATH=/bin', 'VERSION=2'] } });
  await page.goto('/applications/blog');
  await row('app').getByText('Newer image').waitFor();
  await look('application-newer');
  await press(page, 'Update');
  await row('app').getByText('Newer image').waitFor({ state: 'detached' });
  await eventually(
    async () => (await world.run(['exec', 'blog-app-1', 'env'])).stdout,
    (env) => env.includes('VERSION=2'),
  );
});

test('an application from the command line is scaled, stopped and started with the keyboard', async () => {
  const enter = (name: string) => page.getByRole('button', { name, exact: true }).last().press('Enter');
  await enter('Scale app');
  await page.getByLabel('Replicas').fill('2');
  await page.keyboard.press('Enter');
  await row('app').getByText('2/2').waitFor();
  await enter('Stop');
  await page.getByRole('dialog').getByRole('button', { name: 'Stop' }).press('Enter');
  await row('app').getByText('Stopped').waitFor();
  await enter('Start');
  await row('app').getByText('2/2').waitFor();
  await enter('Restart');
  await page.getByRole('group', { name: 'Restart blog' }).getByText('Done').waitFor();
});

test('every other page has a URL', async () => {
  await page.goto('/secrets');
  await press(page, 'New secret');
  await page.getByLabel('Name').fill('api_key');
  await page.getByLabel('Content').fill('sésame');
  await press(page, 'Create');
  await world.ok(['volume', 'create', 'spare']);
  const pages = {
    secrets: 'api_key',
    repositories: 'No repositories',
    containers: 'blog-app-2',
    'containers/blog-app-2': 'No output yet',
    'applications/blog/services/app': 'has been running',
    routes: 'No routes',
    jobs: 'No jobs',
    cluster: 'This machine runs alone',
    images: 'busybox:latest',
    networks: 'blog_default',
    nowhere: 'There is no such page',
    volumes: 'spare',
  };
  for (const [path, text] of Object.entries(pages)) {
    await page.goto(`/${path}`);
    await see(page, text);
    await look(path.replaceAll('/', '-'));
  }
  await press(page, 'Remove volume spare');
  await see(page, 'This deletes all files in spare');
  await press(page, 'Remove');
  await see(page, 'No volumes');
});

test('a job shows its schedule, and is run with a button', async () => {
  const job = '{image: busybox, command: [echo, done], triggers: {schedule: ["0 0 29 2 *"]}}';
  const cwd = world.project({ 'compose.yaml': `name: chores\njobs: {report: ${job}}` });
  await world.ok(['compose', 'up', '-d'], { cwd });
  await page.goto('/jobs');
  await see(page, '0 0 29 2 * (UTC)');
  await press(page, 'Run report');
  await see(page, 'succeeded');
  await look('jobs-with-run');
  await world.ok(['compose', 'down'], { cwd });
});

test('the page says when it is stale, and recovers when the daemon is back', async () => {
  await page.goto('/applications/blog');
  await row('app').getByText('2/2').waitFor();
  await world.killDaemon();
  await see(page, 'This page is stale');
  await look('stale');
  await world.ok(['service', 'scale', '-d', 'blog_app=1']);
  await row('app').getByText('1/1').waitFor();
  await page.getByText('This page is stale').waitFor({ state: 'detached' });
});

test('the routes show when certificates expire, and why an order has failed', async () => {
  const [file, port] = [join(world.dir, 'config.json'), 20_000];
  const settings = {
    ingress: { address: '127.0.0.1', httpPort: port, httpsPort: port + 1 },
    acme: { directory: `https://127.0.0.1:${port + 2}/closed` },
  };
  writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), ...settings }));
  await world.killDaemon();
  const input = `services:
  web:
    image: busybox
    command: [httpd, -f]
    stop_grace_period: 0s
    x-ingress: [{host: site.localhost, port: 80}, {host: site.test, port: 80}]`;
  await world.ok(['compose', '-p', 'site', '-f', '-', 'up', '-d'], { input });
  await page.goto('/routes');
  await see(page, 'internal, expires in 89 days');
  await see(page, 'acme, failed');
  await see(page, 'flotilla domain renew site.test');
  await look('routes-with-certificates');
  await press(page, 'Renew site.test');
  await page
    .getByRole('group', { name: 'Get a certificate for site.test' })
    .getByText('Failed', { exact: true })
    .waitFor();
  await world.ok(['compose', '-p', 'site', 'down']);
});

test('signing out ends the session', async () => {
  const [cookies, key] = [
    await page.context().cookies(),
    await page.evaluate<string>('localStorage["flotilla-session"]'),
  ];
  await press(page, 'Sign out');
  await see(page, 'Sign in to Flotilla');
  const cookie = cookies.map((one) => `${one.name}=${one.value}`).join('; ');
  const headers = { cookie, 'flotilla-session': key };
  expect((await fetch(new URL('/v1/services', link), { headers })).status).toBe(401);
});
