import { chmodSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Machine } from '../../lab/machine.ts';
import { needDebian } from '../programs.ts';
import {
  builtRelease,
  type Command,
  commandOf,
  linesOf,
  type Release,
  upgrade,
  useRelease,
  writeFiles,
} from './release.ts';

// The application `tagged` follows tags, and `generated` has no compose file. 0.5.0 and 0.6.0 decide differently about
// both. Each test file has its own process, and so its own copy of these variables.
let machine: Machine;
/** The command of the version that runs. */
let admin: Command;

/** The tag that a release has chosen, and what the generated application says about the way it was started. */
type Decisions = {
  readonly tagged: { readonly tag: string };
  readonly generated: { readonly port: number; readonly currency: string; readonly isMigrated: boolean };
};

export const decisionsOf = {
  '1640a609': {
    tagged: { tag: 'v8-urgent' },
    generated: { port: 4100, currency: 'EUR', isMigrated: true },
  },
  df04ae64: { tagged: { tag: 'v7' }, generated: { port: 3000, currency: 'none', isMigrated: false } },
} satisfies Record<string, Decisions>;

const names = ['tagged', 'generated'] as const;
const slow = { timeout: 400_000 };
const patiently = { timeout: 180_000, interval: 500 };

const taggedFiles = {
  'compose.yaml': 'services: {web: {build: ., stop_signal: KILL, ports: ["8081:80"]}}',
  Dockerfile: 'FROM busybox\nCOPY index.html /www/\nEXPOSE 80\nCMD ["httpd", "-f", "-h", "/www"]\n',
};
const packageWith = (start: string) => ({
  'package.json': JSON.stringify({ name: 'till', version: '1.0.0', scripts: { start } }),
});
const generatedFiles = {
  ...packageWith('node tables.js && CURRENCY=EUR PORT=4100 node --watch till.js'),
  '.npmrc': 'offline=true\naudit=false\nupdate-notifier=false\n',
  'tables.js': "require('fs').writeFileSync('/tmp/tables', '');",
  'till.js': `
require('http').createServer((request, response) => response.end(JSON.stringify({
  port: request.socket.localPort,
  currency: process.env.CURRENCY ?? 'none',
  isMigrated: require('fs').existsSync('/tmp/tables'),
}))).listen(process.env.PORT);`,
};

const ok = (line: string): Promise<string> => admin.ok(line.split(' '), { timeoutMs: 300_000 });
const git = (name: string, line: string): string =>
  machine.shell(`git -C ${machine.dir}/git/${name} -c user.name=a -c user.email=a@shop.test ${line}`);

function push(name: string, files: Record<string, string>): void {
  for (const [path, text] of Object.entries(files))
    writeFiles(machine, { [`git/${name}/${path}`]: text });
  for (const line of ['init -q -b main', 'add .', 'commit -qm change']) git(name, line);
}

function pushTag(tag: string): void {
  push('tagged', { ...taggedFiles, 'index.html': JSON.stringify({ tag }) });
  git('tagged', `tag ${tag}`);
}

/** Serves the repositories on loopback. Each request adds the path of its repository to the file `requests`. */
function serveRepositories(): void {
  const hook = join(machine.dir, 'hook');
  writeFiles(machine, { hook: `#!/bin/sh\necho "$2" >>${machine.dir}/requests\n`, requests: '' });
  chmodSync(hook, 0o755);
  machine.shell(
    `git daemon --detach --listen=127.0.0.1 --export-all --access-hook=${hook} --base-path=${machine.dir}/git`,
  );
}

/** Waits until the leader has polled a repository, and until the run that this may have begun has succeeded. */
async function nextPoll(name: string): Promise<void> {
  const requests = (): number =>
    readFileSync(join(machine.dir, 'requests'), 'utf8').split(`/git/${name}`).length;
  // The second request shows that the leader has acted on the first.
  await expect.poll(requests, patiently).toBeGreaterThanOrEqual(requests() + 2);
  await ok(`git logs --follow ${name}`);
}

async function pushReadme(name: string, text: string): Promise<void> {
  push(name, { 'README.md': text });
  await nextPoll(name);
}

/** What an application runs, and the page that it serves at its exposed port. */
async function stateOf(name: string) {
  const id = (await ok(`compose -p ${name} ps -q`)).trim();
  const [{ Config, HostConfig, NetworkSettings, State }] = JSON.parse(await ok(`inspect ${id}`));
  const [port] = Object.keys(Config.ExposedPorts).map((one) => Number.parseInt(one));
  const url = `http://${NetworkSettings.Networks[`${name}_default`].IPAddress}:${port}`;
  return {
    container: `${id} ${State.StartedAt}`,
    commit: linesOf(await ok(`git runs ${name} --format {{.Commit}}`))[0],
    command: [Config.Entrypoint, Config.Cmd],
    ports: [Config.ExposedPorts, HostConfig.PortBindings],
    page: JSON.parse(machine.shell(`curl -sS -m 20 --retry 5 --retry-connrefused ${url}`)),
  };
}

/**
 * Tests that an upgrade changes no tag, command or port. The first release adds the repositories, and each later one
 * deploys a push. The tests build on each other.
 */
export function testPushesAfter([first, ...later]: readonly Release[], decisions: Decisions): void {
  const before: Record<string, Awaited<ReturnType<typeof stateOf>>> = {};
  useRelease(first, 1, (lab) => {
    [machine] = lab.machines;
    admin = lab.oldOn(machine);
  });

  test('the release chooses a tag, a command and a port', slow, async () => {
    await needDebian('git=git', 'curl=curl');
    for (const tag of ['v7', 'v8-urgent']) pushTag(tag);
    push('generated', generatedFiles);
    serveRepositories();
    await ok('git add tagged git://127.0.0.1/tagged --poll 1s --tags v*');
    await ok('git add generated git://127.0.0.1/generated --poll 1s');
    for (const name of names) await ok(`git logs --follow ${name}`);
    for (const release of later) {
      admin = commandOf(builtRelease(release), machine);
      await upgrade(machine, admin);
      for (const name of names) await pushReadme(name, release);
    }
    for (const name of names) before[name] = await stateOf(name);
    expect({ tagged: before['tagged'].page, generated: before['generated'].page }).toEqual(decisions);
  });

  test('the upgrade and the next poll change nothing', slow, async () => {
    admin = machine;
    await upgrade(machine);
    await Promise.all(names.map(nextPoll));
    for (const name of names) expect(await stateOf(name), name).toEqual(before[name]);
  });

  test('a README without a tag deploys nothing', slow, async () => {
    await pushReadme('tagged', 'Read me');
    expect(await stateOf('tagged')).toEqual(before['tagged']);
  });

  // The first push finds what the release has left, and the second what this version has stored.
  test.for(['first', 'second'])(
    'the %s README is deployed with the same command and port',
    slow,
    async (text) => {
      await pushReadme('generated', text);
      expect(await stateOf('generated')).toEqual({
        ...before['generated'],
        container: expect.any(String),
        commit: git('generated', 'rev-parse --short=12 HEAD').trim(),
      });
    },
  );

  // The release's revision has no record of its inputs, so they have to come from its container.
  test(
    "a changed script takes effect in the first push after the release's revision",
    slow,
    async () => {
      await ok(`compose -p generated rollback ${later.length + 1}`);
      push('generated', packageWith('CURRENCY=NOK node till.js'));
      await nextPoll('generated');
      expect((await stateOf('generated')).page).toMatchObject({ currency: 'NOK' });
    },
  );

  test("the release's command and port also outlast `down`", slow, async () => {
    await ok('git pause generated');
    await ok(`compose -p generated rollback ${later.length + 1}`);
    await ok('compose -p generated down');
    push('generated', generatedFiles);
    await ok('git resume generated');
    await nextPoll('generated');
    const { command, ports, page } = before['generated'];
    expect(await stateOf('generated')).toMatchObject({ command, ports, page });
  });

  test('a higher tag and a changed script take effect', slow, async () => {
    pushTag('v9');
    push('generated', packageWith('CURRENCY=CHF node till.js'));
    await Promise.all(names.map(nextPoll));
    expect((await stateOf('tagged')).page).toEqual({ tag: 'v9' });
    expect((await stateOf('generated')).page).toMatchObject({ currency: 'CHF', isMigrated: false });
  });
}
