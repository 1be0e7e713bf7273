import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll } from 'vitest';
import { eventually } from './world.ts';

/** `secret`, hashed with bcrypt. */
const users = 'me:$2y$05$sgG7d6zs4NbHsOdprx6O9uQA.Zt8sVLsjrRMLFsIQN4Ebf9YL/yxO\n';

/** Debian's docker-registry with TLS, for the user `me` with the password `secret`. `take` gets its host. */
export function usePrivateRegistry(dirOf: () => string, take: (registry: string) => void): void {
  let server: ChildProcess;
  beforeAll(async () => {
    const port = 21_010;
    const registry = `127.0.0.1:${port}`;
    const dir = dirOf();
    const request =
      'req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=127.0.0.1 -keyout key.pem -out cert.pem';
    execFileSync('openssl', request.split(' '), { cwd: dir, stdio: 'ignore' });
    writeFileSync(join(dir, 'htpasswd'), users);
    const config = {
      version: 0.1,
      log: { level: 'error', accesslog: { disabled: true } },
      storage: { filesystem: { rootdirectory: join(dir, 'registry') } },
      http: { addr: registry, tls: { certificate: join(dir, 'cert.pem'), key: join(dir, 'key.pem') } },
      auth: { htpasswd: { realm: 'test', path: join(dir, 'htpasswd') } },
    };
    writeFileSync(join(dir, 'registry.yml'), JSON.stringify(config));
    server = spawn('docker-registry', ['serve', join(dir, 'registry.yml')], {
      stdio: 'ignore',
      env: { ...process.env, OTEL_TRACES_EXPORTER: 'none' },
    });
    const answers = (): boolean =>
      spawnSync('bash', ['-c', `exec 3<>/dev/tcp/127.0.0.1/${port}`], { stdio: 'ignore' }).status === 0;
    await eventually(answers, (isThere) => isThere);
    take(registry);
  }, 60_000);
  afterAll(() => void server.kill());
}
