import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { eventually } from '../product/world.ts';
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

// A manager that serves the web UI over TLS, and two workers. The tests build on each other.
const url = 'https://node1:8443';
let lab: Lab;
let manager: Machine;
let second: Machine;
let third: Machine;
let browser: Browser;
let page: Page;
let errors: readonly string[] = [];
const flaws: string[] = [];

const input = `
services:
  web:
    image: busybox
    network_mode: none
    command: [sh, -c, "echo hello; exec sleep 600"]
    environment: {VERSION: "\${VERSION:-1}"}
    healthcheck: {test: [CMD, test, "\${VERSION:-1}", "=", "1", -o, -e, /tmp/ready], interval: 300ms, start_period: 10m, start_interval: 300ms}
    stop_grace_period: 0s
    deploy: {replicas: 3, update_config: {order: stop-first}, resources: {reservations: {cpus: "0.25", memory: 64M}}}
`;

beforeEach(({ skip }) => skip(skipsBrowser, noBrowser));
beforeAll(async () => {
  if (skipsBrowser) return;
  await needDebian('openssl=openssl', 'curl=curl', 'rsync=rsync', 'restic=restic');
  lab = await openLab({ nodes: 3, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [manager, second, third] = lab.machines as [Machine, Machine, Machine];
  const [certificateFile, keyFile, clientSecretFile, configFile] = [
    'ui.crt',
    'ui.key',
    'client',
    'config.json',
  ].map((name) => join(manager.dir, name)) as [string, string, string, string];
  const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=node1'.split(
    ' ',
  );
  execFileSync('openssl', [...request, '-out', certificateFile, '-keyout', keyFile], {
    stdio: 'ignore',
  });
  writeFileSync(clientSecretFile, 'open sesame\n');
  const oidc = {
    issuer: 'http://127.0.0.1:9000',
    clientId: 'flotilla',
    clientSecretFile,
    groups: { ops: 'change', support: 'read', shop: { role: 'deployer', projects: ['shop'] } },
  };
  const config = JSON.parse(readFileSync(configFile, 'utf8'));
  writeFileSync(configFile, JSON.stringify({ ...config, ui: { url, certificateFile, keyFile, oidc } }));
  manager.start([
    process.execPath,
    join(import.meta.dirname, 'provider.ts'),
    '9000',
    `${url}/auth/oidc/callback`,
  ]);
  browser = await startBrowser(manager);
  const printed = await manager.run(['ui', '--no-open']);
  ({ page, errors } = await visit(browser, /https:\S+/.exec(printed.stderr)?.[0] ?? printed.stderr));
}, 400_000);
afterAll(async () => {
  await browser?.close();
  await lab?.close();
});
afterEach(() => expect([...errors, ...flaws.splice(0)]).toEqual([]));

const look = async (name: string, shown = page) => void flaws.push(...(await flawsOf(shown, name)));
const card = (name: string) => page.getByRole('article', { name, exact: true });
const tokenFor = async (permission: string, ...flags: string[]) =>
  (await manager.ok(['swarm', 'access-token', '-q', '--permission', permission, ...flags])).trim();
const containerOn = async (machine: Machine) =>
  (await machine.ok(['ps', '--format', '{{.Names}}'])).trim();

test('a cluster is started and joined, and its page shows what runs where', async () => {
  await press(page, 'Cluster');
  await press(page, 'Start a cluster');
  await look('start-cluster');
  await press(page, 'Start');
  await see(page, '1 of 1 ready');
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  await press(page, 'Add a node');
  await page.getByLabel(/^\s*Worker/).check();
  const command = await page.getByText(/^sudo flotilla swarm join /).innerText();
  await look('join');
  await press(page, 'Close');
  for (const one of [second, third]) await one.ok(command.split(' ').slice(2));
  await see(page, '3 of 3 ready');
  await manager.ok(['compose', '-p', 'app', '-f', '-', 'up', '-d', '--wait'], { input });
  await card('node1').getByText('Leader').waitFor();
  await card('node3')
    .getByRole('link', { name: await containerOn(third) })
    .waitFor();
  await card('node3').getByText('0.25 of').waitFor();
  await look('nodes');
}, 400_000);

test('a terminal works on another node', async () => {
  const name = await containerOn(third);
  await page.goto(`/containers/${name}/terminal`);
  await see(page, '/ #');
  await page.keyboard.type('echo $((6 * 7))th >/tmp/note; cat /tmp/note; stty size\n');
  await see(page, '42th');
  await see(page, /^\s*\d\d \d\d\d\s*$/);
  expect(await third.ok(['exec', name, 'cat', '/tmp/note'])).toBe('42th\n');
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
  await page.evaluate('navigator.clipboard.writeText("echo $((7 * 7))th")');
  await page.keyboard.press('Control+v');
  await see(page, '7 * 7');
  await page.keyboard.press('Enter');
  await see(page, '49th');
  await look('terminal');
  await page.keyboard.type('exit 7\n');
  await see(page, 'exited with code 7');
  await press(page, 'Usage');
  await page
    .getByRole('figure', { name: 'Memory' })
    .getByText(/\d[kM]B/)
    .waitFor();
});

test('an update is visible replica by replica', async () => {
  await page.goto('/applications/app');
  const env = { VERSION: '2' };
  const updating = manager.ok(['compose', '-p', 'app', '-f', '-', 'up', '-d'], { input, env });
  // Each new container waits for a file before it is healthy.
  for (const former of [2, 1, 0]) {
    const squares = page.locator('[aria-label=Services] .squares');
    await expect.poll(() => squares.locator('.former').count(), { timeout: 60_000 }).toBe(former);
    if (former === 1) await look('application-updating');
    const isStarting = ['ps', '--filter', 'health=starting', '--format', '{{.Names}}'];
    const [name = ''] = await eventually(
      async () =>
        (await Promise.all(lab.machines.map((one) => one.ok(isStarting)))).join('').split('\n'),
      ([first]) => first !== '',
    );
    await manager.ok(['exec', name, 'touch', '/tmp/ready']);
  }
  await updating;
  await expect
    .poll(() => page.locator('[aria-label=Services] .squares .good:not(.former)').count(), {
      timeout: 60_000,
    })
    .toBe(3);
  await manager.ok(['compose', '-p', 'app', 'rollback']);
});

test('a viewer sees everything, changes nothing, and is signed out when the token is revoked', async () => {
  const viewer = (await visit(browser, `${url}/applications/app`)).page;
  await viewer.getByLabel('Access token').fill(await tokenFor('read'));
  await look('sign-in-network', viewer);
  await press(viewer, 'Sign in with a token');
  await see(viewer, 'View only');
  await see(viewer, '3/3');
  await look('viewer', viewer);
  const changing = /Stop|Restart|Remove|Replace|Scale|Roll back|Drain|Add a node|New |Editor|Terminal/;
  for (const [path, text] of [
    ['/applications/app/history', 'Differences'],
    ['/applications/app/services/web/logs', 'hello'],
    ['/cluster', 'app-web-1'],
  ] as const) {
    await viewer.goto(path);
    await see(viewer, text);
    expect(await viewer.locator('button, a').filter({ hasText: changing }).allInnerTexts()).toEqual([]);
  }
  expect(await callFrom(viewer, 'POST', '/v1/projects/app/stop', {})).toContain('DAEMON_NOT_PERMITTED');
  expect(await callFrom(viewer, 'GET', '/v1/projects/app/source')).toContain('DAEMON_NOT_PERMITTED');
  expect(await callFrom(viewer, 'POST', '/v1/ui/links')).toContain('DAEMON_NOT_PERMITTED');
  const exec = `wss://node1:8443/v1/containers/app-web-1/exec?body={"argv":["true"]}`;
  const answer = await viewer.evaluate(`new Promise((resolve) => {
    new WebSocket('${exec}', ['flotilla', localStorage['flotilla-session']]).onmessage = (one) => resolve(one.data.text());
  })`);
  expect(answer).toContain('DAEMON_NOT_PERMITTED');
  await tokenFor('read', '--rotate');
  await see(viewer, 'Your session has ended');
  await viewer.context().close();
});

test('the link of a user with a token has the permission of that token', async () => {
  const link = await manager.ok(['ui', '--no-open'], {
    env: { FLOTILLA_ACCESS_TOKEN: await tokenFor('read') },
  });
  const viewer = (await visit(browser, link.trim())).page;
  await see(viewer, 'View only');
  await viewer.context().close();
});

test('users of an OpenID provider get the permission of their group, or none', async () => {
  const signInAs = async (name: string): Promise<Page> => {
    const user = (await visit(browser, `${url}/cluster`)).page;
    await press(user, 'Continue with single sign-on');
    await user.locator('[name=login]').fill(name);
    await user.locator('[name=password]').fill('any');
    await press(user, 'Sign-in');
    await press(user, 'Continue');
    return user;
  };
  const ops = await signInAs('ops');
  await see(ops, 'ops@example.com');
  await see(ops, 'Can deploy');
  expect(ops.url()).toBe(`${url}/cluster`);
  expect(await callFrom(ops, 'GET', '/v1/projects/app/source')).toContain('image: busybox');
  expect(await callFrom(ops, 'POST', '/v1/swarm/join-tokens', { role: 'worker' })).toContain(
    'DAEMON_NOT_PERMITTED',
  );
  await ops.context().close();
  const shop = await signInAs('shop');
  await see(shop, 'Can deploy');
  expect(await callFrom(shop, 'GET', '/v1/services')).toBe('[]');
  expect(await callFrom(shop, 'POST', '/v1/projects/app/stop', {})).toContain(
    'no access to the project app',
  );
  await shop.context().close();
  const stranger = await signInAs('sales');
  await see(stranger, 'sales@example.com is in no group');
  await stranger.goto('/auth/oidc/callback?code=1&state=2');
  await see(stranger, /Signing in with \S+ has failed/);
  await stranger.context().close();
});

test('an admin creates a user, who only sees what their role permits, and reads the audit log', async () => {
  await page.goto('/users');
  await press(page, 'New user');
  await page.getByLabel('Name').fill('eve');
  await page.getByLabel('Role').selectOption('viewer');
  await page.getByLabel('Applications, separated').fill('app');
  await press(page, 'Create');
  const token = await page.getByText(/^FLTKU-1-/).innerText();
  await see(page, `eve signs in with this token at ${url}`);
  await look('users');
  const viewer = (await visit(browser, `${url}/applications/app`)).page;
  await viewer.getByLabel('Access token').fill(`  export FLOTILLA_ACCESS_TOKEN=${token} `);
  await press(viewer, 'Sign in with a token');
  await see(viewer, '3/3');
  expect(await viewer.getByRole('link', { name: /^\s*(Users|Audit log)$/ }).count()).toBe(0);
  expect(await callFrom(viewer, 'GET', '/v1/projects/app/services/web')).toContain('"VERSION":"***"');
  await press(page, 'Remove user eve');
  await press(page, 'Remove');
  await see(viewer, 'Your session has ended');
  await viewer.context().close();
  await press(page, 'Audit log');
  await page.getByRole('row', { name: /remove user/ }).waitFor();
  await page.getByLabel('Outcome').selectOption('refused');
  await page.getByRole('row', { name: /oidc:shop@example.com.*stop project/ }).waitFor();
  await look('audit');
});

test('the same listener serves the API to the bearer of a token on another machine', async () => {
  const curl = (header: string) =>
    second.shell(`curl -sS --cacert ${join(manager.dir, 'ui.crt')} -H '${header}' ${url}/v1/nodes`);
  expect(JSON.parse(curl(`Authorization: Bearer ${await tokenFor('read')}`))).toHaveLength(3);
  expect(curl('Accept: */*')).toContain('DAEMON_NOT_SIGNED_IN');
});

test('a volume is listed with its node, backed up, restored and moved', async () => {
  const keeper =
    'services: {db: {image: busybox, network_mode: none, command: [sleep, "600"], stop_grace_period: 0s, volumes: ["data:/data"]}}\nvolumes: {data: {}}';
  await manager.ok(['compose', '-p', 'notes', '-f', '-', 'up', '-d'], { input: keeper });
  const shell = (script: string) => manager.ok(['exec', 'notes-db-1', 'sh', '-c', script]);
  const confirm = async (verb: string, fill: () => Promise<unknown>) => {
    await press(page, `${verb} notes_data`);
    await fill();
    await press(page, verb);
    await page
      .getByRole('group', { name: `${verb} notes_data` })
      .getByText('Done', { exact: true })
      .waitFor();
    await page.getByRole('dialog').waitFor({ state: 'detached' });
  };
  const fillRepository = async () => {
    await page.getByLabel('Kind of storage').selectOption('other');
    await page
      .getByRole('dialog')
      .getByLabel(/^Repository/)
      .fill(join(manager.dir, 'backups'));
    await page.getByLabel(/^Password of the backups/).fill('open sesame');
  };
  await shell('echo first >/data/note');
  const home = (await manager.ok(['service', 'ps', '--format', '{{.Node}}', 'notes_db'])).trim();
  const target = home === 'node2' ? 'node1' : 'node2';
  await page.goto('/volumes');
  await page.getByRole('row', { name: `notes_data ${home}` }).waitFor();
  await confirm('Back up', async () => {
    await fillRepository();
    await page.getByLabel('I have a copy').check();
    await look('backup');
  });
  await shell('echo second >/data/note');
  await confirm('Restore', async () => {
    await fillRepository();
    await press(page, 'List the snapshots');
    await page.getByRole('combobox', { name: 'Snapshot' }).selectOption({ index: 1 });
  });
  await confirm('Move', () => page.getByLabel('To node').selectOption({ label: target }));
  await page.getByRole('row', { name: `notes_data ${target}` }).waitFor();
  await look('volumes-of-nodes');
  expect(await shell('cat /data/note')).toBe('first\n');
  await page
    .getByRole('row', { name: `notes_data ${target}` })
    .getByRole('link', { name: 'notes_data' })
    .click();
  const [saved] = await Promise.all([page.waitForEvent('download'), press(page, 'Download note')]);
  expect(await (await saved.createReadStream()).toArray().then(String)).toBe('first\n');
  await press(page, 'Images');
  await page.getByRole('row', { name: /busybox.*In use node1, node2, node3/ }).waitFor();
  await press(page, 'Volumes');
  await manager.ok(['compose', '-p', 'notes', 'down']);
  await press(page, 'Remove volume notes_data');
  await see(page, `all files in notes_data on ${target}`);
  await press(page, 'Remove');
  await page.getByRole('row', { name: `notes_data ${target}` }).waitFor({ state: 'detached' });
}, 240_000);

test('the standby copy of a volume is promoted', async () => {
  const input = `services: {db: {image: busybox, network_mode: none, command: [sleep, "600"], stop_grace_period: 0s, volumes: ["data:/data"]}}
volumes: {data: {x-standby: {every: 5s, max_pause: 1m}}}`;
  await manager.ok(['compose', '-p', 'ledger', '-f', '-', 'up', '-d'], { input });
  const home = async () =>
    (
      await manager.ok([
        'service',
        'ps',
        '--filter',
        'desired-state=running',
        '--format',
        '{{.Node}}',
        'ledger_db',
      ])
    ).trim();
  const before = await home();
  await press(page, 'Promote ledger_data');
  await see(page, 'They lose all later writes');
  await look('promote');
  await press(page, 'Promote');
  await page
    .getByRole('group', { name: 'Promote ledger_data' })
    .getByText('Done', { exact: true })
    .waitFor();
  expect(lab.machines.map((_, index) => `node${index + 1}`).filter((one) => one !== before)).toContain(
    await home(),
  );
  await manager.ok(['compose', '-p', 'ledger', 'down', '-v']);
}, 240_000);

test('a lost node comes first on the overview, is removed with its data, and a drained one gives up its containers', async () => {
  const input = `services: {db: {image: busybox, network_mode: none, command: [sleep, "600"], volumes: ["data:/data"],
  deploy: {placement: {constraints: [node.hostname==node3]}}}}\nvolumes: {data: {}}`;
  await manager.ok(['compose', '-p', 'bound', '-f', '-', 'up', '-d'], { input });
  await page.goto('/');
  await see(page, 'Nothing needs attention');
  await third.powerOff();
  await card('Node node3').getByText('Down', { exact: true }).waitFor();
  await look('overview-lost-node');
  await press(page, 'Cluster');
  await card('node2').getByRole('button', { name: 'Drain' }).click();
  await press(page, 'Drain');
  await card('node2').getByText('No containers').waitFor();
  await look('nodes-lost');
  await card('node3').getByRole('button', { name: 'Remove' }).click();
  await page.getByLabel('Give the data up').check();
  await look('remove-node');
  await press(page, 'Remove');
  await card('node3').waitFor({ state: 'detached' });
});

test('the editor reads and saves the files of another manager', async () => {
  await manager.ok(['node', 'promote', 'node2']);
  await see(page, '2 of 2 managers');
  await eventually(
    () => second.run(['node', 'ls', '--format', '{{.ManagerStatus}}']),
    ({ stdout }) => stdout.includes('Reachable'),
  );
  const cwd = join(second.dir, 'wiki');
  const text = (seconds: number) =>
    `services: {app: {image: busybox, network_mode: none, command: [sleep, "${seconds}"], stop_grace_period: 0s}}\n`;
  mkdirSync(cwd);
  writeFileSync(join(cwd, 'compose.yaml'), text(600));
  await second.ok(['stack', 'deploy', '-c', 'compose.yaml', 'wiki'], { cwd });
  await page.goto('/applications/wiki/edit');
  await edit(page, text(601));
  await press(page, 'Review the plan');
  await page.getByLabel(/Also overwrite .* on node2/).check();
  // It is still a stack, with Swarm's defaults.
  expect(await page.getByRole('group', { name: 'Plan' }).innerText()).not.toMatch(
    /restart_policy|labels/,
  );
  await press(page, 'Deploy');
  await see(page, 'See the application');
  expect(readFileSync(join(cwd, 'compose.yaml'), 'utf8')).toBe(text(601));
});

test('without a quorum, the page says that it is stale, and recovers by itself', async () => {
  await page.goto('/cluster');
  await see(page, '2 of 2 managers');
  lab.isolate('node2');
  await see(page, 'without a majority of the managers');
  await see(page, 'This page is stale');
  await look('nodes-no-quorum');
  lab.heal();
  await page.getByText('This page is stale').waitFor({ state: 'detached' });
  await see(page, '2 of 2 managers');
});
