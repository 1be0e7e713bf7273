import { execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync, cpSync, linkSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { beforeAll, beforeEach, expect, test } from 'vitest';
import { startFakeRegistry } from '../../fakes/registry.ts';
import { usePrivateRegistry } from '../product/private-registry.ts';
import { useWorld } from '../product/use-world.ts';
import { home, type World } from '../product/world.ts';
import { hasMicromamba, noMicromamba } from '../programs.ts';
import { type DockerWithBuildx, dockerWithBuildx } from './buildx.ts';

// The real `docker build` and `docker compose`, with buildx and without variables that choose a builder.
let world: World;
let docker: DockerWithBuildx;
let registry = '';
useWorld((made) => (world = made));
usePrivateRegistry(
  () => world.dir,
  (host) => (registry = host),
);
beforeAll(async () => {
  if (hasMicromamba) docker = await dockerWithBuildx(world);
}, 300_000);
beforeEach(({ skip }) => skip(!hasMicromamba, noMicromamba));

const inImage = async (image: string, script: string): Promise<string> =>
  (await docker.ok(['run', '--rm', image, 'sh', '-c', script])).stdout;

test('an image is built with a secret, arguments, a target and named contexts, and runs', async () => {
  const cwd = world.project({
    token: 'hush',
    'extra/note': 'from the side\n',
    'docker/app.Dockerfile': [
      'FROM base AS wanted',
      'ARG WHO',
      'RUN --mount=type=secret,id=${WHO},required --mount=type=secret,id=absent \\',
      '  wc -c < /run/secrets/$WHO > /size && echo "hello $WHO" && grep gateway /etc/hosts > /gateway',
      'COPY --from=side note /',
      'FROM base',
      'RUN false',
    ].join('\n'),
  });
  const args = (
    'build -f docker/app.Dockerfile -t app:1 --target wanted --label a=b --build-arg WHO=ada --iidfile id ' +
    '--secret id=ada,src=token --build-context side=extra --build-context base=docker-image://busybox ' +
    '--add-host gateway:host-gateway .'
  ).split(' ');
  const { stderr } = await docker.ok(args, { cwd });
  expect(stderr).toMatch(/#\d+ [\d.]+ hello ada\n/);
  expect(stderr).toContain('naming to docker.io/library/app:1');
  expect(stderr).not.toMatch(/warn/i);
  expect(await inImage('app:1', 'cat /size /note /gateway; test ! -e /run/secrets/ada')).toMatch(
    /^4\nfrom the side\n(?!192\.0\.0\.8)[\d.]+\tgateway\n$/,
  );
  const inspected = await docker.ok(['inspect', '-f', '{{.Id}} {{.Config.Labels.a}}', 'app:1']);
  expect(inspected.stdout).toBe(`${readFileSync(join(cwd, 'id'), 'utf8')} b\n`);
  expect((await docker.ok(args, { cwd })).stderr).toMatch(/RUN .*\n#\d+ CACHED/);
});

test('a context arrives as it is, without ignored files and those that no step reads', async () => {
  const many = Object.fromEntries(
    Array.from({ length: 300 }, (_, at) => [`src/many/${at}`, `${at}\n`.repeat(at)]),
  );
  const cwd = world.project({
    ...many,
    'real.Dockerfile': 'FROM busybox\nCOPY src /src\nCOPY größe* /\n',
    '.dockerignore': '**/*.log\n!src/kept.log\n',
    'größe, 1': 'ü',
    'src/kept.log': '1',
    'src/ignored.log': '2',
    'src/tool': '#!/bin/sh',
  });
  symlinkSync('real.Dockerfile', join(cwd, 'Dockerfile'));
  symlinkSync('tool', join(cwd, 'src/link'));
  linkSync(join(cwd, 'src/tool'), join(cwd, 'src/twin'));
  chmodSync(join(cwd, 'src/tool'), 0o4751);
  writeFileSync(join(cwd, 'src/large'), randomBytes(9e6));
  writeFileSync(join(cwd, 'unused'), Buffer.alloc(50e6));
  const { stderr } = await docker.ok(['build', '-t', 'files', '.'], { cwd });
  expect(stderr).toMatch(/transferring context: 9\.\d+MB .*done/);
  const facts =
    'cd src; cat large many/* ../gr* kept.log | sha256sum; stat -c "%n %a %h" tool twin; readlink link';
  expect(await inImage('files', `test ! -e src/ignored.log && ${facts}`)).toBe(
    execFileSync('sh', ['-c', facts], { cwd, encoding: 'utf8', env: { ...process.env, LC_ALL: 'C' } }),
  );
});

test('the standard input can be the context or the Dockerfile', async () => {
  const cwd = world.project({ Dockerfile: 'FROM busybox\nCOPY a /\nRUN cat /a\n', a: 'piped\n' });
  const input = execFileSync('tar', ['cz', '.'], { cwd });
  expect((await docker.ok(['build', '-'], { input })).stderr).toMatch(/ piped\n/);
  const quiet = await docker.ok(['build', '-q', '-'], { input: 'FROM busybox\nENV A=1\n' });
  expect(quiet.stdout).toMatch(/^sha256:[0-9a-f]{64}\n$/);
});

test('a context can be at a URL', async () => {
  const cwd = world.project({ Dockerfile: 'FROM busybox\nCOPY a /\nRUN cat /a\n', a: 'fetched\n' });
  const server = await startFakeRegistry();
  server.fault = (_, response) => Boolean(response.end(execFileSync('tar', ['cz', '.'], { cwd })));
  const built = await docker.ok(['build', `${server.url}/context.tar.gz`]).finally(server.close);
  expect(built.stderr).toMatch(/ fetched\n/);
});

test("a step reaches the client's SSH agent", async () => {
  const path = join(world.dir, 'agent');
  // Answers a request for the keys: there are none.
  const agent = createServer((socket) =>
    socket.on('data', () => socket.write(Buffer.from('000000050c00000000', 'hex'))),
  );
  await once(agent.listen(path), 'listening');
  // NOTE: buildx sends the length of an answer and its body separately.
  const script =
    "const s = net.connect(process.env.SSH_AUTH_SOCK); s.write(Buffer.from('000000010b', 'hex')); const got = [];" +
    "s.on('data', (d) => { if (got.push(...d) === 9) { console.log('answer', got[4]); s.end(); } })";
  const image = /^FROM (\S+)/m.exec(
    readFileSync(join(home, 'examples/links/api/Dockerfile'), 'utf8'),
  )?.[1];
  const input = `FROM ${image}\nRUN --mount=type=ssh,required node -e "${script}"\n`;
  try {
    const { stderr } = await docker.ok(['build', '--ssh', `default=${path}`, '-'], { input });
    expect(stderr).toContain('answer 12\n');
  } finally {
    agent.close();
  }
  expect((await docker.run(['build', '--no-cache', '-'], { input })).stderr).toContain(
    'no SSH agent was provided',
  );
});

test("the client's login is used for pushing and for base images", async () => {
  const name = `${registry}/base:1`;
  const input = `FROM ${name}\nRUN cat /private\n`;
  await docker.ok(['login', '-u', 'me', '--password-stdin', registry], { input: 'secret' });
  await docker.ok(['build', '--push', '-t', name, '-'], {
    input: 'FROM busybox\nRUN echo mine > /private\n',
  });
  await docker.ok(['rmi', name]);
  expect((await docker.ok(['build', '-'], { input })).stderr).toMatch(/ mine\n/);
  await docker.ok(['logout', registry]);
  const denied = await docker.run(['build', '--pull', '-'], { input });
  expect([denied.code, denied.stderr]).toEqual([1, expect.stringContaining(`1 | >>> FROM ${name}`)]);
});

test.for([
  [
    'a failed step',
    'RUN echo why; exit 7',
    [],
    /Dockerfile:2\n[^]*2 \| >>> RUN echo why[^]*exit code: 7/,
  ],
  ['an unknown instruction', 'COPPY a b', [], /2 \| >>> COPPY[^]*did you mean COPY/],
  ['a missing file', 'COPY gone /', [], /2 \| >>> COPY gone[^]*"\/gone": not found/],
  ['a missing Dockerfile', '', ['-f', 'other'], /open other: no such file/],
  ['an exporter', '', ['-o', 'out'], /--output type=local is not supported/],
  ['a check', '', ['--check'], /--call \(frontend\.lint\) is not supported/],
  ['a policy', '', ['--policy', 'filename=rules.rego'], /a source policy is not supported/],
  ['a control group', '', ['--cgroup-parent', 'x'], /cgroup-parent is not supported/],
] as const)('the error for %s names it', async ([, line, flags, expected]) => {
  const cwd = world.project({
    Dockerfile: `FROM busybox\n${line}\n`,
    'rules.rego': 'package docker\ndecision := {"allow": false}\n',
  });
  const { code, stderr } = await docker.run(['build', ...flags, '.'], { cwd });
  expect([code, stderr]).toEqual([1, expect.stringMatching(expected)]);
});

test.for(['SIGINT', 'SIGKILL'] as const)(
  '%s ends the running step, and leaves nothing',
  async (signal) => {
    const cwd = world.project({ Dockerfile: 'FROM busybox\nRUN echo begun; sleep 600\n' });
    const plugin = join(docker.env['DOCKER_CONFIG'] ?? '', 'cli-plugins', 'docker-buildx');
    const child = spawn(plugin, ['build', '.'], { cwd, env: docker.env });
    let output = '';
    child.stderr.on('data', (chunk: Buffer) => (output += chunk.toString()));
    await expect.poll(() => output, { timeout: 30_000 }).toMatch(/\d begun\n/);
    child.kill(signal);
    await once(child, 'close');
    // The client does not wait for the daemon to remove the step's rules.
    await expect.poll(world.leftovers, { timeout: 30_000 }).toEqual([]);
  },
);

test('the build cache is listed and pruned, and the read-only socket builds nothing', async () => {
  expect((await docker.ok(['buildx', 'du', '--verbose'])).stdout).toContain('COPY src /src');
  expect((await docker.ok(['builder', 'prune', '-af'])).stdout).toMatch(/Total:\t[1-9]/);
  expect((await docker.ok(['buildx', 'du', '--verbose'])).stdout).not.toContain('COPY src /src');
  const env = { DOCKER_HOST: `unix://${world.dir}/run/docker-read.sock` };
  expect(
    (await docker.run(['build', '-t', 'never', '-'], { env, input: 'FROM scratch\nENV A=1' })).code,
  ).toBe(1);
  expect((await docker.ok(['images', '-q', 'never'])).stdout).toBe('');
});

test('Compose builds services that share a context, and one on the image of another', async () => {
  const cwd = world.project({
    a: 'shared\n',
    token: 'hush\n',
    Dockerfile:
      'FROM busybox AS base\nCOPY a /\nENV FROM_BASE=1\nFROM parent AS app\nRUN --mount=type=secret,id=t cat /a /run/secrets/t > /b\n',
    'compose.yaml': JSON.stringify({
      services: {
        base: { build: { context: '.', target: 'base' } },
        app: {
          build: {
            context: '.',
            target: 'app',
            additional_contexts: { parent: 'service:base' },
            secrets: ['t'],
          },
        },
      },
      secrets: { t: { file: 'token' } },
    }),
  });
  await docker.ok(['compose', '-p', 'pair', 'build', 'app'], { cwd });
  expect(await inImage('pair-app', 'cat /b; echo $FROM_BASE')).toBe('shared\nhush\n1\n');
});

test('docker compose up --build runs examples/links', async () => {
  const cwd = join(world.dir, 'links');
  cpSync(join(home, 'examples', 'links'), cwd, { recursive: true });
  const port = 20_000;
  const options = { cwd, env: { LINKS_PORT: String(port) }, timeoutMs: 240_000 };
  const page = async (path: string): Promise<string> =>
    await (await fetch(`http://127.0.0.1:${port}${path}`)).text();
  try {
    await docker.ok(['compose', 'up', '--build', '-d', '--wait'], options);
    expect(await page('/')).toContain('<title>Short links</title>');
    expect(await page('/go/nowhere')).toBe('unknown link');
  } finally {
    await docker.ok(['compose', 'down', '-v', '-t', '0'], options);
  }
}, 300_000);
