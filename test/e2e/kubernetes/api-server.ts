import { spawn } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { Agent, request } from 'node:https';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { condaPrefix, needDebian } from '../programs.ts';

/** Starts kube-apiserver and its etcd on loopback, with their files in `dir`. Nothing runs pods. */
export async function startApiServer(dir: string) {
  const [prefix] = await Promise.all([
    condaPrefix('kubernetes-server=1.34.3'),
    needDebian('etcd=etcd-server'),
  ]);
  const port = 21_020;
  const [url, etcd, peer] = [
    `https://127.0.0.1:${port}`,
    `http://127.0.0.1:${port + 1}`,
    `http://127.0.0.1:${port + 2}`,
  ];
  const token = randomUUID();
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  writeFileSync(join(dir, 'accounts.key'), privateKey.export({ type: 'sec1', format: 'pem' }));
  writeFileSync(join(dir, 'tokens.csv'), `${token},admin,admin,system:masters\n`);
  let log = '';
  const start = (program: string, flags: string) => {
    const child = spawn(program, flags.split(/\s+/), {
      cwd: dir,
      env: { PATH: process.env['PATH'] },
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    child.stderr.on('data', (chunk) => (log = (log + chunk).slice(-4000)));
    return { child, ended: once(child, 'close') };
  };
  const processes = [
    start(
      'etcd',
      `--data-dir=etcd --listen-client-urls=${etcd} --advertise-client-urls=${etcd} --listen-peer-urls=${peer}
      --initial-advertise-peer-urls=${peer} --initial-cluster=default=${peer}`,
    ),
    start(
      join(prefix, 'bin/kube-apiserver'),
      `--etcd-servers=${etcd} --bind-address=127.0.0.1 --advertise-address=127.0.0.1 --secure-port=${port}
      --cert-dir=certs --token-auth-file=tokens.csv --authorization-mode=RBAC
      --service-account-key-file=accounts.key
      --service-account-signing-key-file=accounts.key --service-account-issuer=${url} --allow-privileged=true
      --service-cluster-ip-range=10.96.0.0/16 --endpoint-reconciler-type=none --enable-priority-and-fairness=false`,
    ),
  ];
  // The server makes its own certificate when it starts.
  const agent = new Agent({ keepAlive: true, maxSockets: 4, rejectUnauthorized: false });
  const call = (method: string, path: string, body = '', type = 'application/json') =>
    new Promise<{ status: number; text: string }>((resolve, reject) => {
      const headers = { authorization: `Bearer ${token}`, 'content-type': type };
      const sent = request(url + path, { method, agent, headers }, (response) => {
        let text = '';
        response
          .setEncoding('utf8')
          .on('data', (chunk) => (text += chunk))
          .on('error', reject);
        response.on('end', () => resolve({ status: response.statusCode ?? 0, text }));
      });
      sent.on('error', reject).end(body);
    });
  const stop = async () => {
    agent.destroy();
    for (const { child } of processes) child.kill('SIGKILL');
    await Promise.all(processes.map((one) => one.ended));
  };
  const deadline = Date.now() + 240_000;
  while ((await call('GET', '/readyz').catch(() => null))?.status !== 200) {
    if (Date.now() > deadline || processes.some(({ child }) => child.exitCode !== null)) {
      await stop();
      throw new Error(`the API server did not start:\n${log}`);
    }
    await pause(200);
  }
  return { url, token, authority: join(dir, 'certs/apiserver.crt'), call, stop };
}

export function pathOf({ apiVersion, kind, metadata: { name, namespace } }): string {
  const plural = `${kind.toLowerCase().replace(/s$/, 'se').replace(/y$/, 'ie')}s`;
  const scope = namespace === undefined ? '' : `/namespaces/${namespace}`;
  return `/${apiVersion === 'v1' ? 'api' : 'apis'}/${apiVersion}${scope}/${plural}/${name}`;
}
