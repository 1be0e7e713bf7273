import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { needDebian } from '../programs.ts';
import { type Command, type ReleaseLab, releases, useRelease, writeFiles } from './release.ts';

// A release makes the backups, and its machine is lost. An empty machine with this version restores them.

const file = `
name: shop
services:
  web:
    build: .
    command: [sleep, 1d]
    stop_signal: KILL
    volumes: [files:/files, db:/db, /anonymous, ./pages:/pages, ./shop.conf:/shop.conf, "./theme:/theme:ro"]
    healthcheck: { test: "true", interval: 1s }
    secrets: [key]
volumes:
  files: {}
  db: { x-backup: { dump: cat /db/rows, load: cat >/db/rows } }
secrets: { key: { file: ./key } }
`;
const written = ['/files/f', '/db/rows', '/anonymous/f', '/pages/f', '/shop.conf'];
const given = ['/theme/css', '/run/secrets/key', '/built'];

describe.for(['01a5c4fb', '9a7bd0f6', '4068f098', '1640a609', 'df04ae64', '4316e418'] as const)(
  '%s',
  (commit) => {
    let lab: ReleaseLab;
    useRelease(commit, 2, (opened) => (lab = opened));

    test(
      `the backups of ${releases[commit]} are restored on an empty machine`,
      { timeout: 600_000 },
      async () => {
        await needDebian('restic=restic', 'rsync=rsync');
        const [lost, heir] = lab.machines;
        const old = lab.oldOn(lost);
        const env = { RESTIC_REPOSITORY: join(lost.dir, '../restic'), RESTIC_PASSWORD: 'horse' };
        const run = (command: Command, line: string, ...more: string[]): Promise<string> =>
          command.ok([...line.split(' '), ...more], { env, timeoutMs: 180_000 });
        const project = join(lost.dir, 'shop');
        writeFiles(lost, {
          'shop/compose.yaml': file,
          'shop/Dockerfile': 'FROM busybox\nCOPY key /built',
          'shop/shop.conf': '',
          'shop/key': 'given\n',
          'shop/theme/css': 'given\n',
        });
        // Version 0.2.0 only saves single volumes.
        const savesApplications = commit !== '01a5c4fb';
        const storeFile = join(lost.dir, '../store.backup');
        await run(old, `compose --project-directory ${project} up --wait`);
        await run(old, 'exec shop-web-1 sh -c', `echo saved | tee ${written.join(' ')}`);
        await run(old, 'volume backup --init shop_files');
        await run(old, `store backup ${storeFile}`);
        if (savesApplications) await run(old, 'compose -p shop backup');
        await lost.powerOff();
        heir.shell(`rm -r ${project}`);

        await run(heir, 'volume restore --from shop_files rescued');
        expect(await run(heir, 'run --rm --network none -v rescued:/d busybox cat /d/f')).toBe(
          'saved\n',
        );
        if (savesApplications) {
          await run(heir, 'compose -p shop restore');
          const contents = await run(heir, 'exec shop-web-1 cat', ...written, ...given);
          expect(contents).toBe('saved\n'.repeat(written.length) + 'given\n'.repeat(given.length));
        }
        await heir.powerOff();

        await lost.powerOn();
        lost.shell(`rm -rf ${lost.dir}/root/*`);
        await run(lost, `store restore ${storeFile}`);
        expect(await run(lost, 'service ls --format {{.Name}}')).toBe('shop_web\n');
      },
    );
  },
);
