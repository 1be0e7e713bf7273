// The proxy in front of one nginx container, with wrk on the same machine.
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { commandLineOf } from '../../src/os/process-handle.ts';
import { eventually, makeWorld, type World } from '../e2e/product/world.ts';
import { condaPrefix, hasMicromamba, needDebian } from '../e2e/programs.ts';
import {
  type Bench,
  type BenchContext,
  type BenchLine,
  line,
  median,
  processMemory,
  timed,
} from './harness.ts';

type Setup = { readonly world: World; readonly firstPort: number };
let opened: Promise<Setup> | undefined;
const peers: ChildProcess[] = [];

async function open(): Promise<Setup> {
  await needDebian('wrk=wrk', '/usr/sbin/haproxy=haproxy', 'openssl=openssl');
  const world = await makeWorld();
  const firstPort = 20_000;
  world.setEnv('FLOTILLA_INGRESS_ADDRESS', '127.0.0.1');
  world.setEnv('FLOTILLA_INGRESS_HTTP_PORT', String(firstPort));
  world.setEnv('FLOTILLA_INGRESS_HTTPS_PORT', String(firstPort + 1));
  await world.killDaemon();
  return { world, firstPort };
}

function deploy(world: World, hosts: readonly string[]): Promise<unknown> {
  const server = `server { listen 80; keepalive_requests 1000000; return 200 ${'x'.repeat(1000)}; }`;
  const input = JSON.stringify({
    services: {
      web: {
        image: 'nginx',
        command: ['nginx', '-c', '/nginx.conf', '-g', 'daemon off;'],
        configs: [{ source: 'nginx', target: '/nginx.conf' }],
        'x-ingress': hosts.map((host) => ({ host, port: 80, tls: 'internal' })),
      },
    },
    configs: { nginx: { content: `events {} http { access_log off; ${server} }` } },
  });
  return world.ok(['compose', '-p', 'bench', '-f', '-', 'up', '-d'], { input });
}

async function requestsPerSecond(port: number, seconds: number): Promise<number> {
  const { stdout } = await timed(['wrk', '-t1', '-c16', `-d${seconds}s`, `https://localhost:${port}/`]);
  if (/Non-2xx|Socket errors/.test(stdout)) throw new Error(`requests have failed:\n${stdout}`);
  return Number(/Requests\/sec:\s+([\d.]+)/.exec(stdout)?.[1]);
}

/** Names → ports. The first HAProxy does the same job as ours; the others keep no access log. */
async function startPeers(
  { world: { dir }, firstPort }: Setup,
  target: string,
): Promise<Map<string, number>> {
  const request =
    'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout tls.pem.key -out tls.pem';
  execFileSync('openssl', [...request.split(' '), '-subj', '/CN=localhost'], {
    cwd: dir,
    stdio: 'ignore',
  });
  const ports = new Map<string, number>();
  const start = (
    name: string,
    argv: readonly string[],
    file: string,
    text: (port: number) => string,
  ): void => {
    const port = firstPort + 2 + ports.size;
    ports.set(name, port);
    writeFileSync(`${dir}/${file}`, text(port));
    // Like ours, each has its own session: the kernel divides a busy CPU between sessions first.
    peers.push(
      spawn(
        argv[0] ?? '',
        argv.slice(1).map((one) => one.replace('PORT', String(port))),
        { cwd: dir, stdio: 'ignore', detached: true },
      ),
    );
  };
  const haproxy = (logging: string) => (port: number) =>
    `
ring access
  size 2097152
defaults
  mode http
  timeout connect 5s
  timeout client 1m
  timeout server 1m
frontend web
  bind 127.0.0.1:${port} ssl crt tls.pem alpn h2,http/1.1
  ${logging}
  option forwardfor
  http-request set-header X-Forwarded-Proto https
  use_backend web if { req.hdr(host) -i localhost:${port} }
backend web
  server one ${target}:80
`;
  start(
    'HAProxy by hand',
    ['/usr/sbin/haproxy', '-f', 'log.cfg'],
    'log.cfg',
    haproxy('log ring@access local0\n  option httplog'),
  );
  start('HAProxy without a log', ['/usr/sbin/haproxy', '-f', 'bare.cfg'], 'bare.cfg', haproxy(''));
  if (!hasMicromamba) return ports;
  const traefik = [
    `${await condaPrefix('traefik=3.7.1')}/bin/traefik`,
    '--global.checkNewVersion=false',
    '--global.sendAnonymousUsage=false',
    '--entryPoints.web.address=127.0.0.1:PORT',
    '--providers.file.filename=routes.yaml',
  ];
  start('Traefik', traefik, 'routes.yaml', () =>
    JSON.stringify({
      http: {
        routers: { web: { rule: 'Host(`localhost`)', service: 'web', tls: {} } },
        services: { web: { loadBalancer: { servers: [{ url: `http://${target}:80` }] } } },
      },
      tls: { certificates: [{ certFile: 'tls.pem', keyFile: 'tls.pem.key' }] },
    }),
  );
  return ports;
}

async function throughput(setup: Setup, { runs }: BenchContext): Promise<BenchLine[]> {
  const { world, firstPort } = setup;
  await deploy(world, ['localhost']);
  const address = '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}';
  const target = (await world.ok(['inspect', '-f', address, 'bench-web-1'])).stdout.trim();
  const ports = new Map([['ours', firstPort + 1], ...(await startPeers(setup, target))]);
  for (const port of ports.values())
    await eventually(
      () => requestsPerSecond(port, 1).catch(() => 0),
      (rate) => rate > 0,
    );
  const rates = new Map([...ports.keys()].map((name): [string, number[]] => [name, []]));
  for (let run = 0; run < runs; run += 1)
    for (const [name, port] of ports) rates.get(name)?.push(await requestsPerSecond(port, 5));
  const bars: Record<string, { bar: string; goal?: string }> = {
    'HAProxy by hand': { bar: '>= 0.7', goal: '>= 0.9' },
    Traefik: { bar: '>= 1.5' },
  };
  const ours = median(rates.get('ours') ?? []);
  return [...rates].slice(1).map(([peerName, all]) =>
    line({
      name: 'ingress/https',
      unit: 'requests/s',
      ours,
      peer: median(all),
      peerName,
      ...bars[peerName],
    }),
  );
}

/** Of HAProxy's master and worker, with all pages that they share with each other or with other programs. */
function residentMb({ dir }: World): number {
  return readdirSync('/proc')
    .map(Number)
    .filter((pid) => commandLineOf(pid)?.includes(`${dir}/run/ingress/haproxy.pid`) === true)
    .reduce((sum, pid) => sum + processMemory(pid).rssBytes / 1e6, 0);
}

async function memory({ world, firstPort }: Setup): Promise<BenchLine[]> {
  await deploy(world, []);
  const none = residentMb(world);
  const hosts = ['localhost', ...Array.from({ length: 99 }, (_, index) => `shop${index}.localhost`)];
  await deploy(world, hosts);
  const certificates = () =>
    readFileSync(`${world.dir}/run/ingress/certificates.list`, 'utf8').trim().split('\n');
  await eventually(
    async () => certificates(),
    (all) => hosts.every((host) => all.some((one) => one.endsWith(` ${host}`))),
  );
  await requestsPerSecond(firstPort + 1, 2);
  return [
    line({ name: 'ingress/memory: no routes', unit: 'MB', ours: none, bar: '<= 0' }),
    line({
      name: 'ingress/memory: 100 routes with certificates, after load',
      unit: 'MB',
      ours: residentMb(world),
      bar: '<= 50',
    }),
  ];
}

export const benches: readonly Bench[] = [
  { name: 'ingress/memory', needsRoot: true, run: async () => memory(await (opened ??= open())) },
  {
    name: 'ingress/https',
    needsRoot: true,
    run: async (context) => throughput(await (opened ??= open()), context),
  },
];

export async function close(): Promise<void> {
  for (const one of peers) one.kill('SIGKILL');
  await (await opened)?.world.close();
}
