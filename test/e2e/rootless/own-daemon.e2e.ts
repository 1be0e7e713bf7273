import { once } from 'node:events';
import { existsSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { needDebian } from '../programs.ts';
import { type Laptop, startLaptop } from './laptop.ts';

// An ordinary user's day. Each test continues where the one before has ended. Limits and systemd: test/vm.
const mirror = process.env['FLOTILLA_TEST_MIRROR'] ?? '';
let laptop: Laptop;
beforeAll(async () => {
  await needDebian('haproxy=haproxy');
  laptop = await startLaptop(mirror);
}, 180_000);
afterAll(() => laptop.close());

const site = (page: string): string => `
services:
  web:
    build: .
    restart: unless-stopped
    init: true
    command: sh -c "echo ${page} > /www/index.html; exec httpd -f -p 80 -h /www"
    healthcheck: {test: [CMD, wget, -qO-, "http://127.0.0.1/"], interval: 1s, start_period: 60s, start_interval: 200ms}
    ports: ["8080:80", "127.0.0.1:8081:80"]
    x-ingress: [{host: site.localhost, port: 80}]
    develop: {watch: [{path: pages, action: sync, target: /www}]}
  worker:
    image: busybox
    init: true
    user: "1000"
    command: [sleep, infinity]
    volumes: [kept:/tmp, ./out:/out]
volumes: {kept: {}}
`;
const compose = (words: string): Promise<string> => laptop.ok(`cd site; flotilla compose ${words}`);
const pages = (): Promise<string> =>
  laptop.ok(
    'curl -fsS http://127.0.0.1:8080 http://127.0.0.1:8081; curl -fsSk https://site.localhost:7443',
  );
/** A function that the scripts of the package call. */
const packaging = (name: string): Promise<string> =>
  laptop.asRoot(`sh -euc '. "\${0%/*}/common.sh"; ${name}' ${laptop.dir}/checkout/packaging/test`);
const containerPids = (): Promise<string> =>
  laptop.ok('flotilla inspect -f {{.State.Pid}} site-web-1 site-worker-1');

test('without subordinate IDs, the command and doctor name the command that adds them', async () => {
  writeFileSync(join(laptop.dir, 'subids'), 'bob:100000:65536\n');
  const [ps, doctor] = await Promise.all([laptop.run('flotilla ps'), laptop.run('flotilla doctor')]);
  writeFileSync(join(laptop.dir, 'subids'), 'ada:200000:65536\n');
  const fix = 'sudo usermod --add-subuids 165536-231071 --add-subgids 165536-231071 ada';
  expect(ps).toMatchObject({ code: 4, stderr: expect.stringContaining(fix) });
  expect(doctor).toMatchObject({ code: 1, stdout: expect.stringContaining(`fix: ${fix}`) });
});

test('a daemon that fails to start shows why', async () => {
  const ran = await laptop.run('FLOTILLA_INGRESS_HTTP_PORT=many flotilla ps');
  expect(ran).toMatchObject({ code: 4, stderr: expect.stringContaining('DAEMON_BAD_CONFIG') });
});

test('the first `up` starts a daemon, which builds, and serves ports, routes and names', async () => {
  laptop.write('site/compose.yaml', site('one'));
  laptop.write('site/pages/a.txt', 'a');
  // The second step hides a directory of the first.
  laptop.write(
    'site/Dockerfile',
    'FROM busybox\nRUN mkdir /www && touch /www/old\nRUN rm -r /www && mkdir /www && chown 999:999 /www\n',
  );
  await laptop.ok('mkdir -m 777 site/out');
  await compose('up -d --wait');
  expect(await pages()).toBe('one\none\none');
  expect(await compose('exec -T worker wget -qO- http://web')).toBe('one');
  expect(await compose('exec -T web sh -c "ls /www; stat -c %u /www"')).toBe('index.html\n999');
  expect(existsSync(join(laptop.home, '.local/share/flotilla/engine'))).toBe(true);
  const saved = await laptop.ok(`mkdir saved; flotilla save site-web | tar -x -C saved
    for blob in saved/blobs/sha256/*; do tar -tf $blob 2>/dev/null | grep www || true; done`);
  expect(saved).toContain('www/.wh..wh..opq');
});

test("the UI and Docker's socket answer, and doctor finds nothing missing", async () => {
  expect(await laptop.ok('flotilla ui --no-open')).toContain('http://127.0.0.1:7380/');
  expect(await laptop.ok('curl -fsS http://127.0.0.1:7380/')).toContain('<html');
  const info = await laptop.ok(
    'curl -fsS --unix-socket /run/user/4321/flotilla/docker.sock http://docker/info',
  );
  expect(JSON.parse(info)).toMatchObject({
    ContainersRunning: 2,
    SecurityOptions: expect.arrayContaining(['name=rootless']),
  });
  const checks = await laptop.ok('flotilla doctor');
  for (const name of ['iproute2', 'container network']) expect(checks).toContain(`✔ ${name}`);
});

test("Testcontainers starts a container that gets a port and the daemon's socket", async () => {
  const socket = '/run/user/4321/flotilla/docker.sock';
  laptop.write(
    'users-test.mjs',
    `import { GenericContainer, Wait } from '${laptop.dir}/checkout/node_modules/testcontainers/build/index.js';
    const web = await new GenericContainer('busybox')
      .withCommand(['httpd', '-f', '-h', '/www'])
      .withCopyContentToContainer([{ content: 'hello', target: '/www/index.html' }])
      .withBindMounts([{ source: '${socket}', target: '/docker.sock' }])
      .withExposedPorts(80)
      .withWaitStrategy(Wait.forHttp('/', 80))
      .start();
    const page = await fetch('http://' + web.getHost() + ':' + web.getMappedPort(80));
    console.log(await page.text(), (await web.exec(['stat', '-c', '%i', '/docker.sock'])).output.trim());
    await web.stop();`,
  );
  // Ryuk's image is only on Docker Hub. Where /.dockerenv exists, the library would not connect to localhost.
  const said = await laptop.ok(`export DOCKER_HOST=unix://${socket} TMPDIR=$HOME
    TESTCONTAINERS_RYUK_DISABLED=true TESTCONTAINERS_HOST_OVERRIDE=localhost $FLOTILLA_NODEJS users-test.mjs`);
  expect(said).toBe(`hello ${await laptop.ok(`stat -c %i ${socket}`)}`);
});

test("an image's devices are left out, and its files of IDs that ada lacks are refused with the reason", async () => {
  await laptop.ok('tar -c --owner=0 --group=0 -C / dev/null etc/subuid | flotilla import - devices');
  const ran = await laptop.run('tar -c --owner=100000 -C / etc/subuid | flotilla import - far');
  expect(ran).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/ENGINE_ID_UNMAPPED.*100000.*subuid/),
  });
});

test("the daemon has pulled from the host's loopback, which containers can't reach", async () => {
  const ran = await laptop.run(
    `flotilla exec site-web-1 wget -qO- ${mirror.replace('127.0.0.1', '10.0.2.2')}/v2/`,
  );
  expect(ran).toMatchObject({ code: 1, stderr: expect.stringContaining('Connection refused') });
});

test('an update loses no request', async () => {
  const load = laptop.run(
    `until [ -e enough ]; do
    curl -fsS http://127.0.0.1:8080; curl -fsSk https://site.localhost:7443; sleep 0.02; done`,
    { timeoutMs: 120_000 },
  );
  laptop.write('site/compose.yaml', site('two'));
  await compose('up -d --wait').finally(() => laptop.write('enough', ''));
  expect(await load).toMatchObject({ code: 0, stderr: '', stdout: expect.stringContaining('one') });
  expect(await pages()).toBe('two\ntwo\ntwo');
});

test('`watch` copies a changed file', async () => {
  const watch = laptop.start('cd site; echo $$ >../watch.pid; exec flotilla compose watch --no-up 2>&1');
  const closed = once(watch, 'close');
  let said = '';
  watch.stdout?.on('data', (chunk) => (said += chunk));
  await expect.poll(() => said).toContain('Watch enabled');
  await laptop.ok('echo new >site/pages/b.txt');
  await expect.poll(() => laptop.ok('curl -s http://127.0.0.1:8080/b.txt')).toBe('new');
  await laptop.ok('kill $(cat watch.pid)');
  await closed;
});

test('what needs root is refused before anything starts', async () => {
  laptop.write(
    'greedy/compose.yaml',
    `services:
      low: {image: busybox, ports: ["80:80"]}
      taken: {image: busybox, ports: ["127.0.0.1:${new URL(mirror).port}:80"]}
      host: {image: busybox, network_mode: host}
      closed: {image: busybox, volumes: [/usr/greedy:/data]}
      far: {image: busybox, user: "70000"}`,
  );
  const [up, run, swarm] = await Promise.all([
    laptop.run('cd greedy; flotilla compose up -d'),
    laptop.run('flotilla run --rm --pid host busybox true'),
    laptop.run('flotilla swarm init'),
  ]);
  expect(up.code).toBe(1);
  for (const words of [
    'ip_unprivileged_port_start=80',
    'NET_PORT_IN_USE',
    'network_mode needs root',
    'neither open nor create /usr/greedy',
    '/etc/subuid',
  ])
    expect(up.stderr).toContain(words);
  expect(run.stderr).toContain('pid needs root');
  const create = `curl -s -o /dev/null -w '%{http_code}' --unix-socket /run/user/4321/flotilla/docker.sock \\
    --json '{"Image":"busybox","HostConfig":{"NetworkMode":"host"}}' http://docker/containers/create`;
  expect(await laptop.ok(create)).toBe('400');
  expect(swarm).toMatchObject({ code: 1, stderr: expect.stringContaining('DAEMON_NEEDS_ROOT') });
  expect(await laptop.ok('flotilla ps -a; flotilla network ls')).not.toContain('greedy');
});

test('containers, ports and routes survive the daemon, and an upgrade', async () => {
  const before = await containerPids();
  await laptop.ok('kill -9 $(cat /run/user/4321/flotilla/daemon.pid)');
  expect(await pages()).toBe('two\ntwo\ntwo');
  expect(await containerPids()).toBe(before);
  await laptop.ok('flotilla rootless restart');
  const daemonPid = (): Promise<string> => laptop.ok('flotilla info -f {{.DaemonPid}}');
  const former = await daemonPid();
  await packaging('restart_users_daemons');
  await expect.poll(() => daemonPid().catch(() => former), { timeout: 60_000 }).not.toBe(former);
  expect(await containerPids()).toBe(before);
  expect(await pages()).toBe('two\ntwo\ntwo');
});

test("beside root's daemon, the refusal names both choices, and `enable` follows restart policies", async () => {
  await compose('exec -T worker sh -c "echo kept >/tmp/note; mkdir /out/dir; touch /out/dir/file"');
  await Promise.all([laptop.ok('flotilla rootless stop'), laptop.asRoot('flotilla ps')]);
  await expect.poll(() => laptop.asRoot('ps -u ada,200999 -o args= || true')).toBe('');
  const refused = await laptop.run('flotilla ps');
  expect(refused.code).toBe(4);
  expect(refused.stderr).toMatch(/usermod -aG flotilla[^]*flotilla rootless enable/);
  expect(await laptop.ok('flotilla rootless enable')).toContain(
    'DOCKER_HOST=unix:///run/user/4321/flotilla/docker.sock',
  );
  await expect.poll(() => pages().catch(String), { timeout: 60_000 }).toBe('two\ntwo\ntwo');
  expect(await compose('ps --services --status running')).toBe('web');
  await compose('start');
  expect(await compose('exec -T worker cat /tmp/note')).toBe('kept');
});

test('removing the package waits until the containers of users have stopped', async () => {
  await packaging('stop_users_daemons');
  expect(await laptop.asRoot('ps -u ada,200999 -o stat=,args= | grep -v ^Z || true')).not.toMatch(
    /httpd|infinity|daemon\.js/,
  );
});

test('`down` frees the ports, `rootless rm` removes files of other users, and `disable` is the way back', async () => {
  await compose('down -v -t 0');
  await expect.poll(() => laptop.ok('ss -Hltn | grep -E ":(808.|7080|7443) " || true')).toBe('');
  expect(statSync(join(laptop.home, 'site/out/dir/file')).uid).toBe(200_999);
  expect((await laptop.run('rm -r site/out')).code).toBe(1);
  expect((await laptop.run('flotilla rootless rm .local')).stderr).toContain('flotilla rootless stop');
  await laptop.ok('flotilla rootless rm site/out && test ! -e site/out');
  await laptop.ok('flotilla rootless disable');
  expect((await laptop.run('flotilla ps')).stderr).toContain('WIRE_DENIED');
});
