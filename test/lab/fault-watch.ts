import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { type DnsServer, startDnsServer } from './dns-server.ts';
import { shop } from './fault-shop.ts';
import type { DnsAnswer, HealthCheck, Notice, Problem, StatusSample, Visit } from './fault-timeline.ts';
import type { Lab } from './lab.ts';
import type { Machine } from './machine.ts';

/** What the visitor and the receivers outside the cluster have seen so far. */
export type Watch = {
  readonly visits: readonly Visit[];
  readonly healthChecks: readonly HealthCheck[];
  readonly dnsAnswers: readonly DnsAnswer[];
  readonly notices: readonly Notice[];
  readonly heartbeatsMs: readonly number[];
  /** A new webhook has no open alarms, which would hold back the message about a similar fault. */
  readonly renewWebhook: () => Promise<void>;
  readonly close: () => void;
};

/** Adds a webhook and a heartbeat to the cluster of `manager`, and starts the visitor. */
export async function startWatch(
  lab: Lab,
  manager: Machine,
  { hasDns }: { hasDns: boolean },
): Promise<Watch> {
  const seen = {
    visits: [] as Visit[],
    healthChecks: [] as HealthCheck[],
    dnsAnswers: [] as DnsAnswer[],
    notices: [] as Notice[],
    heartbeatsMs: [] as number[],
  };
  const receiver = createServer((request, response) => {
    text(request).then(
      (body) => {
        const atMs = Date.now();
        if (request.url === '/heartbeat') seen.heartbeatsMs.push(atMs);
        else seen.notices.push(...JSON.parse(body).notices.map((one: Notice) => ({ ...one, atMs })));
        response.end();
      },
      () => response.destroy(),
    );
  });
  await once(receiver.listen(0, '127.0.0.1'), 'listening');
  const address = lab.relay((receiver.address() as AddressInfo).port);
  const add = (type: string) =>
    manager.ok(['notify', 'add', type, `http://${address}/${type}`, '--type', type]);
  for (const type of ['webhook', 'heartbeat']) await add(type);
  const nodes = lab.machines.map((one) => `${one.name}=${one.address}`);
  const programs = [
    startOutside(lab, ['visitor.ts', shop.host, String(shop.largeBytes), ...nodes], seen.visits),
    startOutside(lab, ['health-prober.ts', ...nodes], seen.healthChecks),
  ];
  const dns = hasDns ? await keepRecords(lab, manager) : null;
  if (dns !== null)
    programs.push(
      startOutside(lab, ['dns-prober.ts', dns.address, shop.host, ...nodes], seen.dnsAnswers),
    );
  return {
    ...seen,
    renewWebhook: async () => {
      await manager.ok(['notify', 'rm', 'webhook']);
      await add('webhook');
    },
    close: () => {
      for (const one of programs) one.stdin?.end();
      receiver.close();
      dns?.stop();
    },
  };
}

/** Starts a name server outside the cluster, at which the leader keeps the shop's records. */
async function keepRecords(lab: Lab, manager: Machine): Promise<DnsServer> {
  const enter = [`--net=${lab.outsideNetPath}`];
  const outside = {
    dir: join(manager.dir, '..'),
    address: lab.outsideAddress,
    // The server ends with this process.
    start: (command: readonly string[]) =>
      spawn('nsenter', [...enter, 'setpriv', '--pdeathsig', 'KILL', ...command]),
    shell: (command: string) =>
      execFileSync('nsenter', [...enter, 'sh', '-c', command], { encoding: 'utf8' }),
  };
  const dns = await startDnsServer(lab, outside, 'test', [`${shop.host}. 3600 A ${manager.address}`]);
  const addresses = lab.machines.map((one) => `--address=${one.name}=${one.address}`);
  const account = ['--provider=rfc2136', `--credentials=${dns.secretFile}`];
  await manager.ok(['ingress', 'dns', 'keep', shop.host, ...account, ...addresses, '--yes']);
  return dns;
}

/** Adds the JSON lines of a script to `seen`. It has its own process, because the commands of faults block this one. */
function startOutside(
  lab: Lab,
  [script = '', ...args]: readonly string[],
  seen: unknown[],
): ChildProcess {
  const command = [process.execPath, join(import.meta.dirname, script), ...args];
  const child = spawn('nsenter', [`--net=${lab.outsideNetPath}`, ...command], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  createInterface(child.stdout).on('line', (line) => seen.push(JSON.parse(line)));
  return child;
}

export async function sampleStatus(machine: Machine): Promise<StatusSample> {
  const fromMs = Date.now();
  const { stdout } = await machine.run(['status', '--format', 'json'], { timeoutMs: 20_000 });
  return { fromMs, toMs: Date.now(), node: machine.name, problems: problemsOf(stdout) };
}

function problemsOf(output: string): Problem[] | null {
  try {
    return JSON.parse(output).problems ?? null;
  } catch {
    return null;
  }
}
