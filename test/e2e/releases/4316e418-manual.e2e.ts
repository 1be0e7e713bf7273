import { expect, test } from 'vitest';
import type { Machine } from '../../lab/machine.ts';
import { type Ran, runProcess } from '../../run-process.ts';
import { needDebian } from '../programs.ts';
import { type ReleaseLab, upgrade, useRelease, writeFiles } from './release.ts';
import { releasedCommands } from './released-manual.ts';

// Two servers get the same applications from the last release, and one of them is upgraded. Both then run the
// commands of that release's manual, page after page. What succeeds with the release must succeed after the upgrade.
let lab: ReleaseLab;
useRelease('4316e418', 2, (opened) => void (lab = opened));

/** These need other machines or programs, change the system or replace the store, or run until Ctrl-C. */
const leftOut = [
  /:\/\/|@|--provider|--context|context |swarm (join |upgrade)/,
  /registry\.|image (verify|sign|sbom|policy set '\*')|scan|login|push|pull/,
  /doctor|daemon|rootless|import-docker|store (restore|recover)|\| *source/,
  /logs.* (-f|--follow)\b|stats|watch|port-forward|flotilla ui( *#|$)|compose up(?!.* -d)|(&&|\|)$/,
];

/** The manual's examples use these names. */
const shop = `
services:
  web:
    image: busybox
    command: [httpd, -f, -h, /uploads]
    stop_signal: KILL
    volumes: [uploads:/uploads]
    environment: { DOMAIN: "\${DOMAIN:-none}" }
    x-ingress: [{ host: shop.example.com, port: 80, tls: internal }]
  migrate: { image: busybox, command: "true" }
  db:
    image: busybox
    command: sleep 1d
    stop_signal: KILL
    volumes: [db-data:/data]
    configs: [{ source: tool, target: /bin/psql, mode: 0755 }, { source: tool, target: /bin/pg_dump, mode: 0755 }]
volumes: { uploads: {}, db-data: {} }
configs: { tool: { content: "#!/bin/sh\\ncat >/dev/null; echo 1\\n" } }
`;
const app = shop.replaceAll('db-data', 'data').replace(/^ *x-ingress.*\n/m, '');

/** Runs a line in the directory of `shop`. */
function shell(machine: Machine, program: string, line: string): Promise<Ran> {
  const adapted = line
    .replaceAll(/ (?=\/(mnt|srv|var)\/)/g, ` ${machine.dir}`)
    // One of the two servers has this name.
    .replaceAll('node2', 'node9');
  const script = `flotilla() { ${program} "$@"; }\n${adapted}`;
  const options = {
    cwd: `${machine.dir}/shop`,
    env: {
      RESTIC_REPOSITORY: `${machine.dir}/mnt/backup/restic`,
      RESTIC_PASSWORD_FILE: 'restic.password',
    },
    timeoutMs: 120_000,
  };
  return runProcess(() => machine.start(['sh', '-c', script], options), options);
}

test('each command of the manual of 0.7.0 that succeeds with 0.7.0 still succeeds', async () => {
  await needDebian('restic=restic', '/usr/sbin/haproxy=haproxy');
  const [released, upgraded] = lab.machines;
  const onBoth = (line: string, program: string): Promise<Ran[]> =>
    Promise.all([shell(released, lab.program, line), shell(upgraded, program, line)]);
  const deploy = 'flotilla compose up -d && flotilla compose -p app -f app.yaml up -d';
  for (const machine of lab.machines)
    writeFiles(machine, {
      'shop/compose.yaml': shop,
      'shop/app.yaml': app,
      'shop/restic.password': 'horse',
    });
  // The manual adds domains, whose certificates would be ordered from a public CA.
  for (const machine of lab.machines)
    machine.configure({ acme: { directory: 'https://127.0.0.1:1/directory' } });
  expect(await onBoth(deploy, lab.program)).toMatchObject([{ code: 0 }, { code: 0 }]);
  await upgrade(upgraded);

  const succeeded: string[] = [];
  const broken: string[] = [];
  for (const [page, lines] of releasedCommands('4316e418')) {
    const runnable = lines.filter((line) => !leftOut.some((pattern) => pattern.test(line)));
    for (const line of runnable.length === 0 ? [] : [deploy, ...runnable]) {
      const [before, after] = await onBoth(line, 'command flotilla');
      if (process.env['VERBOSE'])
        console.log(before.code, after.code, Math.round(after.wallMs), page, line);
      if (line === deploy) expect(before.code, `before ${page}: ${before.stderr}`).toBe(0);
      if (before.code !== 0) continue;
      if (after.code !== 0) broken.push(`${page}: ${line}\n${after.stdout}${after.stderr}`);
      else if (line !== deploy) succeeded.push(line);
    }
  }
  expect(broken).toEqual([]);
  expect(succeeded.length).toBeGreaterThan(170);
}, 1_500_000);
