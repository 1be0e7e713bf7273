import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { shop } from './fault-shop.ts';
import type { Notice, Problem, StatusSample, Visit } from './fault-timeline.ts';
import type { Lab } from './lab.ts';
import type { Machine } from './machine.ts';

/** What the visitor and the receivers outside the cluster have seen so far. */
export type Watch = {
  readonly visits: readonly Visit[];
  readonly notices: readonly Notice[];
  readonly heartbeatsMs: readonly number[];
  /** A new webhook has no open alarms, which would hold back the message about a similar fault. */
  readonly renewWebhook: () => Promise<void>;
  readonly close: () => void;
};

/** Adds a webhook and a heartbeat to the cluster of `manager`, and starts the visitor. */
export async function startWatch(lab: Lab, manager: Machine): Promise<Watch> {
  const seen = { visits: [] as Visit[], notices: [] as Notice[], heartbeatsMs: [] as number[] };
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
  // The visitor has its own process, because the commands that cause faults block this one.
  const program = [process.execPath, join(import.meta.dirname, 'visitor.ts')];
  const nodes = lab.machines.map((one) => `${one.name}=${one.address}`);
  const visitor = spawn(
    'nsenter',
    [`--net=${lab.outsideNetPath}`, ...program, shop.host, String(shop.largeBytes), ...nodes],
    { stdio: ['pipe', 'pipe', 'inherit'] },
  );
  createInterface(visitor.stdout).on('line', (line) => seen.visits.push(JSON.parse(line)));
  return {
    ...seen,
    renewWebhook: async () => {
      await manager.ok(['notify', 'rm', 'webhook']);
      await add('webhook');
    },
    close: () => {
      visitor.stdin.end();
      receiver.close();
    },
  };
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
