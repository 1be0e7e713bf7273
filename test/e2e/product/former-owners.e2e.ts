import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { needDebian } from '../programs.ts';
import { makeWorld, type World } from './world.ts';

const file = (mounts: string) => `
services:
  app: {image: busybox, command: sleep 1d, stop_signal: KILL, network_mode: none, secrets: [key], volumes: [${mounts}]}
secrets: {key: {file: keys/key}}
`;

test('a recovery gives directories and project files their former owners, or closes them', async () => {
  await needDebian('restic=restic', 'rsync=rsync');
  const [lost, heir] = [await makeWorld(), await makeWorld()];
  const top = mkdtempSync(join(tmpdir(), 'flotilla-owners-'));
  onTestFinished(async () => {
    for (const name of ['vault', 'unsaved']) await heir.run(['compose', '-p', name, 'down']);
    for (const world of [heir, lost]) await world.close();
    rmSync(top, { recursive: true });
  }, 120_000);
  const env = { RESTIC_REPOSITORY: join(lost.dir, 'storage'), RESTIC_PASSWORD: 'correct-horse' };
  const ok = async (world: World, line: string, cwd?: string) => {
    const words = Array.from(line.matchAll(/'([^']*)'|\S+/g), ([word, quoted]) => quoted ?? word);
    const { stdout, stderr } = await world.ok(words, { cwd, env, timeoutMs: 180_000 });
    return stdout + stderr;
  };
  const sh = (script: string) => execFileSync('sh', ['-ec', script], { cwd: top, encoding: 'utf8' });
  const mounts = {
    vault: `./var/data:/data, ${top}/media/shop/files:/files, ${top}/link/files:/linked`,
    unsaved: '',
  };
  for (const [name, own] of Object.entries(mounts)) {
    mkdirSync(join(top, name, 'keys'), { recursive: true });
    writeFileSync(join(top, name, 'compose.yaml'), file(own));
    writeFileSync(join(top, name, 'keys/key'), 'sesame');
  }
  sh(`chmod 755 .; mkdir -p vault/var/data media/shop/files private/open/files; ln -s private/open link
    echo row | tee vault/var/data/db link/files/db; chown -R 1000:1001 vault; chown 1002:1003 media
    chmod 700 vault private; chmod 2750 media; chmod 711 vault/var; chmod 640 vault/keys/key`);
  const owners = () => sh("find vault media -printf '%p %U:%G %m\\n' | sort");
  const before = owners();
  for (const name of Object.keys(mounts)) await ok(lost, 'compose up -d', join(top, name));
  await ok(
    lost,
    "backup schedule nightly --cron '0 0 29 2 *' --init --application vault --skip-read-back",
  );
  await ok(lost, 'backup run nightly');
  await ok(lost, 'store backup');
  for (const name of Object.keys(mounts)) await ok(lost, `compose -p ${name} down`);
  sh('rm -r ./*');

  await heir.killDaemon();
  await ok(heir, 'store recover --rejoin');
  await ok(heir, 'store restore');
  const said = await ok(heir, 'backup recover --yes');
  expect(owners()).toBe(before);
  expect(await ok(heir, 'exec vault-app-1 cat /data/db /linked/db')).toBe('row\nrow\n');
  expect(sh('stat -c %a link unsaved unsaved/keys unsaved/keys/key')).toBe('700\n700\n700\n600\n');
  expect(said).toContain(`only one user can enter ${top}/unsaved`);
}, 600_000);
