import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { startSwarm } from '../../lab/start-swarm.ts';
import { filesOn, pagesOf, programs } from '../docker/docker-machine.ts';
import { hasMicromamba } from '../programs.ts';

// One machine grows to three nodes. The tests build on each other.
let lab: Lab;
let machines: readonly Machine[];
const patiently = { timeout: 60_000, interval: 500 };

const edge = (traefik: string, version: number): string => `
services:
  proxy:
    image: busybox
    stop_grace_period: 0s
    entrypoint: [/opt/traefik, --providers.docker.exposedByDefault=false]
    command: [--entryPoints.web.address=:80, --global.checkNewVersion=false]
    environment: {VERSION: ${version}}
    ports: ["8082:80"]
    networks: [web]
    volumes: ["${traefik}:/opt:ro", "/run/flotilla/docker-read.sock:/var/run/docker.sock"]
networks: {web: {name: web}}
`;

const siteNames = ['shop', 'blog', 'wiki'];
const site = (name: string, version: number): string => `
  ${name}:
    image: busybox
    stop_grace_period: 0s
    command: [sh, -c, 'echo ${name} ${version} >/tmp/index.html && exec httpd -f -p 80 -h /tmp']
    networks: [web]
    labels:
      traefik.enable: "true"
      traefik.http.routers.${name}.rule: Host(\`${name}.test\`)
      traefik.http.services.${name}.loadbalancer.server.port: "80"`;
const sites = (version: number): string =>
  `services:${siteNames.map((one) => site(one, version)).join('')}\nnetworks: {web: {external: true}}`;

async function up(machine: Machine, name: string, file: string): Promise<string> {
  const cwd = filesOn(machine, name, { 'compose.yaml': file });
  const ran = await machine.run(['compose', 'up', '-d', '--wait'], { cwd, timeoutMs: 120_000 });
  expect(ran).toMatchObject({ code: 0 });
  return ran.stderr;
}

const expectPages = (version: number) =>
  expect
    .poll(() => siteNames.flatMap((one) => pagesOf(machines[0], 8082, `${one}.test`)), patiently)
    .toEqual(siteNames.map((one) => `${one} ${version}`));

describe.skipIf(!hasMicromamba)('the home of an application', { timeout: 300_000 }, () => {
  beforeAll(async () => {
    await programs.traefik();
    lab = await openLab({ nodes: 3, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
    ({ machines } = lab);
  }, 600_000);
  afterAll(() => lab?.close());

  test('Traefik routes by labels to another application, also after growing and after updates of both', async () => {
    const [first, second] = machines;
    const traefik = await programs.traefik();
    await up(first, 'edge', edge(traefik, 1));
    await up(first, 'sites', sites(1));
    await expectPages(1);
    const containers = () => first.ok(['ps', '-q']);
    const before = await containers();
    await startSwarm(machines);
    await expectPages(1);
    expect(await containers()).toBe(before);
    await first.ok(['node', 'promote', 'node2', 'node3']);
    await expect.poll(async () => (await second.run(['status'])).code, patiently).toBe(0);
    expect(await up(second, 'sites', sites(2))).not.toContain('WARN');
    await expectPages(2);
    expect(await up(second, 'edge', edge(traefik, 2))).not.toContain('WARN');
    await expectPages(2);
    expect(await first.ok(['status', 'edge'])).toMatch(
      /docker-read.sock +the host itself +node1 +proxy/,
    );
  });

  test('an empty directory draws its service to its node, and a missing one is made at home', async () => {
    const [first, , third] = machines;
    const disk = `${first.dir}-disk`;
    for (const one of machines) one.shell(`mkdir -p ${disk} && mount -t tmpfs disk ${disk}`);
    third.shell(`mkdir ${disk}/photos ${disk}/videos`);
    const services = ['photos', 'videos', 'new', 'newer'].map(
      (one) =>
        `${one}: {image: busybox, command: [sleep, "999"], stop_grace_period: 0s, volumes: ["${disk}/${one}:/data"]}`,
    );
    const file = `services: {${services.join(', ')}}`;
    const cwd = filesOn(first, 'media', { 'compose.yaml': file });
    expect((await first.run(['compose', 'up', '--plan'], { cwd })).stdout).toMatch(
      /photos +data elsewhere +node3 +photos/,
    );
    expect(await up(first, 'media', file)).not.toContain('WARN');
    expect(machines.map((one) => one.shell(`ls ${disk} | xargs`).trim())).toEqual([
      'new newer',
      '',
      'photos videos',
    ]);
  });
});
