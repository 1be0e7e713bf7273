import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { flotilla } from '../../lab/machine.ts';
import { runProcess } from '../../run-process.ts';
import { needDebian } from '../programs.ts';
import { type ReleaseLab, upgrade, useRelease, writeFiles } from './release.ts';

// Version 0.5.0 moves a writable path without the receipts that say which files are the project's.
let lab: ReleaseLab;
useRelease('1640a609', 2, (opened) => (lab = opened));

const web = { image: 'busybox', command: 'sleep 1d', stop_signal: 'KILL', volumes: ['./conf:/conf'] };
const projects = ['laptop', 'shell'];

/** Runs a command in a project's directory. That is /srv/laptop for the laptop, and /srv/shell on the first node. */
async function inProject(project: string, program: string, line: string): Promise<string> {
  const [first] = lab.machines;
  if (project === 'shell') return first.shell(`cd /srv/shell && ${program} ${line} 2>&1`);
  writeFileSync(
    join(first.dir, 'ssh'),
    `#!/bin/sh\nexec ${first.dir}/shell ${program} system serve-stdio\n`,
    { mode: 0o755 },
  );
  const script = `mount --bind ${first.dir}/checkouts /srv && cd /srv/laptop && ${program} --host ssh://server ${line} 2>&1`;
  const env = { HOME: first.dir, PATH: `${first.dir}:${process.env['PATH']}` };
  const start = () => spawn('unshare', ['--mount', '--net', 'sh', '-c', script], { env });
  const { code, stdout } = await runProcess(start, { timeoutMs: 180_000 });
  expect(code, stdout).toBe(0);
  return stdout;
}

function commit(project: string, text: string): void {
  const [first] = lab.machines;
  const dir = project === 'shell' ? 'srv/shell' : 'checkouts/laptop';
  const file = JSON.stringify({ services: { web } });
  writeFiles(first, { [`${dir}/compose.yaml`]: file, [`${dir}/conf/a`]: text, [`${dir}/conf/b`]: text });
  first.shell(
    `cd ${first.dir}/${dir} && git init -q && git add . && git -c user.name=a -c user.email=a@b.test commit -qm a`,
  );
}

test('an edited file reaches the moved path, unless a container has changed it', async () => {
  await needDebian('git=git', 'rsync=rsync');
  const [first, second] = lab.machines;
  const old = lab.oldOn(first);
  for (const one of lab.machines)
    one.shell(`mkdir -p ${one.dir}/srv && mount --bind ${one.dir}/srv /srv`);
  await old.ok(['swarm', 'init']);
  for (const project of projects) {
    commit(project, 'one ');
    await inProject(project, lab.program, 'compose up -d');
  }
  const joining = /flotilla (swarm join .*)/.exec(await old.ok(['swarm', 'join-token', 'worker']))[1];
  await lab.oldOn(second).ok(joining.split(' '));
  for (const project of projects) {
    await old.ok(['volume', 'move', `/srv/${project}/conf`, second.name], { timeoutMs: 180_000 });
    await old.ok(['exec', `${project}-web-1`, 'sh', '-c', 'printf own >/conf/b']);
  }
  for (const one of lab.machines) await upgrade(one);
  await expect
    .poll(async () => (await first.ok(['node', 'ls'])).match(/Down|Unknown|0\.5\.0/), {
      timeout: 60_000,
    })
    .toBeNull();
  for (const project of projects)
    for (const text of ['two ', 'three ']) {
      commit(project, text);
      const output = await inProject(project, flotilla, 'compose up -d');
      expect
        .soft(await first.ok(['exec', `${project}-web-1`, 'cat', '/conf/a', '/conf/b']), output)
        .toBe(`${text}own`);
      expect.soft(output).toMatch(/: \.\/conf\/b is not sent|WARN +\.\/conf\/b is not sent/);
    }
}, 600_000);
