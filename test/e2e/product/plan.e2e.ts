import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { useWorld } from './use-world.ts';
import type { Ran, World } from './world.ts';

let world: World;
useWorld((made) => (world = made));

const file = (more: {
  readonly page?: string;
  readonly memory?: string;
  readonly key?: string;
}): string => `
name: site
services:
  web:
    image: busybox
    init: true
    command: sh -c "echo ${more.page ?? 'one'} > /tmp/page || exit 1; trap 'cat /run/secrets/key > /tmp/key' HUP; while true; do sleep 0.1; done"
    healthcheck: {test: [CMD, test, -e, /tmp/page], interval: 1s, start_period: 30s, start_interval: 200ms}
    x-reload: SIGHUP
    secrets: [key]
    deploy: {resources: {limits: {memory: ${more.memory ?? '50m'}}}}
secrets: {key: {file: ./key}}
`;

/** Rewrites the files in place, because another directory would also be a change. */
let folder: string | undefined;
const at = (more: Parameters<typeof file>[0]): { readonly cwd: string } => {
  folder ??= world.project({ 'compose.yaml': '' });
  writeFileSync(join(folder, 'compose.yaml'), file(more));
  writeFileSync(join(folder, 'key'), more.key ?? 'first');
  return { cwd: folder };
};
const up = (cwd: { readonly cwd: string }): Promise<Ran> => world.run(['compose', 'up', '-d'], cwd);
const inWeb = async (cwd: { readonly cwd: string }, ...command: string[]): Promise<string> =>
  (await world.ok(['compose', 'exec', '-T', 'web', ...command], cwd)).stdout.trim();
const container = async (): Promise<string> => (await world.ok(['ps', '-q', '--no-trunc'])).stdout;

test(
  'a plan lists the changes without making them, and matches what then happens',
  { timeout: 120_000 },
  async () => {
    const first = at({});
    const created = await world.run(['compose', 'up', '--plan'], first);
    expect([created.code, created.stdout]).toEqual([2, expect.stringContaining('create site-web-1')]);
    expect((await world.ok(['compose', 'ls', '-q'])).stdout).toBe('');
    expect((await up(first)).code).toBe(0);
    expect(await world.run(['compose', 'up', '--plan'], first)).toMatchObject({
      code: 0,
      stdout: 'Nothing would change.\n',
    });
    const before = await container();
    for (const [args, printed] of [
      [['pause'], 'Paused'],
      [['kill'], 'Killed'],
      [['kill', '-s', 'HUP'], 'Killed'],
      [['cp', '/etc/hosts', 'web:/hosts'], 'Copied'],
      [['pull'], 'Pulled'],
    ] as const) {
      const { stderr } = await world.ok(['compose', '--dry-run', ...args], first);
      expect(stderr).toMatch(new RegExp(`^ DRY-RUN MODE - .*${printed}`, 'm'));
    }
    const simulated = await world.ok(['compose', '--dry-run', 'down'], first);
    expect(simulated.stderr).toContain('DRY-RUN MODE -  Container site-web-1  Removed');
    expect(await container()).toBe(before);
  },
);

test('limits and secrets change without recreating the container', { timeout: 120_000 }, async () => {
  const before = await container();
  const changed = at({ memory: '80m', key: 'second' });
  expect((await world.run(['compose', 'up', '--plan'], changed)).stdout).toContain(
    'deploy.resources.limits.memory: 50MiB → 80MiB',
  );
  const ran = await up(changed);
  expect([ran.code, ran.stderr]).toEqual([0, expect.not.stringContaining('Recreate')]);
  expect(await container()).toBe(before);
  const limits =
    'cat /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes 2>/dev/null; until test -e /tmp/key; do sleep 0.1; done; cat /tmp/key';
  expect(await inWeb(changed, 'sh', '-c', limits)).toBe(`${80 * 1024 * 1024}\nsecond`);
});

test(
  "a failed update reports the container's output; a rollback restores a revision",
  { timeout: 120_000 },
  async () => {
    const failed = await up(at({ page: 'x > /nowhere/y' }));
    expect(failed.code).toBe(1);
    expect(failed.stderr).toContain('CLUSTER_UPDATE_FAILED');
    expect(failed.stderr).toMatch(/the last output of site-web-1-next:\n.*can't create \/nowhere\/y/);
    const two = at({ page: 'two' });
    expect((await up(two)).code).toBe(0);
    expect((await world.ok(['compose', 'history'], two)).stdout).toMatch(/\* .*web: command: /);
    await world.ok(['compose', 'rollback', '1', '--wait'], two);
    expect(await inWeb(two, 'cat', '/tmp/page', '/run/secrets/key')).toBe('one\nfirst');
    expect((await world.ok(['why', 'web'])).stdout).toContain('its containers were replaced');
  },
);

test('a stopped container starts with the new limits and secrets', { timeout: 120_000 }, async () => {
  const cwd = world.project({ 'compose.yaml': '' });
  const run = async (limits: string, key: string): Promise<string> => {
    const command =
      'cat /run/secrets/key /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes';
    const text = `
name: once
services:
  job:
    image: busybox
    command: [sh, -c, "${command} 2>&-; true"]
    secrets: [key]
    x-reload: SIGHUP
    ${limits}
secrets: {key: {file: ./key}}
`;
    writeFileSync(join(cwd, 'compose.yaml'), text);
    writeFileSync(join(cwd, 'key'), `${key}\n`);
    return (await world.ok(['compose', 'up', '--no-log-prefix'], { cwd })).stdout;
  };
  expect(await run('mem_limit: 50m', 'first')).toContain(`first\n${50 * 1024 * 1024}\n`);
  expect(await run('mem_limit: 80m', 'second')).toContain(`second\n${80 * 1024 * 1024}\n`);
});

test('a container that was only created starts with the new limits', { timeout: 120_000 }, async () => {
  const cwd = world.project({
    'compose.yaml': `
name: created
services:
  job:
    image: busybox
    command: sh -c "cat /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes 2>&-; true"
    mem_limit: \${LIMIT}
`,
    '.env': 'LIMIT=50m',
  });
  await world.ok(['compose', 'create'], { cwd });
  writeFileSync(join(cwd, '.env'), 'LIMIT=80m');
  expect((await world.ok(['compose', 'up'], { cwd })).stdout).toContain(`${80 * 1024 * 1024}\n`);
});
