import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Gitea, startGitea } from '../e2e/gitea.ts';
import { eventually } from '../e2e/product/world.ts';
import { runProcess } from '../run-process.ts';
import { forwardPort } from './forward-port.ts';
import { type Lab, openLab } from './lab.ts';
import type { Machine } from './machine.ts';
import { type LoadResult, startLoad } from './start-load.ts';
import { release, shopFiles, shopHost } from './week-shop.ts';
import { badVersions, goodVersion, hungServer } from './week-trials.ts';

// `make lab-week`: a company's week on three managers with a Gitea, while customers place orders through every node.
// No request may fail except those that a bad version answers, and no order may be lost.
// In: a registry on this host's loopback.
const [mirror = ''] = process.argv.slice(2);
const [only = '', isKept] = [process.env['ONLY'], process.env['KEEP'] === '1'];
assert.ok(['', 'night', 'weekend'].includes(only), 'usage: make lab-week [ONLY=night|weekend] [KEEP=1]');
const stepMsMax = 300_000;
const preview = 'shop_git-preview-feature-cart';
const previewHost = 'feature-cart.preview.example.com';

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

/** Prints a failure, and what `status` says at that moment. */
async function printFailure(error: unknown): Promise<void> {
  print(`FAILED ${error instanceof Error ? error.stack : String(error)}`);
  const desk = lab.machines.findLast((one) => one.isOn);
  const status = await desk?.run(['status'], { timeoutMs: 30_000 }).catch(() => undefined);
  print(`--- flotilla status\n${status === undefined ? 'no answer' : status.stdout + status.stderr}`);
}

function day(title: string): void {
  print(`\n== ${title} (${Math.round(process.uptime())} s)`);
}

/** What the company does, and how it looks at the result. It works on a manager that doesn't lead. */
async function openCompany(lab: Lab, gitea: Gitea) {
  const [first, desk] = lab.machines as [Machine, Machine];
  const run = (line: string, ...more: string[]) =>
    desk.ok([...line.split(' '), ...more], { timeoutMs: stepMsMax });
  const curl = async (...words: string[]) =>
    (await runProcess(() => desk.start(['curl', '-sS', ...words]), { timeoutMs: 60_000 })).stdout;
  await first.ok(['swarm', 'init']);
  const token = await first.ok(['swarm', 'join-token', 'manager']);
  for (const one of lab.machines.slice(1))
    await one.ok(/flotilla (swarm join .*)/.exec(token)?.[1]?.split(' ') ?? []);
  const repository = await gitea.repository('shop');
  const remote = `${gitea.url.replace('//', `//team:${gitea.token}@`)}/team/shop.git`;
  return {
    desk,
    repository,
    curl,
    pushBranch: (refspec: string) => repository.git('push', '-q', remote, refspec),
    /** Runs a command, and shows it with its output. */
    flotilla: async (line: string): Promise<string> => {
      print(`$ flotilla ${line}`);
      const output = await run(line);
      if (output !== '') print(output.trimEnd());
      return output;
    },
    run,
    page: (host: string) => curl('-H', `Host: ${host}`, 'http://127.0.0.1/'),
    rows: async (statement: string, project = 'shop'): Promise<string[]> =>
      (await run(`compose -p ${project} exec -T db psql -U postgres -tAc`, statement))
        .trim()
        .split('\n'),
    /** Waits for the end of the newest run, once that has this commit. */
    expectRun: async (commit: string, state: string, project = 'shop'): Promise<string> => {
      // A webhook that arrives late adds a run that changes nothing.
      const newest = async () =>
        (await desk.run(['git', 'runs', project, '--format', '{{.Commit}} {{.State}}'])).stdout
          .split('\n')
          .find((one) => !one.endsWith(' unchanged'));
      const isEnded = (line = '') =>
        line.startsWith(commit.slice(0, 12)) && !/waiting|running/.test(line);
      const line = await eventually(newest, isEnded, stepMsMax);
      const log = await run(`git logs ${project}`);
      assert.equal(line?.slice(13), state, log);
      print(`${project}: the run for ${line}`);
      return log;
    },
  };
}

export type Company = Awaited<ReturnType<typeof openCompany>>;

async function expectVersion({ run, page }: Company, version: string, greeting: string): Promise<void> {
  for (const service of ['web', 'worker'])
    assert.match(await run(`compose -p shop exec -T ${service} cat release.json`), new RegExp(version));
  assert.equal(await page(shopHost), `${version} ${greeting}`);
}

async function monday(company: Company, url: string, token: string, hookPort: number): Promise<void> {
  day('Monday: the first push');
  const { desk, repository, flotilla, run } = company;
  const commit = await repository.push(shopFiles);
  writeFileSync(join(desk.dir, 'token.txt'), token);
  writeFileSync(join(desk.dir, 'production.env'), shopFiles['.env'] ?? '');
  const added = await flotilla(
    `git add shop ${url} --token-file token.txt --env-file production.env --webhook --poll 0 ` +
      '--previews feature/* --preview-domain preview.example.com',
  );
  const secret = /secret: (\S+)/.exec(added)?.[1] ?? '';
  await company.expectRun(commit, 'deployed');
  assert.equal(await run('git runs shop --format {{.Run}}'), '1\n');
  await repository.addWebhook(`http://127.0.0.1:${hookPort}/hooks/git/shop`, secret);
  assert.doesNotMatch(await run('compose -p shop ps'), /5432->/);
  await expectVersion(company, 'monday', 'hello');
}

async function tuesday(company: Company): Promise<void> {
  day('Tuesday: a preview');
  const { repository, flotilla, run, page, rows, pushBranch } = company;
  await flotilla('env set shop --for previews DB_PASSWORD=preview GREETING=draft');
  await repository.git('checkout', '-q', '-b', 'feature/cart');
  const commit = await repository.push(release('cart'));
  await pushBranch('feature/cart');
  await company.expectRun(commit, 'deployed', preview);
  assert.match(await flotilla('git previews shop'), new RegExp(`feature/cart .*http://${previewHost}`));
  assert.equal(await page(previewHost), 'cart draft');
  assert.deepEqual(await rows('select count(*) from orders', preview), ['0']);
  assert.doesNotMatch(await run(`compose -p ${preview} ps`), /->/);
  await expectVersion(company, 'monday', 'hello');
  await repository.git('checkout', '-q', 'main');
  await pushBranch(':feature/cart');
  await eventually(
    () => run('git previews shop'),
    (text) => !text.includes(preview),
    stepMsMax,
  );
  for (const list of ['compose ls -a', 'volume ls --all-nodes', 'network ls', 'ingress ls'])
    assert.doesNotMatch(await run(list), /preview/);
  print('the preview is gone with its branch');
}

async function wednesday(company: Company): Promise<void> {
  day('Wednesday: a variable is changed in the browser');
  const { desk, curl, repository } = company;
  // The calls of the buttons "Save" and "Deploy again".
  const post = (path: string, ...more: string[]) =>
    curl(
      '--unix-socket',
      join(desk.dir, 'run/flotilla.sock'),
      '-XPOST',
      ...more,
      `http://flotilla${path}`,
    );
  const body = JSON.stringify({ variables: { GREETING: { value: 'good morning', isSecret: false } } });
  assert.equal((await post('/v1/projects/shop/variables?set=production', '--json', body)).trim(), '{}');
  assert.match(await post('/v1/git/shop/runs'), /"run":/);
  await company.expectRun(await repository.git('rev-parse', 'HEAD'), 'deployed');
  await expectVersion(company, 'monday', 'good morning');
  // This manager has never had the files.
  const containers = await company.run('compose -p shop ps -q web worker');
  await company.flotilla('compose -p shop up -d');
  assert.equal(await company.run('compose -p shop ps -q web worker'), containers);
}

async function thursday(company: Company): Promise<void> {
  day('Thursday: a release crashes, and returns by itself');
  await company.expectRun(await company.repository.push(release('thursday', 'crashes')), 'failed');
  await expectVersion(company, 'monday', 'good morning');
  assert.match(await company.run('compose -p shop logs --previous web'), /a module is missing/);
}

async function thursdayNoon(company: Company): Promise<void> {
  day('Thursday noon: only the worker of a release crashes');
  const commit = await company.repository.push(release('queue', 'worker-crashes'));
  assert.match(await company.expectRun(commit, 'failed'), /no queue/);
  await expectVersion(company, 'monday', 'good morning');
}

async function thursdayEvening(company: Company): Promise<void> {
  day('Thursday evening: the old worker finishes its invoices first');
  await company.run('compose -p shop exec -T worker touch /tmp/invoicing');
  const log = await company.expectRun(await company.repository.push(release('evening')), 'deployed');
  assert.match(log, /waits up to 20.* for the old worker/);
  assert.deepEqual(await company.rows('select count(*) from invoices'), ['1']);
  await expectVersion(company, 'evening', 'good morning');
}

/** The migration that the rollback has skipped must not run for it: see `checkBooks`. */
async function replaceKey({ flotilla, run }: Company): Promise<void> {
  day('Friday noon: a key has leaked, and is replaced');
  await flotilla('env set shop --secret MAIL_KEY=second-key');
  await flotilla('env apply shop');
  for (const service of ['web', 'worker'])
    assert.equal(await run(`compose -p shop exec -T ${service} printenv MAIL_KEY`), 'second-key\n');
}

/** Returns from when until when the version with errors could answer. */
async function friday(company: Company): Promise<readonly [string, string]> {
  day('Friday: a release with errors is rolled back and paused');
  const { repository, flotilla, run } = company;
  const from = new Date().toISOString();
  await company.expectRun(await repository.push(release('friday', 'errors')), 'deployed');
  await flotilla('git pause shop');
  await flotilla('compose -p shop rollback');
  const until = new Date().toISOString();
  await expectVersion(company, 'evening', 'good morning');
  await replaceKey(company);
  assert.match(await flotilla('compose -p shop run --rm -T worker cat release.json'), /evening/);
  day('Friday evening: the fix');
  const runs = await run('git runs shop --format {{.Run}}');
  const commit = await repository.push(release('fixed'));
  assert.match(await flotilla('git ls'), /paused/);
  assert.equal(await run('git runs shop --format {{.Run}}'), runs);
  await flotilla('git resume shop');
  await company.expectRun(commit, 'deployed');
  await expectVersion(company, 'fixed', 'good morning');
  return [from, until];
}

async function checkBooks(
  { rows, flotilla }: Company,
  results: readonly LoadResult[],
  [from, until]: readonly [string, string],
): Promise<boolean> {
  day('The books');
  await flotilla('compose -p shop history');
  const failures = results.flatMap((one) => one.failures);
  const others = failures.filter((one) => !(one.endsWith(' 500') && one > from && one < until));
  const stored = new Set(await rows('select id from orders'));
  const orders = results.flatMap((one) => one.answers);
  const lost = orders.filter((one) => !stored.has(one.split(' ')[1] ?? ''));
  for (const one of others.slice(0, 20)) print(`FAILED ${one}`);
  print(
    `${orders.length} orders, ${lost.length} lost; ${failures.length - others.length} errors of the bad version, ` +
      `${others.length} other requests failed`,
  );
  assert.ok(failures.length > others.length, 'the version with errors has answered no request');
  // Neither the return, the rollback nor the commands without files have run an old migration again.
  const migrations = ['monday', 'monday', 'thursday', 'queue', 'evening', 'friday', 'fixed'];
  assert.deepEqual(await rows('select version from migrations'), migrations);
  assert.notDeepEqual(
    await rows('select count(*) from reports'),
    ['0'],
    'the scheduled job has not run',
  );
  await eventually(
    () => rows('select count(*) from orders where not is_shipped'),
    ([count]) => count === '0',
  );
  // The errors of the bad version are a problem for some seconds more.
  await eventually(
    () => flotilla('status').catch(String),
    (text) => text.includes('No problems'),
  );
  return others.length === 0 && lost.length === 0;
}

/** It prints nothing about its faults, so that somebody else can look for them. */
async function night(company: Company, lab: Lab, urls: readonly string[]): Promise<void> {
  day('A bad night, two pushes and a reboot');
  const { desk, run, rows, repository } = company;
  const since = new Date().toISOString();
  const load = startLoad(desk, [`--host=${shopHost}`, '--clients=1', ...urls], 'post-load.ts');
  const story = async () => (await desk.run(['status', 'shop', '--since', since])).stdout;
  const kill = /shop-worker-1 on \S+ was killed because it ran out of memory/;
  await sleep(30_000);
  await rows('begin; lock table orders; select pg_sleep(70); commit');
  await run('compose -p shop exec -T worker node -e', 'process.kill(1, "SIGUSR2")');
  await sleep(45_000);
  await eventually(story, (text) => kill.test(text), stepMsMax);
  await load.end();
  for (const version of ['morning', 'noon'])
    await company.expectRun(await repository.push(release(version)), 'deployed');
  await Promise.all(lab.machines.map((one) => one.powerOff()));
  for (const one of lab.machines) await one.powerOn();
  await Promise.all(lab.machines.map((one) => one.run(['info'])));
  await eventually(
    () => company.page(shopHost),
    (text) => text.startsWith('noon'),
    stepMsMax,
  );
  const told = await eventually(
    story,
    (text) => text.includes('Now:') && !text.includes('is missing'),
    stepMsMax,
  );
  for (const trace of [
    kill,
    /web: \d+ requests, [1-9]\d* failed/,
    /507 .* POST shop/,
    /^\S+ +\S+ +route /m,
  ])
    assert.match(told, trace);
  assert.equal(told.match(/ {2}deployment of revision/g)?.length, 2, told);
  const logs = await run(`compose -p shop logs --since ${since}`);
  for (const trace of [/web-\d.*lock timeout/, /exporting all orders/]) assert.match(logs, trace);
  print('the history and the logs have both causes');
}

async function keepRunning({ machines }: Lab): Promise<void> {
  const [first] = machines as [Machine];
  const link = new URL((await first.ok(['ui', '--no-open'])).trim());
  link.port = String((await forwardPort(first, Number(link.port))).port);
  print(`\nA shell on each machine:\n${machines.map((one) => `  ${one.dir}/shell`).join('\n')}`);
  print(
    `The web UI: ${link.href}\nFor another link, run flotilla ui on ${first.name}, and use the port ${link.port}.`,
  );
  print(`Ctrl-C or kill ${process.pid} removes the machines.`);
  await Promise.race(['SIGINT', 'SIGTERM', 'SIGHUP'].map((signal) => once(process, signal)));
}

async function playWeek(lab: Lab, gitea: Gitea): Promise<boolean> {
  const company = await openCompany(lab, gitea);
  const hooks = await forwardPort(company.desk, 7381);
  await monday(company, `http://${lab.relay(gitea.port)}/team/shop.git`, gitea.token, hooks.port);
  const urls = lab.machines.map((one) => `http://${one.address}/`);
  const isGood = only !== '' || (await playDays(company, urls));
  if (only !== 'night') {
    day('The weekend: bad versions take themselves back, and a good one stays');
    for (const play of [badVersions, goodVersion, hungServer]) await play(company, lab);
  }
  if (only !== 'weekend') await night(company, lab, urls);
  return isGood;
}

async function playDays(company: Company, urls: readonly string[]): Promise<boolean> {
  const load = startLoad(company.desk, [`--host=${shopHost}`, '--clients=1', ...urls], 'post-load.ts');
  // The week goes on after a bad day, so that one run shows all faults.
  let badDays = 0;
  for (const play of [tuesday, wednesday, thursday, thursdayNoon, thursdayEvening])
    await play(company).catch((error: unknown) => {
      badDays += 1;
      return printFailure(error);
    });
  const badTime = await friday(company);
  return (await checkBooks(company, await load.end(), badTime)) && badDays === 0;
}

const [lab, gitea] = await Promise.all([openLab({ nodes: 3, mirror }), startGitea()]);
try {
  process.exitCode = (await playWeek(lab, gitea)) ? 0 : 1;
} catch (error) {
  for (const one of lab.machines) print(`--- ${one.name}\n${one.log(8)}`);
  await printFailure(error);
  process.exitCode = 1;
} finally {
  if (isKept) await keepRunning(lab).catch(printFailure);
  await Promise.all([lab.close(), gitea.close()]);
}
process.exit();
