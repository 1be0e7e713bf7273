// Runs those of docker-py's integration tests that pass on Docker. scripts/docker-py.sh starts it in a new network
// namespace.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { eventually, makeWorld, type World } from '../e2e/product/world.ts';
import { casesRoot, requireCases } from './set.ts';

const [source = '', python = '', storage = '', pattern = ''] = process.argv.slice(2);
const list = join(casesRoot(), 'engine/docker-py.pass-on-dockerd-28.5.2.txt');
requireCases(list, "docker-py's tests");
const tests = readFileSync(list, 'utf8')
  .split('\n')
  .filter((one) => one !== '' && new RegExp(pattern).test(one));
if (tests.length === 0) throw new Error(`no test matches ${pattern}`);

const registryAddress = '127.0.0.1:5000';
const dir = mkdtempSync(join(tmpdir(), 'flotilla-docker-py-'));
execFileSync('ip', ['link', 'set', 'lo', 'up']);
// One test connects to this address, and Swarm's tests advertise that of eth0.
execFileSync('ip', ['link', 'add', 'eth0', 'up', 'type', 'bridge']);
execFileSync('ip', ['address', 'add', '192.168.10.2/24', 'dev', 'eth0']);
const registry = await startRegistry();
try {
  const world = await makeWorld();
  try {
    await pushStandIns(world);
    report(await runTests(world));
  } finally {
    // Swarm's tests leave the node in any state.
    await world.reboot();
    rmSync(world.dir, { recursive: true, force: true });
  }
} finally {
  registry.kill();
  rmSync(dir, { recursive: true, force: true });
}

async function startRegistry() {
  execFileSync('cp', ['-rs', storage, join(dir, 'storage')]);
  const config = {
    version: '0.1',
    storage: { filesystem: { rootdirectory: join(dir, 'storage') } },
    http: { addr: registryAddress },
  };
  writeFileSync(join(dir, 'registry.yml'), JSON.stringify(config));
  const child = spawn('docker-registry', ['serve', join(dir, 'registry.yml')], { stdio: 'ignore' });
  const url = (process.env['FLOTILLA_TEST_MIRROR'] = `http://${registryAddress}`);
  await eventually(() => fetch(`${url}/v2/`).catch(() => null), Boolean);
  return child;
}

/** The images that the tests pull, made from busybox. */
async function pushStandIns({ ok, project }: World): Promise<void> {
  for (const name of ['alpine:3.10', 'alpine:latest', 'hello-world:latest']) {
    const tag = `${registryAddress}/library/${name}`;
    await ok(['build', '-t', tag, project({ Dockerfile: `FROM busybox\nENV STAND_IN=${name}\n` })]);
    await ok(['push', tag]);
    await ok(['rmi', tag]);
  }
  await ok(['pull', 'alpine']);
}

/** Out: the tests that have passed. */
async function runTests(world: World): Promise<ReadonlySet<string>> {
  const options = ['-v', '--tb=short', '--timeout=90', '-p', 'no:cacheprovider'];
  // Without this file, docker-py keeps its contexts in the source, where the next run finds them.
  writeFileSync(join(dir, 'config.json'), '{}');
  const pytest = spawn(python, ['-B', '-m', 'pytest', ...options, ...tests], {
    cwd: source,
    env: {
      PATH: process.env['PATH'],
      HOME: dir,
      DOCKER_CONFIG: dir,
      TMPDIR: dir,
      DOCKER_HOST: `unix://${world.dir}/run/docker.sock`,
      DOCKER_TEST_API_VERSION: '1.45',
    },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => pytest.kill('SIGINT'));
  const passed = new Set<string>();
  createInterface(pytest.stdout).on('line', (line) => {
    const [, name] = /^(\S+::\S+) (?:PASSED|XPASS)/.exec(line) ?? [];
    if (name === undefined) console.log(line);
    else passed.add(name);
  });
  await once(pytest, 'close');
  const log = readFileSync(join(world.dir, 'root/daemon.log'), 'utf8').split('\n');
  for (const line of log) if (line.includes('"level":"error"')) console.log(line);
  return passed;
}

function report(passed: ReadonlySet<string>): void {
  const isOfSwarm = (name: string): boolean =>
    /_(?:swarm|services?|secret|config|nodes)_test/.test(name);
  for (const name of tests) if (!passed.has(name)) console.log(`MISSED ${name}`);
  for (const [kind, share] of [
    ['engine', 0.95],
    ['Swarm', 0.85],
  ] as const) {
    const all = tests.filter((name) => isOfSwarm(name) === (kind === 'Swarm'));
    const count = all.filter((name) => passed.has(name)).length;
    console.log(`${kind}: ${count} of ${all.length} passed`);
    if (count < share * all.length) process.exitCode = 1;
  }
}
