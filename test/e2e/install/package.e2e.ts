import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { programVersion } from '../../../src/base/version.ts';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { giveOwnSystem, makePackage, ok, sh } from './packages.ts';

// The life of an installation, on a machine without systemd; test/vm has one with systemd.
const compose = `
name: shop
services:
  web:
    image: busybox
    command: [sh, -c, "trap 'echo in order >/data/ended; exit' INT; echo sold >>/data/index.html; httpd -h /data; sleep 9999 & wait"]
    stop_signal: SIGINT
    restart: always
    ports: ["8080:80"]
    volumes: [data:/data]
volumes: {data: }
`;
const dir = mkdtempSync(join(tmpdir(), 'packages-'));
let lab: Lab;
let machine: Machine;
let tarball: string;
let deb: string;

beforeAll(async () => {
  lab = await openLab({ nodes: 1, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  machine = lab.machines[0] as Machine;
  giveOwnSystem(machine);
  chmodSync(dirname(machine.dir), 0o755);
  writeFileSync(join(machine.dir, 'compose.yaml'), compose);
  [tarball, deb] = await Promise.all([makePackage(dir, 'tar'), makePackage(dir, 'deb', '99.0.0')]);
}, 240_000);
afterAll(async () => {
  await lab.close();
  rmSync(dir, { recursive: true });
});

const page = 'curl -fsS -m 20 --retry 60 --retry-delay 1 --retry-all-errors http://127.0.0.1:8080/';
const started = "flotilla inspect -f '{{.State.Pid}} {{.State.StartedAt}} {{.RestartCount}}' shop-web-1";
const user = (groups: string): string =>
  `PATH=/usr/local/bin:/usr/bin:/bin setpriv --reuid 65534 --regid 65534 ${groups} flotilla`;
const member = user('--groups flotilla');
const ui = `curl -fsS "$(${member} ui --no-open)"`;
const traces = `
  grep -e "$FLOTILLA_ROOT/" -e "$FLOTILLA_RUN/" /proc/self/mountinfo || true; pgrep -a 'conmon|httpd|MainThread|flotilla|node' || true
  nft list tables; ip -br link | cut -d' ' -f1; ip route; ip rule`;
let tracesBefore: string;

test('the tarball installs a copy for root, which members of the group use without sudo, whatever the umask', async () => {
  tracesBefore = await ok(machine, traces);
  await ok(
    machine,
    `umask 077; tar -xf ${tarball}; flotilla-*/packaging/install.sh; rm -r flotilla-*; flotilla ps`,
  );
  expect(await ok(machine, 'find /opt/flotilla ! -user root -o ! -type l -perm /022')).toBe('');
  await ok(machine, `${member} compose up -d --wait`);
  expect(await ok(machine, page)).toBe('sold');
  expect(await ok(machine, ui)).toContain('<title>Flotilla');
  expect(await ok(machine, `${member} doctor`)).toMatch(/✔ root: not needed.*✔ nftables: nftables/s);
  const refused = await sh(machine, `${user('--clear-groups')} ps`);
  expect(refused.stderr).toContain('sudo usermod -aG flotilla $USER');
}, 240_000);

test('the Debian package replaces it and the daemon, without a failed request or a restarted container', async () => {
  const before = await ok(machine, started);
  expect(await ok(machine, "flotilla info -f '{{.ServerVersion}}'")).toBe(programVersion);
  const load = sh(machine, 'until [ -e enough ]; do curl -fsS -m 30 http://127.0.0.1:8080/; done');
  // Another version has other rules, so the table is created again.
  const changeRules =
    'table=$(nft list tables | cut -c7-); nft "add chain $table old; add rule $table old counter"';
  await ok(machine, `trap 'touch enough' EXIT; ${changeRules}; dpkg -i ${deb}`);
  expect(await load).toMatchObject({ code: 0, stdout: expect.stringContaining('sold\nsold\n') });
  expect(await ok(machine, "command -v flotilla; flotilla info -f '{{.ServerVersion}}'")).toBe(
    '/usr/bin/flotilla\n99.0.0',
  );
  expect(await ok(machine, started)).toBe(before);
  expect(await ok(machine, ui)).toContain('<title>Flotilla');
  await ok(machine, 'test ! -e /opt/flotilla; test ! -e /etc/systemd/system/flotilla.service');
}, 240_000);

test('removing and purging stop the containers in order, and leave nothing but the data', async () => {
  await ok(machine, 'mkdir /etc/flotilla; touch /etc/flotilla/config.json; dpkg -r flotilla');
  expect(await ok(machine, traces)).toBe(tracesBefore);
  await ok(machine, 'test ! -e /usr/lib/flotilla; test -e /etc/flotilla/config.json');
  await ok(machine, 'dpkg -P flotilla; test ! -e /etc/flotilla');
  expect((await sh(machine, 'getent group flotilla')).stdout).toBe('');
  expect(await ok(machine, 'cat $(find root/engine/volumes -name ended)')).toBe('in order');
}, 240_000);

test('after another installation, the application runs again with its data', async () => {
  await ok(machine, `tar -xf ${tarball}; flotilla-*/packaging/install.sh; flotilla ps`);
  expect(await ok(machine, page)).toBe('sold\nsold');
  await ok(
    machine,
    '/opt/flotilla/packaging/uninstall.sh; test ! -e /opt/flotilla; test ! -L /usr/local/bin/flotilla',
  );
  expect(await ok(machine, traces)).toBe(tracesBefore);
}, 240_000);

test("with the usual run directory and without Docker, the package links Docker's socket until it is removed", async () => {
  const link = 'readlink /var/run/docker.sock || echo none';
  const steps = `${link}; dpkg -i ${deb} >&2; ${link}; dpkg -r flotilla >&2; ${link}`;
  const said = await ok(machine, `unset FLOTILLA_RUN; rm -f $(command -v dockerd); ${steps}`);
  expect(said.split('\n')).toEqual(['none', 'flotilla/docker.sock', 'none']);
}, 240_000);
