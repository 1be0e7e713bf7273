import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { shop } from './fault-shop.ts';
import type { HealthCheck, Notice, Problem, StatusSample, Visit } from './fault-timeline.ts';
import type { Lab } from './lab.ts';
import type { Machine } from './machine.ts';

/** What the visitor and the receivers outside the cluster have seen so far. */
export type Watch = {
  readonly visits: readonly Visit[];
  readonly healthChecks: readonly HealthCheck[];
  readonly notices: readonly Notice[];
  readonly heartbeatsMs: readonly number[];
  /** A new webhook has no open alarms, which would hold back the message about a similar fault. */
  readonly renewWebhook: () => Promise<void>;
  readonly close: () => void;
};

/** Adds a webhook and a heartbeat to the cluster of `manager`, and starts the visitor. */
export async function startWatch(lab: Lab, manager: Machine): Promise<Watch> {
  const seen = {
    visits: [] as Visit[],
    healthChecks: [] as HealthCheck[],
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
  return {
    ...seen,
    renewWebhook: async () => {
      await manager.ok(['notify', 'rm', 'webhook']);
      await add('webhook');
    },
    close: () => {
      for (const one of programs) one.stdin?.end();
      receiver.close();
    },
  };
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
