import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { eventually } from '../product/world.ts';
import { press, see } from './browser.ts';
import { deploy, field, fill, look, open, page, port, row, submit, usePage, world } from './use-page.ts';

// Applications from Git repositories, for someone who only uses the browser. The tests build on each other.
let gitServer: ChildProcess | undefined;

usePage();
afterAll(() => void gitServer?.kill());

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

test('an application is made from a repository, paused and cancelled, and has its runs and jobs', async () => {
  const job =
    '{image: busybox, command: [sleep, "${PAUSE:?}"], cap_add: [SYS_NICE, NET_ADMIN], triggers: {schedule: ["0 0 29 2 *"]}}';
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
  await page.getByRole('table', { name: 'Runs' }).getByText('Failed', { exact: true }).waitFor();
  await press(page, 'Output of run 1');
  await page.getByRole('dialog').getByText('PAUSE').first().waitFor();
  await look('run-output');
  await press(page, 'Close');
  await open('Configuration', 'Variables');
  await press(page, 'New variable');
  await fill({ Name: 'PAUSE', Value: '600' });
  await submit('Save');
  await press(page, 'Deploy again');
  await press(page, 'Deployments');
  await press(page, 'Output of run 2');
  await see(page, 'capability=SYS_NICE');
  await press(page, 'Close');
  await open('Configuration', 'Permits');
  await press(page, 'New permit');
  await fill({ Permit: 'capability=SYS_NICE' });
  await submit('Add');
  await row('SYS_NICE').waitFor();
  await look('permits');
  await press(page, 'Overview');
  await see(page, 'press “Retry the push”');
  await look('overview-refused');
  await press(page, 'Give these permits');
  await submit('Give and deploy');
  await page
    .getByRole('group', { name: 'Give the permits' })
    .getByText('Done', { exact: true })
    .waitFor();
  await page.goto('/applications/chores/permits');
  await row('NET_ADMIN').waitFor();
  await open('Deployments', 'Repository');
  await row('Revision 1').getByText('Deployed', { exact: true }).waitFor();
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
  await open('Configuration', 'Permits');
  for (const name of ['SYS_NICE', 'NET_ADMIN']) {
    await press(page, `Remove permit capability=${name}`);
    await press(page, 'Remove');
    await row(name).waitFor({ state: 'detached' });
  }
  await see(page, 'No permits');
}, 240_000);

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
  await row('Revision 1').getByText('Deployed', { exact: true }).waitFor();
  await expectVersion('notes', 'monday hello there');
  await open('Deployments', 'Previews');
  const preview = page.getByRole('article', { name: 'Preview of feature/cart' });
  await preview.getByText('Deployed', { exact: true }).waitFor();
  await preview.getByRole('link', { name: 'https://feature-cart.preview.localhost' }).waitFor();
  await look('previews');
  await expectVersion('notes_git-preview-feature-cart', 'monday draft');
  await press(page, 'feature/cart');
  await see(page, '1/1');
  await look('preview');
  expect(await page.locator('.tabs a').allInnerTexts()).toEqual(['Services', 'Logs', 'Deployments']);
  await page.getByRole('link', { name: 'Previews of notes' }).click();
  await open('Deployments', 'Repository');
  await press(page, 'Settings');
  await fill({ 'Branches with a preview': '' });
  await submit('Save');
}, 240_000);

test('a variable is changed, and a release that crashes returns by itself', async () => {
  await open('Configuration', 'Variables');
  await press(page, 'Paste a .env file');
  await fill({ Variables: 'GREETING=morning' });
  await submit('Save');
  await press(page, 'Deploy again');
  await open('Deployments', 'Repository');
  await page.getByRole('row').nth(2).waitFor();
  await page.getByRole('row').nth(1).getByText('Deployed', { exact: true }).waitFor();
  await expectVersion('notes', 'monday morning');
  await push('Thursday', notes('echo a module is missing; exit 1'), 'Failed');
  await look('runs-failed');
  await press(page, 'Overview');
  await see(page, 'the application has returned to revision');
  await page.getByRole('article', { name: /notes/ }).getByText('a module is missing').waitFor();
  await look('overview-release');
  expect(await page.getByRole('article', { name: /notes/ }).count()).toBe(1);
  await press(page, 'Output of the failed push of notes');
  await page.getByRole('dialog').getByText('a module is missing').first().waitFor();
  await press(page, 'Close');
  await press(page, 'the log of replaced containers');
  await page.locator('.log').getByText('a module is missing').first().waitFor();
  await expectVersion('notes', 'monday morning');
}, 240_000);

test('a bad release is rolled back and paused, stays so when a variable changes, and is fixed', async () => {
  await push('Friday', serving('friday'), 'Deployed');
  await press(page, 'Services');
  await page.locator('.version').getByText('Friday').waitFor();
  await look('application-from-git');
  await open('Deployments', 'History');
  await page.getByRole('heading', { name: 'Friday' }).first().waitFor();
  await look('history-of-commits');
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
  await open('Configuration', 'Variables');
  await press(page, 'Change GREETING');
  await fill({ Value: 'evening' });
  await submit('Save');
  await press(page, 'Review and deploy');
  await deploy();
  await expectVersion('notes', 'monday evening');
  week.commit('The fix', serving('fixed'));
  await open('Deployments', 'Repository');
  await press(page, 'Resume');
  await row('The fix').getByText('Deployed', { exact: true }).waitFor();
  await expectVersion('notes', 'fixed evening');
}, 240_000);
