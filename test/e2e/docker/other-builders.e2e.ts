import { join } from 'node:path';
import Dockerode from 'dockerode';
import { beforeAll, beforeEach, expect, test } from 'vitest';
import { dockerClient } from '../../docker/client.ts';
import { useWorld } from '../product/use-world.ts';
import type { World } from '../product/world.ts';
import { condaPrefix, hasMicromamba, noMicromamba } from '../programs.ts';
import { type DockerWithBuildx, dockerWithBuildx } from './buildx.ts';
import { dockerSocketOf, realClient } from './real-client.ts';

// Clients that build with BuildKit, but not through buildx's driver `docker`.
let world: World;
let docker: DockerWithBuildx;
useWorld((made) => (world = made));
beforeAll(async () => {
  if (hasMicromamba) docker = await dockerWithBuildx(world);
}, 300_000);
beforeEach(({ skip }) => skip(!hasMicromamba, noMicromamba));

test('dockerode builds with a session, and is told why a step has failed', async () => {
  const client = new Dockerode({ socketPath: dockerSocketOf(world) });
  const build = async (Dockerfile: string): Promise<string> => {
    const context = world.project({ Dockerfile, note: 'sent\n' });
    const stream = await client.buildImage(
      { context, src: ['Dockerfile', 'note'] },
      { t: 'by-node', version: '2' },
    );
    return (await Array.fromAsync(stream)).join('');
  };
  expect(await build('FROM busybox\nCOPY note /\n')).toMatch(/moby\.buildkit\.trace[^]*moby\.image\.id/);
  expect((await world.ok(['run', '--rm', 'by-node', 'cat', '/note'])).stdout).toBe('sent\n');
  expect(await build('FROM busybox\nRUN exit 3\n')).toMatch(/"error":".*exit code: 3/);
});

test('Tilt builds from the files and secrets of its session', { timeout: 300_000 }, async () => {
  const cwd = world.project({
    Tiltfile:
      "docker_compose('compose.yaml', project_name='tilted')\n" +
      "docker_build('tilted', '.', secret='id=word,src=word')\n",
    Dockerfile:
      'FROM busybox\nCOPY deep/note /\nRUN --mount=type=secret,id=word cat /run/secrets/word >>/note\n',
    'compose.yaml': 'services: {web: {image: tilted, command: [sleep, "999"], stop_signal: SIGKILL}}',
    'deep/note': 'synced\n',
    word: 'hush\n',
  });
  const tilt = realClient(world, join(await condaPrefix('tilt=0.36.3'), 'bin', 'tilt'));
  const options = {
    cwd,
    env: {
      ...docker.env,
      PATH: `${docker.env['DOCKER_CONFIG']}/cli-plugins:${docker.env['PATH']}`,
      TILT_DISABLE_ANALYTICS: '1',
      DO_NOT_TRACK: '1',
    },
    timeoutMs: 120_000,
  };
  const { stdout } = await tilt.ok('ci --port 0', options);
  expect(stdout).not.toContain('invalid filter');
  expect((await docker.ok(['exec', 'tilted-web-1', 'cat', '/note'])).stdout).toBe('synced\nhush\n');
  await tilt.ok('down', options);
});

test("buildx's driver docker-container gets its container", async () => {
  await docker.ok(
    'buildx create --name ci --driver docker-container --driver-opt image=busybox'.split(' '),
  );
  // The image has no BuildKit, so the builder fails afterwards.
  await docker.run(['buildx', 'inspect', '--bootstrap', 'ci']);
  expect((await world.ok(['ps', '-a', '--format', '{{.Names}}'])).stdout).toBe('buildx_buildkit_ci0\n');
  await docker.ok(['buildx', 'rm', 'ci']);
});

test('system prune with a label ends well, and keeps the build cache', async () => {
  const client = dockerClient(dockerSocketOf(world));
  const cached = async (): Promise<number> => (await client.ok('GET', '/system/df')).BuildCache.length;
  await world.ok(['build', '-'], { input: 'FROM busybox\nRUN touch /cached\n' });
  const before = await cached();
  await docker.ok(['system', 'prune', '-af', '--filter', 'label=stage=test']);
  expect([before > 0, await cached()]).toEqual([true, before]);
});

test('a network shows its pool and options as they were given', async () => {
  await docker.ok('network create --subnet 172.29.81.0/24 -o --icc -o --ip-masq given'.split(' '));
  const inspect = ['network', 'inspect', '-f', '{{json .IPAM.Config}}', 'given'];
  expect((await docker.ok(inspect)).stdout).toBe('[{"Subnet":"172.29.81.0/24"}]\n');
  await docker.ok(['network', 'rm', 'given']);
});
