import { spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { programVersion } from '../../../src/base/version.ts';
import { type DnsServer, startDnsServer } from '../../lab/dns-server.ts';
import type { Machine } from '../../lab/machine.ts';
import { type Ran, runProcess } from '../../run-process.ts';
import { needDebian } from '../programs.ts';
import { type Command, linesOf, type ReleaseLab, upgrade, useRelease, writeFiles } from './release.ts';

// A team uses what 0.5.0 has added, on two servers: `site` comes from a push, and `notes` from a laptop. The laptop
// also has the repository and the DNS server. The tests build on each other.
let lab: ReleaseLab;
let [manager, worker, laptop]: Machine[] = [];
let dns: DnsServer;
/** The command on the manager. */
let admin: Command;
let started: string[];

useRelease('1640a609', 3, (opened) => {
  lab = opened;
  [manager, worker, laptop] = lab.machines;
  admin = lab.oldOn(manager);
});

const slow = { timeout: 400_000 };
const patiently = { timeout: 90_000, interval: 500 };
const ok = (line: string, ...more: string[]): Promise<string> =>
  admin.ok([...line.split(' '), ...more], { timeoutMs: 180_000 });

/** The version `broken` ends at once. */
const service = (version: string) => ({
  image: 'busybox',
  command: ['sh', '-c', '[ $$VERSION != broken ] && exec httpd -f -h /pages'],
  environment: { VERSION: version },
  stop_signal: 'KILL',
  healthcheck: { test: 'wget -qO- localhost/given', interval: '1s' },
  volumes: ['./pages:/pages', './app.conf:/app.conf'],
});
const projectFiles = (dir: string, file: object) => ({
  [`${dir}/compose.yaml`]: JSON.stringify(file),
  [`${dir}/pages/given`]: 'given\n',
  [`${dir}/app.conf`]: 'conf\n',
});

function push(version: string): void {
  writeFiles(laptop, projectFiles('git/site', { services: { web: service(version) } }));
  const commit = `git -c user.name=a -c user.email=a@site.test commit -qm ${version}`;
  laptop.shell(`cd ${laptop.dir}/git/site && git init -q -b main && git add . && ${commit}`);
}

/** Runs `compose` in the laptop's /srv/notes. Its `ssh` only enters the manager, so it sends no packets. */
function fromLaptop(program: string, line: string): Promise<Ran> {
  const onServer = admin === manager ? 'flotilla' : lab.program;
  const ssh = `#!/bin/sh\nexec ${manager.dir}/shell ${onServer} system serve-stdio\n`;
  writeFileSync(join(laptop.dir, 'ssh'), ssh, { mode: 0o755 });
  const script = `mount --bind ${laptop.dir}/srv /srv && cd /srv/notes && ${program} --host ssh://server compose ${line}`;
  const env = { HOME: laptop.dir, PATH: `${laptop.dir}:${process.env['PATH']}` };
  const start = () => spawn('unshare', ['--mount', '--net', 'sh', '-c', script], { env });
  return runProcess(start, { timeoutMs: 180_000 });
}

function deployNotes(program: string, version: string, flags = ''): Promise<Ran> {
  const web = { ...service(version), 'x-standby': { every: '5s', max_pause: '10s' } };
  writeFiles(laptop, projectFiles('srv/notes', { services: { web } }));
  return fromLaptop(program, `up -d --wait ${flags}`);
}

const hasSucceeded = ({ code }: Ran): boolean => code === 0;
const inWeb = (project: string, script: string): Promise<string> =>
  ok(`compose -p ${project} exec -T web sh -c`, script);
const sql = (text: string): Promise<string> => ok('compose -p site exec -T db psql -U app -Atc', text);
const recordsOfSite = (): string[] =>
  linesOf(manager.shell(`dig +short @${laptop.address} www.site.test A`)).sort();

/** The ID and the start time of each container. */
async function runs(): Promise<string[]> {
  const ids = linesOf((await ok('compose -p site ps -q')) + (await ok('compose -p notes ps -q')));
  return linesOf(await ok('inspect --format', '{{.Id}} {{.State.StartedAt}}', ...ids)).sort();
}

/** Both applications run this version, with the files of their project, their own files, their rows and their domain. */
async function expectWhole(version: string): Promise<void> {
  for (const project of ['site', 'notes'])
    await expect
      .poll(() => inWeb(project, 'echo $VERSION; cat /pages/given /pages/written /app.conf'), patiently)
      .toBe(`${version}\ngiven\nwritten\nconf\nchanged\n`);
  await expect.poll(() => sql('table orders'), patiently).toBe('teapot\n');
  const curl = `curl -sk -m 5 --resolve www.site.test:443:${manager.address} https://www.site.test/written`;
  await expect.poll(() => laptop.shell(`${curl} || true`), patiently).toBe('written\n');
}

/** Waits for a standby copy of the notes that is newer than this call. */
async function nextCopy(): Promise<void> {
  const calledMs = Date.now();
  const copiedMs = async (): Promise<number> => {
    const { stderr } = await admin.run(['volume', 'promote', '/srv/notes/pages']);
    return Date.parse(/ old \((.*)\)/.exec(stderr)?.[1] ?? '');
  };
  await expect.poll(copiedMs, patiently).toBeGreaterThan(calledMs);
}

test(
  'the release stores filled paths, an override file, a database, storage, DNS records and a copy',
  slow,
  async () => {
    await needDebian('restic=restic', 'rsync=rsync', 'git=git', 'knotd=knot', 'nsupdate=bind9-dnsutils');
    for (const one of [manager, worker])
      one.shell(`mkdir -p ${one.dir}/srv && mount --bind ${one.dir}/srv /srv`);
    dns = await startDnsServer(lab, laptop, 'site.test');
    // The certificate of the domain would be ordered from a public CA.
    const route = { host: 'www.site.test', port: 80, tls: 'internal' };
    writeFiles(manager, {
      'override.yaml': JSON.stringify({ services: { web: { 'x-ingress': [route] } } }),
    });
    await ok('swarm init');

    push('v1');
    laptop.shell(`git daemon --detach --export-all --base-path=${laptop.dir}/git`);
    await ok(`git add site git://${laptop.address}/site`);
    await ok('git logs --follow site');
    await ok('override set site override.yaml');
    // The mirror only has Debian's version.
    for (const line of ['pull postgres:15', 'tag postgres:15 postgres:17']) await ok(line);
    await ok('database add site postgres --service web');
    expect(await deployNotes(lab.program, 'v1')).toSatisfy(hasSucceeded);
    for (const project of ['site', 'notes'])
      await inWeb(project, 'echo written >/pages/written; echo changed >>/app.conf');
    await sql("create table orders as select 'teapot' item");

    await ok(`backup storage add offsite --init --repo ${laptop.dir}/restic`);
    await ok('backup schedule nightly --application site --storage offsite --cron', '0 0 29 2 *');
    await ok('backup run nightly');
    const [joining] = /swarm join .*/.exec(await ok('swarm join-token worker'));
    await lab.oldOn(worker).ok(joining.split(' '));
    const addresses = `--address node1=${manager.address} --address node2=${worker.address}`;
    const keep = `ingress dns keep www.site.test --provider rfc2136 --credentials - --yes ${addresses}`;
    await admin.ok(keep.split(' '), { input: readFileSync(dns.secretFile, 'utf8') });
    await expect.poll(recordsOfSite, patiently).toEqual([manager.address, worker.address]);
    await nextCopy();
    await expectWhole('v1');
    started = await runs();
  },
);

test('after the upgrade, the same code replaces no container', slow, async () => {
  for (const machine of [manager, worker]) await upgrade(machine);
  admin = manager;
  await expect
    .poll(() => ok('node ls --format', '{{.Status}} {{.EngineVersion}}'), patiently)
    .toBe(`Ready ${programVersion}\n`.repeat(2));
  await ok('git sync site');
  for (const program of [lab.program, 'flotilla'])
    expect(await deployNotes(program, 'v1')).toSatisfy(hasSucceeded);
  await expectWhole('v1');
  expect(await runs()).toEqual(started);
});

test('each container is replaced, and keeps its data', slow, async () => {
  push('v2');
  await ok('git sync site');
  await ok('service update --force site_db');
  expect(await deployNotes('flotilla', 'v2')).toSatisfy(hasSucceeded);
  await expectWhole('v2');
  const idOf = (run: string): string => run.split(' ')[0];
  expect((await runs()).filter((run) => started.map(idOf).includes(idOf(run)))).toEqual([]);
});

test('a deployment fails, and a rollback leads to a revision of the release', slow, async () => {
  push('broken');
  expect(await admin.run(['git', 'sync', 'site'], { timeoutMs: 180_000 })).toMatchObject({ code: 1 });
  expect(await deployNotes('flotilla', 'broken')).toMatchObject({ code: 1 });
  // The third revision of `site` has the database.
  await ok('rollback -p site 3');
  await ok('rollback -p notes 1');
  await expectWhole('v1');
  await ok('compose -p site rollback --wait 3');
  expect(await fromLaptop('flotilla', 'rollback --wait 1')).toSatisfy(hasSucceeded);
  await expectWhole('v1');
});

test(
  'the backup of the release is restored from its storage, and its schedule goes on',
  slow,
  async () => {
    await sql('drop table orders');
    await inWeb('site', 'rm /pages/written');
    await ok('compose -p site restore');
    await expectWhole('v1');
    await ok('backup run nightly');
    // The failed push is a problem until the next one.
    push('v1');
    await ok('git sync site');
    await expect
      .poll(async () => (await admin.run(['status'])).stdout, patiently)
      .toContain('No problems');
  },
);

test('the standby copy takes over, and a lost server leaves the DNS records', slow, async () => {
  await nextCopy();
  await ok('volume promote --yes /srv/notes/pages');
  await expectWhole('v1');
  expect(worker.shell('cat /srv/notes/pages/written')).toBe('written\n');
  await worker.powerOff();
  await expect.poll(recordsOfSite, patiently).toEqual([manager.address]);
});
