import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { startSwarm } from '../../lab/start-swarm.ts';
import { runProcess } from '../../run-process.ts';
import { eventually, home } from '../product/world.ts';
import { needDebian } from '../programs.ts';

// Prometheus runs on the manager, and scrapes that on loopback and the worker over the network.
let lab: Lab;
let manager: Machine;
let worker: Machine;
const patiently = { timeout: 90_000, interval: 500 };
const rules = join(home, 'docs', 'alerts.yaml');

const exec = (machine: Machine, command: string[], input?: string) =>
  runProcess(() => machine.start(command), input === undefined ? {} : { input });
const curl = (machine: Machine, ...args: string[]) =>
  exec(machine, ['curl', '-s', '-m', '20', '--noproxy', '*', ...args]);
const scrape = async (machine: Machine, address: string) =>
  (await curl(machine, `http://${address}:7381/metrics`)).stdout;

/** The results of a query; null while Prometheus starts. */
async function query(
  text: string,
): Promise<{ metric: Record<string, string>; value: [number, string] }[] | null> {
  const { code, stdout } = await curl(
    manager,
    '-f',
    '--data-urlencode',
    `query=${text}`,
    'http://127.0.0.1:9090/api/v1/query',
  );
  return code === 0 ? JSON.parse(stdout).data.result : null;
}
const valueOf = async (text: string) => Number((await query(text))?.[0]?.value[1]);

const up = (version: number) =>
  manager.ok(['compose', '-p', 'shop', '-f', '-', 'up', '-d'], {
    input: `
services:
  web:
    image: busybox
    command: [sh, -c, "echo ${version} > /tmp/index.html; exec httpd -f -p 3000 -h /tmp"]
    stop_grace_period: 0s
    deploy: {replicas: 2}
    x-ingress:
      - {host: shop.localhost, port: 3000, redirect_http: false}
      - {host: closed.test, port: 3000, tls: off, allow: [192.0.2.1]}
`,
  });

beforeAll(async () => {
  await needDebian('prometheus=prometheus');
  // Debian 12 has it in the package above.
  await needDebian('promtool=promtool');
  lab = await openLab({ nodes: 2, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [manager, worker] = lab.machines as [Machine, Machine];
  manager.configure({ metrics: true });
  worker.configure({ metrics: { listen: `${worker.address}:7381` } });
  await startSwarm(lab.machines);
  const config = {
    global: { scrape_interval: '1s', evaluation_interval: '1s' },
    rule_files: [rules],
    scrape_configs: [
      { job_name: 'flotilla', static_configs: [{ targets: ['localhost:7381', 'node2:7381'] }] },
    ],
  };
  writeFileSync(join(manager.dir, 'prometheus.yml'), JSON.stringify(config));
  const files = [
    `--config.file=${manager.dir}/prometheus.yml`,
    `--storage.tsdb.path=${manager.dir}/tsdb`,
  ];
  let log = '';
  manager
    .start(['prometheus', ...files, '--web.listen-address=127.0.0.1:9090'])
    .stderr?.on('data', (chunk) => (log += chunk));
  await eventually(
    () => log,
    (text) => text.includes('Server is ready'),
    60_000,
  );
  await up(1);
  await up(2);
}, 240_000);
afterAll(() => lab.close());

test('promtool accepts the metrics and the rules, and the manual lists every metric', async () => {
  await expect
    .poll(() => scrape(manager, '127.0.0.1'), patiently)
    .toMatch(
      /flotilla_service_update_end_timestamp_seconds\{.*flotilla_certificate_expiry_timestamp_seconds\{/s,
    );
  const texts = [await scrape(manager, '127.0.0.1'), await scrape(manager, worker.address)];
  for (const text of texts)
    expect(await exec(manager, ['promtool', 'check', 'metrics'], text)).toMatchObject({
      code: 0,
      stderr: '',
    });
  expect(await exec(manager, ['promtool', 'check', 'rules', rules])).toMatchObject({ code: 0 });
  const namesIn = (text: string) => new Set(text.match(/\bflotilla_[a-z_]+/g));
  const [page, alerts] = [join(home, 'docs', 'metrics.md'), rules].map((file) =>
    namesIn(readFileSync(file, 'utf8')),
  );
  const served = namesIn(texts.join(''));
  expect([...served.difference(page), ...alerts.difference(page)]).toEqual([]);
  // Those of problems and of runs are tested in cluster/problems, and standby copies in test/manager.
  expect(
    [...page.difference(served)].filter(
      (name) => !/_alarm$|_snapshot_age_|_etcd_|_problems$|_standby_|_last_/.test(name),
    ),
  ).toEqual([]);
  expect(texts[1]).not.toMatch(/flotilla_(store|node|service)_/);
}, 180_000);

test('by default, only this machine is answered', async () => {
  expect((await curl(worker, `http://${manager.address}:7381/metrics`)).code).toBe(7);
  const status = async (...args: string[]) =>
    (await curl(manager, '-o', '/dev/null', '-w', '%{http_code}', ...args)).stdout;
  expect(await status('-H', 'Host: shop.test', 'http://127.0.0.1:7381/metrics')).toBe('403');
  expect(await status('http://127.0.0.1:7381/v1/info')).toBe('404');
}, 60_000);

test('Prometheus sees nodes, replicas, usage, the update, the store, requests and the certificate', async () => {
  for (const machine of lab.machines) {
    await expect
      .poll(
        async () => (await curl(machine, '-H', 'Host: shop.localhost', 'http://127.0.0.1/')).stdout,
        patiently,
      )
      .toBe('2\n');
    await curl(machine, '-H', 'Host: closed.test', 'http://127.0.0.1/');
  }
  for (const [text, expected] of [
    ['sum(up)', 2],
    ['sum(flotilla_node_ready)', 2],
    ['flotilla_service_desired_replicas{project="shop",service="web"}', 2],
    ['flotilla_service_running_replicas{project="shop",service="web"}', 2],
    ['count(flotilla_container_memory_bytes{project="shop",service="web"} > 0)', 2],
    ['flotilla_service_update_state{state="completed"}', 1],
    ['flotilla_store_is_leader', 1],
    ['sum(flotilla_ingress_up)', 2],
    ['sum(flotilla_ingress_containers{host="shop.localhost"})', 4],
    ['count(flotilla_ingress_responses_total{host="shop.localhost",code="2xx"} > 0)', 2],
    ['sum(flotilla_ingress_responses_total{host="closed.test",code="4xx"})', 2],
    [
      'round((flotilla_certificate_expiry_timestamp_seconds{host="shop.localhost"} - time()) / 86400)',
      90,
    ],
    ['count(ALERTS) or vector(0)', 0],
  ] as const)
    await expect.poll(() => valueOf(text), { ...patiently, message: text }).toBe(expected);
}, 300_000);

test('the history has the requests and crashes of both nodes, also after a restart of a daemon', async () => {
  const story = async () => (await manager.run(['status', 'shop', '--since', '1h'])).stdout;
  const requests = async () => Number(/^web +\d+% +\S+ +\S+ +(\d+)/m.exec(await story())?.[1]);
  const name = (await worker.ok(['ps', '--format', '{{.Names}}'])).trim();
  for (const machine of lab.machines)
    await curl(
      machine,
      '-X',
      'DELETE',
      '-H',
      'Host: shop.localhost',
      `http://127.0.0.1/${machine.name}?secret`,
    );
  await expect.poll(story, patiently).toMatch(/501 .* DELETE shop.localhost\/node1\n.*\/node2\n/);
  const before = await requests();
  manager.signalDaemon('SIGKILL');
  await curl(manager, '-H', 'Host: shop.localhost', 'http://127.0.0.1/');
  await expect.poll(requests, patiently).toBe(before + 1);
  const pid = (await worker.ok(['inspect', '-f', '{{.State.Pid}}', name])).trim();
  await exec(worker, ['sh', '-c', `kill -9 ${pid}`]);
  await expect.poll(story, patiently).toContain(`${name} on node2 exited with code 137`);
  expect((await story()).match(/on node\d exited|deployment of revision/g)).toHaveLength(3);
}, 300_000);

test('the rules notice a node that is lost, and a stopped service has no containers', async () => {
  await worker.powerOff();
  await expect
    .poll(() => valueOf('ALERTS{alertname="FlotillaNodeDown",node="node2"}'), patiently)
    .toBe(1);
  expect((await manager.run(['status', '--since', '1h'])).stdout).toContain(
    'history of node node2 is missing',
  );
  await manager.ok(['compose', '-p', 'shop', 'stop']);
  await expect.poll(() => valueOf('flotilla_service_desired_replicas'), patiently).toBe(0);
  await expect.poll(() => scrape(manager, '127.0.0.1'), patiently).not.toContain('flotilla_container_');
}, 300_000);
