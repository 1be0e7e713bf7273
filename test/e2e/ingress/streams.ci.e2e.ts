import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createClient } from '../../../src/api/client.ts';
import { createExec, startExec } from '../../../src/api/sessions.ts';
import { asUser } from '../../../src/cli/remote/as-user.ts';
import { sshTransport } from '../../../src/cli/remote/ssh-transport.ts';
import { tlsTransport } from '../../../src/cli/remote/tls-transport.ts';
import { encodeFrame, frameTypes } from '../../../src/wire/frames.ts';
import { type HttpTransport, httpTransport } from '../../../src/wire/http-client.ts';
import { streamingCalls, streamingOperations } from '../../api/streaming-calls.ts';
import { eventually, home, makeWorld, type World } from '../product/world.ts';
import { needDebian } from '../programs.ts';

let world: World;
let token = '';
const timeout = 180_000;
const at = (name: string): string => join(world.dir, name);
const tokenOf = async (...args: string[]): Promise<string> =>
  /[\w-]{40,}/.exec((await world.ok(['user', 'create', ...args])).stdout)?.[0] ?? '';

beforeAll(async () => {
  await needDebian('ssh=openssh-client', 'sshd=openssh-server', 'openssl=openssl', 'curl=curl');
  world = await makeWorld();
  const script = `ssh-keygen -q -t ed25519 -N '' -f key
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout own.key -out own.pem \
      -subj /CN=localhost -addext subjectAltName=DNS:localhost`;
  execFileSync('sh', ['-ec', script], { cwd: world.dir, stdio: 'pipe' });
  const ui = { url: 'https://localhost:8443', certificateFile: at('own.pem'), keyFile: at('own.key') };
  writeFileSync(
    at('config.json'),
    JSON.stringify({ ...JSON.parse(readFileSync(at('config.json'), 'utf8')), ui }),
  );
  await world.killDaemon();
  token = await tokenOf('ann', '--role', 'admin');
  await world.ok(['run', '--rm', '-v', 'data:/data', 'busybox', 'sh', '-c', 'echo stored >/data/file']);
  await world.ok(['ui', 'publish', 'localhost', '--tls', 'internal']);
  const root = await eventually(
    () => world.run(['ingress', 'root']),
    ({ code }) => code === 0,
  );
  writeFileSync(at('root.pem'), root.stdout);
  await world.ok([
    'context',
    'create',
    'published',
    '--docker',
    `host=https://localhost,ca=${at('root.pem')}`,
  ]);
  const env = { FLOTILLA_ACCESS_TOKEN: token };
  await eventually(
    () => world.run(['--context', 'published', 'ps'], { env }),
    ({ code }) => code === 0,
    90_000,
  );
}, timeout);

afterAll(async () => {
  await world.run(['ui', 'unpublish']);
  await world.close();
}, timeout);

async function overTls(address: string, ca: string): Promise<HttpTransport> {
  const { send } = await tlsTransport({ address, origin: 'the test', caFile: at(ca) });
  return asUser(send, { FLOTILLA_ACCESS_TOKEN: token }, () => undefined);
}

/** The client starts an sshd for its one connection. */
function overSsh(): HttpTransport {
  mkdirSync('/run/sshd', { recursive: true });
  const variables = ['FLOTILLA_ROOT', 'FLOTILLA_RUN', 'FLOTILLA_CONFIG', 'HOME'].map(
    (one) => `${one}=${world.env[one]}`,
  );
  writeFileSync(
    at('sshd.conf'),
    `HostKey ${at('key')}\nAuthorizedKeysFile ${at('key.pub')}\nStrictModes no
    ForceCommand env ${variables.join(' ')} PATH=${home}/bin:${process.env['PATH']} $SSH_ORIGINAL_COMMAND\n`,
  );
  writeFileSync(at('known'), `* ${readFileSync(at('key.pub'), 'utf8')}`);
  writeFileSync(
    at('ssh.conf'),
    `ProxyCommand /usr/sbin/sshd -i -f ${at('sshd.conf')}\n` +
      `IdentityFile ${at('key')}\nUserKnownHostsFile ${at('known')}\n`,
  );
  writeFileSync(at('ssh'), `#!/bin/sh\nexec /usr/bin/ssh -F ${at('ssh.conf')} "$@"`, { mode: 0o755 });
  return sshTransport(
    { user: 'root', host: 'localhost', port: null },
    { PATH: `${world.dir}:/usr/bin` },
  );
}

const ways: Record<string, () => HttpTransport | Promise<HttpTransport>> = {
  'the socket': () => httpTransport({ socketPath: at('run/flotilla.sock') }),
  ssh: overSsh,
  TLS: () => overTls('https://localhost:8443', 'own.pem'),
  'the published address': () => overTls('https://localhost', 'root.pem'),
};

/** All that a call returns. A stream without an end is left when it has had the outcome. */
async function call(
  client,
  operation,
  { isEndless, prepared, ...input },
  outcome: RegExp,
): Promise<Buffer> {
  const signal = AbortSignal.timeout(60_000);
  const { kind } = operation.response;
  if (kind === 'message')
    return Buffer.from(JSON.stringify(await client.call(operation, input, signal)));
  if (kind === 'bytes') return buffer(client.bytes(operation, input, signal));
  let text = '';
  if (kind === 'events') {
    for await (const event of client.events(operation, input, signal)) {
      text += JSON.stringify(event);
      if ((isEndless ?? input.follow) && outcome.test(text)) break;
    }
    return Buffer.from(text);
  }
  if (operation === startExec)
    input.exec = (await client.call(createExec, { ...input, body: prepared })).id;
  const { socket, head } = await client.connect(operation, input, signal);
  socket.write(encodeFrame(frameTypes.stdin, Buffer.from('hello\n')));
  text = String(head);
  for await (const chunk of socket) if (outcome.test((text += chunk))) break;
  return Buffer.from(text);
}

test.for(Object.keys(ways))('each streaming operation works through %s', { timeout }, async (way) => {
  const client = createClient(await ways[way]());
  const results = new Map<string, Buffer>();
  const wrong: string[] = [];
  for (const [row, [given, outcome]] of Object.entries(streamingCalls)) {
    const input =
      typeof given === 'function' ? given((earlier) => results.get(earlier), at('root')) : given;
    const result = await call(client, streamingOperations.get(row), input, outcome).catch((error) =>
      Buffer.from(`${error.code}: ${error.message}`),
    );
    results.set(row, result);
    if (!outcome.test(String(result))) wrong.push(`${row}: ${String(result).slice(-200)}`);
  }
  expect(wrong).toEqual([]);
});

test(
  'a deployer runs commands through the published address, but only in their project',
  { timeout },
  async () => {
    const file = 'services: {app: {image: busybox, command: sleep 1d, stop_grace_period: 0s}}';
    const cwd = world.project({ 'compose.yaml': `name: blog\n${file}` });
    for (const name of ['blog', 'bank']) await world.ok(['compose', '-p', name, 'up', '-d'], { cwd });
    const env = {
      FLOTILLA_ACCESS_TOKEN: await tokenOf('bob', '--role', 'deployer', '--project', 'blog'),
    };
    const input = 'x'.repeat(3_000_000);
    const remote = (command: string, options = {}) =>
      world.run(['--context', 'published', ...command.split(' ')], { cwd, env, ...options });
    for (const command of ['compose exec -T app cat', 'compose run --rm -T app cat']) {
      const { code, stdout, stderr } = await remote(command, { input });
      expect([code, stdout.length], stderr).toEqual([0, input.length]);
    }
    expect((await remote('exec bank-app-1 true')).stderr).toMatch(/NOT_FOUND|DENIED|FORBIDDEN/);
    const stranger = await remote('exec blog-app-1 true', { env: { FLOTILLA_ACCESS_TOKEN: 'wrong' } });
    expect(stranger.stderr).toContain('token');
  },
);

test("the start of Docker's exec is refused, because the proxy drops its upgrade", () => {
  const headers = [`Authorization: Bearer ${token}`, 'Connection: Upgrade', 'Upgrade: tcp'];
  const options = ['-s', '--http1.1', '--noproxy', '*', '--cacert', at('root.pem'), '--json', '{}'];
  const url = 'https://localhost/v1.47/exec/0123/start';
  const answer = execFileSync('curl', [...options, ...headers.flatMap((one) => ['-H', one]), url]);
  expect(String(answer)).toContain('flotilla exec');
});
