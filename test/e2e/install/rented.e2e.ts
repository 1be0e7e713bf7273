import { execFile, execFileSync } from 'node:child_process';
import {
  chmodSync,
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { programVersion } from '../../../src/base/version.ts';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { checkout, giveOwnSystem, makePackage, ok, serveSsh, sh } from './packages.ts';

// node1 and node2 are newly rented servers without HAProxy, and node3 is a Mac. The tests build on each other.
vi.setConfig({ testTimeout: 600_000 });
const dir = mkdtempSync('/tmp/rented-');
const [key, home] = [join(dir, 'key'), join(dir, 'home')];
const mac = `${checkout}/test/vm/mac-laptop.sh`;
const stage = `${home}/npm/lib/node_modules/flotilla/packaging/stage.sh`;
const execute = promisify(execFile);
let lab: Lab;
let first: Machine, second: Machine, laptop: Machine;

const attempt = (script: string) => sh(laptop, `${mac} run ${dir} '${script}' 2>&1`);
const user = (script: string) => ok(laptop, `${mac} run ${dir} '${script}' 2>&1`);
const logins = async (server: Machine) =>
  Number(await ok(server, 'grep -c ^Accepted /run/sshd.log || :'));
const hasPackages = (server: Machine, source: string) =>
  ok(server, `echo 'deb [trusted=yes] file:${dir}/${source} ./' >/etc/apt/sources.list`);

beforeAll(async () => {
  await execute(mac, ['make', dir]);
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key]);
  copyFileSync(key, `${home}/.ssh/id_ed25519`);
  writeFileSync(`${home}/.ssh/known_hosts`, `* ${readFileSync(`${key}.pub`, 'utf8')}`);
  writeFileSync(
    `${home}/.ssh/config`,
    'ControlMaster auto\nControlPath ~/.ssh/%h-%r\nControlPersist 10m\n' +
      'Host node1\n  RequestTTY yes\n  RemoteCommand bash -l\n  PermitLocalCommand yes\n  LocalCommand echo hello\n',
  );
  for (const name of ['packages', 'none']) mkdirSync(join(dir, name));
  await execute(
    'sh',
    ['-ec', 'apt-get download -qq haproxy; dpkg-scanpackages . >Packages; : >../none/Packages'],
    { cwd: join(dir, 'packages') },
  );
  chmodSync(dir, 0o755);
  lab = await openLab({ nodes: 3, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [first, second, laptop] = lab.machines;
  // The machines of other tests would see what the Mac puts together there.
  laptop.shell('mount -t tmpfs tmp /var/tmp');
  for (const server of [first, second]) {
    giveOwnSystem(server);
    await ok(server, 'chmod a+x $HOME $HOME/..; rm -f /etc/apt/sources.list.d/*; dpkg --purge haproxy');
    await serveSsh(server, key);
    await hasPackages(server, 'packages');
  }
}, 600_000);
afterAll(async () => {
  await lab?.close();
  rmSync(dir, { recursive: true });
}, 600_000);

// These run outside the lab, where npm reaches its registry, and fill its cache for the others.
test.for([
  ['amd64', 'x64', 62],
  ['arm64', 'arm64', 183],
] as const)('a Mac puts an installation for %s together', async ([arch, cpu, elfMachine]) => {
  await execute(mac, ['run', dir, `${stage} ${arch} ${arch}`]);
  for (const file of [
    `node-linux-${cpu}/bin/node`,
    `@koromix/koffi-linux-${cpu}/linux_${cpu}/koffi.node`,
  ])
    expect(readFileSync(`${home}/${arch}/node_modules/${file}`).readUInt16LE(18)).toBe(elfMachine);
  rmSync(`${home}/${arch}`, { recursive: true });
});

test('a binary with another digest than that of the lock file is refused', async () => {
  const path = `${home}/npm/lib/node_modules/flotilla/dist/binaries/arm64.lock.json`;
  const text = readFileSync(path, 'utf8');
  writeFileSync(path, text.replace(/(koffi-linux-arm64":\{[^}]*sha512-)..../, '$1AAAA'));
  await expect(execute(mac, ['run', dir, `${stage} wrong arm64`])).rejects.toThrow('EINTEGRITY');
  writeFileSync(path, text);
});

test('setup shows what a server says that forbids root', async () => {
  const forced = `command="echo Please login as admin; exit 142" $(cat ${key}.pub)`;
  await ok(first, `echo "${forced.replaceAll('"', '\\"')}" >/etc/ssh/keys`);
  expect(await attempt('flotilla setup root@node1')).toMatchObject({
    code: 1,
    stdout: expect.stringContaining('Please login as admin'),
  });
  await ok(first, `cp ${key}.pub /etc/ssh/keys`);
});

test("setup waits for apt's locks, and reaches the daemon in two logins, beside a shared connection", async () => {
  await user('ssh -oRemoteCommand=none admin@node1 true');
  const before = await logins(first);
  const holder = ok(
    first,
    `python3 -c 'import fcntl, os, time
files = [open(path, "w") for path in ("/var/lib/apt/lists/lock", "/var/lib/dpkg/lock-frontend")]
for one in files: fcntl.lockf(one, fcntl.LOCK_EX)
while not os.path.exists("/run/may-end"): time.sleep(0.2)'`,
  );
  writeFileSync(`${home}/said`, '');
  const setup = attempt('flotilla setup admin@node1 >said 2>&1');
  const said = () => readFileSync(`${home}/said`, 'utf8');
  await expect.poll(said, { timeout: 200_000 }).toContain('waiting for python3');
  await ok(first, 'touch /run/may-end');
  await holder;
  expect((await setup).code, said()).toBe(0);
  expect(said()).not.toMatch(/usermod|tar:/);
  expect((await logins(first)) - before).toBe(2);
  expect(await user('flotilla --context node1 info --format {{.ServerVersion}}')).toBe(programVersion);
  await ok(first, 'haproxy -v');
});

test('the same command completes a setup that was killed at any step, and needs the proxy', async () => {
  const steps = [
    ['/usr/bin/tar', '-x*-z*'],
    ['/usr/sbin/usermod'],
    ['/usr/bin/chmod', '*flotilla.new'],
    ['/usr/bin/apt-get', '*install*'],
    // dpkg is configuring HAProxy.
    ['/usr/sbin/update-rc.d'],
    ['/usr/bin/mv', '*flotilla.new*'],
    ['/usr/bin/sed', '*flotilla.service'],
    ['/usr/bin/ln', '*/usr/local/bin/flotilla'],
  ];
  for (const [program, pattern = '*'] of steps) {
    await ok(second, `${checkout}/test/vm/interrupt.sh ${program} '${pattern}'`);
    const { code, stdout } = await attempt('flotilla setup admin@node2');
    const wasKilled = (await sh(second, `test -e /run/interrupted-${basename(program)}`)).code === 0;
    expect([code, wasKilled], `${program}: ${stdout}`).toEqual([1, true]);
  }
  await user('flotilla setup admin@node2');
  expect(await ok(second, 'dpkg --audit; ls -d /opt/flotilla*')).toBe('/opt/flotilla');
  expect(await ok(second, 'cat /etc/systemd/system/flotilla.service')).toContain('/opt/flotilla');

  await ok(second, 'dpkg --purge haproxy');
  await hasPackages(second, 'none');
  expect(await attempt('flotilla setup admin@node2')).toMatchObject({
    code: 1,
    stdout: expect.stringContaining('HAProxy is not installed'),
  });
  await hasPackages(second, 'packages');
  await user('flotilla setup admin@node2');
});

test('a Mac reads a .deb, and upgrades such a server with a copy of itself', async () => {
  const deb = await makePackage(dir, 'deb', '0.6.99');
  expect(await user(`flotilla setup admin@node1 --package ${deb}`)).toContain('runs Flotilla 0.6.99');
  await user('flotilla --context node1 run -d --name idle busybox sleep infinity');
  const pid = await ok(first, 'pgrep -x sleep');
  expect(await user('flotilla setup admin@node1')).toContain('--upgrade');
  await user('flotilla setup admin@node1 --upgrade');
  expect(
    await ok(first, 'dpkg-query -W flotilla; flotilla info -f {{.ServerVersion}}; pgrep -x sleep'),
  ).toBe(`flotilla\t${programVersion}\n${programVersion}\n${pid}`);
});

test('a Mac adds a node and upgrades the cluster, but not to an older version', async () => {
  const flotilla = 'flotilla --context node1';
  await user(`${flotilla} swarm init; ${flotilla} node add admin@node2`);
  expect(await user(`${flotilla} swarm upgrade --ssh-user admin`)).toContain('Upgraded: node1, node2');
  expect((await attempt('flotilla setup admin@node1 --upgrade')).stdout).toContain('swarm upgrade');
  const later = programVersion.replace(/\d+$/, '99');
  const newer = await makePackage(dir, 'tar', later);
  await user(`${flotilla} swarm upgrade --ssh-user admin --node node1 ${newer}`);
  for (const line of [
    `${flotilla} swarm upgrade --ssh-user admin`,
    'flotilla setup admin@node1 --upgrade',
  ])
    expect(await attempt(line)).toMatchObject({
      code: 1,
      stdout: expect.stringContaining(`has version ${later}`),
    });
  expect(await user(`${flotilla} node ls --format {{.EngineVersion}}`)).toBe(
    `${later}\n${programVersion}`,
  );
});
