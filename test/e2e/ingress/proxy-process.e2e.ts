import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { expect, test } from 'vitest';
import { Haproxy } from '../../../src/ingress/haproxy.ts';
import { findHaproxy } from '../../../src/ingress/requirements.ts';
import { realClock } from '../../../src/os/real-clock.ts';
import { routed, server } from '../../ingress/routed.ts';
import {
  a,
  apply,
  b,
  dir,
  get,
  httpsPort,
  listen,
  namesOf,
  patiently,
  plain,
  proxy,
  reopen,
  tls,
  workerPid,
} from './proxy-fixture.ts';

// The life of HAProxy's processes. The tests build on each other.

test('a taken port is reported with its program, and the proxy starts when it is free', async () => {
  const other = createServer();
  await listen(other, httpsPort);
  await proxy.apply({ services: [routed('web', plain, [server('a', a)])], tls: null });
  expect((await proxy.status()).error?.message).toMatch(
    new RegExp(`port ${httpsPort}, .*pid ${process.pid}`),
  );
  other.close();
  await expect.poll(() => proxy.status(), patiently).toEqual({ isRunning: true, error: null });
  expect(await namesOf('http://plain.test')).toEqual(['a']);
  expect(readFileSync(`/proc/${await workerPid()}/status`, 'utf8')).toMatch(
    /^Uid:\s+[1-9][^]*^CapEff:\s+0+$/m,
  );
});

test('the access log has no queries, and goes on across reloads', async () => {
  const lines: string[] = [];
  const end = new AbortController();
  await apply(routed('web', [{ host: 'shop.test' }, ...plain], [server('b', b)]));
  await get('http://plain.test/before?token=secret');
  const reading = (async () => {
    for await (const some of proxy.accessLog(end.signal)) lines.push(...some);
  })();
  const paths = () =>
    lines.flatMap((one) => / (\/before|\/after)\S* HTTP\/1.1 plain.test$/.exec(one)?.[1] ?? []);
  await expect.poll(paths, patiently).toEqual(['/before']);
  await apply(routed('web', [...plain, { host: 'shop.test' }], [server('a', a)]));
  await get('http://plain.test/after');
  await expect.poll(paths, patiently).toEqual(['/before', '/after']);
  end.abort();
  await reading;
  const all = (await Array.fromAsync(proxy.accessLog(null))).flat().join('\n');
  expect(all).toMatch(/127.0.0.1 r_\w+ b 200 .* GET \/before [^]* GET \/after /);
  expect(all).not.toContain('secret');
});

test('a new daemon adopts the proxy with its certificates, and starts it again if it dies', async () => {
  const pid = await workerPid();
  await proxy.close();
  expect(await namesOf('https://shop.test')).toEqual(['a']);
  await reopen();
  await proxy.apply({
    services: [routed('web', [...plain, { host: 'shop.test' }], [server('b', b)])],
    tls: null,
  });
  expect(await workerPid()).toBe(pid);
  for (const victim of [
    async () => pid,
    async () => Number(readFileSync(`${dir}/the proxy/haproxy.pid`, 'utf8')),
  ]) {
    const before = await workerPid();
    process.kill(await victim(), 'SIGKILL');
    await expect.poll(async () => (await workerPid()) || before, patiently).not.toBe(before);
    expect(await namesOf('https://shop.test')).toEqual(['b']);
  }
});

test('a proxy that hangs is replaced', async () => {
  const before = await workerPid();
  process.kill(before, 'SIGSTOP');
  await expect.poll(() => existsSync(`/proc/${before}/fd/0`), { timeout: 50_000 }).toBe(false);
  await expect.poll(() => namesOf('https://shop.test'), patiently).toEqual(['b']);
}, 90_000);

test('a proxy whose program was replaced is reloaded', async () => {
  const [own, program] = [`${dir}/the proxy`, `${dir}/haproxy`];
  const services = [routed('web', plain, [server('a', a)])];
  await apply(...services);
  await proxy.close();
  const haproxy = new Haproxy({ dir: own, clock: realClock });
  await haproxy.kill();
  copyFileSync(await findHaproxy(), program);
  const options = [
    '-W',
    '-D',
    '-S',
    `${own}/master.sock`,
    '-p',
    `${own}/haproxy.pid`,
    '-f',
    `${own}/haproxy.cfg`,
  ];
  execFileSync(program, options, { cwd: own, stdio: 'ignore' });
  await expect.poll(() => haproxy.structure().catch(() => null), patiently).not.toBeNull();
  rmSync(program);
  copyFileSync(await findHaproxy(), program);
  expect([await haproxy.isRunning(), await haproxy.replacedFiles()]).toEqual([
    true,
    [expect.stringContaining(program)],
  ]);
  await reopen();
  await apply(...services);
  expect(await haproxy.replacedFiles()).toEqual([]);
  expect(await namesOf('http://plain.test')).toEqual(['a']);
});

test('without routes, nothing is left', async () => {
  await proxy.apply({ services: [], tls });
  await expect(get('http://plain.test')).rejects.toThrow('ECONNREFUSED');
  expect(existsSync(`${dir}/the proxy`)).toBe(false);
});
