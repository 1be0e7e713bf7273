import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createClient } from '../../src/api/client.ts';
import { ping } from '../../src/api/ping.ts';
import { fallingBack } from '../../src/cli/remote/fall-back.ts';
import { tlsTransport } from '../../src/cli/remote/tls-transport.ts';

const swarm = {
  version: 1,
  createdMs: 0,
  updatedMs: 0,
  settings: {},
  certificate: '',
  isRotating: false,
};

/** Starts a manager on 127.0.0.2, with a certificate for one name. */
async function startManager(name: string, id: string) {
  const cwd = mkdtempSync(join(tmpdir(), 'fallback-'));
  const request = 'req -x509 -newkey ed25519 -nodes -out cert -keyout key';
  execFileSync('openssl', [...request.split(' '), '-subj', `/CN=${name}`], { cwd, stdio: 'ignore' });
  const [cert, key] = ['cert', 'key'].map((one) => readFileSync(join(cwd, one)));
  const asked = [];
  const server = createServer({ cert, key }, ({ url }, response) => {
    asked.push(url);
    response.writeHead(200, { 'content-type': 'application/json', connection: 'close' });
    response.end(JSON.stringify(url === ping.path ? 'pong' : { ...swarm, id }));
  });
  await once(server.listen(0, '127.0.0.2'), 'listening');
  const { port } = server.address();
  const dead = createServer().on('connection', (socket) => socket.destroy());
  await once(dead.listen(port, '127.0.0.3'), 'listening');
  onTestFinished(() => {
    server.close();
    dead.close();
    rmSync(cwd, { recursive: true });
  });
  return { asked, port, caFile: join(cwd, 'cert') };
}

test.for([
  ['stands in', 'ops.test', 'ours', 'pong', ['/v1/swarm/settings', '/v1/ping']],
  ['of another cluster only says so', 'ops.test', 'theirs', 'CLI_REMOTE', ['/v1/swarm/settings']],
  ["without the context's name gets no request", 'other.test', 'ours', 'CLI_REMOTE', []],
])('over https, a manager %s', async ([, name, id, result, requests]) => {
  const { asked, port, caFile } = await startManager(name, id);
  const routeTo = async (via: string) => {
    const { send } = await tlsTransport({
      address: `https://ops.test:${port}`,
      origin: 'context prod',
      caFile,
      via,
    });
    return { host: via, send, probe: send };
  };
  const [own, other] = [await routeTo('127.0.0.3'), await routeTo('127.0.0.2')];
  const said = [];
  const send = fallingBack({ clusterId: 'ours', own, others: [other], last: own }, (line) =>
    said.push(line),
  );
  const answer = await createClient(send)
    .call(ping, {})
    .catch((error) => error.code);
  expect([answer, asked], said.join('\n')).toEqual([result, requests]);
});
