import { mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { createClient } from '../../src/api/client.ts';
import { listProjects } from '../../src/api/projects.ts';
import { listServices } from '../../src/api/services.ts';
import { AppError } from '../../src/base/app-error.ts';
import { targetOf, linkCheckout } from '../../src/cli/application/application.ts';
import type { CliContext } from '../../src/cli/context.ts';
import { announcing } from '../../src/cli/remote/announce.ts';
import { ownFileOf, remoteOf } from '../../src/cli/remote/contexts.ts';
import { tokenOf } from '../../src/cli/remote/tokens.ts';
import { runIn } from '../../src/cli/run.ts';

const root = mkdtempSync(join(tmpdir(), 'application-'));
afterAll(() => rmSync(root, { recursive: true }));

/** A user with the checkout `shop`. The daemon notes each request, and refuses it. */
function laptop() {
  const home = mkdtempSync(join(root, 'home-'));
  for (const dir of ['shop/src', 'shop/vendor/.git']) mkdirSync(join(home, dir), { recursive: true });
  const open = ({ dir = 'shop', more = {} } = {}) => {
    const seen = { requests: [] as string[], text: '', address: '' };
    const out = { write: (text: string) => void (seen.text += text), isTty: false, columns: () => 80 };
    const env = { HOME: home, ...more };
    const client = createClient<never>(async ({ method, target }) => {
      seen.requests.push(`${method} ${target}`);
      seen.address = remoteOf(env)?.address ?? 'local';
      throw new AppError({ code: 'DAEMON_NOT_PERMITTED', message: 'refused' });
    });
    const context = {
      env,
      cwd: join(home, dir),
      out,
      err: out,
      stdin: {},
      messages: {},
      nowMs: () => 0,
      onInterrupt: () => () => undefined,
      daemon: async () => announcing(client, 'prod (far)', context),
      daemonIfRunning: async () => null,
    } as unknown as CliContext;
    return { seen, context };
  };
  const run = async (line: string, place = {}) => {
    const { seen, context } = open(place);
    const code = await runIn(context, line.split(' '));
    return { ...seen, code };
  };
  return { home, open, run };
}

async function linked() {
  const user = laptop();
  await user.run('context create prod --docker host=ssh://far');
  await user.run('context link prod -p store');
  return user;
}

describe('the application of a command', () => {
  test.for([
    ['env ls', 'shop'],
    ['env ls blog', 'blog'],
    ['env set A=1', 'shop'],
    ['env set HOME', 'shop'],
    ['env set blog HOME', 'blog'],
    ['env rm A B', 'shop'],
    ['env rm blog key', 'blog'],
    ['env rm -p blog key other', 'blog'],
    ['domain add a.example.com', 'shop'],
    ['ingress add blog a.example.com', 'blog'],
    ['domain maintenance off', 'shop'],
    ['ingress maintenance off blog', 'blog'],
    ['database add postgres', 'shop'],
    ['database add redis postgres', 'redis'],
    ['git add https://example.com/a.git', 'shop'],
    ['git update git@example.com:a.git', 'shop'],
    ['git update blog --branch main', 'blog'],
    ['git logs blog 3', 'blog'],
    ['git sync -p blog', 'blog'],
    ['backup snapshots', 'shop'],
    ['backup restore -p blog', 'blog'],
    ['app history', 'shop'],
    ['app rm blog', 'blog'],
    ['rollback 3', 'shop'],
  ])('`%s` works on %s', async ([line, name]) => {
    expect((await laptop().run(line)).requests.at(-1)).toMatch(new RegExp(`/(projects|git)/${name}\\b`));
  });

  test.for([
    'domain add blog',
    'domain add',
    'restart',
    'env rm blog',
    'env ls -p a b',
    'git add blog',
    'app rm -f -p ',
    'status a -p b',
  ])('`%s` is refused before it reaches the daemon', async (line) =>
    expect(await laptop().run(line)).toMatchObject({ code: 3, requests: [] }),
  );

  test.for([
    ['app stop blog', 'flotilla app stop -p blog'],
    ['app start shop', 'flotilla app start -p shop'],
    ['app stop wiki', undefined],
  ])('`%s` suggests %s if shop has a service named like the application wiki', async ([line, hint]) => {
    const { seen, context } = laptop().open();
    const client = await context.daemon();
    const services = ['shop', 'blog', 'wiki'].map((projectName) => ({
      projectName,
      serviceName: 'wiki',
    }));
    const call = async (operation, input) =>
      operation === listServices ? services : client.call(operation, input);
    await runIn(Object.assign(context, { daemon: async () => ({ ...client, call }) }), line.split(' '));
    expect(/flotilla app .*/.exec(seen.text)?.[0]).toBe(hint);
    expect(seen.requests.length > 0).toBe(hint === undefined);
  });

  test('is never that of a compose file above its repository, or in the home directory', async () => {
    const { home, open } = laptop();
    writeFileSync(join(home, 'compose.yaml'), 'name: home');
    expect(await targetOf(open().context, {})).toMatchObject({
      name: 'shop',
      directory: join(home, 'shop'),
    });
    writeFileSync(join(home, 'shop/compose.yaml'), 'name: wiki');
    mkdirSync(join(home, 'shop/vendor/src'));
    expect(await targetOf(open({ dir: 'shop/vendor/src' }).context, {})).toMatchObject({
      name: 'vendor',
      directory: join(home, 'shop/vendor'),
    });
  });

  test('has the name in the compose file, also from a subdirectory', async () => {
    const { home, open } = laptop();
    writeFileSync(join(home, 'shop/compose.yaml'), 'name: wiki\nservices: {web: {image: "${A:?}"}}');
    expect(await targetOf(open({ dir: 'shop/src' }).context, {})).toMatchObject({
      name: 'wiki',
      directory: join(home, 'shop'),
    });
  });
});

describe('a linked checkout', () => {
  test.for<[string, object, string, string]>([
    ['env ls', {}, 'ssh://far', '/store/'],
    ['env ls', { dir: 'shop/src' }, 'ssh://far', '/store/'],
    ['env ls', { dir: 'shop/vendor' }, 'local', '/vendor/'],
    ['env ls', { more: { DOCKER_HOST: 'ssh://other' } }, 'ssh://other', '/store/'],
    ['env ls', { more: { DOCKER_CONTEXT: 'default' } }, 'local', '/store/'],
    ['compose -p shop down', {}, 'local', '/shop/'],
    ['service ls', {}, 'ssh://far', '/services'],
    ['ps', {}, 'local', '/containers'],
  ])('sends `%s` with %j to %s', async ([line, place, address, path]) => {
    const ran = await (await linked()).run(line, place);
    expect([ran.address, ran.requests[0]]).toEqual([address, expect.stringContaining(path)]);
  });

  test.for<[string, string, object, boolean, number]>([
    ['volume rm db', 'n', {}, true, 0],
    ['volume rm db', 'y', {}, true, 1],
    ['volume rm -f db', 'n', {}, true, 1],
    ['volume ls', 'n', {}, true, 1],
    ['volume rm db', 'n', { more: { CI: 'true' } }, true, 1],
    ['volume rm db', 'n', { dir: 'shop/vendor' }, false, 1],
    ['volume rm db', 'n', { more: { DOCKER_CONTEXT: 'default' } }, false, 1],
  ])(
    'at a terminal, `%s` with the answer %s and %j names the server: %s',
    async ([line, answer, place, isNoted, count]) => {
      const { seen, context } = (await linked()).open(place);
      const local = { ...(await context.daemon()), machine: undefined };
      const stdin = Object.assign(Readable.from([answer]), { isTTY: true });
      Object.assign(context.out, { isTty: true });
      await runIn(Object.assign(context, { stdin, daemon: async () => local }), line.split(' '));
      expect([seen.text.includes('--context prod'), seen.requests.length]).toEqual([isNoted, count]);
    },
  );

  test("only warns a script whose `volume rm` doesn't go to the server", async () => {
    const { run } = await linked();
    expect(await run('volume rm db')).toMatchObject({
      address: 'local',
      text: expect.stringContaining('works on this machine'),
    });
    await run('context use prod');
    expect(await run('volume rm db')).toMatchObject({
      address: 'ssh://far',
      text: expect.not.stringContaining('note:'),
    });
  });

  test.for([
    ['needs a yes at a terminal', true, [], { isChanged: false, isTold: true }],
    ['only warns a script', false, [], { isChanged: true, isTold: true }],
    [
      'works if it names that application',
      true,
      ['--application', 'blog'],
      { isChanged: true, isTold: false },
    ],
  ])("a change to another application's backup schedule %s", async ([, isTTY, flags, expected]) => {
    const { seen, context } = (await linked()).open();
    const plan = { cron: '0 3 * * *', source: { kind: 'application', name: 'blog' } };
    let isChanged = false;
    const call = async (_, { body }) => {
      isChanged ||= body?.plan?.keep === 3;
      return [{ name: 'nightly', plan }];
    };
    const stdin = Object.assign(Readable.from(['n']), { isTTY });
    Object.assign(context.out, { isTty: isTTY });
    const words = ['backup', 'schedule', 'nightly', '--keep', '3'].concat(flags);
    const code = await runIn({ ...context, stdin, daemon: async () => ({ call }) }, words);
    const isTold = seen.text.includes('backs up blog, but this directory is linked to store');
    expect({ isChanged, isTold }, seen.text).toEqual(expected);
    expect(code === 0, seen.text).toBe(isChanged);
  });

  test.for([
    ['blog', true],
    ['store', false],
    ['nightly', false],
  ])('backs up its own application with a new schedule %s, and warns: %s', async ([name, isWarned]) => {
    const { seen, context } = (await linked()).open();
    const sources = [];
    const call = async (operation, { body }) => {
      if (body?.plan !== undefined) sources.push(body.plan.source);
      return operation === listProjects ? [{ name: 'blog' }, { name: 'store' }] : [];
    };
    const words = ['backup', 'schedule', name, '--storage', 'offsite'];
    expect(await runIn({ ...context, daemon: async () => ({ call }) }, words), seen.text).toBe(0);
    expect(sources).toMatchObject([{ kind: 'application', name: 'store' }]);
    expect(seen.text.includes(`add --application ${name}`)).toBe(isWarned);
  });

  test.for([
    ['ls', 0],
    ['list', 0],
    ['rm --storage offsite', 0],
    ['ls -p store', 1],
    ['nightly', 1],
  ] as const)('`backup schedule %s` creates %i schedules', async ([line, count]) => {
    const { seen, context } = (await linked()).open();
    const plans = [];
    const call = async (operation, { body }) => {
      if (body?.plan !== undefined) plans.push(body.plan);
      return operation === listProjects ? [{ name: 'store' }] : [];
    };
    const words = ['backup', 'schedule', ...line.split(' ')];
    const code = await runIn({ ...context, daemon: async () => ({ call }) }, words);
    expect([plans.length, code], seen.text).toEqual([count, count === 0 ? 3 : 0]);
    expect(seen.text.includes('flotilla backup ls')).toBe(count === 0);
  });

  test('keeps its link after a deployment elsewhere', async () => {
    const { home, open, run } = await linked();
    const { context } = open({ more: { DOCKER_HOST: 'ssh://other' } });
    await linkCheckout(context, { name: 'staging', directory: join(home, 'shop') });
    expect(await run('env ls')).toMatchObject({
      address: 'ssh://far',
      requests: [expect.stringContaining('/store/')],
    });
  });

  test('does not fall back to the laptop when its context is gone', async () => {
    const { run } = await linked();
    await run('context rm prod');
    expect(await run('env ls')).toMatchObject({ code: 1, requests: [] });
    await run('context unlink');
    expect((await run('env ls')).address).toBe('local');
  });
});

test.for([
  ['env set A=1', 'shop on prod (far)'],
  ['stop a b', 'On prod (far)'],
  ['env ls', undefined],
  ['backup snapshots', undefined],
  ['rollback --dry-run', undefined],
])('`%s` names the machine as %s', async ([line, expected]) => {
  expect((await laptop().run(line)).text.match(/.*prod \(far\)/g)?.join()).toBe(expected);
});

test('a context keeps its token for its user, until it is removed', async () => {
  const { home, run } = laptop();
  const env = { HOME: home };
  writeFileSync(join(home, 'token'), '\ufeffFLTKU-1-abc\r\n');
  await run('context create prod --docker host=https://far --token-file ../token');
  await run('context update prod --docker host=https://far:8443');
  expect([tokenOf(env, 'prod'), tokenOf(env, 'default')]).toEqual(['FLTKU-1-abc', null]);
  expect(statSync(ownFileOf(env, 'tokens', 'prod')).mode & 0o777).toBe(0o600);
  expect((await run('context inspect prod')).text).not.toContain('FLTKU');
  expect((await run('ui --no-open', { more: { DOCKER_CONTEXT: 'prod' } })).text).toMatch(
    /^https:\/\/far:8443\n/,
  );
  await run('context rm prod');
  await run('context create prod --docker host=https://far:8443');
  expect(tokenOf(env, 'prod')).toBeNull();
});

test('the help fits on one screen', async () => {
  const lines = (await laptop().run('help')).text.split('\n');
  expect(lines.length).toBeLessThanOrEqual(24);
  expect(lines.filter((one) => one.length > 80)).toEqual([]);
});

test.for([
  ['context add', 'flotilla context create'],
  ['compose status', 'flotilla compose ps'],
  ['env unset', 'flotilla env rm'],
])('`%s` suggests `%s`', async ([line, meant]) => {
  expect((await laptop().run(line)).text).toContain(meant);
});

test.for(['build .', 'deploy', 'setup root@far', 'cp web:/a C:\\a'])(
  'on Windows, `%s` points to WSL2',
  async (line) => {
    const { platform } = process;
    onTestFinished(() => void Object.defineProperty(process, 'platform', { value: platform }));
    const { run } = laptop();
    await run(`help ${line.split(' ')[0]}`);
    Object.defineProperty(process, 'platform', { value: 'win32' });
    expect(await run(line)).toMatchObject({
      code: 1,
      requests: [],
      text: expect.stringContaining('WSL2'),
    });
  },
);
