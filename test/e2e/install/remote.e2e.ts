import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { startSwarm } from '../../lab/start-swarm.ts';
import { condaPrefix, hasMicromamba, noMicromamba } from '../programs.ts';
import { checkout, giveOwnSystem, ok, sh } from './packages.ts';

// node3 is a laptop outside the cluster. Its user is not root, and its Node.js says that it runs on macOS, sees no
// /proc and has no packages.
const dir = mkdtempSync(join(tmpdir(), 'remote-'));
const key = join(dir, 'key');
let lab: Lab;
let server: Machine;
let worker: Machine;
let laptop: Machine;

const files = {
  'shop/Dockerfile': 'FROM busybox\nCOPY www /www\n',
  'shop/www/deep/index.html': 'built',
  'shop/conf/motd': 'mounted',
  'shop/password': 'secret',
  'shop/app.env': 'COLOUR=blue',
  'shop/compose.yaml': `
services:
  web:
    build: .
    init: true
    command: [sh, -c, 'echo started; nc -ll -p 7 -e cat & exec httpd -f -p 127.0.0.1:80 -h /www']
    env_file: app.env
    volumes: ['./conf:/conf:ro']
    secrets: [password]
    deploy: {placement: {constraints: ['node.hostname == \${NODE:-node1}']}}
secrets: {password: {file: password}}
`,
  'shop/writable.yaml':
    "services:\n  db:\n    image: busybox\n    volumes: ['${DATA}:/data']\n    command: sleep 1d\n    stop_signal: KILL\n",
  'darwin.cjs': "Object.defineProperty(process, 'platform', { value: 'darwin' });",
  // Sends 8 MB, ends its side, and still gets all of it back.
  'echo.cjs': `const sent = require('crypto').randomBytes(8 << 20), got = [];
    require('net').connect({ port: 7007, host: '127.0.0.1', allowHalfOpen: true }).end(sent)
      .on('data', (chunk) => got.push(chunk)).on('end', () => console.log(sent.equals(Buffer.concat(got))));`,
};

beforeAll(async () => {
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key]);
  const known = { '.ssh/known_hosts': `* ${readFileSync(`${key}.pub`, 'utf8')}` };
  for (const [name, text] of Object.entries({
    ...files,
    ...known,
    '.ssh/id_ed25519': readFileSync(key),
  })) {
    mkdirSync(dirname(join(dir, 'home', name)), { recursive: true });
    writeFileSync(join(dir, 'home', name), text, { mode: name.startsWith('.ssh') ? 0o600 : 0o644 });
  }
  lab = await openLab({ nodes: 3, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [server, worker, laptop] = lab.machines as [Machine, Machine, Machine];
  for (const machine of [server, laptop]) giveOwnSystem(machine);
  await ok(
    server,
    `ln -s ${checkout}/bin/flotilla /usr/local/bin/flotilla; ln -sf flotilla /usr/local/bin/docker
    mkdir -p /run/sshd; cp ${key}.pub /etc/ssh/keys
    /usr/sbin/sshd -f /dev/null -h ${key} -o AuthorizedKeysFile=/etc/ssh/keys \
      -o "SetEnv=$(env | grep ^FLOTILLA_ | tr '\\n' ' ')" </dev/null >/dev/null 2>&1`,
  );
  await ok(
    laptop,
    `useradd --home-dir /opt/me me; cp -a ${dir}/home /opt/me; chown -R me /opt/me
    mkdir /opt/client; cp -aL ${checkout}/bin ${checkout}/dist ${checkout}/packaging /opt/client
    touch /opt/client/bin/node; mount --bind ${process.execPath} /opt/client/bin/node`,
  );
}, 300_000);
afterAll(async () => {
  await lab.close();
  rmSync(dir, { recursive: true });
});

function asUser(script: string): string {
  writeFileSync(join(dir, 'script'), `cd /opt/me/shop\n${script}`);
  return `cp ${dir}/script /opt/script; cd /; unshare -m sh -ec 'mount -t tmpfs none /proc
    exec setpriv --reuid=me --regid=me --clear-groups env -i HOME=/opt/me PATH=/opt/client/bin:/usr/bin:/bin \
      NODE_OPTIONS="--require /opt/me/darwin.cjs" sh -e /opt/script'`;
}
const user = (script: string) => ok(laptop, asUser(script));
const attempt = (script: string) => sh(laptop, asUser(script));

const seen =
  "flotilla compose exec -T web sh -c 'echo $(cat /www/deep/index.html) $(cat /conf/motd) $(cat /run/secrets/password) $COLOUR'";

test('a project is built and deployed on a single server, with its files', async () => {
  await user('flotilla context create prod --docker host=ssh://root@node1; flotilla context use prod');
  await user('flotilla compose up --build -d --wait');
  expect(await user(seen)).toBe('built mounted secret blue');
  expect(await server.ok(['ps', '--format', '{{.Names}}'])).toBe('shop-web-1\n');
});

test("a writable path gets the laptop's files, also those that were edited before a restart", async () => {
  const compose = 'DATA=./plugins flotilla compose -p other -f writable.yaml';
  await user(`mkdir plugins; ${compose} up -d; echo one >plugins/a`);
  expect((await attempt(`${compose} up -d`)).stderr).toMatch(/Path \.\/plugins +Sent.*1 file to node1/);
  await user(`echo two >plugins/a; ${compose} restart`);
  expect(await user(`${compose} exec -T db cat /data/a`)).toBe('two');
  const refused = await attempt(
    `mkdir big; truncate -s 2G big/a; DATA=./big flotilla compose -p big -f writable.yaml up -d`,
  );
  expect(refused.stderr).toMatch(/writable\.yaml:4.*node1 would not get the files in \.\/big/s);
  await user(`rm -r big; ${compose} down`);
}, 180_000);

test('a restart names the edited file of which the containers have a copy', async () => {
  const { stderr } = await attempt(
    'echo edited >conf/motd; flotilla compose restart; printf mounted >conf/motd',
  );
  expect(stderr).toContain('./conf has changed');
});

test('on a cluster, logs, exec and cp reach a container on a worker', async () => {
  await startSwarm([server, worker]);
  await user('echo changed >conf/motd; NODE=node2 flotilla compose up --build -d --wait');
  expect(await worker.ok(['ps', '--format', '{{.Names}}'])).toBe('shop-web-1\n');
  expect(await user(seen)).toBe('built changed secret blue');
  expect(await user('flotilla compose logs --no-log-prefix')).toBe('started');
  expect(
    await user(`head -c 5000000 /dev/urandom >../big; flotilla compose cp ../big web:/big
      flotilla cp shop-web-1:/big ../back; cmp ../big ../back
      flotilla compose cp www web:/tmp/; flotilla compose exec -T web cat /tmp/www/deep/index.html
      flotilla compose exec -T web cat <../big | cmp - ../big
      flotilla compose exec -T web sh -c 'exit 7' || echo " $?"`),
  ).toBe('built 7');
});

test("port-forward reaches a server on the container's loopback, and continues after an update", async () => {
  const printed = await user(`
    flotilla port-forward shop_web 8080:80 7007:7 8099:99 >../forwarding 2>&1 & pid=$!
    until grep -q :99 ../forwarding; do kill -0 $pid || { cat ../forwarding; exit 1; }; sleep 0.1; done
    page() { curl -sS --retry 20 --retry-delay 1 --retry-all-errors http://127.0.0.1:8080/deep/; echo; }
    page; node ../echo.cjs
    curl -s http://127.0.0.1:8099 || true
    printf again >www/deep/index.html; NODE=node2 flotilla compose up --build -d --wait >&2; page
    flotilla compose port-forward web 8080:80 2>&1 || true
    kill $pid; wait $pid; cat ../forwarding`);
  expect(printed).toMatch(/^built\ntrue\nagain\n.*can't listen on port 8080 of 127.0.0.1: it is in use/);
  expect(printed).toContain('127.0.0.1:8080 -> shop-web-1:80\n');
  expect(printed).toContain("WARN can't connect to port 99 of shop-web-1: nothing listens on it");
});

test('a machine that refuses the user is an error with the reason from ssh', async () => {
  const { code, stderr } = await attempt('flotilla -H ssh://root@node2 ps');
  expect(stderr).toMatch(/can't reach the daemon on node2: ssh: .*Connection refused/);
  expect(code).toBe(4);
});

test('nothing stays on either machine', async () => {
  await expect.poll(() => ok(laptop, 'pgrep -u me -a || true'), { timeout: 20_000 }).toBe('');
  await expect.poll(() => ok(server, 'pgrep -af serve-[s]tdio || true'), { timeout: 20_000 }).toBe('');
});

test("Docker's command uses the same context", async ({ skip }) => {
  skip(!hasMicromamba, noMicromamba);
  const prefix = await condaPrefix('docker-cli=29.5.2');
  await ok(laptop, `cp ${prefix}/bin/docker /opt/real-docker`);
  expect(
    await user(
      "/opt/real-docker context show; /opt/real-docker -c prod version -f '{{.Server.APIVersion}}'",
    ),
  ).toBe('prod\n1.51');
}, 300_000);
