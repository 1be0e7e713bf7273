import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

// An application that Flotilla has described gets files of its own.
vi.setConfig({ testTimeout: 300_000 });
let world: World;
useWorld((made) => void (world = made), 180_000);

const program = {
  'package.json': '{"scripts": {"start": "node server.js"}}',
  'server.js':
    "require('http').createServer((_, r) => r.end()).listen(3000); process.on('SIGTERM', () => process.exit())",
};

function checkout(files: Record<string, string>) {
  const top = world.project(files);
  const run = async (line: string, dir = '') => {
    const { code, stdout, stderr } = await world.run(line.split(' '), {
      cwd: join(top, dir),
      timeoutMs: 200_000,
    });
    return { code, output: stdout + stderr };
  };
  const ok = async (line: string, dir = '') => {
    const { code, output } = await run(line, dir);
    expect(code, `${line}\n${output}`).toBe(0);
    return output;
  };
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(top, path)), { recursive: true });
    writeFileSync(join(top, path), text);
  };
  return { run, ok, write };
}

test("one's own database is told that an added one replaces it, and outlasts `database rm`", async () => {
  const web = 'web: {image: busybox, command: sleep 1d, stop_signal: KILL}';
  const { ok, write } = checkout({ 'compose.yaml': `services: {${web}}` });
  await ok('deploy -p shop --with redis');
  const own = (image: string) =>
    `{services: {${web}, redis: {image: '${image}', volumes: ['redis-data:/data']}}, volumes: {redis-data: {}}}`;
  write('compose.yaml', own('redis:8'));
  expect(await ok('deploy')).not.toContain('instead of');
  write('compose.yaml', own('redis:7'));
  expect(await ok('deploy')).toMatch(/runs redis:8\S* instead of redis:7.*database rm redis -p shop/);
  await ok('database rm redis -p shop');
  expect(await ok('ps --filter name=shop-redis')).toContain('redis:7');
});

test('a compose file without the volume of a kept file is told how to mount it', async () => {
  const { run, ok, write } = checkout({ ...program, 'db.json': 'seed' });
  await ok('deploy -p notes --volume db.json');
  await ok('exec web cp package.json db.json');
  const file = (more: string) =>
    `services: {web: {image: busybox, command: sleep 1d, stop_signal: KILL${more}}}`;
  write('compose.yaml', file(''));
  const { code, output } = await run('deploy');
  expect(code).toBe(1);
  const [, source, target] = /mount it as ([^:]+):(\S+),/.exec(output);
  write('compose.yaml', `${file(`, volumes: ['${source}:${target}']`)}\nvolumes: {${source}: {}}`);
  await ok('deploy');
  expect(await ok(`exec web cat ${target}/db.json`)).toContain('scripts');
});

test('in a monorepo, `init` names the application whose file it does not write', async () => {
  const parts = ['back', 'office'].flatMap((name) =>
    Object.entries(program).map(([path, text]) => [`apps/${name}/${path}`, text]),
  );
  const { ok } = checkout({
    'package.json': '{"workspaces": ["apps/*"]}',
    ...Object.fromEntries(parts),
  });
  await ok('deploy -p back --dir apps/back');
  await ok('deploy -p office --dir apps/office --volume uploads');
  expect(await ok('init', 'apps/office')).toContain('not the one that office was deployed with');
  expect(await ok('deploy -p office')).toContain('its volume stays at /app/apps/office/uploads');
});
