import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { startSwarm } from '../../lab/start-swarm.ts';

// A pipeline deploys each release from its own directory. The tests build on each other.
let lab: Lab;
let manager: Machine;

const file = `
services:
  migrate:
    image: busybox
    network_mode: none
    command: [date]
    deploy: { placement: { constraints: [node.role==worker] } }
  web:
    build: .
    network_mode: none
    stop_signal: KILL
    command: [sleep, "600"]
    env_file: web.env
    volumes: ["./page:/mounted:ro"]
    configs: [page]
    secrets: [key]
    depends_on: { migrate: { condition: service_completed_successfully } }
    deploy: { placement: { constraints: [node.role==manager] } }
configs: { page: { file: ./page } }
secrets: { key: { file: ./web.env } }
`;

beforeAll(async () => {
  lab = await openLab({ nodes: 2, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  manager = lab.machines[0] ?? expect.unreachable();
  await startSwarm(lab.machines);
});
afterAll(() => lab.close());

/** Deploys a release, and returns the ID of the container of `web`. */
async function deploy(name: string, page: string): Promise<string> {
  const cwd = join(manager.dir, name);
  mkdirSync(cwd);
  const dockerfile = 'FROM busybox\nCOPY web.env /\n';
  const files = { [`${name}.yaml`]: file, page, 'web.env': 'A=1\n', Dockerfile: dockerfile };
  for (const [path, content] of Object.entries(files)) writeFileSync(join(cwd, path), content);
  await manager.ok(['compose', '-p', 'app', '-f', `${name}.yaml`, 'build'], { cwd });
  await manager.ok(['stack', 'deploy', '-c', `${name}.yaml`, 'app'], { cwd });
  return manager.ok(['compose', '-p', 'app', 'ps', '-q', 'web']);
}

const runs = (): Promise<string> => manager.ok(['service', 'logs', '--raw', 'app_migrate']);
let web = '';

test('the same files from another directory replace no container and run no job', async () => {
  web = await deploy('r1', 'one');
  expect(await deploy('r2', 'one')).toBe(web);
  expect((await runs()).trim().split('\n')).toHaveLength(1);
});

test('a job stays completed when its node is removed, and its dependent can be updated', async () => {
  await manager.ok(['node', 'rm', '--force', 'node2']);
  expect(await manager.ok(['why', 'app_migrate'])).toContain('has completed');
  expect(await deploy('r3', 'two')).not.toBe(web);
  expect(await manager.ok(['why', 'app_web'])).toContain('config page: new content');
  const states = await manager.ok(['service', 'ps', '--format', '{{.CurrentState}}', 'app_migrate']);
  expect(states).toMatch(/^Complete[^\n]*\n$/);
  expect(await runs()).toBe('');
  await manager.ok(['stack', 'rm', 'app']);
});
