import { expect, test } from 'vitest';
import type { NodeSummary } from '../../src/api/nodes.ts';
import type { TaskSummary } from '../../src/api/tasks.ts';
import { nodeCommand } from '../../src/cli/commands/node.ts';
import { answered } from './answered.ts';

const node = (hostname: string, fields: Partial<NodeSummary> = {}): NodeSummary => ({
  id: `${hostname}id`,
  version: 7,
  createdMs: 0,
  updatedMs: 0,
  hostname,
  isSelf: false,
  status: 'ready',
  lastContactMs: null,
  availability: 'active',
  role: 'worker',
  managerStatus: null,
  address: '10.0.0.2',
  labels: {},
  engineLabels: {},
  os: 'linux',
  architecture: 'amd64',
  cpuCount: 2,
  memoryBytes: 2 ** 31,
  daemonVersion: '0.1.0',
  ...fields,
});

const task = (slot: number, fields: Partial<TaskSummary> = {}): TaskSummary => ({
  id: `task${slot}`,
  projectName: 'shop',
  serviceName: 'web',
  slot,
  containerId: '0'.repeat(64),
  containerName: `shop-web-${slot}`,
  image: 'nginx:1.27',
  nodeId: 'aid',
  hostname: 'a',
  desired: 'running',
  state: 'running',
  sinceMs: 0,
  exitCode: null,
  isBound: false,
  error: null,
  ports: [],
  ...fields,
});

const run = (answer: unknown, ...args: readonly string[]): Promise<string> =>
  answered(nodeCommand, answer, args);

const nodes = [
  node('b', { status: 'down', lastContactMs: 0, availability: 'drain', labels: { zone: 'x' } }),
  node('a', { isSelf: true, role: 'manager', managerStatus: 'leader' }),
];

test('`node ls` lists nodes as Docker does', async () => {
  expect(await run(nodes, 'ls')).toBe(
    [
      'ID        HOSTNAME   STATUS    AVAILABILITY   MANAGER STATUS   ENGINE VERSION\n',
      'aid *     a          Ready     Active         Leader           0.1.0\n',
      'bid       b          Down      Drain                           0.1.0\n',
    ].join(''),
  );
  expect(await run(nodes, 'ls', '-q', '--filter', 'node.label=zone=x')).toBe('bid\n');
  expect(await run(nodes, 'ls', '--filter', 'role=manager', '--format', '{{.Hostname}} {{.Self}}')).toBe(
    'a true\n',
  );
});

test('`node demote` waits until the manager has no vote any more', async () => {
  const statuses = ['leader', 'reachable', 'reachable', null] as const;
  let calls = 0;
  const answer = (): NodeSummary =>
    node('a', { role: calls === 0 ? 'manager' : 'worker', managerStatus: statuses[calls++] ?? null });
  expect(await run(answer, 'demote', 'a')).toBe('Manager a demoted in the swarm.\n');
  expect(calls).toBe(statuses.length);
});

test('`node inspect` has the address of a manager with its port', async () => {
  const answer = node('a', {
    role: 'manager',
    managerStatus: 'leader',
    address: '10.0.0.1',
    managerAddress: '10.0.0.1:2377',
  });
  const format = '{{.Status.Addr}} {{.ManagerStatus.Addr}}';
  expect(await run(answer, 'inspect', 'a', '--format', format)).toBe('10.0.0.1 10.0.0.1:2377\n');
});

test('`node ps` shows what each task is to be, what it is, and why it waits', async () => {
  const message = 'shop-web-2 waits for node b, which is down: the data of its volume is there';
  const tasks = [
    task(1, { ports: [{ hostIp: '', hostPort: 80, containerPort: 8080, protocol: 'tcp' }] }),
    task(2, { error: { code: 'CLUSTER_NODE_DOWN', message, hint: null } }),
    task(3, { state: 'exited', exitCode: 3 }),
    task(3, { state: 'exited', exitCode: 0, desired: 'stopped', hostname: null }),
  ];
  expect(await run(tasks, 'ps')).toBe(
    [
      'ID        NAME             IMAGE        NODE      DESIRED STATE   CURRENT STATE            ERROR                              PORTS\n',
      'task1     shop_web.1       nginx:1.27   a         Running         Running 5 minutes ago                                       *:80->8080/tcp\n',
      'task2     shop_web.2       nginx:1.27   a         Running         Running 5 minutes ago    "shop-web-2 waits for node b, …"   \n',
      'task3     shop_web.3       nginx:1.27   a         Shutdown        Failed 5 minutes ago     "task: non-zero exit (3)"          \n',
      'task3      \\_ shop_web.3   nginx:1.27             Shutdown        Complete 5 minutes ago                                      \n',
    ].join(''),
  );
  const alone = task(1, { id: 'o0n7gv2q3ipfkqzm9bd6hxjyu', serviceName: 'shop', isAlone: true });
  const columns = ['--format', '{{.ID}} {{.Name}}'];
  expect(await run([alone], 'ps', ...columns)).toBe('o0n7gv2q3ipf shop.1\n');
  expect(await run([alone], 'ps', '--no-trunc', ...columns)).toBe('o0n7gv2q3ipfkqzm9bd6hxjyu shop.1\n');
  expect(await run(tasks, 'ps', '--filter', 'desired-state=shutdown', '--format', '{{.Name}}')).toBe(
    'shop_web.3\nshop_web.3\n',
  );
  expect(await run(tasks.slice(2), 'ps', '--format', 'table {{.Name}}')).toBe(
    'NAME\nshop_web.3\n \\_ shop_web.3\n',
  );
});

test('`node ps` shows how earlier containers of a slot ended', async () => {
  const former = (fields: Partial<TaskSummary>): TaskSummary =>
    task(1, { isFormer: true, containerId: '', desired: 'stopped', state: 'exited', ...fields });
  const error = { code: 'CLUSTER_TASK_FAILED', message: 'no such image: web:9', hint: null };
  const tasks = [
    task(1),
    former({ state: 'rejected', error }),
    former({ exitCode: 3 }),
    former({ exitCode: 0 }),
    former({}),
  ];
  expect(await run(tasks, 'ps', '--format', '{{.Name}}: {{.CurrentState}} {{.Error}}')).toBe(
    [
      'shop_web.1: Running 5 minutes ago \n',
      'shop_web.1: Rejected 5 minutes ago "no such image: web:9"\n',
      'shop_web.1: Failed 5 minutes ago "task: non-zero exit (3)"\n',
      'shop_web.1: Complete 5 minutes ago \n',
      'shop_web.1: Shutdown 5 minutes ago \n',
    ].join(''),
  );
  expect(await run(tasks, 'ps', '-q', '--filter', 'desired-state=running')).toBe('task1\n');
});

test('invalid values of flags are rejected before anything is changed', async () => {
  await expect(
    answered(nodeCommand, null, ['update', '--label-add', '=ssd', 'n1']),
  ).rejects.toMatchObject({
    message: 'invalid label "=ssd": empty name',
  });
  await expect(run(nodes[0], 'update', '--availability', 'off', 'a')).rejects.toMatchObject({
    code: 'CLI_USAGE',
    message: '--availability takes active, pause or drain, not "off"',
  });
});
