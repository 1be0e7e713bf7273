import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { usePrivateRegistry } from '../product/private-registry.ts';
import { eventually } from '../product/world.ts';
import { callFrom, edit, press, see } from './browser.ts';
import { deploy, field, fill, look, open, page, port, row, submit, usePage, world } from './use-page.ts';

// The daily tasks of someone who only uses the browser. Commands only check the results. The tests build on each other.
let registry: string;
const received: string[] = [];
const receiver = createServer((request, response) => {
  request.on('data', (chunk) => received.push(String(chunk))).on('end', () => response.end());
});

usePage();
usePrivateRegistry(
  () => world.dir,
  (host) => (registry = host),
);
beforeAll(() => void receiver.listen(port + 2, '127.0.0.1'));
afterAll(() => void receiver.close());

const inWeb = async (script: string) =>
  (await world.ok(['exec', 'shop-web-1', 'sh', '-c', script])).stdout;

async function downloaded(name: string): Promise<Buffer> {
  const [saved] = await Promise.all([page.waitForEvent('download'), press(page, name)]);
  return readFileSync(await saved.path());
}

const shop = `services:
  web:
    image: busybox
    command: [httpd, -f]
    env_file: app.env
    environment: {GREETING: "\${GREETING:-none}"}
    secrets: [token]
    configs: [{source: page, target: /page.txt}]
    volumes: ["data:/data"]
    stop_grace_period: 0s
volumes: {data: {}}
secrets: {token: {environment: TOKEN}}
configs: {page: {file: ./page.txt}}
`;

test('an application is made from pasted text, with variables, a secret and small files', async () => {
  await page.goto('/new');
  await fill({ Name: 'Shop ' });
  await press(page, 'Continue to the editor');
  await edit(page, shop);
  for (const [Path, text] of [
    ['app.env', 'COLOUR=red'],
    ['page.txt', 'one'],
  ]) {
    await press(page, 'Add a file');
    await fill({ Path });
    await submit('Add');
    await edit(page, text, 'File');
  }
  await look('editor-files');
  await open('Configuration', 'Variables');
  await press(page, 'New variable');
  await fill({ Name: 'MY TOKEN', Value: 'sesame' });
  await field('Secret').check();
  await press(page, 'Save');
  await page.getByRole('dialog').getByRole('alert').waitFor();
  await look('variable-refused');
  await fill({ Name: 'TOKEN' });
  await submit('Save');
  await row('TOKEN').getByText('Secret').waitFor();
  expect(await page.content()).not.toContain('sesame');
  await press(page, 'Review and deploy');
  await deploy();
  expect(await inWeb('echo $COLOUR $GREETING $(cat /run/secrets/token) $(cat /page.txt)')).toBe(
    'red none sesame one\n',
  );
});

test('variables, secrets and files are changed, and a domain is added', async () => {
  await page.goto('/applications/shop/variables');
  await press(page, 'New variable');
  await fill({ Name: 'GREETING', Value: 'hello' });
  await submit('Save');
  await press(page, 'New variable');
  await fill({ Name: 'TOKEN', Value: 'replaced' });
  await field('Replace the present value').check();
  await submit('Save');
  expect((await world.ok(['env', 'ls', 'shop', '--format', 'json'])).stdout).not.toContain('replaced');
  await press(page, 'Change TOKEN');
  await fill({ Value: 'changed' });
  await submit('Save');
  await look('variables');
  await press(page, 'Add a domain');
  await fill({ Domain: 'https://Shop.localhost/' });
  await press(page, 'Add and deploy');
  await see(page, 'fill in “Port in the container”');
  await fill({ Port: '80' });
  await look('add-domain');
  await submit('Add and deploy');
  expect((await world.ok(['override', 'show', 'shop'])).stdout).toContain('host: shop.localhost');
  await page.goto('/applications/shop/edit');
  for (const [name, text] of [
    ['app.env', 'COLOUR=blue'],
    ['page.txt', 'two'],
  ]) {
    await press(page, name);
    await edit(page, text, 'File');
  }
  await deploy();
  expect(await inWeb('echo $COLOUR $GREETING $(cat /run/secrets/token) $(cat /page.txt)')).toBe(
    'blue hello changed two\n',
  );
  const url = `https://shop.localhost:${port + 1}`;
  await press(page, 'See the application');
  for (const part of ['.about', '[aria-label=Services]'])
    await page.locator(part).getByRole('link', { name: url }).waitFor();
  await look('application-with-domain');
  await press(page, 'Applications');
  await row('shop').getByRole('link', { name: url }).waitFor();
});

test('a period of the graphs has its failed requests, and the logs of replaced containers', async () => {
  await inWeb('echo the table is locked >/proc/1/fd/1');
  const place = `shop.localhost:${port + 1}`;
  execFileSync('curl', [
    '-sk',
    '--noproxy',
    '*',
    '--resolve',
    `${place}:127.0.0.1`,
    '-XDELETE',
    `https://${place}/cart`,
  ]);
  await world.ok(['compose', '-p', 'shop', 'up', '-d', '--force-recreate']);
  await page.goto('/applications/shop');
  await row('1 failed').getByRole('button').click();
  await see(page, 'DELETE shop.localhost/cart');
  await page.locator('.log').getByText('the table is locked').waitFor();
  await look('application-period');
  const [before, graph] = [page.url(), page.locator('.u-over').last()];
  const height = async () => (await page.locator('.charts').boundingBox())?.height;
  const resting = await height();
  await graph.hover();
  // A legend that grows would move the graph away from the pointer.
  expect(await height()).toBe(resting);
  await graph.hover({ position: { x: 20, y: 20 } });
  await page.mouse.down();
  await graph.hover({ position: { x: 120, y: 20 } });
  await page.mouse.up();
  await page.waitForURL((url) => url.href !== before && url.searchParams.has('until'));
});

test('a second container on the same volume needs a confirmation', async () => {
  await page.goto('/applications/shop');
  await press(page, 'Scale web');
  await fill({ Replicas: '2' });
  await see(page, 'All containers will write to');
  await press(page, 'Scale');
  await look('scale');
  expect(await page.locator('dialog input:invalid').count()).toBe(1);
  await press(page, 'Cancel');
});

test('logs have colours and dates, and wrap on a phone', async () => {
  await inWeb(
    `{ seq 100; printf '\\033[31mred\\033[0m\\n10%%\\r100%%\\n'; seq -s ' ' 200; echo last; } >/proc/1/fd/1`,
  );
  await press(page, 'Logs');
  await page.locator('.ansi-red', { hasText: 'red' }).waitFor();
  await page.locator('.log').getByText('100%', { exact: true }).waitFor();
  await look('logs-coloured');
  await page.setViewportSize({ width: 390, height: 780 });
  await page.reload();
  await page.locator('.log').getByText('last', { exact: true }).waitFor();
  const hidden = `(({ scrollWidth, clientWidth, scrollHeight, scrollTop, clientHeight }) =>
    [scrollWidth - clientWidth, Math.round(scrollHeight - scrollTop - clientHeight)])(document.querySelector('.log'))`;
  await expect.poll(() => page.evaluate(hidden), { timeout: 30_000 }).toEqual([0, 0]);
  await page.getByLabel('Search the log').fill('199');
  await page.locator('.day', { hasText: String(new Date().getFullYear()) }).waitFor();
  await look('logs-wrapped');
});

test("a volume's files are browsed and downloaded, and links lead nowhere", async () => {
  const outside = world.project({ note: 'of the host' });
  await inWeb(`mkdir /data/docs; echo first >/data/docs/note; ln -s ${outside} /data/out`);
  await press(page, 'Volumes');
  await row('shop_data').getByText(/\dk?B/).waitFor();
  await look('volumes-with-sizes');
  await press(page, 'shop_data');
  await see(page, `→ ${outside}`);
  await look('volume-files');
  const input = await downloaded('Download all');
  expect(execFileSync('tar', ['-xO'], { input, encoding: 'utf8' })).toBe('first\n');
  await press(page, 'docs/');
  expect(String(await downloaded('Download note'))).toBe('first\n');
  expect(await callFrom(page, 'GET', '/v1/volumes/shop_data/content?path=out/note')).toContain(
    'ENGINE_PATH_MISSING',
  );
});

test('a refused schedule keeps its input, and the application is restored from a list', async () => {
  await press(page, 'Backups');
  await press(page, 'New schedule');
  await look('schedule-s3');
  await page.getByText('Time and other settings').click();
  await field('Kind of storage').selectOption('other');
  await fill({ Name$: 'nightly', Repository: join(world.dir, 'backups') });
  await field('I have a copy').check();
  for (const name of ['Rehearse', 'Create the repository']) await field(name).uncheck();
  await press(page, 'Save');
  await see(page, 'tick “Create the repository”');
  await look('schedule-refused');
  await field('Create the repository').check();
  await submit('Save');
  await row('nightly').getByText('succeeded').waitFor({ timeout: 120_000 });
  await press(page, 'Test offsite');
  await page.getByRole('group', { name: 'Test offsite' }).getByText('Done', { exact: true }).waitFor();
  await look('backups');
  await press(page, 'New schedule');
  await page.getByText('Time and other settings').click();
  await fill({ Name$: 'nightly' });
  await see(page, 'nightly already backs up the application shop');
  await field('Name').first().and(page.locator(':invalid')).waitFor();
  await press(page, 'Cancel');
  for (const [cron, isRehearsed] of [
    ['0 3 * * *', true],
    ['0 4 * * *', false],
  ] as const) {
    await press(page, 'Edit schedule nightly');
    expect(await field('When').inputValue()).toBe(cron);
    await fill({ When: '0 4 * * *', 'Time zone': 'Europe/Paris' });
    await field('Rehearse').setChecked(isRehearsed);
    await look('schedule-edit');
    await submit('Save');
    await row('0 4 * * * (Europe/Paris)')
      .getByText(isRehearsed ? 'yes' : 'no', { exact: true })
      .waitFor();
  }
  for (const [fields, shown] of [
    [{ 'Minutes between backups': '30' }, 'every 30 minutes'],
    [{ 'Backups to keep': '9' }, 'keeps 9 days'],
    [{ 'Minutes between backups': '' }, '0 4 * * * (Europe/Paris)'],
  ] as const) {
    await press(page, 'Edit schedule nightly');
    await fill(fields);
    await submit('Save');
    await row(shown).waitFor();
  }
  await inWeb('echo second >/data/docs/note');
  await page.goto('/applications/shop/backups');
  await page.getByRole('table', { name: 'Backups', exact: true }).getByText('nightly').first().waitFor();
  for (const text of [
    'Data without a scheduled backup: none',
    'Last proved restore: never',
    'all services are down',
  ])
    await see(page, text);
  await look('application-backups');
  await press(page, 'Restore');
  await field('Snapshot').selectOption({ index: 1 });
  await look('restore');
  const asksBeforeLeaving = "!dispatchEvent(new Event('beforeunload', { cancelable: true }))";
  await Promise.all([
    expect.poll(() => page.evaluate(asksBeforeLeaving), { timeout: 60_000 }).toBe(true),
    submit('Restore'),
  ]);
  expect(await page.evaluate(asksBeforeLeaving)).toBe(false);
  expect(await inWeb('cat /data/docs/note')).toBe('first\n');
  await look('restore-progress');
  expect((await world.ok(['app', 'history', '-p', 'shop'])).stdout).toMatch(/restored .*from snapshot/);
  expect((await world.run(['status', 'shop', '--since=1h'])).stdout).toContain('restored from snapshot');
  expect((await world.ok(['events', '--since=1h', '--until=0s'])).stdout).toContain(
    'volume restore shop',
  );
  await page.reload();
  await see(page, /Last proved restore: (?!never)/);
  await press(page, 'Remove schedule nightly');
  await press(page, 'Remove');
  await see(page, 'Data without a scheduled backup: volume shop_data');
}, 400_000);

test('dumps of a volume are scheduled, and one is loaded', async () => {
  await press(page, 'New schedule');
  await field('What to back up').selectOption('volume shop_data');
  await page.getByText('Time and other settings').click();
  await fill({
    Name: 'dumps',
    'Command that prints': 'cat /data/docs/note',
  });
  await look('schedule-dump');
  await submit('Save');
  await row('volume shop_data (dump)').getByText('succeeded').waitFor({ timeout: 120_000 });
  await press(page, 'Volumes');
  await row('shop_data.replaced').getByText('Kept from shop_data').waitFor();
  await press(page, 'Restore shop_data');
  await field('Snapshot').selectOption({ index: 1 });
  await fill({ 'Command that loads': 'cat >/data/loaded' });
  await look('restore-dump');
  await submit('Restore');
  expect(await inWeb('cat /data/loaded')).toBe('first\n');
}, 240_000);

test('a config is made by hand, and gets a new version from a file', async () => {
  await press(page, 'Secrets');
  await press(page, 'New secret');
  await field('Kind').selectOption('config');
  await fill({ Name: 'logo', Content: 'none' });
  await submit('Create');
  await press(page, 'New version of logo');
  const buffer = Buffer.from([0, 255, 13, 10]);
  await field('Or a file').setInputFiles({ name: 'logo.png', mimeType: 'image/png', buffer });
  await submit('Create');
  const [{ Spec }] = JSON.parse((await world.ok(['config', 'inspect', 'logo_v2'])).stdout);
  expect(Spec.Data).toBe(buffer.toString('base64'));
});

test('a receiver is added, tested and removed', async () => {
  await press(page, 'Notifications');
  await press(page, 'New receiver');
  await fill({
    Name: 'ops',
    URL: `smtp://127.0.0.1:${port + 2}`,
    From: 'a@shop.test',
    To: 'b@shop.test',
  });
  await submit('Save');
  await row('ops').getByText('email').waitFor();
  await press(page, 'New receiver');
  await fill({ Name: 'ops', URL: `http://127.0.0.1:${port + 2}/hook` });
  await look('new-receiver');
  await submit('Save');
  await see(page, 'is only shown once');
  await press(page, 'Test ops');
  await eventually(
    () => received.join(),
    (text) => text.includes('"test"'),
  );
  await look('notifications');
  await press(page, 'Remove receiver ops');
  await press(page, 'Remove');
  await see(page, 'Nobody is told about problems');
});

test('a node shows what it uses, and one button frees what nothing needs', async () => {
  await world.ok([
    'build',
    '-t',
    'leftover',
    world.project({ Dockerfile: 'FROM busybox\nRUN seq 9999 >/big' }),
  ]);
  await press(page, 'Cluster');
  for (const text of [/^CPU \d+%/, /^Memory \S+ of \S+/, /^Disk \S+ of \S+/])
    await page.locator('.meter').filter({ hasText: text }).waitFor();
  expect(await page.locator('.chips a').allInnerTexts()).toEqual(['shop-web-1']);
  await page.getByRole('figure', { name: 'Used disk space' }).waitFor();
  await look('node-usage');
  await press(page, 'Images');
  await row('leftover').getByText('Unused').waitFor();
  await look('images-with-use');
  await press(page, 'Free up space');
  await field('leftover').waitFor();
  expect(await field('busybox').count()).toBe(0);
  await look('free-space');
  await submit('Remove');
  await row('leftover').waitFor({ state: 'detached' });
  expect((await world.ok(['images', '--format', '{{.Repository}}'])).stdout).toBe('busybox\n');
});

test('a private image is deployed with a login, which the service keeps', async () => {
  const [image, env] = [`${registry}/team/app`, { DOCKER_CONFIG: world.project({}) }];
  await world.ok(['login', registry, '-u', 'me', '--password-stdin'], { env, input: 'secret' });
  for (const line of [`tag busybox ${image}`, `push ${image}`, `rmi ${image}`])
    await world.ok(line.split(' '), { env });
  const text = (seconds: number) =>
    `services: {app: {image: "${image}", pull_policy: always, command: sleep ${seconds}, stop_grace_period: 0s,
      deploy: {update_config: {monitor: 0s}}}}`;
  await page.goto('/applications/closed/edit');
  await edit(page, text(600));
  await press(page, 'Review the plan');
  await press(page, 'Deploy');
  await see(page, 'log in: “Registry login”');
  await press(page, 'Registry login');
  await fill({ Registry: registry, User: 'me', Password: 'secret' });
  await look('registry-login');
  await submit('Use this login');
  await deploy();
  await page.reload();
  await edit(page, text(601));
  await deploy();
  expect((await world.ok(['top', 'closed-app-1'])).stdout).toContain('sleep 601');
});
