import { hash, randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { programVersion } from '../../../src/base/version.ts';
import { flotilla, type Machine } from '../../lab/machine.ts';
import { needDebian } from '../programs.ts';
import { runInCheckout, runsOf } from './checkouts.ts';
import { commandOf, linesOf, type ReleaseLab, upgrade, useRelease, writeFiles } from './release.ts';

// A laptop uses what 0.6.0 has added, on two servers. Its checkouts are linked to these applications:
// - `shop` has remembered files and profiles, large mounted files, and two volumes with a joint standby copy
// - `blog` is generated with remembered options, and is on trial during the upgrade
// - `news` is generated, and has had two versions
// - `wiki` has been removed
// The tests build on each other.
let lab: ReleaseLab;
let [manager, worker, laptop]: Machine[] = [];
/** The path of the command that the servers have. */
let installed: string;
let started: string[];

useRelease('df04ae64', 3, (opened) => {
  lab = opened;
  [manager, worker, laptop] = lab.machines;
  installed = lab.program;
});

const slow = { timeout: 400_000 };
const patiently = { timeout: 120_000, interval: 500 };
const ok = (line: string, ...more: string[]): Promise<string> =>
  commandOf(installed, manager).ok([...line.split(' '), ...more], { timeoutMs: 180_000 });
const inService = (project: string, service: string, script: string): Promise<string> =>
  ok(`compose -p ${project} exec -T ${service} sh -ec`, script);

const inCheckout = (project: string, line: string, program = installed): Promise<string> =>
  runInCheckout({ laptop, manager, installed, program }, project, line);

const idle = 'image: busybox, command: sleep 1d, stop_signal: KILL';
const standby = 'x-standby: {every: 5s, max_pause: 10s}';
/** Two versions of a file that is too large for the store, also when it is compressed. */
const films = [1, 2].map(() => randomBytes(9 * 1024 ** 2).toString('base64'));
const files = {
  'shop-code/compose.yaml': `services: {development: {${idle}}}`,
  'shop-code/production.yaml': `
services:
  web: {${idle}, volumes: ['./media:/media:ro']}
  orders: {${idle}, volumes: [orders:/data]}
  invoices: {${idle}, volumes: [invoices:/data], profiles: [billing]}
volumes: {orders: {${standby}}, invoices: {${standby}}}`,
  'shop-code/media/film': films[0],
  'blog-code/site/Dockerfile': 'FROM busybox\nCOPY . /www\nSTOPSIGNAL KILL\nCMD ["sh", "/www/start"]\n',
  'blog-code/site/start': 'httpd -p $PORT -h /www; until [ -e /tmp/crash ]; do sleep 0.5; done; exit 3',
  'news-code/Dockerfile': 'FROM busybox\nCOPY page /\nSTOPSIGNAL KILL\nCMD ["sleep", "1d"]\n',
  'wiki-code/compose.yaml': `
services:
  web: {${idle}, volumes: [pages:/pages], environment: {KEY: '\${KEY:?}'}}
volumes: {pages: {}}`,
};

const writeBlog = (page: string): void => writeFiles(laptop, { 'blog-code/site/index.html': page });
const blogPage = (): Promise<string> => inService('blog', 'web', 'wget -qO- web:8123');

async function expectShop(film: string, rows: string): Promise<void> {
  expect(await inService('shop', 'web', 'md5sum /media/film')).toContain(hash('md5', film));
  for (const service of ['orders', 'invoices'])
    await expect.poll(() => inService('shop', service, 'ls /data | xargs'), patiently).toBe(`${rows}\n`);
}

/** Adds a file to both volumes of the shop, and waits for a joint copy that has it. */
async function addRow(name: string): Promise<void> {
  // The containers are paused for a moment during each copy.
  for (const service of ['orders', 'invoices'])
    await expect.poll(() => inService('shop', service, `touch /data/${name}`), patiently).toBe('');
  const writtenMs = Date.now();
  const times = async () =>
    linesOf(await ok('volume inspect --format {{.Standby.CopiedAt}} shop_orders shop_invoices'));
  await expect
    .poll(times, patiently)
    .toSatisfy(([one, other]) => one === other && Date.parse(one) > writtenMs);
}

const runs = (...projects: string[]) => runsOf(commandOf(installed, manager), projects);

test(
  'the release stores links, options, large files, a joint copy, kept data and a trial',
  slow,
  async () => {
    await needDebian('rsync=rsync', 'git=git');
    writeFiles(laptop, files);
    writeBlog('one');
    await ok('swarm init');
    await inCheckout('shop', 'context create live --docker host=ssh://server');
    await inCheckout('shop', '--context live deploy -p shop --file production.yaml --profile billing');
    await inCheckout('blog', '--context live deploy -p blog --dir site --port 8123 --trial 30m');

    for (const page of ['good', 'bad']) {
      writeFiles(laptop, { 'news-code/page': page });
      await inCheckout('news', '--context live deploy -p news');
    }

    await ok('env set wiki --secret KEY=horse');
    await inCheckout('wiki', '--context live deploy -p wiki');
    await inService('wiki', 'web', 'echo welcome >/pages/home');
    await inCheckout('wiki', 'app rm --force');

    const [joining] = /swarm join .*/.exec(await ok('swarm join-token worker'));
    await lab.oldOn(worker).ok(joining.split(' '));
    await addRow('released');
    await expectShop(films[0], 'released');
    writeBlog('two');
    expect(await inCheckout('blog', 'deploy')).toContain('On trial for 30 minutes');
    started = await runs('shop', 'blog');
    expect(started).toHaveLength(4);
  },
);

test('after the upgrade, a `deploy` without options replaces no container', slow, async () => {
  for (const machine of [manager, worker]) await upgrade(machine);
  installed = flotilla;
  await expect
    .poll(() => ok('node ls --format', '{{.Status}} {{.EngineVersion}}'), patiently)
    .toBe(`Ready ${programVersion}\n`.repeat(2));
  writeFiles(laptop, { 'shop-code/README.md': 'Read me' });
  for (const program of [lab.program, flotilla]) await inCheckout('shop', 'deploy', program);
  await expectShop(films[0], 'released');
  expect(await runs('shop', 'blog')).toEqual(started);
});

test('a rollback skips the same code, although its file has been generated again', slow, async () => {
  await ok('env set news COLOR=red');
  for (const line of ['deploy', 'rollback']) await inCheckout('news', line);
  expect(await inService('news', 'web', 'cat /page')).toBe('good');
});

test('the former command does not deploy without the files of --include', slow, async () => {
  writeFiles(laptop, { 'news-code/.gitignore': 'dist', 'news-code/dist/app.js': 'built' });
  await inCheckout('news', 'deploy --include dist');
  await expect(inCheckout('news', 'deploy', lab.program)).rejects.toThrow('has not sent that path');
  await inCheckout('news', 'deploy');
});

test('the removed application comes back with its data and its secret', slow, async () => {
  expect(await ok('compose -p wiki ps -aq')).toBe('');
  const [kept] = /^wiki_pages\S+/m.exec(await ok('volume ls --kept -q'));
  await ok(`volume put-back ${kept}`);
  await inCheckout('wiki', '--context live deploy -p wiki');
  expect(await inService('wiki', 'web', 'echo $KEY; cat /pages/home')).toBe('horse\nwelcome\n');
});

test('a rollback brings back the large files of the release', slow, async () => {
  writeFiles(laptop, { 'shop-code/media/film': films[1] });
  await inCheckout('shop', 'deploy');
  await expectShop(films[1], 'released');
  await inCheckout('shop', 'rollback 1', lab.program);
  await expectShop(films[0], 'released');
});

test('the trial goes on and fails, and the next version gets the remembered options', slow, async () => {
  expect(await blogPage()).toBe('two');
  await ok('compose -p blog exec -d web touch /tmp/crash');
  await expect.poll(blogPage, patiently).toBe('one');
  writeBlog('three');
  expect(await inCheckout('blog', 'deploy')).toContain('On trial for 30 minutes');
  expect(await blogPage()).toBe('three');
});

test('the joint copy is kept up to date, and one promotion takes both volumes', slow, async () => {
  await addRow('upgraded');
  await ok('volume promote --yes shop_orders');
  await expectShop(films[0], 'released upgraded');
  expect(linesOf(await worker.ok(['ps', '--format', '{{.Names}}']))).toEqual(
    expect.arrayContaining(['shop-orders-1', 'shop-invoices-1']),
  );
});
