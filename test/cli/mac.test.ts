import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { parse } from 'yaml';
import { version } from '../../src/api/system.ts';
import { dockerSocketsOf, runDirOf, socketPathOf } from '../../src/base/daemon-dirs.ts';
import { defaultPorts } from '../../src/base/ports.ts';
import { programVersion } from '../../src/base/version.ts';
import { macChecks } from '../../src/cli/commands/doctor/doctor-mac.ts';
import { doctorCommand } from '../../src/cli/commands/doctor.ts';
import { connectLocally, connectOrStart } from '../../src/cli/daemon-client.ts';
import { daemonPlatform } from '../../src/deploy/build/host-platform.ts';
import { browserCommand } from '../../src/os/programs/open-browser.ts';
import { localDaemon } from '../../src/os/rootless/own-daemon.ts';
import { pretendMac } from '../fakes/platform.ts';
import type { CliContext } from '../../src/cli/context.ts';

vi.mock('../../src/os/libc.ts', async (original) => {
  const native = () => expect.unreachable('macOS has no such system call');
  return { ...(await original()), libcFunction: () => native, libcAsync: native, loadLibc: native };
});

let env;
let machineDir;
beforeEach(() => {
  pretendMac();
  env = { HOME: mkdtempSync(join(tmpdir(), 'mac-')) };
  machineDir = join(env.HOME, '.lima/flotilla');
  return () => rmSync(env.HOME, { recursive: true });
});

const ofDaemon = { Version: programVersion, NodeVersion: '24', Arch: 'arm64', Os: 'linux' };
const call = async () =>
  (await connectOrStart({ env } as CliContext, () => undefined)).call(version, {});

function createMachine() {
  mkdirSync(join(machineDir, 'sock'), { recursive: true });
  writeFileSync(join(machineDir, 'lima.yaml'), '');
}

async function listen(server) {
  createMachine();
  await once(server.listen(join(machineDir, 'sock/flotilla.sock')), 'listening');
  onTestFinished(() => void server.close());
}

test("the command uses Lima's socket as a local one, but asks it for the architecture", async () => {
  await listen(createServer((_, response) => response.end(JSON.stringify(ofDaemon))));
  const client = await connectOrStart({ env } as CliContext, () => undefined);
  expect(client.remoteHost).toBeUndefined();
  expect(await daemonPlatform(client)).toMatchObject({ os: 'linux', architecture: 'arm64' });
});

test.for([
  [{ LIMA_HOME: '/vms' }, '/vms/flotilla/sock/flotilla.sock'],
  [{ FLOTILLA_RUN: '/vms/work/sock' }, '/vms/work/sock/flotilla.sock'],
  [{ FLOTILLA_SOCKET: '/tmp/f.sock' }, '/tmp/f.sock'],
])('with %j, the socket is %s', ([given, path]) => {
  expect(socketPathOf(localDaemon({ ...env, ...given }).env)).toBe(path);
});

test('without a daemon, the hint creates the machine, or starts it', async () => {
  const refusal = (words) => ({ code: 'CLI_DAEMON_NOT_STARTED', hint: expect.stringMatching(words) });
  await expect(call()).rejects.toMatchObject(refusal(/limactl start --param .*lima\/flotilla\.yaml/));
  createMachine();
  await expect(call()).rejects.toMatchObject(refusal(/^limactl start flotilla;/));
  // Lima's ssh accepts a connection even if nothing listens in the machine.
  await listen(createServer().on('connection', (socket) => socket.destroy()));
  await expect(call()).rejects.toMatchObject(refusal(/journalctl/));
});

test('doctor fails without the machine, and checks nothing of Linux', async () => {
  let printed = '';
  const out = { write: (text) => void (printed += text), columns: () => 80 };
  const context = { env, cwd: '/', out, err: out, daemonIfRunning: () => connectLocally(env) };
  await expect(doctorCommand.run(['--format', 'json'], context)).rejects.toMatchObject({ exitCode: 1 });
  expect(JSON.parse(printed)).toMatchObject([{ name: 'Lima machine', isOk: false }]);
  await expect(doctorCommand.run(['--fix'], context)).rejects.toMatchObject({ code: 'CLI_USAGE' });
});

test('doctor shows the checks of the daemon, and a version that differs', async () => {
  const network = { name: 'container network', isOk: true };
  const client = {
    call: async (one) => (one === version ? { ...ofDaemon, Version: '0.0.1' } : [network]),
  };
  expect(await macChecks(client, { env })).toMatchObject([
    { isOk: true, found: 'running, linux/arm64' },
    { name: 'version', isOk: false, isRequired: false },
    network,
  ]);
});

test('the UI opens with `open`, unless BROWSER names a program', () => {
  expect(browserCommand({ SUDO_USER: 'ann', SUDO_UID: '501' }, true)).toEqual(['open']);
  expect(browserCommand({ BROWSER: 'firefox' }, false)).toEqual(['firefox']);
});

test('the template forwards the sockets to where the command looks for them, and the port of the UI', () => {
  const { portForwards } = parse(readFileSync('packaging/lima/flotilla.yaml', 'utf8'));
  const socketsOf = (one) => [socketPathOf(one), dockerSocketsOf(runDirOf(one)).full];
  const [inside, outside] = [socketsOf({}), socketsOf(localDaemon(env).env)];
  expect(dirname(dirname(outside[0]))).toBe(machineDir);
  expect(portForwards).toEqual([
    ...inside.map((guestSocket, at) => ({
      guestSocket,
      hostSocket: outside[at].replace(machineDir, '{{.Dir}}'),
    })),
    { guestPort: defaultPorts.ui, static: true },
  ]);
});
