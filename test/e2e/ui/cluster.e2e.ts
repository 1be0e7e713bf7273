import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Machine } from '../../lab/machine.ts';
import { eventually } from '../product/world.ts';
import { edit, press, see } from './browser.ts';
import { input, lab, look, manager, page, second, third, useMachines } from './use-machines.ts';

// An admin runs a cluster from the page. The tests build on each other.
useMachines();

const card = (name: string) => page.getByRole('article', { name, exact: true });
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
