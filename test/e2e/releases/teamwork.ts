import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { once } from 'node:events';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect } from 'vitest';
import type { Machine } from '../../lab/machine.ts';
import { needDebian } from '../programs.ts';
import type { Extras } from './one-machine.ts';
import { type Command, writeFiles } from './release.ts';

/** It has the git server and the backups. */
let spare: Machine;
let receiverUrl: string;
let lists: string[];
const received: string[] = [];

const words = (line: string): string[] => line.split(' ');
const patiently = { timeout: 90_000, interval: 250 };
const previewHost = 'feature-cart.preview.test';
/** The password is `lovelace`. */
const users = 'ada:$2b$05$Lmszy8ZD7HB1lb.mGlDGieGWj20KQpolE6fJF8Ze7PweyBESSm5/u\n';

const site = `
services:
  web:
    image: busybox
    command: [sh, -c, "echo $$PAGE >/tmp/index.html; exec httpd -f -h /tmp"]
    environment: { PAGE: "\${GREETING} \${WORD} VERSION" }
    restart: always
    stop_signal: KILL
    volumes: [files:/files]
    x-ingress: [{ host: site.test, port: 80, tls: "off", password: users }]
volumes: { files: {} }
secrets: { users: { file: users } }
`;

/** Commits to the main branch, and to one with a preview. */
function push(version: string): void {
  writeFiles(spare, {
    'git/site/compose.yaml': site.replace('VERSION', version),
    'git/site/users': users,
  });
  spare.shell(`set -e; cd ${spare.dir}/git/site; git init -q -b main; git add .
    git -c user.name=a -c user.email=a@site.test commit -qm ${version}; git branch -f feature/cart`);
}

async function expectServed(machine: Machine, version: string): Promise<void> {
  const pages = { 'site.test': 'hello sesame', [previewHost]: 'hello draft' };
  for (const [host, page] of Object.entries(pages)) {
    const ask = (user: string): string =>
      spare.shell(
        `curl -s -m 5 -w '%{http_code}' -u ${user} -H 'host: ${host}' ${machine.address} || true`,
      );
    await expect.poll(() => ask('ada:lovelace'), patiently).toBe(`${page} ${version}\n200`);
    expect(ask('ada:wrong')).toMatch(/401$/);
  }
}

async function untilDeployed(command: Command): Promise<void> {
  for (const list of ['runs', 'previews'])
    await expect
      .poll(() => command.ok(words(`git ${list} site --format {{.State}}`)), patiently)
      .toMatch(/^(deployed\n)+$/);
}

function listsOf(command: Command): Promise<string[]> {
  const lines = [
    'env ls site',
    'env ls site --for previews',
    'git previews site',
    'notify ls --format {{.Name}}',
  ];
  return Promise.all(lines.map((line) => command.ok(words(line))));
}

const restic = () => ({
  cwd: '/',
  env: { RESTIC_REPOSITORY: join(spare.dir, 'restic'), RESTIC_PASSWORD: 'horse' },
  timeoutMs: 120_000,
});
const inSite = (command: Command, script: string): Promise<string> =>
  command.ok([...words('exec site-web-1 sh -c'), script]);

/** What 0.3.0 has added: variables, previews, receivers, routes with a password, and backups of applications. */
export const teamwork: Extras = {
  prepare: async (lab) => {
    await needDebian('git=git', 'restic=restic', '/usr/sbin/haproxy=haproxy');
    spare = lab.machines[1] ?? expect.unreachable();
    push('first');
    spare.shell(`git daemon --detach --export-all --base-path=${spare.dir}/git`);
    const receiver = createServer((request, response) => {
      void text(request).then((body) => {
        received.push(body);
        response.end();
      });
    });
    await once(receiver.listen(0, '127.0.0.1').unref(), 'listening');
    receiverUrl = `http://${lab.relay((receiver.address() as AddressInfo).port)}/hook`;
  },
  store: async (old, machine) => {
    for (const line of [
      'env set site GREETING=hello',
      'env set site --secret WORD=sesame',
      'env set site --for previews WORD=draft',
      'env set site --for previews --inherit GREETING',
      `notify add ops ${receiverUrl}`,
      `git add site git://${spare.name}/site --poll 0 --previews feature/* --preview-domain preview.test`,
    ])
      await old.ok(words(line));
    await expectServed(machine, 'first');
    await untilDeployed(old);
    await inSite(old, 'echo saved >/files/note');
    await old.ok(words('compose -p site backup --init'), restic());
    await inSite(old, 'echo overwritten >/files/note');
    lists = await listsOf(old);
  },
  check: async (old, machine) => {
    await expectServed(machine, 'first');
    for (const command of [old, machine]) expect(await listsOf(command)).toEqual(lists);
    await old.ok(words('notify test ops'));
    expect(received.join()).toContain('"event":"test"');
    await old.ok(words('compose -p site restore'), restic());
    expect(await inSite(old, 'cat /files/note')).toBe('saved\n');
    push('second');
    await old.ok(words('git sync site'), { timeoutMs: 120_000 });
    await expectServed(machine, 'second');
    await untilDeployed(old);

    for (const line of ['notify rm ops', 'git rm site', 'compose -p site down -v'])
      await old.ok(words(line), { cwd: '/' });
    await expect.poll(() => old.ok(words('ps -a')), patiently).not.toContain('preview');
  },
};
