import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { useWorld } from './use-world.ts';
import { eventually, type World } from './world.ts';

// With a run directory that is not a tmpfs, secrets are still never on disk, neither in plain text nor in
// base64.
let world: World;
const tmpfsMagic = 0x01021994;
const canary = 'the-canary-is-yellow-and-sings';

useWorld((made) => void (world = made));

/** Files on disk that contain the secret. Looks below the mounts. */
function leaking(): string[] {
  const view = join(world.dir, 'view');
  mkdirSync(view, { recursive: true });
  execFileSync('mount', ['--bind', world.dir, view]);
  try {
    const forms = [canary, Buffer.from(`${canary}\n`).toString('base64').slice(0, 36)];
    return forms.flatMap((form) => {
      try {
        return execFileSync(
          'grep',
          ['-rlaF', '--exclude-dir=projects', form, join(view, 'run'), join(view, 'root')],
          { encoding: 'utf8' },
        )
          .trim()
          .split('\n');
      } catch {
        return [];
      }
    });
  } finally {
    execFileSync('umount', [view]);
  }
}

test('secrets of a running application are not on disk, survive the daemon, and leave nothing behind', async ({
  skip,
}) => {
  if (statfsSync(world.dir).type === tmpfsMagic)
    skip('the folder for temporary files is in memory here');
  const cwd = world.project({
    'compose.yaml':
      'services:\n  a:\n    image: busybox\n    command: [sh, -c, "wc -c /run/secrets/key; exec sleep infinity"]\n    secrets: [key]\n    stop_signal: KILL\nsecrets: {key: {file: key.txt}}\n',
    'key.txt': `${canary}\n`,
  });
  await world.ok(['compose', 'up', '-d'], { cwd });
  expect(leaking()).toEqual([]);
  expect(readFileSync(join(world.dir, 'root', 'daemon.log'), 'utf8')).toContain('AGENT_RUN_ON_DISK');
  await world.killDaemon();
  expect(leaking()).toEqual([]);
  // The next daemon has everything in memory, and recreates the container with its secret.
  await world.ok(['compose', 'up', '-d', '--force-recreate'], { cwd });
  await eventually(
    async () =>
      (await world.ok(['compose', 'exec', '-T', 'a', 'cat', '/run/secrets/key'], { cwd })).stdout,
    (text) => text === `${canary}\n`,
  );
  expect(readFileSync(join(world.dir, 'root', 'daemon.log'), 'utf8')).not.toContain(
    'AGENT_SECRETS_NOT_KEPT',
  );
  await world.ok(['compose', 'down'], { cwd });
  expect(leaking()).toEqual([]);
  expect(await world.leftovers()).toEqual([]);
});

test('a service starts although the secret of another one is missing', async () => {
  const cwd = world.project({
    'compose.yaml':
      'services:\n  web:\n    image: busybox\n    command: sleep infinity\n    stop_signal: KILL\n    depends_on: [db]\n  db:\n    image: busybox\n    command: sleep infinity\n    stop_signal: KILL\n    secrets: [password]\n  report:\n    image: busybox\n    secrets: [token]\nsecrets:\n  password: {file: password.txt}\n  token: {environment: TOKEN_THAT_IS_NOT_SET}\n',
    'password.txt': 'one\n',
  });
  await world.ok(['compose', 'up', '-d', 'web'], { cwd });
  expect((await world.ok(['compose', 'run', '--rm', 'web', 'echo', 'ran'], { cwd })).stdout).toBe(
    'ran\n',
  );
  const all = await world.run(['compose', 'up', '-d'], { cwd });
  expect(all.code).toBe(1);
  expect(all.stderr).toContain('CLI_FILE_UNREADABLE');
  expect(all.stderr).toContain('TOKEN_THAT_IS_NOT_SET is not set');
  await world.ok(['compose', 'down'], { cwd });
});
