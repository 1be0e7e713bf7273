import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { createClient } from '../../src/api/client.ts';
import { inspectCode } from '../../src/api/uploads.ts';
import { AppError } from '../../src/base/app-error.ts';
import { remoteOf } from '../../src/cli/remote/contexts.ts';
import { storeToken } from '../../src/cli/remote/tokens.ts';
import { runIn } from '../../src/cli/run.ts';
import * as offers from '../../src/model/problems/fix-actions.ts';
import { lostChangeHint } from '../../src/wire/http-client.ts';
import { runLineForShell } from '../../src/cli/application/hints.ts';

const home = mkdtempSync(join(tmpdir(), 'hints-'));
afterAll(() => rmSync(home, { recursive: true }));
afterEach(() => void vi.unstubAllEnvs());

/** Types a line into a fresh shell. Every daemon refuses with `hint`. Out: the machines asked, and the printed hint. */
async function type(line: string, { dir = 'shop', host = '', hint = '', calls = {} } = {}) {
  const variables = {
    DOCKER_CONFIG: home,
    DOCKER_HOST: host,
    DOCKER_CONTEXT: undefined,
    FLOTILLA_SOCKET: undefined,
  };
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
  const asked = new Set<string>();
  let text = '';
  const out = { write: (more: string) => void (text += more), isTty: false, columns: () => 80 };
  const client = createClient<never>(async () => {
    asked.add(remoteOf(process.env)?.address ?? 'local');
    throw new AppError({ code: 'DAEMON_NOT_PERMITTED', message: 'refused', hint });
  });
  const context = {
    env: process.env,
    cwd: join(home, dir),
    out,
    err: out,
    stdin: {},
    messages: {},
    nowMs: () => 0,
    onInterrupt: () => () => undefined,
    daemon: async () => ({ ...client, ...calls }),
    daemonIfRunning: async () => null,
  };
  await runIn(context, line.split(' ').slice(1));
  return { asked: [...asked], hint: /hint: (.*)/.exec(text)?.[1] };
}

beforeAll(async () => {
  for (const dir of ['shop', 'other']) mkdirSync(join(home, dir));
  for (const name of ['prod', 'staging'])
    await type(`flotilla context create ${name} --docker host=ssh://${name}`);
  await type('flotilla context link prod -p shop');
});

const commands = [
  ...Object.values(offers).map((offer) => offer('shop', 3, 'shop_web').command),
  'flotilla env set shop A=1',
  'flotilla logs -p shop --tail 50',
  'flotilla domain add a.example.com -p shop',
  'flotilla volume ls --kept',
  'flotilla volume kept',
  'flotilla app scale -p shop web=2',
];

describe.for([
  ['a linked checkout', 'flotilla status', {}, 'ssh://prod'],
  ['a checkout with --context', 'flotilla --context staging status', {}, 'ssh://staging'],
  ['a pipeline', 'flotilla status', { dir: 'other', host: 'ssh://ci' }, 'ssh://ci'],
  ['the server', 'flotilla status', { dir: 'other' }, 'local'],
  ["a linked checkout, after one of Docker's commands", 'flotilla ps', {}, 'local'],
])('in %s', ([, line, shell, machine]) => {
  test.for(commands)('`%s` reaches the machine that has printed it', async (hint) => {
    const first = await type(line, { ...shell, hint });
    expect([first.asked, (await type(first.hint, shell)).asked]).toEqual([[machine], [machine]]);
  });
});

test.for([
  'on that node: flotilla swarm leave --force',
  'run `sudo flotilla ui` on the server',
  'systemctl restart flotilla and wait',
  'the command "flotilla status" has failed',
  'flotilla context ls',
  'on another manager: flotilla node demote a, then flotilla node promote a',
  'on node2.example.com, run `flotilla volume ls`',
  'see `flotilla volume ls` on the node of that copy',
  'run `flotilla swarm join-token worker` there',
  'the command "sleep 1; flotilla status" has failed',
])('"%s" stays as it is', async (hint) => {
  expect((await type('flotilla --context staging status', { hint })).hint).toBe(hint);
});

test.for([
  ['flotilla env ls', 'flotilla deploy --port 80', 'flotilla deploy -p shop --port 80'],
  [
    'flotilla env ls',
    'on that node: flotilla ps; then flotilla ps',
    'on that node: flotilla ps; then flotilla --context prod ps',
  ],
  ['flotilla env ls blog', 'flotilla deploy --port 80', 'flotilla deploy -p blog --port 80'],
  ['flotilla env ls', 'see `flotilla compose ps`', 'see `flotilla --context prod compose -p shop ps`'],
  [
    'flotilla status',
    'flotilla compose -p flotilla ps',
    'flotilla --context prod compose -p flotilla ps',
  ],
])('after `%s`, "%s" becomes "%s"', async ([line, hint, expected]) => {
  expect((await type(line, { hint })).hint).toBe(expected);
});

test('a rollback that loses its connection names its revision', async () => {
  const calls = { call: async (operation) => operation === inspectCode && { rollbackRevision: 3 } };
  expect((await type('flotilla rollback', { hint: lostChangeHint, calls })).hint).toMatch(
    /: flotilla rollback -p shop 3$/,
  );
});

test('an empty --context removes nothing on the linked server, but other commands still work', async () => {
  expect((await type('flotilla --context  app rm --dry-run')).asked).toEqual([]);
  expect((await type('flotilla --context  backup restore')).asked).toEqual([]);
  for (const line of ['env rm KEY', 'domain rm a.example.com', 'override rm'])
    expect((await type(`flotilla --context  ${line}`)).asked).toEqual(['ssh://prod']);
  expect((await type('flotilla --context  status')).asked).toEqual(['ssh://prod']);
  expect((await type('flotilla --context  status', { dir: 'other' })).asked).toEqual(['local']);
});

test("a command for an admin doesn't get a context with the caller's token", async () => {
  const hint = 'ask an admin to run: flotilla permit add shop a; then flotilla status';
  const printed = async () => (await type('flotilla --context staging status', { hint })).hint;
  expect(await printed()).toMatch(/--context staging permit.*--context staging status/);
  storeToken({ DOCKER_CONFIG: home }, 'staging', 'FLTKU-1-abc');
  onTestFinished(() => storeToken({ DOCKER_CONFIG: home }, 'staging', null));
  expect(await printed()).toMatch(/flotilla permit.*--context staging status/);
});

test('a late --context is told its place', async () => {
  expect((await type('flotilla deploy --context staging')).hint).toContain("before the command's name");
});

test.for([
  ['  hint: flotilla env set shop A=1', true],
  ['web | now run flotilla status', false],
  ['web [2/2] RUN echo flotilla status', false],
  ['Commit abc123: explain flotilla status', false],
])('the log line "%s" gets the server: %s', ([line, isChanged]) => {
  expect(
    runLineForShell(
      { env: {}, cwd: '/', commandNames: ['env', 'status'], typed: { context: 'staging' } },
      line,
    ) !== line,
  ).toBe(isChanged);
});
