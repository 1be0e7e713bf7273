import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { FollowedObjects } from '../../src/agent/held.ts';
import { AgentMemory } from '../../src/agent/memory.ts';
import { silentLog } from '../../src/base/log.ts';
import { assignmentOf } from '../cluster/assignment-of.ts';
import { realClock } from '../../src/os/real-clock.ts';
import { deployment, node, service, World } from '../cluster/world.ts';

let root = '';
beforeEach(() => void (root = mkdtempSync(join(tmpdir(), 'configs-'))));
afterEach(() => rmSync(root, { recursive: true }));

const content = Buffer.alloc(300_000, 'page').toString('base64');

function open(): Promise<AgentMemory> {
  const files = { isInMemory: () => true, mount: () => undefined, unmount: () => undefined };
  const dirs = { dir: join(root, 'data'), runDir: join(root, 'run') };
  return AgentMemory.open({ ...dirs, bootId: 'boot', clock: realClock, log: silentLog, files });
}

async function save(scale: number): Promise<FollowedObjects> {
  const world = new World();
  const more = { project: { configs: { page: { file: './page' } } }, configData: { page: content } };
  world.up(deployment({ web: service({ scale, configs: [{ source: 'page' }] }) }, more));
  const authority = { clusterId: 'c', incarnation: 1, term: 1, revision: 2 };
  const assignment = { ...assignmentOf(world.view, node.nodeId), authority };
  const memory = await open();
  memory.saveAssignment(assignment);
  await memory.flush();
  return assignment;
}

test('a large config is saved once for all containers, and restored for each', async () => {
  const { tasks } = await save(10);
  expect(statSync(join(root, 'run/assignment.json')).size).toBeLessThan(content.length);
  const { savedAssignment, formerObjects } = await open();
  expect(savedAssignment?.tasks).toEqual(tasks);
  expect(formerObjects?.tasks).toEqual(tasks);
});

test('it is removed with its last container', async () => {
  await save(10);
  await save(0);
  expect(readdirSync(join(root, 'data/configs'))).toEqual([]);
});

test('without its content, the agent waits for a manager', async () => {
  await save(10);
  rmSync(join(root, 'data/configs'), { recursive: true });
  expect((await open()).savedAssignment).toBeNull();
});
