import assert from 'node:assert/strict';
import { eventually } from '../../e2e/product/world.ts';
import { runProcess } from '../../run-process.ts';
import type { Machine } from '../machine.ts';

export const stepMsMax = 120_000;

export function print(text: string): void {
  process.stdout.write(`${String(Math.round(process.uptime())).padStart(4)} s  ${text.trimEnd()}\n`);
}

/** Runs a command, and shows it. Out: all that it has printed. */
export async function flotilla(on: Machine, line: string, expectedCode = 0): Promise<string> {
  const { code, stdout, stderr } = await on.run(line.split(' '), { timeoutMs: stepMsMax });
  print(`${on.name}$ flotilla ${line.replace(/--token \S+/, '--token …')}\n${stdout}${stderr}`);
  assert.equal(code, expectedCode);
  return stdout + stderr;
}

export async function joinLine(
  manager: Machine,
  role: string,
  address = manager.address,
): Promise<string> {
  return `swarm join --token ${(await manager.ok(['swarm', 'join-token', '-q', role])).trim()} ${address}`;
}

/** Repeats a command until it prints this. */
export async function untilShown(on: Machine, line: string, pattern: RegExp): Promise<string> {
  const run = () => on.run(line.split(' ')).then(({ stdout, stderr }) => stdout + stderr);
  const text = await eventually(run, (one) => pattern.test(one), stepMsMax);
  print(`${on.name}$ flotilla ${line}\n${text.replace(/^✔.*\n/gm, '')}`);
  return text;
}

const server = `mkdir -p /w/cgi-bin; cd /w; hostname >index.html; seq 20000 >big
printf '#!/bin/sh\\necho; wget -qO- web/$$QUERY_STRING' >cgi-bin/name; chmod +x cgi-bin/name; exec httpd -f`;

/** Starts a web server on every node. */
export async function deployShop(on: Machine): Promise<string> {
  const web = {
    image: 'busybox',
    init: true,
    restart: 'always',
    hostname: 'on-{{.Node.Hostname}}',
    command: ['sh', '-c', server],
    ports: ['8080:80'],
    'x-ingress': [{ host: 'shop.test', port: 80, tls: 'off' }],
    deploy: { mode: 'global' },
  };
  const options = { input: JSON.stringify({ services: { web } }), timeoutMs: stepMsMax };
  const { code, stderr } = await on.run('compose -p shop -f - up -d --wait'.split(' '), options);
  assert.equal(code, 0, stderr);
  return stderr;
}

/** The last lines of the answers through a node's port, its route and the service's name. '' for a failure. */
export async function answersOn(on: Machine, page = ''): Promise<string[]> {
  const script = `for n in $(seq 8); do for url in 8080/ 80/ 8080/cgi-bin/name?; do
    echo "$(curl -sf -m 2 -H 'Host: shop.test' "http://127.0.0.1:\${url}${page}" | tail -n 1)" & done; wait; done`;
  const { stdout } = await runProcess(() => on.start(['sh', '-c', script]), { timeoutMs: stepMsMax });
  return [...new Set(stdout.split('\n').slice(0, -1))].sort();
}

/** Waits until each of these nodes gets answers from all of them, and no request fails. */
export async function untilConnected(nodes: readonly Machine[]): Promise<void> {
  const expected = nodes.map((one) => `on-${one.name}`).join();
  for (const one of nodes)
    await eventually(
      () => answersOn(one),
      (all) => all.join() === expected,
      stepMsMax,
    );
  print('all nodes reach each other');
}
