import { afterAll, beforeAll, expect, test } from 'vitest';
import { makeWorld, type Ran, type World } from './world.ts';

// Applications that share a network and a volume, for example behind a reverse proxy (docker/compose#6096,
// #12889, #10555; docker/for-linux#521).
let world: World;
const port = 20_000;
beforeAll(async () => {
  world = await makeWorld();
}, 60_000);
afterAll(async () => {
  expect(await world.close()).toEqual([]);
}, 60_000);

const owner = (more: string = ''): string => `
name: owner
services: {proxy: {image: busybox, command: [sleep, infinity], init: true, networks: [web], volumes: ["data:/data"]}}
networks: {web: {name: shared-web${more}}}
volumes: {data: {name: shared-data}}
`;
const user = `
name: user
services:
  app:
    image: busybox
    command: sh -c "echo app > /tmp/index.html; exec httpd -f -p 80 -h /tmp"
    init: true
    networks: [web]
    ports: ["127.0.0.1:${port}:80"]
    volumes: ["data:/data"]
networks: {web: {external: true, name: shared-web}}
volumes: {data: {external: true, name: shared-data}}
`;

test(
  '`down -v` of the owner ends, reports what is kept, and never removes what others use',
  { timeout: 120_000 },
  async () => {
    const [o, u] = [world.project({ 'compose.yaml': owner() }), world.project({ 'compose.yaml': user })];
    const compose = (cwd: string, ...args: string[]): Promise<Ran> =>
      world.ok(['compose', ...args], { cwd });
    const reach = async (): Promise<string> =>
      (await (await fetch(`http://127.0.0.1:${port}/`)).text()).trim();
    await compose(o, 'up', '-d');
    await compose(u, 'up', '-d');
    await compose(u, 'exec', '-T', 'app', 'sh', '-c', 'echo precious > /data/f');
    const down = await compose(o, 'down', '-v', '-t', '0');
    expect(down.stderr).toContain('network shared-web is still in use by user (app)');
    expect(down.stderr).toContain('volume shared-data is still in use by user (app)');
    expect(await reach()).toBe('app');

    await compose(o, 'up', '-d');
    expect((await compose(o, 'exec', '-T', 'proxy', 'wget', '-qO-', 'http://app')).stdout.trim()).toBe(
      'app',
    );
    const relabelled = world.project({ 'compose.yaml': owner(', labels: {a: b}') });
    await compose(relabelled, 'up', '-d');
    expect(await reach()).toBe('app');
    const moved = await world.run(['compose', 'up', '-d'], {
      cwd: world.project({ 'compose.yaml': owner(', ipam: {config: [{subnet: 10.250.9.0/24}]}') }),
    });
    expect([moved.code, moved.stderr]).toEqual([1, expect.stringContaining('CLUSTER_NETWORK_IN_USE')]);
    expect(await reach()).toBe('app');

    await compose(o, 'down', '-v', '-t', '0');
    await compose(u, 'down', '-t', '0');
    await compose(u, 'up', '-d');
    expect((await compose(u, 'exec', '-T', 'app', 'cat', '/data/f')).stdout).toBe('precious\n');
    await compose(u, 'down', '-t', '0');
    // Nobody else uses them any more, so the owner's `down -v` removes both.
    const last = await compose(o, 'down', '-v');
    expect(last.stderr).toMatch(/Volume shared-data\s+Removed/);
  },
);
