import { readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { dockerClient } from '../../docker/client.ts';
import { useWorld } from '../product/use-world.ts';
import type { World } from '../product/world.ts';
import { condaPrefix, hasMicromamba } from '../programs.ts';
import { dockerSocketOf, type RealClient, realClient } from './real-client.ts';

let world: World;
useWorld((made) => (world = made));

function fileOf(port: number, subnet: string, page: string): string {
  return `
services:
  web:
    image: busybox
    init: true
    command: sh -c 'echo serving; exec httpd -f -h /www'
    ports: ["127.0.0.1:${port}:80"]
    volumes: ["data:/www/data"]
    configs: [{source: page, target: /www/index.html}]
    environment: {PAGE: ${page}}
    networks: {default: {ipv4_address: ${subnet}.99}}
    healthcheck: {test: [CMD, wget, -qO-, localhost], interval: 200ms}
  client:
    image: busybox
    init: true
    command: sleep 900
    depends_on: {web: {condition: service_healthy}}
configs: {page: {content: ${page}}}
volumes: {data: {}}
networks: {default: {ipam: {config: [{subnet: ${subnet}.0/24}]}}}
`;
}

describe.skipIf(!hasMicromamba).for(['2.40.1', '5.5.1'])('Docker Compose %s', (version) => {
  let docker: RealClient;
  beforeAll(async () => {
    docker = realClient(
      world,
      join(await condaPrefix(`docker-compose=${version}`), 'bin/docker-compose'),
    );
  }, 300_000);

  test(
    'runs and updates an application, in turn with `flotilla compose`',
    { timeout: 240_000 },
    async () => {
      const port = 20_000;
      const { ok: api } = dockerClient(dockerSocketOf(world));
      const subnet = `${JSON.parse(readFileSync(join(world.dir, 'config.json'), 'utf8'))
        .addressPools[0].cidr.split('.', 2)
        .join('.')}.200`;
      const cwd = world.project({ 'compose.yaml': fileOf(port, subnet, 'first') });
      const theirs = async (line: string) => (await docker.ok(line, { cwd })).stdout.trim();
      const ours = (line: string) => world.ok(['compose', ...line.split(' ')], { cwd });
      const change = (page: string) =>
        writeFileSync(join(cwd, 'compose.yaml'), fileOf(port, subnet, page));
      const ids = async () =>
        (await api('GET', '/containers/json?all=1')).map((one: any) => one.Id).sort();
      const served = async (path = '') => (await fetch(`http://127.0.0.1:${port}/${path}`)).text();

      await theirs('up -d --wait');
      const first = await ids();
      await theirs('exec -T web cp /www/index.html /www/data/kept');
      await theirs('up -d');
      expect(await ids()).toEqual(first);

      change('second');
      await theirs('up -d --wait');
      expect([await served(), await served('data/kept')]).toEqual(['second', 'first']);
      expect(await theirs('run --rm -T client wget -qO- web')).toBe('second');
      expect(
        (await api('GET', `/containers/${basename(cwd)}-web-1/json`)).NetworkSettings.Networks,
      ).toMatchObject({
        [`${basename(cwd)}_default`]: { IPAddress: `${subnet}.99` },
      });
      expect((await ours('ps --services')).stdout).toBe('client\nweb\n');
      expect((await ours('logs web')).stdout).toMatch(/web-1 +\| serving/);
      await ours('stop');
      expect((await ours('ps --services')).stdout.trim()).toBe('');
      await ours('start --wait web');
      expect([(await ours('ps --services')).stdout, await served()]).toEqual(['web\n', 'second']);
      await ours('rm -f');
      expect(await ids()).toHaveLength(1);

      expect((await ours('up -d --wait')).stderr).toContain('another tool has created');
      expect([await served(), await served('data/kept')]).toEqual(['second', 'first']);
      const own = await ids();
      await theirs('up -d');
      expect(await ids()).toEqual(own);

      change('third');
      await theirs('up -d --wait');
      expect(await served()).toBe('third');
      // Each removes what the other has made.
      await (version.startsWith('2') ? theirs('down -v') : ours('down -v'));
      expect([await ids(), (await api('GET', '/volumes')).Volumes]).toEqual([[], []]);
      expect((await world.ok(['network', 'ls', '--format', '{{.Name}}'])).stdout).not.toContain(
        basename(cwd),
      );
    },
  );

  test(
    'leaves containers alone that share namespaces or volumes, also after a rollback',
    { timeout: 120_000 },
    async () => {
      const idle = 'image: busybox, command: sleep 900, stop_signal: SIGKILL';
      const cwd = world.project({
        'compose.yaml': `
services:
  vpn: {${idle}, volumes: [/data]}
  app: {${idle}, network_mode: "service:vpn", volumes_from: ["vpn:ro"]}`,
        'changed.yaml': 'services: {app: {environment: [A=b]}}',
      });
      const ours = (line: string) => world.ok(['compose', ...line.split(' ')], { cwd });
      for (const lines of [['up -d'], ['-f compose.yaml -f changed.yaml up -d', 'rollback']]) {
        for (const line of lines) await ours(line);
        expect((await docker.ok('up -d', { cwd })).stderr.match(/\w+(?= *$)/gm)).toEqual([
          'Running',
          'Running',
        ]);
      }
      await ours('down -v');
    },
  );

  test(
    'hooks run once, whichever command starts or stops the container',
    { timeout: 120_000 },
    async () => {
      const hook = (word: string) => `[{command: "sh -c 'echo ${word} >>/hooks'"}]`;
      const cwd = world.project({
        'compose.yaml': `
services:
  app: {image: busybox, init: true, command: sleep 900, post_start: ${hook('start')}, pre_stop: ${hook('stop')}}`,
      });
      const ours = (line: string) => world.ok(['compose', ...line.split(' ')], { cwd });
      await ours('up -d');
      for (const line of ['stop', 'start', 'restart']) await docker.ok(line, { cwd });
      await ours('restart');
      expect((await ours('exec -T app cat /hooks')).stdout).toBe(`start\n${'stop\nstart\n'.repeat(3)}`);
      await ours('down -t 0');
    },
  );
});
