import { spawn } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { openLab } from '../../lab/lab.ts';
import { flotilla, type Machine } from '../../lab/machine.ts';
import { startSwarm } from '../../lab/start-swarm.ts';
import { runProcess } from '../../run-process.ts';
import { needDebian } from '../programs.ts';

// A laptop with a daemon of its own, several checkouts, and three servers. The tests build on each other.
let lab, laptop: Machine, servers: Machine[];

const idle = 'image: busybox, command: sleep 1d, stop_signal: KILL';
const compose = (name: string, more = '') =>
  `name: ${name}\nservices: {db: {${idle}, environment: {WHO: ${name}}${more}}}\n`;
const repository = (name: string) =>
  `git init -q; git add -A; git commit -qm ${name}; git remote add origin git@git.test:${name}`;

function write(files: Record<string, string>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(laptop.dir, name)), { recursive: true });
    writeFileSync(join(laptop.dir, name), text, { mode: 0o755 });
  }
}

/** The laptop's `ssh` only enters these machines, so it sends no packets. */
function reach(hosts: Record<string, Machine>): void {
  const cases = Object.entries(hosts).map(
    ([host, { dir }]) => `*"-- ${host} "*) exec ${dir}/shell ${flotilla} system serve-stdio;;`,
  );
  write({
    'tools/ssh': `#!/bin/sh\ncase "$*" in ${cases.join(' ')} esac\necho No route >&2; exit 255\n`,
  });
}

async function sh(dir: string, script: string, exitCode = 0): Promise<string> {
  const env = {
    HOME: laptop.dir,
    PATH: `${laptop.dir}/tools:${dirname(flotilla)}:${process.env['PATH']}`,
    FLOTILLA_ROOT: join(laptop.dir, 'root'),
    FLOTILLA_RUN: laptop.pathOnHost(join(laptop.dir, 'run')),
  };
  const start = () =>
    spawn('unshare', ['--net', 'sh', '-ec', `exec 2>&1; ${script}`], {
      cwd: join(laptop.dir, dir),
      env,
    });
  const { code, stdout } = await runProcess(start, { timeoutMs: 120_000 });
  if (process.env['VERBOSE']) console.log(`${dir}$ ${script}\n${stdout}`);
  expect(code, `${script}\n${stdout}`).toBe(exitCode);
  return stdout;
}

const who = (): Promise<string> =>
  sh('store', "flotilla exec db sh -c 'echo $WHO' </dev/null 2>/dev/null");

beforeAll(async () => {
  await needDebian('git=git');
  lab = await openLab({ nodes: 4, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [servers, laptop] = [lab.machines.slice(0, 3), lab.machines[3]];
  await laptop.ok(['ps']);
  reach({ prod: servers[0] });
  write({
    '.gitconfig': '[user]\nname=Team\nemail=team@example.com',
    'store/compose.yaml': compose('store'),
    'store/staging.yaml': compose('store-staging'),
    'wiki/compose.yaml': compose('wiki', ', container_name: db'),
    'stranger/compose.yaml': compose('store'),
  });
  await sh('store', `${repository('store')}; flotilla context create prod --docker host=ssh://prod`);
}, 180_000);
afterAll(() => lab?.close(), 120_000);

describe('a command reaches what its user means', { timeout: 240_000 }, () => {
  test('a dry run shows the files and the plan, and stores nothing', async () => {
    expect(await sh('store', 'flotilla --context prod deploy --dry-run')).toContain('  staging.yaml\n');
    await sh('store', 'flotilla context unlink', 1);
    await sh('store', 'flotilla --context prod deploy --trial 0');
    write({
      'store/compose.yaml': compose(
        'store',
        ', hostname: other, x-generate: [KEY], labels: {key: "${KEY:?}"}',
      ),
      values: 'A=1',
    });
    const state =
      'flotilla env ls; flotilla app history --format json; flotilla git runs --format {{.State}}';
    const before = await sh('store', state);
    expect(await sh('store', 'flotilla deploy --dry-run --env-file ../values')).toMatch(
      /--trial 0s.*hostname/s,
    );
    expect(await sh('store', `git checkout -q .; ${state}`)).toBe(before);
  });

  test('a dry run shows a generated file, and what would change in it', async () => {
    write({ 'plain/Dockerfile': 'FROM busybox\nEXPOSE 80\nSTOPSIGNAL KILL\nCMD httpd -f' });
    expect(await sh('plain', 'flotilla --context prod deploy --dry-run')).toMatch(
      /services:.*would be new/s,
    );
    await sh('plain', 'flotilla --context prod deploy --trial 0');
    expect(await sh('plain', 'flotilla deploy --dry-run --port 81')).toMatch(/The plan for .*web.*81/s);
    await sh('plain', 'flotilla deploy --dry-run --with postgres');
    await sh('plain', 'flotilla override show', 1);
    expect(await sh('plain', 'flotilla app rm -f')).toContain('Deploy options of plain');
  });

  test('a change names its machine and the remembered options', async () => {
    for (const line of ['env set B=1', 'app scale db=1'])
      expect(await sh('store', `flotilla ${line}`)).toMatch(
        /^store on prod\nDeploy options.*--trial 0s\n/,
      );
    expect(await sh('.', 'cp -r store moved; cd moved; flotilla env set B=1')).toMatch(
      /^store on this machine/,
    );
    expect(await sh('store', 'flotilla port-forward db 80', 1)).toContain(
      'flotilla app port-forward -p store db 80',
    );
  });

  test("a service comes before another application's container, but not before the laptop's", async () => {
    await sh('wiki', 'flotilla --context prod deploy');
    expect(await who()).toBe('store\n');
    expect(await sh('store', 'flotilla restart db')).toMatch(/db on prod.*store-db-1/s);
    await sh('wiki', 'flotilla compose up -d');
    await sh('store', 'flotilla restart db', 3);
    expect(await sh('store', 'flotilla logs db')).toContain('db on this machine');
    const refusal = await sh('store', "flotilla exec db sh -c 'echo $WHO'", 3);
    const [ofContainer, ofService] = refusal.match(/flotilla .*/g);
    expect(await sh('store', `${ofContainer} </dev/null`)).toBe('wiki\n');
    expect(await sh('store', `${ofService} </dev/null`)).toBe('store\n');
    await sh('store', 'flotilla context use prod; flotilla exec db true; flotilla context use default');
    await sh('wiki', 'flotilla compose down');
    await laptop.ok('run -d --name mine --stop-signal KILL busybox sleep 1d'.split(' '));
    expect(await sh('store', 'flotilla exec mine echo here')).toBe('here\n');
  });

  test('a short word is not taken for the beginning of an ID', async () => {
    const id = await servers[0].ok(['ps', '-q', '--filter', 'name=^db$']);
    for (const line of ['restart WORD', 'exec WORD true', 'logs WORD', 'why WORD'])
      expect(await sh('store', `flotilla ${line.replace('WORD', id.slice(0, 3))}`, 1)).toContain(
        'no such service',
      );
    expect(await sh('store', `flotilla exec ${id.slice(0, 5)} sh -c 'echo $WHO'`)).toBe('wiki\n');
  });

  test('scaling, copying and the kept volumes follow the link', async () => {
    await sh(
      'store',
      'flotilla app scale db=2; flotilla app cp staging.yaml db:/; flotilla volume kept',
    );
    await sh('store', 'flotilla app cp db:/staging.yaml - | flotilla app cp -a --index 2 - db:/tmp/');
    expect(await servers[0].ok(['exec', 'store-db-2', 'cat', '/tmp/staging.yaml'])).toContain(
      'store-staging',
    );
  });

  test('a file with another name needs -p, and other disagreements warn', async () => {
    expect(await sh('store', 'flotilla deploy -f staging.yaml', 1)).toContain('add -p store-staging');
    await sh('store', 'flotilla deploy -f staging.yaml -p store-staging');
    expect(await sh('store', 'COMPOSE_PROJECT_NAME=wiki flotilla deploy')).toContain('NAME is wiki');
    expect(await who()).toBe('store\n');
    await sh('.', 'git clone -q store second; cd second; flotilla --context prod deploy -p second');
    expect(await sh('second', 'flotilla deploy')).toContain('deployed as second');
    expect(await sh('second', 'flotilla --context prod compose ps')).toContain('compose -p second');
  });

  test('an unrelated repository needs -p, but a shallow clone goes on', async () => {
    await sh(
      '.',
      'git clone -q --depth 1 file://$PWD/store shallow; cd shallow; flotilla --context prod deploy',
    );
    expect(await sh('stranger', `${repository('other')}; flotilla --context prod deploy`, 1)).toContain(
      'CLI_OTHER_APPLICATION',
    );
    expect(await sh('stranger', 'flotilla --context prod env set B=2')).toContain('shares no remote');
    expect(await sh('stranger', 'flotilla --context prod env set -p store B=2')).not.toContain(
      'warning',
    );
    await sh('stranger', 'flotilla --context prod deploy -p store');
    expect(await sh('store', 'flotilla deploy', 1)).toContain('CLI_OTHER_APPLICATION');
    await sh('store', 'flotilla deploy -p store');
  });

  test('a new history or a new name in the linked checkout only warns', async () => {
    write({ 'notes/compose.yaml': compose('notes') });
    await sh(
      'notes',
      'git init -q; git add -A; git commit -qm one; flotilla --context prod deploy --trial 0',
    );
    await sh('notes', 'git commit -q --amend -m two; git remote add origin git@git.test:notes');
    expect(await sh('notes', 'flotilla deploy')).toContain('may have come from another repository');
    expect(await sh('notes', 'flotilla deploy')).not.toContain('warning');
    const again = 'rm -rf .git; git init -q; git add -A; git commit -qm three; flotilla deploy';
    expect(await sh('notes', again)).toContain('may have come from another repository');
    write({ 'notes/compose.yaml': compose('wiki') });
    expect(await sh('notes', 'flotilla deploy', 1)).toContain('add -p wiki');
    write({ 'notes/compose.yaml': compose('jotter') });
    expect(await sh('notes', 'flotilla deploy')).toContain('deployed as notes');
    await sh('notes', 'flotilla app rm -f');
  });

  test("a change in another application's part of a monorepo needs -p", async () => {
    const Dockerfile = 'FROM busybox\nEXPOSE 80\nSTOPSIGNAL KILL\nCMD httpd -f';
    write({
      'suite/site/Dockerfile': Dockerfile,
      'suite/admin/Dockerfile': Dockerfile,
      'suite/admin/src/a': '',
      'suite/lib/a': '',
    });
    await sh('suite', `${repository('suite')}; flotilla --context prod deploy --dir site --trial 0`);
    for (const flags of ['-p admin --dir admin', '-p staging --dir site'])
      await sh('suite', `flotilla deploy ${flags} --trial 0`);
    const changes = [
      'deploy',
      'deploy --dry-run',
      'rollback',
      'app stop',
      'app rm -f',
      'app scale web=2',
      'app cp a web:/',
      'restart web',
      'exec web true',
      'env set A=1',
      'env apply',
      'domain add a.localhost',
      'volume add /data',
      'database add redis',
      'backup schedule nightly --storage offsite',
    ];
    for (const line of changes)
      expect(await sh('suite/admin/src', `flotilla ${line}`, 1)).toContain('add -p admin, or -p suite');
    await sh(
      'suite/admin',
      'flotilla env ls; flotilla logs web; flotilla env set -p suite A=1; flotilla deploy -p admin',
    );
    for (const dir of ['site', 'lib'])
      expect(await sh(`suite/${dir}`, 'flotilla env set A=2')).not.toContain('warning');
    await sh('suite', 'for app in suite admin staging; do flotilla app rm -f $app; done');
  });

  test('a namesake in a monorepo needs -p, but a moved directory goes on', async () => {
    write({ 'mono/a/api/compose.yaml': compose('api'), 'mono/b/api/compose.yaml': compose('api') });
    await sh('mono', `${repository('mono')}; cd a/api; flotilla --context prod deploy`);
    expect(await sh('mono/b/api', 'flotilla --context prod deploy', 1)).toContain('deployed from a/api');
    await sh(
      'mono',
      'git mv a c; mkdir -p a/api; touch a/api/left; cd c/api; flotilla --context prod deploy',
    );
  });

  test('--dir for another part needs -p, and the options of a failed deployment are forgotten', async () => {
    write({
      'parts/one/compose.yaml': compose('parts'),
      'parts/two/compose.yaml': compose('parts', ', build: missing'),
    });
    await sh('parts', `${repository('parts')}; flotilla --context prod deploy --dir one`);
    expect(await sh('parts', 'flotilla deploy --dir two', 1)).toContain('deployed from one');
    for (const flags of ['--dir two', '--file two/compose.yaml', '--dir two --with redis']) {
      expect(await sh('parts', `flotilla deploy -p parts ${flags}`, 1)).toContain(
        'forgets the new options',
      );
      expect(await sh('parts', 'flotilla deploy')).toContain('Nothing has changed');
    }
  });

  test("a worktree's deployment to the laptop ends with the command for its repository's server", async () => {
    await sh(
      'store',
      'git worktree add -q ../hotfix; sed -i "1d; s/WHO: store/WHO: fixed/" ../hotfix/compose.yaml',
    );
    const output = await sh('hotfix', 'flotilla deploy');
    expect(output).toMatch(/^hotfix on this machine/);
    expect(await who()).toBe('store\n');
    await sh('hotfix', /instead: (.*)\n$/.exec(output)[1]);
    expect(await who()).toBe('fixed\n');
  });

  test("a rollback's hint can be typed twice", async () => {
    const [hint] = /flotilla rollback.*/.exec(await sh('store', 'flotilla git cancel', 1));
    await sh('store', `${hint}; ${hint}`);
    expect([hint, await who()]).toEqual([expect.stringMatching(/ \d+$/), 'store\n']);
  });

  test('a change of settings waits for a rollout', async () => {
    write({
      'second/compose.yaml': compose('store', ', healthcheck: {test: sleep 5, interval: 1s}'),
      'more.yaml': 'services: {db: {hostname: later}}',
    });
    const deploying = sh('second', 'flotilla deploy');
    await expect
      .poll(() => servers[0].ok(['ps']), { timeout: 60_000, interval: 500 })
      .toContain('health');
    await Promise.all([deploying, sh('second', 'flotilla override set ../more.yaml')]);
    expect(await servers[0].ok('compose -p second exec -T db hostname'.split(' '))).toBe('later\n');
  });

  test("without its own server, a context uses another manager of the same cluster, but not for Docker's commands", async () => {
    await startSwarm(servers);
    await servers[0].ok(['node', 'promote', 'node2', 'node3']);
    const voters = async () =>
      (await servers[0].ok(['store', 'members', '--format', 'json'])).match(/"voter"/g);
    await expect.poll(voters, { timeout: 60_000, interval: 500 }).toHaveLength(3);
    await laptop.ok(['swarm', 'init']);
    await sh('store', 'flotilla env set A=1');
    await servers[0].powerOff();
    reach({ [servers[1].address]: laptop });
    expect(await sh('store', 'flotilla env set A=2', 4)).toContain('another cluster');
    reach({ [servers[2].address]: servers[2] });
    expect(await sh('store', 'flotilla status || true')).toMatch(/another manager.*store-staging/s);
    expect(await sh('store', 'flotilla env ls')).toMatch(/^A +1/m);
    await expect
      .poll(() => sh('store', 'flotilla env set A=3'), { timeout: 60_000 })
      .toContain('another manager');
    const option = `--host ssh://${servers[2].address}`;
    expect(await sh('store', 'flotilla exec -p store db true', 4)).toContain(option);
    await sh('store', `flotilla ${option} env ls`);
    for (const line of ['--context prod ps', '--host ssh://prod status'])
      await sh('store', `flotilla ${line}`, 4);
  });
});
