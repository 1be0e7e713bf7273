import { once } from 'node:events';
import { request } from 'node:http';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { makeWorld, type World } from '../product/world.ts';

// Each error is caused for real, because its fact has to get from where it is thrown to Docker's words.
// error-words.golden has the released answers.

let world: World;
const otherProgram = createServer();

beforeAll(async () => {
  world = await makeWorld();
  await once(otherProgram.listen(8002, '0.0.0.0'), 'listening');
  for (const line of [
    'network create --subnet 10.9.0.0/24 back',
    'run -d --name web -p 8001:80 busybox sleep 600',
    'run -d --name idle busybox sleep 600',
    'pause idle',
  ])
    await world.ok(line.split(' '));
});

afterAll(async () => {
  otherProgram.close();
  await world.ok(['rm', '-f', ...(await world.ok(['ps', '-aq'])).stdout.trim().split('\n')]);
  await world.ok(['network', 'prune', '-f']);
  await world.close();
});

async function call(line: string, body: unknown = ''): Promise<string> {
  const [method, path] = line.split(' ');
  const socketPath = join(world.dir, 'run', 'docker.sock');
  const sent = request({
    socketPath,
    method,
    path,
    agent: false,
    headers: { 'content-type': 'application/json' },
  });
  const [response] = await once(
    sent.end(typeof body === 'string' ? body : JSON.stringify(body)),
    'response',
  );
  return `${response.statusCode} ${await text(response)}`;
}

async function createAndStart(settings: object): Promise<string> {
  const created = await call('POST /containers/create?name=a', { Image: 'busybox', ...settings });
  if (!created.startsWith('201')) return created;
  return call('POST /containers/a/start').finally(() => call('DELETE /containers/a?force=1'));
}

async function execute(program: string): Promise<string> {
  const made = await call('POST /containers/web/exec', {
    Cmd: [program],
    AttachStdout: true,
    Tty: true,
  });
  return call(`POST /exec/${JSON.parse(made.slice(4)).Id}/start`, { Tty: true });
}

async function asDocker(line: string, input = ''): Promise<string> {
  const { code, stderr } = await world.run(['--as-docker', ...line.split(' ')], { input });
  return `${code} ${stderr.split('\n').find((one) => /\berror [A-Z]/.test(one))}`;
}

const publishing = (HostPort: string) => ({ PortBindings: { '80/tcp': [{ HostPort }] } });

const requests = [
  ['GET /containers/x/json'],
  ['GET /images/x/json'],
  ['GET /images/x:1/history'],
  ['GET /images/0123456789ab/json'],
  ['GET /volumes/x'],
  // No ID begins with this name.
  ['GET /networks/no-x'],
  ['GET /exec/x/json'],
  ['DELETE /images/busybox'],
  ['POST /images/x/tag?repo=y'],
  ['POST /images/busybox/tag?repo=Y'],
  ['POST /networks/create', { Name: 'back' }],
  ['POST /networks/create', { Name: 'host' }],
  ['POST /networks/create', { Name: 'b', IPAM: { Config: [{ Subnet: '10.9.0.0/25' }] } }],
  ['POST /volumes/create', { Name: 'a b' }],
  ['POST /containers/create', '{'],
  ['POST /containers/create?name=a%20b', { Image: 'busybox' }],
  ['POST /containers/web/rename?name=a%20b'],
  ['POST /containers/idle/exec', { Cmd: ['true'] }],
  ['POST /containers/web/exec', { Cmd: [] }],
] as const;

const containers = [
  { Image: 'x' },
  { Image: 'X' },
  { Cmd: ['nothing'] },
  { Cmd: ['/etc'] },
  { StopSignal: 'X' },
  { MacAddress: 'x' },
  { NetworkingConfig: { EndpointsConfig: { back: { IPAMConfig: { IPv4Address: 'x' } } } } },
  ...[
    publishing('8001'),
    publishing('8002'),
    { PortBindings: { '99999/tcp': [{ HostPort: '1' }] } },
    { IpcMode: 'x' },
    { NetworkMode: 'container:x' },
    { LogConfig: { Type: 'x' } },
    { LogConfig: { Type: 'local', Config: { x: '1' } } },
    { RestartPolicy: { Name: 'x' } },
    { Runtime: 'x' },
    { ExtraHosts: ['a:x'] },
    { CapAdd: ['X'] },
    { Mounts: [{ Type: 'bind', Source: '/nothing', Target: '/a' }] },
  ].map((HostConfig) => ({ HostConfig })),
];

const commands = [
  'run --rm --name b busybox nothing',
  'run --rm --name c busybox /etc',
  'run --rm --name d -p 8002:80 busybox true',
  'run --rm --pull never x',
  'exec web nothing',
  'rm web',
  'port web 81',
  'cp web:/nothing .',
  'pull X',
  `pull ${new URL(process.env['FLOTILLA_TEST_MIRROR'] ?? '').host}/x`,
  'compose up',
  'compose nothing',
];

const services = [
  'container_name: web',
  'container_name: both, scale: 2',
  'ports: ["8001:80"]',
  'secrets: [s]',
  'depends_on: [off]',
  'networks: [n]',
  'command: [nothing]',
];

test("errors have Docker's words, through the socket and from the command `docker`", async () => {
  const lines: string[] = [];
  const note = (what: unknown, answer: string) =>
    lines.push(JSON.stringify(what), `    ${answer.trim()}`);
  for (const one of requests) note(one, await call(...one));
  for (const one of containers) note(one, await createAndStart(one));
  for (const one of ['nothing', '/etc']) note(['exec', one], await execute(one));
  for (const one of commands) note(one, await asDocker(one));
  for (const one of services) {
    const file = `services: {a: {image: busybox, ${one}}, off: {image: x, profiles: [p]}}
secrets: {s: {environment: UNSET}}
networks: {n: {ipam: {config: [{subnet: 10.9.0.0/25}]}}}`;
    note(one, await asDocker('compose -p p -f - up -d', file));
  }
  await world.ok(['compose', '-p', 'p', 'down']);
  const steady = `${lines.join('\n')}\n`
    .replaceAll(world.dir, 'DIR')
    .replaceAll(/127\.0\.0\.1:\d+/g, 'REGISTRY')
    .replaceAll(/(?<=be executed: ).*(?=: permission denied)|(?<=address already in use by ).*/g, '…')
    .replace('web, idle', 'idle, web');
  await expect(steady).toMatchFileSnapshot('error-words.golden');
});
