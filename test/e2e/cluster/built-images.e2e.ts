import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { admit } from '../../lab/admit.ts';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { eventually } from '../product/world.ts';

// Two managers and a worker, without a registry for their own images. The tests build on each other.
let lab: Lab;
let [first, second, worker]: Machine[] = [];
let dir = '';

beforeAll(async () => {
  lab = await openLab({ nodes: 3, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [first, second, worker] = lab.machines;
  await first?.ok(['swarm', 'init']);
  await admit(first, second, 'manager');
  dir = join(first?.dir ?? '', 'shop');
  mkdirSync(dir);
});
afterAll(() => lab.close());

/** Returns what the command printed. The container prints `text`. */
async function up(text: string, node: string, flags: readonly string[] = ['--build']): Promise<string> {
  writeFileSync(
    join(dir, 'compose.yaml'),
    `
services:
  web:
    build:
      dockerfile_inline: |
        FROM busybox
        RUN head -c 3000000 /dev/urandom > /modules
        RUN echo ${text} > /page
    network_mode: none
    command: [sh, -c, "cat /page; exec sleep 600"]
    stop_grace_period: 0s
    deploy: { placement: { constraints: [node.hostname==${node}] } }
`,
  );
  const ran = await first?.run(['compose', 'up', '-d', ...flags], { cwd: dir });
  expect(ran?.code, ran?.stderr).toBe(0);
  await eventually(
    async () => (await first?.ok(['compose', 'logs', '--no-log-prefix'], { cwd: dir })) ?? '',
    (printed) => printed.includes(text),
  );
  return ran?.stderr ?? '';
}

/** The layers of the image that were copied to the second manager. */
function copiedLayers(printed: string): string | undefined {
  return /Image shop-web\S* on node2 Copied (\d+ of \d+) layers/.exec(printed)?.[1];
}

test('an image that was built on one manager is copied to the other, and runs there', async () => {
  expect(copiedLayers(await up('one', 'node2'))).toBe('3 of 3');
  expect(await second?.ok(['ps', '--format', '{{.Image}}'])).toContain('shop-web');
});

test('building again only copies the layers that have changed', async () => {
  const printed = await up('two', 'node2');
  expect(copiedLayers(printed)).toBe('1 of 3');
  expect(printed).toMatch(/1 of 3 layers, [\d.]+k?B/);
  expect(copiedLayers(await up('two', 'node2'))).toBeUndefined();
});

test('a worker that joins later gets the image when it needs it, even if the leader has lost it', async () => {
  await admit(first, worker, 'worker');
  await first?.ok(['rmi', '-f', 'shop-web']);
  await first?.ok([
    ...['service', 'update', 'shop_web', '--constraint-rm', 'node.hostname==node2'],
    ...['--constraint-add', 'node.hostname==node3'],
  ]);
  expect(await worker?.ok(['ps', '--format', '{{.Image}}'])).toContain('shop-web');
  expect(await worker?.ok(['images', '--format', '{{.Repository}}'])).toContain('shop-web');
});

test("`up` on a worker doesn't deploy its older build", async () => {
  const token = (await first.ok(['swarm', 'access-token', '-q'])).trim();
  await up('three', 'node2');
  const ran = await worker.run(['compose', 'up', '-d'], {
    cwd: dir,
    env: { FLOTILLA_ACCESS_TOKEN: token },
  });
  expect(ran.code, ran.stderr).toBe(0);
  expect(ran.stderr).toContain('shop-web on node node3 is older than the deployed image');
  expect(await first.ok(['exec', 'shop-web-1', 'cat', '/page'])).toContain('three');
});

test('an image without a registry also runs on other nodes if no compose file builds it', async () => {
  const context = mkdtempSync(join(dir, 'tool-'));
  writeFileSync(join(context, 'Dockerfile'), 'FROM busybox\nRUN echo tool > /name\n');
  await first?.ok(['build', '-q', '-t', 'tool', context]);
  await first?.ok(['node', 'update', '--label-add', 'tool=yes', 'node3']);
  await first?.ok([
    ...['service', 'create', '--name', 'tool', '--stop-grace-period', '0s'],
    ...['--constraint', 'node.labels.tool==yes', 'tool', 'sh', '-c', 'cat /name; exec sleep 600'],
  ]);
  expect(await worker?.ok(['ps', '--format', '{{.Image}}'])).toContain('tool');
});

test('a container that is replaced while no node with its image is up starts when one is back', async () => {
  for (const manager of [first, second]) await manager?.ok(['rmi', '-f', 'tool']);
  await first?.ok(['node', 'update', '--label-add', 'tool=yes', 'node1']);
  lab.isolate('node3');
  const errors = async (): Promise<string> =>
    (await first?.ok(['service', 'ps', 'tool', '--no-trunc', '--format', '{{.Node}} {{.Error}}'])) ?? '';
  await eventually(errors, (text) => /node1 .*no longer on this node/.test(text));
  // It can't move back.
  await first?.ok(['node', 'update', '--label-rm', 'tool', 'node3']);
  lab.heal();
  const running = async (): Promise<string> =>
    (await first?.ok(['ps', '--format', '{{.Image}} {{.State}}'])) ?? '';
  await eventually(running, (text) => text.includes('tool running'));
  await first?.ok(['service', 'rm', 'tool']);
  await first?.ok(['compose', 'down'], { cwd: dir });
});

test("`deploy` gives the other manager its image, and a refused one doesn't move that name", async () => {
  const cwd = join(first.dir, 'blog');
  mkdirSync(cwd);
  const deploy = (page: string, more = '') => {
    writeFileSync(
      join(cwd, 'Dockerfile'),
      `FROM busybox\nRUN echo ${page} > /page\nCMD ["sleep", "1d"]`,
    );
    writeFileSync(
      join(cwd, 'compose.yaml'),
      `services:
  web: {build: ., stop_signal: KILL}
  db:
    image: postgres:17
    environment: {POSTGRES_PASSWORD: secret${more}}
    volumes: ['data:/var/lib/postgresql/data']
    healthcheck: {test: pg_isready -h 127.0.0.1, interval: 1s, start_period: 1m}
volumes: {data: {}}`,
    );
    return first.run(['deploy'], { cwd, env: { DOCKER_CONFIG: first.dir }, timeoutMs: 180_000 });
  };
  const idOn = (machine: Machine) => machine.ok('image inspect -f {{.Id}} blog-web'.split(' '));
  expect(await deploy('accepted')).toMatchObject({ code: 0 });
  const accepted = await idOn(first);
  expect(await idOn(second)).toBe(accepted);
  const { stdout, stderr } = await deploy('refused', ', PGDATA: /var/lib/postgresql/data/moved');
  expect(stdout + stderr).toContain('CLUSTER_DATA');
  expect([await idOn(first), await idOn(second)]).toEqual([accepted, accepted]);
}, 300_000);
