import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../e2e/product/world.ts';
import { runProcess } from '../run-process.ts';
import { startBalancer } from './balancer.ts';
import { startDnsServer } from './dns-server.ts';
import { type Lab, openLab } from './lab.ts';
import type { Machine } from './machine.ts';
import { startPebble } from './pebble.ts';
import { loadText, startLoad } from './start-load.ts';
import { startSwarm } from './start-swarm.ts';

// `make lab-routes`: three nodes behind a load balancer serve two applications on one host, and a staging site with a
// password, all with one wildcard certificate. No request may fail while they are updated. The fourth machine is the
// internet: the balancer, the DNS server, the CA and the clients.
// In: a registry on this host's loopback.
const [mirror = ''] = process.argv.slice(2);
const stepMsMax = 300_000;
const hosts = ['shop.test', 'www.shop.test', 'staging.shop.test', 'customer.shop.test'];
const [site, api, staging, customer] = [
  'https://www.shop.test/',
  'https://www.shop.test/api/orders',
  'https://ada:right@staging.shop.test/',
  'https://customer.shop.test/',
] as const;

/** It has no handler for SIGTERM, and closes unused connections after two seconds, as Gunicorn does. */
const server = `
  const options = { keepAliveTimeout: 2000, keepAliveTimeoutBuffer: 0 };
  require('http').createServer(options, (request, response) => {
    const { 'x-real-ip': client, 'x-forwarded-user': user = '-' } = request.headers;
    const text = [process.env.RELEASE, request.url, client, user].join(' ');
    request.resume().on('end', () => setTimeout(() => response.end(text), 100));
  }).listen(3000);`;

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

function step(title: string): void {
  print(`\n== ${title} (${Math.round(process.uptime())} s)`);
}

function login(user: string): string {
  return execFileSync('htpasswd', ['-nbB', user, 'right'], { encoding: 'utf8' });
}

function applications(dnsFile: string) {
  const headers = { 'Strict-Transport-Security': 'max-age=31536000' };
  return {
    site: {
      routes: [
        { host: '*.shop.test', dns: { provider: 'rfc2136', secret: 'dns' } },
        { host: 'www.shop.test', redirect_from: ['shop.test'], headers, compress: true },
        { host: 'www.shop.test', path: '/admin', allow: ['192.0.2.0/24'] },
      ],
      secrets: { dns: { file: dnsFile } },
    },
    api: { routes: [{ host: 'www.shop.test', path: '/api', strip_path: true, rate_limit: '1000/s' }] },
    staging: {
      routes: [{ host: 'staging.shop.test', password: 'users', pages: { maintenance: 'soon' } }],
      secrets: { users: { file: 'users.htpasswd' } },
      configs: { soon: { content: 'Back at noon' } },
    },
  };
}

async function openInternet(lab: Lab) {
  const nodes = lab.machines.slice(0, 3);
  const [manager, outside] = [lab.machines[0], lab.machines[3]] as [Machine, Machine];
  const dns = await startDnsServer(lab, outside, 'shop.test');
  const pebble = await startPebble(lab, outside, { dns });
  for (const host of hosts) pebble.resolve(host, outside.address);
  const balancer = startBalancer(outside, nodes);
  await startSwarm(nodes);
  const dir = join(manager.dir, 'files');
  mkdirSync(dir);
  const flotilla = async (line: string): Promise<string> => {
    print(`$ flotilla ${line}`);
    const { code, stdout, stderr } = await manager.run(line.split(' '), {
      cwd: dir,
      timeoutMs: stepMsMax,
    });
    assert.equal(code, 0, stdout + stderr);
    if (stdout !== '') print(stdout.trimEnd());
    return stdout + stderr;
  };
  const curl = ['curl', '-sSi', '-m', '60', '--path-as-is', '--cacert', pebble.rootFile];
  return {
    nodes,
    outside,
    balancer,
    pebble,
    flotilla,
    setUsers: (...users: string[]) =>
      writeFileSync(join(dir, 'users.htpasswd'), users.map(login).join('')),
    /** The response with its headers, or curl's error. */
    get: async (url: string, ...more: string[]): Promise<string> => {
      const { stdout, stderr } = await runProcess(() => outside.start([...curl, ...more, url]), {
        timeoutMs: stepMsMax,
      });
      return stdout + stderr;
    },
    /** `spareName`: a second service, without routes. */
    up: (
      name: 'site' | 'api' | 'staging',
      version: number,
      serviceName = 'web',
      spareName?: string,
    ): Promise<string> => {
      const { routes, ...files } = applications(dns.secretFile)[name];
      const service = {
        image: 'node:26',
        init: true,
        command: ['node', '-e', server],
        environment: { RELEASE: `${name}-${version}` },
        scale: name === 'staging' ? 1 : 2,
      };
      const services = {
        [serviceName]: { ...service, 'x-ingress': routes.map((one) => ({ port: 3000, ...one })) },
        ...(spareName === undefined ? {} : { [spareName]: service }),
      };
      writeFileSync(join(dir, `${name}.yaml`), JSON.stringify({ name, services, ...files }));
      return flotilla(`compose -f ${name}.yaml up -d --wait --remove-orphans`);
    },
  };
}

type Internet = Awaited<ReturnType<typeof openInternet>>;

async function deploy({
  up,
  get,
  flotilla,
  setUsers,
  balancer,
  pebble,
  outside,
}: Internet): Promise<void> {
  step('Three applications, and their certificates');
  setUsers('ada');
  for (const name of ['site', 'api', 'staging'] as const) await up(name, 1);
  await eventually(balancer.healthy, (names) => names.length === 3, stepMsMax);
  // Three requests in a row reach all nodes. The name without a label is proven over HTTP, through the balancer.
  for (const url of [site, staging, customer, 'https://shop.test/'])
    await eventually(
      async () => [await get(url), await get(url), await get(url)],
      (all) => all.every((one) => /^HTTP\/2 (200|308)/.test(one)),
      stepMsMax,
    );
  await flotilla('ingress ls');
  assert.match(await get(staging, '-v'), /subjectAltName: .*"\*\.shop\.test"/);
  assert.equal(pebble.issued().length, 2);
  assert.match(await get(site), /strict-transport-security: max-age=31536000[^]*site-1 \/ /);
  assert.match(await get(api), /api-1 \/orders /);
  assert.match(await get('https://staging.shop.test/'), /^HTTP\/2 401/);
  assert.match(await get('https://www.shop.test/%61dmin'), /^HTTP\/2 403/);
  // The client's address can only come from the PROXY protocol, because it is not that of the balancer.
  outside.shell('ip address add 192.0.2.7/32 dev lo');
  assert.match(await get(staging, '--interface', '192.0.2.7'), /staging-1 \/ 192\.0\.2\.7 ada$/);
  assert.match(await get(`${site}admin`, '--interface', '192.0.2.7'), /site-1 \/admin /);
}

async function updateUnderLoad({
  up,
  get,
  flotilla,
  setUsers,
  outside,
  pebble,
}: Internet): Promise<void> {
  step('Updates under load');
  const start = (urls: readonly string[], clients: number, pauseMs: number) =>
    startLoad(
      outside,
      [`--ca=${pebble.rootFile}`, `--clients=${clients}`, ...urls],
      'post-load.ts',
      pauseMs,
    );
  // The second load sends its requests just when the containers close their connections.
  const loads = [start([site, api, staging], 3, 0), start([customer], 6, 2_000)];
  const served = (url: string, release: string) =>
    eventually(
      () => get(url),
      (text) => text.includes(release),
      stepMsMax,
    );
  await up('site', 2);
  await up('api', 2);
  setUsers('ada', 'bob');
  await up('staging', 2, 'web', 'spare');
  await served('https://bob:right@staging.shop.test/', 'staging-2');
  // The host moves to a service that is already running, and back.
  await up('staging', 2, 'spare', 'web');
  await flotilla('compose -p staging rollback');
  await up('api', 3, 'renamed');
  await served(api, 'api-3');
  await flotilla('compose -p site rollback');
  await served(site, 'site-1');
  const results = (await Promise.all(loads.map((one) => one.end()))).flat();
  const failures = results.flatMap((one) => one.failures);
  for (const one of failures.slice(0, 20)) print(`FAILED ${one}`);
  print(loadText(results));
  assert.equal(failures.length, 0);
  const releases = new Set(results.flatMap((one) => one.answers.map((text) => text.split(' ')[0])));
  for (const one of ['site-1', 'site-2', 'api-1', 'api-2', 'api-3', 'staging-1', 'staging-2'])
    assert.ok(releases.has(one), `${one} has answered no request of the load`);
}

async function maintain({ up, get, flotilla, nodes }: Internet): Promise<void> {
  step('Maintenance');
  const expectAll = async (pattern: RegExp): Promise<void> => {
    for (const _ of nodes) assert.match(await get(staging), pattern);
  };
  const page = /^HTTP\/2 503[^]*Back at noon$/;
  await flotilla('ingress maintenance on staging --allow 192.0.2.7');
  await expectAll(page);
  assert.match(await get(staging, '--interface', '192.0.2.7'), /staging-2/);
  assert.match(await up('staging', 3), /flotilla domain maintenance off staging/);
  await flotilla('compose -p staging stop');
  nodes[0]?.signalDaemon('SIGKILL');
  await eventually(
    () => flotilla('status').catch(String),
    (text) => /staging +maintenance[^]*No problems/.test(text),
    stepMsMax,
  );
  await expectAll(page);
  assert.match(await flotilla('ingress logs -n 1 staging.shop.test'), / 503 .*\(maintenance\)/);
  await flotilla('compose -p staging start');
  await flotilla('ingress maintenance off staging');
  await expectAll(/staging-3/);
}

async function loseNode({ get, nodes, balancer }: Internet): Promise<void> {
  step('A node loses its power');
  await nodes[2]?.powerOff();
  await eventually(balancer.healthy, (names) => names.join() === 'node1,node2', stepMsMax);
  for (const url of [site, api, staging])
    await eventually(
      () => get(url),
      (text) => text.startsWith('HTTP/2 200'),
      stepMsMax,
    );
}

const lab = await openLab({ nodes: 4, mirror });
try {
  const internet = await openInternet(lab);
  for (const play of [deploy, updateUnderLoad, maintain, loseNode]) await play(internet);
  print('\nno failures');
} catch (error) {
  for (const one of lab.machines.slice(0, 3)) print(`--- ${one.name}\n${one.log(12)}`);
  print(`FAILED ${error instanceof Error ? error.stack : String(error)}`);
  process.exitCode = 1;
} finally {
  await lab.close();
}
process.exit();
