import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { createClient } from '../../src/api/client.ts';
import type { ContainerSummary } from '../../src/api/containers.ts';
import { runCompose } from '../../src/cli/compose/program.ts';
import type { CliContext, Output } from '../../src/cli/context.ts';
import { isAppError } from '../../src/base/app-error.ts';
import { emptyImage } from '../engine/plain-spec.ts';

const container = (
  serviceName: string,
  slot: number,
  fields: Partial<ContainerSummary> = {},
): ContainerSummary => ({
  id: `${serviceName}${slot}`,
  name: `shop-${serviceName}-${slot}`,
  image: 'nginx:1.27',
  imageId: 'sha256:12ab',
  command: [],
  projectName: 'shop',
  serviceName,
  slot,
  createdMs: 0,
  startedMs: 0,
  finishedMs: null,
  state: 'running',
  exitCode: null,
  health: 'none',
  ports: [],
  networks: [],
  mounts: [],
  labels: {},
  error: null,
  ...fields,
});

const port = (hostPort: number | null, hostIp: string | null = '0.0.0.0'): ContainerSummary['ports'] => [
  { containerPort: 80, protocol: 'tcp', hostPort, hostIp },
];

const containers = [
  container('web', 1, { ports: port(8080) }),
  container('web', 2, { ports: port(8081, '::1') }),
  container('cache', 1, { ports: port(null, null), mounts: ['cached', 'foreign'] }),
  container('job', 1, { state: 'exited', exitCode: 0 }),
  container('half', 1),
  container('half', 2, { state: 'exited', exitCode: 1 }),
  container('pair', 1),
  container('pair', 2, { state: 'exited', labels: { 'com.docker.compose.project': 'shop' } }),
  container('tool-run-0123456789ab', 1),
  container('far', 1, {
    image: 'localhost:5000/redis',
    imageId: 'sha256:34cd',
    imageOrigin: { createdMs: 0, sizeBytes: 9_000_000, os: 'linux', architecture: 'arm64' },
  }),
];

const oneOff = container('web-run-0123456789ab', 1, {
  state: 'exited',
  mounts: ['spare'],
  labels: { 'com.docker.compose.oneoff': 'True', 'com.docker.compose.service': 'web' },
});

const image = {
  id: 'sha256:12ab',
  tags: ['nginx:latest', 'nginx:1.27'],
  repoDigests: [],
  createdMs: 0,
  sizeBytes: 50_000_000,
  os: 'linux',
  architecture: 'amd64',
  config: { ...emptyImage, cmd: [] },
};

const volumes = [
  ['spare', 'shop'],
  ['cached', 'shop'],
  ['foreign', null],
].map(([name, projectName]) => ({
  name,
  projectName,
  mountpoint: `/volumes/${name}`,
  labels: {},
  options: {},
  createdMs: 0,
  isInUse: true,
}));

/** What a command prints, and the changes that it requests. */
async function run(
  ...args: readonly string[]
): Promise<{ readonly text: string; readonly asked: readonly string[] }> {
  let text = '';
  const asked: string[] = [];
  const out: Output = {
    write: (more) => void (text += String(more)),
    isTty: false,
    columns: () => 80,
    rows: () => 24,
  };
  const refuse = (): never => {
    throw new Error('not used here');
  };
  async function* json(answer: unknown): AsyncGenerator<Uint8Array, void, undefined> {
    yield Buffer.from(`${JSON.stringify(answer)}\n`);
  }
  const client = createClient(async ({ method, target, body }) => {
    if (target.includes('/processes'))
      return { status: 200, body: json({ titles: ['CMD'], processes: [['sleep']] }), switched: refuse };
    if (method === 'GET')
      return {
        status: 200,
        body: json(
          target.startsWith('/v1/images')
            ? [image]
            : target.startsWith('/v1/volumes')
              ? volumes
              : [...containers, ...(target.includes('all=true') ? [oneOff] : [])],
        ),
        switched: refuse,
      };
    const content = body?.content instanceof Uint8Array ? Buffer.from(body.content).toString() : '';
    asked.push(`${target} ${content}`.trim());
    return {
      status: 200,
      body: json(target.includes('/projects/') ? { kind: 'done' } : { replacedBy: null }),
      switched: refuse,
    };
  });
  const context: CliContext = {
    env: { COMPOSE_PROJECT_NAME: 'shop' },
    cwd: '/',
    out,
    err: out,
    daemon: async () => client,
    daemonIfRunning: refuse,
    onInterrupt: () => () => undefined,
    stdin: Readable.from([]),
    nowMs: () => 3_600_000,
    messages: { isJson: false, isColoured: false },
  };
  await runCompose(args, context).catch((error: unknown) => {
    if (!isAppError(error)) throw error;
    text += `${error.code} ${error.message}`;
  });
  return { text, asked };
}

// Source: docker compose port.
test.for<[readonly string[], string]>([
  [['web', '80'], '0.0.0.0:8080\n'],
  [['--index', '2', 'web', '80/tcp'], '[::1]:8081\n'],
  [
    ['--protocol', 'udp', 'web', '80'],
    'CLI_NO_PORT no port 80/udp for container shop-web-1: it is not published',
  ],
  [['cache', '80'], 'CLI_NO_PORT no port 80/tcp for container shop-cache-1: it is not published'],
  [['job', '80'], 'CLI_NO_CONTAINER service "job" is not running'],
  [['web', 'http'], 'CLI_USAGE the port must be a number, not "http"'],
])('compose port %j', async ([args, text]) => {
  expect((await run('port', ...args)).text).toBe(text);
});

test('compose images lists the image of each container by the name that it was created with', async () => {
  expect((await run('images', 'cache')).text).toMatch(
    /^CONTAINER +REPOSITORY +TAG +PLATFORM +IMAGE ID +SIZE +CREATED\nshop-cache-1 +nginx +1\.27 +linux\/amd64 +12ab +50MB +About an hour ago\n$/,
  );
  expect((await run('images', '-q')).text).toBe('12ab\n34cd\n');
  expect(JSON.parse((await run('images', '--format', 'json', 'job')).text)).toMatchObject([
    { ContainerName: 'shop-job-1', Repository: 'nginx', Tag: '1.27', Platform: 'linux/amd64' },
  ]);
});

// Source: Docker Compose 2.40.3.
test('compose images lists the containers of `run` with their service', async () => {
  expect((await run('images', 'web')).text).toContain('\nshop-web-run-0123456789ab-1 ');
});

test('compose images also lists images that only another node has', async () => {
  expect((await run('images', 'far')).text).toMatch(
    /\nshop-far-1 +localhost:5000\/redis +latest +linux\/arm64 +34cd +9MB +About an hour ago\n$/,
  );
});

test('compose top shows a container of `run` under the name of its service', async () => {
  expect((await run('top', 'tool')).text).toMatch(/^tool +1 +sleep$/m);
});

test('compose volumes lists those of the application, or of some services', async () => {
  expect((await run('volumes')).text).toBe('DRIVER    VOLUME NAME\nlocal     cached\nlocal     spare\n');
  expect((await run('volumes', '-q', 'cache')).text).toBe('cached\n');
  expect((await run('volumes', '-q', 'web')).text).toBe('');
  expect((await run('volumes', '--format', '{{.Name}} {{.Driver}}')).text).toBe(
    'cached local\nspare local\n',
  );
});

test('compose rm removes stopped containers after a confirmation, but none of `run`', async () => {
  expect((await run('rm', '-f')).asked).toEqual([
    '/v1/containers/shop-pair-2?volumes=false&release=true',
    '/v1/projects/shop/rm {"services":["job"],"stop":false,"volumes":false}',
  ]);
  expect(await run('rm', '-f', 'web', 'half')).toEqual({ text: 'No stopped containers\n', asked: [] });
  expect((await run('rm', '-fsv', 'half')).asked).toEqual([
    '/v1/projects/shop/rm {"services":["half"],"stop":true,"volumes":true}',
  ]);
  expect(await run('rm')).toEqual({ text: expect.stringMatching(/\[y\/N\] \nCLI_USAGE /), asked: [] });
});

test('compose kill stops services permanently, and sends other signals to each container', async () => {
  expect((await run('kill', 'web')).asked).toEqual([
    '/v1/projects/shop/stop {"services":["web"],"knownServices":null,"graceMs":0}',
  ]);
  expect((await run('kill', '-s', 'HUP', 'web')).asked).toEqual([
    '/v1/containers/shop-web-1/kill?signal=HUP',
    '/v1/containers/shop-web-2/kill?signal=HUP',
  ]);
  expect(await run('kill', 'job')).toEqual({ text: 'no container to kill\n', asked: [] });
});

test('a template of compose ps can read the published ports', async () => {
  const template = '{{.Name}}:{{range .Publishers}} {{.PublishedPort}}->{{.TargetPort}}{{end}}';
  expect((await run('ps', '--format', template, 'web')).text).toBe(
    'shop-web-1: 8080->80\nshop-web-2: 8081->80\n',
  );
  expect((await run('ps', '--format', `table ${template}`, 'web')).text).toBe(
    'NAME:\nshop-web-1: 8080->80\nshop-web-2: 8081->80\n',
  );
});

// Source: Docker Compose 2.40.3.
test('compose ps --status lists a container of `run`, too', async () => {
  expect((await run('ps', '--status', 'exited', '--services', 'web')).text).toBe('web\n');
});

test('compose ps -a lists a container of `run` with its service', async () => {
  const columns = ['--format', '{{.Name}} {{.Service}}'];
  const names = ['shop-web-1 web', 'shop-web-2 web'];
  expect((await run('ps', ...columns, 'web')).text.trim().split('\n')).toEqual(names);
  expect((await run('ps', '-a', ...columns, 'web')).text.trim().split('\n')).toEqual([
    ...names,
    'shop-web-run-0123456789ab-1 web',
  ]);
  expect((await run('ps', '-a', '--orphans=false', ...columns, 'web')).text).toContain('shop-web-1');
});
