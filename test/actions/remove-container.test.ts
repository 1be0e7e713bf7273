import { expect, test } from 'vitest';
import { removeContainer } from '../../src/api/containers.ts';
import type { Queries } from '../../src/manager/queries.ts';
import type { ObjectError, TaskObject } from '../../src/model/task-object.ts';
import { plainSpec } from '../engine/plain-spec.ts';
import { fakeEngine } from '../fakes/fake-engine.ts';
import { fakeNode } from '../fakes/fake-node.ts';
import { viewWith } from '../fakes/view-with.ts';

type Told = {
  readonly state?: 'removed';
  readonly desired: 'running' | 'removed';
  readonly error: ObjectError | null;
};

const trouble: ObjectError = {
  code: 'AGENT_STEP_FAILED',
  message: 'web-1: remove failed: EPERM',
  hint: null,
};

/** A removal in progress, and the agent's reports about it. */
async function setup(
  first: Told,
  {
    isElsewhere = false,
    nodeId = isElsewhere ? 'n2' : 'n1',
  }: { readonly isElsewhere?: boolean; readonly nodeId?: string } = {},
): Promise<{
  readonly answer: Promise<unknown>;
  readonly warnings: readonly string[];
  readonly tell: (told: Told) => void;
  readonly remove: () => Promise<void>;
  readonly leave: () => void;
  readonly listeners: () => number;
}> {
  const engine = fakeEngine({ clock: { nowMs: () => 0 } });
  engine.addImage('busybox');
  if (!isElsewhere) await engine.containers.create('c'.repeat(64), plainSpec({ name: 'web-1' }));
  const listeners = new Set<() => void>();
  let told = first;
  // NOTE: only these fields of a task are used.
  const task = (): TaskObject =>
    ({
      id: 't',
      containerName: 'web-1',
      attachments: [],
      ports: [],
      nodeId,
      desired: told.desired,
      serviceId: 's',
      slot: 1,
      containerId: 'c'.repeat(64),
      projectName: 'shop',
      serviceName: 'web',
      status: told,
    }) as unknown as TaskObject;
  const queries = {
    taskOfContainer: task,
    get: (kind: string) =>
      kind === 'task' ? task() : kind === 'node' ? { status: 'down', hostname: 'node2' } : null,
    tasks: () => [task()],
    view: viewWith(),
    onCommit: (listener: () => void) => (listeners.add(listener), () => void listeners.delete(listener)),
  } as unknown as Queries;
  const left = new AbortController();
  const node = fakeNode({
    engine,
    eventLog: { expectKill: () => undefined },
    queries,
    manager: { control: { removeTask: async () => undefined } },
  });
  const answer = node.call(removeContainer, { name: 'web-1', force: true }, { signal: left.signal });
  answer.catch(() => undefined);
  await new Promise((resolve) => setImmediate(resolve));
  return {
    answer,
    warnings: node.warnings,
    leave: () => left.abort(),
    listeners: () => listeners.size,
    tell: (next) => {
      told = next;
      for (const listener of [...listeners]) listener();
    },
    remove: async () => await engine.containers.remove('c'.repeat(64), { force: true, volumes: false }),
  };
}

test('responds once the container is removed completely, whatever failed before', async () => {
  const one = await setup({ desired: 'running', error: trouble });
  expect(one.listeners()).toBe(1);
  await one.remove();
  expect(await one.answer).toEqual({ replacedBy: null });
  expect(one.listeners()).toBe(0);
});

test('a failed removal is reported immediately', async () => {
  const one = await setup({ desired: 'running', error: null });
  one.tell({ desired: 'removed', error: trouble });
  await expect(one.answer).rejects.toMatchObject({
    code: 'AGENT_STEP_FAILED',
    message: trouble.message,
    hint: expect.stringContaining('retried'),
  });
  expect(one.listeners()).toBe(0);
});

test('the call ends with the task, even if the engine does not report the removal', async () => {
  const one = await setup({ desired: 'running', error: null });
  one.tell({ desired: 'removed', state: 'removed', error: null });
  expect(await one.answer).toEqual({ replacedBy: null });
});

test('the call ends if the client disconnects', async () => {
  const one = await setup({ desired: 'running', error: null });
  one.leave();
  await one.answer;
  expect(one.listeners()).toBe(0);
});

test('the call does not wait for another node that is down', async () => {
  const one = await setup({ desired: 'running', error: null }, { isElsewhere: true });
  expect(one.listeners()).toBe(1);
  one.tell({ desired: 'removed', error: null });
  expect(await one.answer).toEqual({ replacedBy: null });
  expect(one.warnings).toEqual([
    'CLUSTER_NODE_DOWN: node node2 is down; when it is back, it removes web-1',
  ]);
});

test('a container that belongs to a former node of this machine is removed here', async () => {
  const one = await setup({ desired: 'running', error: null }, { nodeId: 'n0' });
  expect(await one.answer).toEqual({ replacedBy: null });
});
