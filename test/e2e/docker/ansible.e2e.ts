import { execFile, spawn } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, expect, test } from 'vitest';
import { runProcess } from '../../run-process.ts';
import { useWorld } from '../product/use-world.ts';
import type { World } from '../product/world.ts';
import { needDebian } from '../programs.ts';

// Ansible's modules compare what they want with what `inspect` shows, and replace whatever differs.
let world: World;
useWorld((made) => (world = made));

const python = '/usr/lib/python3/dist-packages';

beforeAll(async () => {
  await needDebian('/usr/bin/ansible-playbook=ansible-core', `${python}/requests=python3-requests`);
  // One collection of a hundred: installing the whole package takes minutes.
  const unpack =
    "dpkg-deb --fsys-tarfile ansible_*.deb | tar x --wildcards '*/ansible_collections/community/docker/*'";
  await promisify(execFile)('sh', ['-ec', `apt-get download -qq ansible; ${unpack}`], {
    cwd: world.dir,
  });
}, 600_000);

test('a second run of a playbook changes nothing', async () => {
  const port = 20_000;
  const container = {
    name: 'web',
    image: 'site:1',
    command: ['httpd', '-f', '-h', '/www'],
    init: true,
    env: { A: '1' },
    labels: { role: 'web' },
    published_ports: [`127.0.0.1:${port}:80`],
    volumes: ['data:/data'],
    networks: [{ name: 'front', aliases: ['site'] }],
    restart_policy: 'unless-stopped',
    memory: '64M',
    cap_drop: ['NET_RAW'],
    healthcheck: { test: ['CMD', 'true'], interval: '1m' },
  };
  const playbook = (tasks: Record<string, object>): string =>
    JSON.stringify([
      {
        hosts: 'localhost',
        gather_facts: false,
        tasks: Object.entries(tasks).map(([module, settings]) => ({
          [`community.docker.docker_${module}`]: settings,
        })),
      },
    ]);
  const cwd = world.project({
    'site/Dockerfile': 'FROM busybox\nRUN mkdir /www && echo served > /www/index.html\n',
    'up.json': playbook({
      image: { name: 'site:1', source: 'build', build: { path: 'site' } },
      network: { name: 'front', labels: { a: '1' } },
      volume: { name: 'data' },
      container,
    }),
    'down.json': playbook({
      container: { name: 'web', state: 'absent' },
      network: { name: 'front', state: 'absent' },
    }),
  });
  const env = {
    PATH: '/usr/bin:/bin',
    HOME: world.dir,
    LC_ALL: 'C.UTF-8',
    DOCKER_HOST: `unix://${world.dir}/run/docker.sock`,
    DOCKER_CONFIG: join(world.dir, 'no-config'),
    ANSIBLE_COLLECTIONS_PATH: join(world.dir, python),
  };
  const play = async (file: string): Promise<string> => {
    const start = () => spawn('/usr/bin/ansible-playbook', ['--diff', file], { cwd, env });
    const { stdout, stderr } = await runProcess(start, { timeoutMs: 180_000 });
    return stdout + stderr;
  };
  expect(await play('up.json')).toMatch(/ok=4 +changed=4 +unreachable=0 +failed=0/);
  await expect.poll(async () => (await fetch(`http://127.0.0.1:${port}`)).text()).toBe('served\n');
  expect(await play('up.json')).toMatch(/ok=4 +changed=0 +unreachable=0 +failed=0/);
  expect(await play('down.json')).toMatch(/ok=2 +changed=2 +unreachable=0 +failed=0/);
}, 600_000);
