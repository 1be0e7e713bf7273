import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { basename, dirname, join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest';
import { usePrivateRegistry } from '../product/private-registry.ts';
import { useWorld } from '../product/use-world.ts';
import { eventually, type World } from '../product/world.ts';
import { needDebian } from '../programs.ts';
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

// The daily tasks of someone who only uses the browser. Commands only check the results. The tests build on each other.
let world: World;
let browser: Browser;
let page: Page;
let errors: readonly string[] = [];
const port = 20_000;
let registry: string;
let gitServer: ChildProcess | undefined;
const flaws: string[] = [];
const received: string[] = [];
const receiver = createServer((request, response) => {
  request.on('data', (chunk) => received.push(String(chunk))).on('end', () => response.end());
});

useWorld((made) => (world = made));
usePrivateRegistry(
  () => world.dir,
  (host) => (registry = host),
);
beforeEach(({ skip }) => skip(skipsBrowser, noBrowser));
beforeAll(async () => {
  if (skipsBrowser) return;
  await needDebian('restic=restic', 'git=git');
  const file = join(world.dir, 'config.json');
  const ingress = { address: '127.0.0.1', httpPort: port, httpsPort: port + 1 };
  writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), ingress }));
  // The next command starts it with these ports.
  await world.killDaemon();
  receiver.listen(port + 2, '127.0.0.1');
  browser = await startBrowser();
  ({ page, errors } = await visit(browser, (await world.ok(['ui', '--no-open'])).stdout.trim()));
  await see(page, 'Nothing is running yet');
}, 400_000);
afterAll(async () => {
  gitServer?.kill();
  receiver.close();
  await browser?.close();
});
afterEach(async () => {
  // A test that has failed must not leave a dialog in the way of the next one.
  await page?.keyboard.press('Escape');
  expect([...errors, ...flaws.splice(0)]).toEqual([]);
});

const look = async (name: string) => void flaws.push(...(await flawsOf(page, name)));
const field = (name: string) =>
  page
    .getByRole('dialog')
    .or(page.locator('form.card'))
    .getByLabel(new RegExp(`^${name}`));
const row = (text: string | RegExp) => page.getByRole('row').filter({ hasText: text });
const inWeb = async (script: string) =>
  (await world.ok(['exec', 'shop-web-1', 'sh', '-c', script])).stdout;

async function fill(values: Record<string, string>): Promise<void> {
  for (const [name, value] of Object.entries(values)) await field(name).first().fill(value);
}

/** A dialog with fields closes when its change has succeeded. */
async function submit(verb: string): Promise<void> {
  await press(page, verb);
  const dialog = page.getByRole('dialog');
  await dialog.waitFor({ state: 'detached', timeout: 120_000 }).catch(async (cause) => {
    throw new Error(await dialog.innerText(), { cause });
  });
}

async function deploy(): Promise<void> {
  await press(page, 'Review the plan');
  await press(page, 'Deploy');
  await see(page, 'See the application');
}

async function downloaded(name: string): Promise<Buffer> {
  const [saved] = await Promise.all([page.waitForEvent('download'), press(page, name)]);
  return readFileSync(await saved.path());
}

/** A new repository on the Git server. */
function newRepository() {
  const cwd = world.project({ '.gitignore': '.env' });
  const git = (...words: string[]) =>
    execFileSync('git', ['-c', 'user.name=a', '-c', 'user.email=a@example.com', ...words], { cwd });
  git('init', '-q', '-b', 'main');
  const place = ['--listen=127.0.0.1', `--port=${port + 3}`, `--base-path=${dirname(cwd)}`];
  gitServer ??= spawn('git', ['daemon', '--reuseaddr', '--export-all', ...place], { stdio: 'ignore' });
  const commit = (subject: string, files: Record<string, string>) => {
    for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
    git('add', '.');
    git('commit', '-qm', subject);
  };
  return { url: `git://127.0.0.1:${port + 3}/${basename(cwd)}`, git, commit };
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
  await fill({ Name: 'shop' });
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
  await press(page, 'Variables');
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
  await press(page, 'Change TOKEN');
  await fill({ Value: 'changed' });
  await submit('Save');
  await look('variables');
  await press(page, 'Add a domain');
  await fill({ Domain: 'shop.localhost' });
  await look('add-domain');
  await submit('Continue to the editor');
  await see(page, 'x-ingress');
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
  for (const part of ['.about', '.graph'])
    await page.locator(part).getByRole('link', { name: url }).waitFor();
  await look('application-with-domain');
  await press(page, 'Applications');
  await row('shop').getByRole('link', { name: url }).waitFor();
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
  await fill({ Name: 'nightly', Repository: join(world.dir, 'backups'), 'Its password': 'open sesame' });
  await press(page, 'Save');
  await see(page, 'tick “Create the repository”');
  await look('schedule-refused');
  await field('Create the repository').check();
  await submit('Save');
  await press(page, 'Run nightly');
  await row('nightly').getByText('succeeded').waitFor({ timeout: 120_000 });
  await look('backups');
  await press(page, 'New schedule');
  await fill({ Name: 'nightly' });
  await field('Replace the schedule nightly, which backs up the application shop')
    .and(page.locator(':invalid'))
    .waitFor();
  await press(page, 'Cancel');
  await inWeb('echo second >/data/docs/note');
  await page.goto('/applications/shop/backups');
  await page.getByRole('table', { name: 'Backups', exact: true }).getByText('nightly').waitFor();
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
  await submit('Restore');
  expect(await inWeb('cat /data/docs/note')).toBe('first\n');
  await page.reload();
  await see(page, /Last proved restore: (?!never)/);
  await press(page, 'Remove schedule nightly');
  await press(page, 'Remove');
  await see(page, 'No schedule for the whole application');
}, 400_000);

test('dumps of a volume are scheduled, and one is loaded', async () => {
  await press(page, 'New schedule');
  await field('What to back up').selectOption('volume shop_data');
  await fill({
    Name: 'dumps',
    'Command that prints': 'cat /data/docs/note',
    Repository: join(world.dir, 'backups'),
    'Its password': 'open sesame',
  });
  await look('schedule-dump');
  await submit('Save');
  await press(page, 'Run dumps');
  await row('volume shop_data (dump)').getByText('succeeded').waitFor({ timeout: 120_000 });
  await press(page, 'Volumes');
  await row('shop_data.replaced').getByText('Kept', { exact: true }).waitFor();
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

test('an application is made from a repository, paused and cancelled, and has its runs and jobs', async () => {
  const job =
    '{image: busybox, command: [sleep, "${PAUSE:?}"], cap_add: [SYS_NICE], triggers: {schedule: ["0 0 29 2 *"]}}';
  const { url, commit } = newRepository();
  commit('Add the report', { 'compose.yaml': `jobs: {report: ${job}}` });
  await press(page, 'Repositories');
  await press(page, 'New repository');
  await fill({ Name: 'chores', URL: 'example.com' });
  await press(page, 'Add and deploy');
  await see(page, 'URL is invalid');
  await look('new-repository');
  await fill({ URL: url });
  await press(page, 'Add and deploy');
  await row('#1').getByText('Failed', { exact: true }).waitFor();
  await press(page, 'Output of run 1');
  await page.getByRole('dialog').getByText('PAUSE').first().waitFor();
  await look('run-output');
  await press(page, 'Close');
  await press(page, 'Variables');
  await press(page, 'New variable');
  await fill({ Name: 'PAUSE', Value: '600' });
  await submit('Save');
  await press(page, 'Deploy again');
  await press(page, 'Repository');
  await press(page, 'Output of run 2');
  await see(page, 'capability=SYS_NICE');
  await press(page, 'Close');
  await press(page, 'Permits');
  await press(page, 'New permit');
  await fill({ Permit: 'capability=SYS_NICE' });
  await submit('Add');
  await row('SYS_NICE').waitFor();
  await look('permits');
  await press(page, 'Repository');
  await press(page, 'Deploy again');
  await row('#3').getByText('Deployed', { exact: true }).waitFor();
  await press(page, 'Pause');
  await see(page, 'Pushes are not deployed');
  for (const [before, after] of [
    ['', 'other.yaml'],
    ['other.yaml', ''],
  ]) {
    await page.reload();
    await press(page, 'Settings');
    expect(await field('Compose files').inputValue()).toBe(before);
    await fill({ 'Compose files': after });
    await submit('Save');
  }
  commit('Build slowly', {
    'compose.yaml': 'services: {slow: {build: .}}',
    Dockerfile: 'FROM busybox\nRUN sleep 600',
  });
  await look('runs');
  await press(page, 'Resume');
  await row('Build slowly').getByText('Running', { exact: true }).waitFor();
  await press(page, 'Cancel the run');
  await press(page, 'Cancel the run');
  await row('Build slowly').getByText('Cancelled', { exact: true }).waitFor();
  await page.goto('/applications');
  await press(page, 'chores');
  await press(page, 'Run report');
  const runs = page.getByRole('table', { name: 'Runs of jobs' });
  await runs.getByText('running', { exact: true }).waitFor();
  await look('application-jobs');
  await press(page, 'Cancel the run of report');
  await press(page, 'Cancel the run');
  await runs.getByText('failed', { exact: true }).waitFor();
  await press(page, 'Permits');
  await press(page, 'Remove permit capability=SYS_NICE');
  await press(page, 'Remove');
  await see(page, 'No permits');
}, 240_000);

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

const notes = (script: string) => ({
  'compose.yaml': `services:
  web:
    image: busybox
    command: [sh, -c, "${script}"]
    env_file: .env
    restart: always
    stop_grace_period: 0s
    x-ingress: [{host: notes.localhost, port: 80}]
    deploy: {update_config: {monitor: ${script.includes('httpd') ? '0s' : '2m'}}}`,
});
const serving = (version: string) => notes(`echo ${version} $$GREETING >/version; exec httpd -f`);
const expectVersion = (project: string, version: string) =>
  eventually(
    async () =>
      (await world.run(['compose', '-p', project, 'exec', '-T', 'web', 'cat', '/version'])).stdout,
    (text) => text === `${version}\n`,
  );
let week: ReturnType<typeof newRepository>;

/** Without a webhook, a push would only be noticed after a minute. */
async function push(subject: string, files: Record<string, string>, state: string): Promise<void> {
  week.commit(subject, files);
  await page.goto('/applications/notes/repository');
  await press(page, 'Deploy again');
  await row(subject).getByText(state, { exact: true }).first().waitFor({ timeout: 120_000 });
  // If a poll has noticed the push first, the run that was asked for is still to come.
  await eventually(
    () => world.ok(['git', 'runs', 'notes', '--format', '{{.State}}']),
    ({ stdout }) => !/waiting|running/.test(stdout),
    120_000,
  );
}

test('a repository is added with its variables and previews, and works at the first run', async () => {
  week = newRepository();
  week.commit('Monday', serving('monday'));
  week.git('branch', 'feature/cart');
  await page.goto('/new?from=repository');
  await fill({
    Name: 'notes',
    URL: week.url,
    Variables: 'GREETING="pa$word"',
    'Branches with a preview': 'feature/*',
    'Domain of the previews': 'preview.localhost',
    'Variables for previews': 'GREETING=draft',
  });
  await press(page, 'Add and deploy');
  await see(page, 'line 1 uses a variable that is not set');
  await fill({ Variables: '# Not committed.\nGREETING="hello there"' });
  await press(page, 'Add and deploy');
  await row('#1').getByText('Deployed', { exact: true }).waitFor();
  await expectVersion('notes', 'monday hello there');
  await press(page, 'Previews');
  const preview = page.getByRole('article', { name: 'Preview of feature/cart' });
  await preview.getByText('Deployed', { exact: true }).waitFor();
  await preview.getByRole('link', { name: 'https://feature-cart.preview.localhost' }).waitFor();
  await look('previews');
  await expectVersion('notes_git-preview-feature-cart', 'monday draft');
  await press(page, 'feature/cart');
  await see(page, '1/1');
  await look('preview');
  expect(await page.locator('.tabs a').allInnerTexts()).toEqual(['Services', 'Logs', 'History']);
  await page.getByRole('link', { name: 'Previews of notes' }).click();
  await press(page, 'Repository');
  await press(page, 'Settings');
  await fill({ 'Branches with a preview': '' });
  await submit('Save');
}, 240_000);

test('a variable is changed, and a release that crashes returns by itself', async () => {
  await press(page, 'Variables');
  await press(page, 'Paste a .env file');
  await fill({ Variables: 'GREETING=morning' });
  await submit('Save');
  await press(page, 'Deploy again');
  await press(page, 'Repository');
  await row('#2').getByText('Deployed', { exact: true }).waitFor();
  await expectVersion('notes', 'monday morning');
  await push('Thursday', notes('echo a module is missing; exit 1'), 'Failed');
  await look('runs-failed');
  await press(page, 'Overview');
  await see(page, 'the application has returned to revision');
  await look('overview-release');
  await press(page, 'Logs of replaced containers');
  await page.locator('.log').getByText('a module is missing').first().waitFor();
  await expectVersion('notes', 'monday morning');
}, 240_000);

test('a bad release is rolled back and paused, stays so when a variable changes, and is fixed', async () => {
  await push('Friday', serving('friday'), 'Deployed');
  await press(page, 'History');
  await page
    .getByRole('article', { name: 'Revision 2' })
    .getByRole('button', { name: 'Roll back' })
    .click();
  await field('Also pause').check();
  await look('rollback-and-pause');
  await press(page, 'Roll back');
  await page
    .getByRole('group', { name: 'Roll back notes' })
    .getByText('Done', { exact: true })
    .waitFor();
  await press(page, 'Variables');
  await press(page, 'Change GREETING');
  await fill({ Value: 'evening' });
  await submit('Save');
  await press(page, 'Review and deploy');
  await deploy();
  await expectVersion('notes', 'monday evening');
  week.commit('The fix', serving('fixed'));
  await press(page, 'Repository');
  await press(page, 'Resume');
  await row('The fix').getByText('Deployed', { exact: true }).waitFor();
  await expectVersion('notes', 'fixed evening');
}, 240_000);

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

test('a viewer sees neither files nor values', async () => {
  const body = { name: 'eve', role: 'viewer', projects: ['shop'], lifetimeMs: 3_600_000 };
  const { token } = JSON.parse(await callFrom(page, 'POST', '/v1/users', body));
  expect(token).toMatch(/^FLTKU-/);
  const link = await world.ok(['ui', '--no-open'], { env: { FLOTILLA_ACCESS_TOKEN: token } });
  const viewer = (await visit(browser, link.stdout.trim())).page;
  await press(viewer, 'shop');
  await see(viewer, '1/1');
  expect(await viewer.locator('.tabs a').allInnerTexts()).toEqual(['Services', 'Logs', 'History']);
  await press(viewer, 'Volumes');
  await see(viewer, 'shop_data');
  expect(await viewer.getByRole('link', { name: 'shop_data' }).count()).toBe(0);
  for (const path of ['volumes/shop_data/files', 'volumes/shop_data/content', 'projects/shop/variables'])
    expect(await callFrom(viewer, 'GET', `/v1/${path}`)).toContain('DAEMON_NOT_PERMITTED');
});
