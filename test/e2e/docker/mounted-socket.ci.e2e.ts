import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { eventually, home } from '../product/world.ts';
import { hasMicromamba } from '../programs.ts';
import { dockerOn, filesOn, pagesOf, programs } from './docker-machine.ts';

// One machine with a /run of its own. The tests build on each other.
let lab: Lab;
let machine: Machine;
let cwd: string;

const composeFile = (docker: string): string => `
name: app
x-client: &client {image: debian, command: [sleep, "600"], stop_grace_period: 0s, network_mode: none}
services:
  usual: {<<: *client, volumes: ["${docker}:/opt:ro", "/var/run/docker.sock:/var/run/docker.sock:ro"]}
  reader: {<<: *client, volumes: ["${docker}:/opt:ro", "/run/flotilla/docker-read.sock:/var/run/docker.sock"]}
  keyed: {<<: *client, volumes: ["${docker}:/opt:ro"], use_api_socket: true}
`;
const services = ['usual', 'reader', 'keyed'];

const inside = (service: string, line: string) =>
  machine.run(['exec', `app-${service}-1`, '/opt/docker', ...line.split(' ')]);
const starts = () =>
  machine.ok(['inspect', '-f', '{{.State.StartedAt}}', ...services.map((one) => `app-${one}-1`)]);
const holder = (): string =>
  machine.shell(`cat ${machine.dir}/run/docker.sock.holder 2>/dev/null || true`);

async function expectAnswers(): Promise<void> {
  for (const one of services)
    expect(await inside(one, 'info -f {{.Name}}'), one).toMatchObject({ stdout: 'node1\n' });
}

async function endDaemon(signal: NodeJS.Signals): Promise<void> {
  const pid = machine.shell(`cat ${machine.dir}/run/daemon.pid`).trim();
  machine.signalDaemon(signal);
  await eventually(() => machine.shell(`[ -e /proc/${pid} ] || echo gone`), Boolean);
}

describe.skipIf(!hasMicromamba)("Docker's socket in containers", () => {
  beforeAll(async () => {
    await programs.traefik();
    lab = await openLab({ nodes: 1, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
    [machine] = lab.machines;
    await dockerOn(machine);
    cwd = filesOn(machine, 'app', { 'compose.yaml': composeFile(await programs.docker()) });
  }, 600_000);
  afterAll(() => lab?.close());

  test("a mount of it gets Flotilla's, with all rights even if it is read-only", async () => {
    expect(holder()).toBe('');
    await machine.ok(['compose', 'up', '-d'], { cwd });
    await expectAnswers();
    expect(
      await machine.ok(['inspect', '-f', '{{range .Mounts}}{{.Source}} {{end}}', 'app-usual-1']),
    ).toContain(' /var/run/docker.sock');
    expect(machine.shell('ls /run')).not.toContain('docker.sock');
    expect(await inside('usual', 'volume create one')).toMatchObject({ code: 0 });
    expect(await inside('keyed', 'volume create two')).toMatchObject({ code: 0 });
    expect(await inside('reader', 'volume rm one')).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/permission/),
    });
  });

  test.for(['SIGTERM', 'SIGKILL'] as const)('it works after the daemon has got %s', async (signal) => {
    const before = await starts();
    await endDaemon(signal);
    await expectAnswers();
    expect(await starts()).toBe(before);
  });

  test('it works after `swarm init`, and the read-only one does not show the tokens', async () => {
    await machine.ok(['swarm', 'init']);
    expect((await inside('usual', 'swarm join-token -q manager')).stdout).toMatch(/^FLTKN-1-manager-/);
    expect((await inside('reader', 'swarm join-token -q manager')).stdout.trim()).toBe('');
    expect((await inside('reader', 'service ls -q')).stdout.trim().split('\n')).toHaveLength(3);
    for (const line of [
      'service rm app_usual',
      'service scale -d app_usual=0',
      'swarm leave -f',
      'swarm unlock-key',
    ])
      expect(await inside('reader', line), line).toMatchObject({
        code: 1,
        stderr: expect.stringMatching(/permission/),
      });
    await machine.ok(['swarm', 'leave', '--force']);
  });

  test('containers are restarted if the process that holds it has died, too', async () => {
    const before = (await starts()).trim().split('\n');
    machine.shell(`kill -KILL ${JSON.parse(holder()).pid}`);
    await endDaemon('SIGKILL');
    await expectAnswers();
    expect(
      (await starts())
        .trim()
        .split('\n')
        .filter((one) => before.includes(one)),
    ).toEqual([]);
  });

  test('nothing holds it when no container mounts it', async () => {
    const { pid } = JSON.parse(holder());
    await machine.ok(['compose', 'down'], { cwd });
    await eventually(() => machine.shell(`[ -e /proc/${pid} ] || echo gone`), Boolean);
    await endDaemon('SIGTERM');
    expect(machine.shell(`ls ${machine.dir}/run`)).not.toContain('docker');
  });

  test('the example routes by labels with Traefik, and follows scaling after a crash of the daemon', async () => {
    // Docker Hub may be out of reach, so the program comes from conda-forge.
    const dir = filesOn(machine, 'traefik', {
      'compose.yaml': readFileSync(join(home, 'examples/traefik/compose.yaml'), 'utf8'),
      'compose.override.yaml': JSON.stringify({
        services: {
          proxy: {
            image: 'busybox',
            entrypoint: ['/opt/traefik'],
            volumes: [`${await programs.traefik()}:/opt:ro`],
          },
        },
      }),
    });
    const pages = (name: string, count: number) =>
      eventually(
        () => pagesOf(machine, 8082, `${name}.localhost`),
        (all) => all.length === count && all.every((one) => one.startsWith(`${name} on `)),
        60_000,
      );
    await machine.ok(['compose', 'up', '-d'], { cwd: dir });
    await pages('shop', 1);
    await pages('blog', 1);
    const started = () => machine.ok(['inspect', '-f', '{{.State.StartedAt}}', 'traefik-proxy-1']);
    const before = await started();
    await endDaemon('SIGKILL');
    await machine.ok(['compose', 'up', '-d', '--scale', 'shop=3'], { cwd: dir });
    await pages('shop', 3);
    expect(await started()).toBe(before);
    await machine.ok(['compose', 'down', '-t', '0'], { cwd: dir });
  });

  test('beside another engine, a mount keeps reaching that one, and `up` names the setting for ours', async () => {
    const other = `require('http').createServer((_, reply) => reply.end('{"Name":"other"}')).listen('/run/docker.sock')`;
    machine.start([process.execPath, '-e', other]);
    await eventually(
      () => machine.shell('ls /run'),
      (names) => names.includes('docker.sock'),
    );
    const { stderr } = await machine.run(['compose', 'up', '-d'], { cwd });
    expect(stderr).toMatch(
      /usual mounts \/var\/run\/docker.sock, which is Docker's.*"dockerSocket": "flotilla"/,
    );
    expect((await inside('usual', 'info -f {{.Name}}')).stdout).toBe('other\n');
    expect((await inside('keyed', 'info -f {{.Name}}')).stdout).toBe('node1\n');
    const file = join(machine.dir, 'config.json');
    writeFileSync(
      file,
      JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), dockerSocket: 'flotilla' }),
    );
    await endDaemon('SIGTERM');
    expect(
      (await machine.run(['compose', 'up', '-d', '--force-recreate'], { cwd })).stderr,
    ).not.toContain('Docker');
    await expectAnswers();
  });

  test('installing links the usual path unless Docker is there, and uninstalling only removes that link', () => {
    const link = (verb: string, path = ''): string =>
      machine
        .shell(
          `env -u FLOTILLA_RUN PATH=${path}$PATH ${home}/packaging/docker-link.sh ${verb}; ` +
            'readlink /run/docker.sock || ls /run/docker.sock 2>/dev/null || true',
        )
        .trim();
    // Hides a Docker that this host may have.
    machine.shell('for one in $(which -a dockerd); do mount --bind /dev/null "$one"; done');
    expect([link('add'), link('remove')]).toEqual(['/run/docker.sock', '/run/docker.sock']);
    machine.shell('rm /run/docker.sock && mkdir /run/docker.sock');
    expect([link('add'), link('add'), link('remove')]).toEqual([
      'flotilla/docker.sock',
      'flotilla/docker.sock',
      '',
    ]);
    machine.shell('mkdir /run/bin && ln -s /bin/true /run/bin/dockerd');
    expect([link('add'), link('add', '/run/bin:')]).toEqual(['flotilla/docker.sock', '']);
  });
});
