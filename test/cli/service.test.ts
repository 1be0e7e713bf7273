import { expect, test } from 'vitest';
import type { ServiceSummary } from '../../src/api/services.ts';
import { AppError } from '../../src/base/app-error.ts';
import { serviceCommand } from '../../src/cli/commands/service.ts';
import { stackCommand } from '../../src/cli/commands/stack.ts';
import { answered } from './answered.ts';

const service = (serviceName: string, fields: Partial<ServiceSummary> = {}): ServiceSummary => ({
  id: `${serviceName}0123456789abcdef`,
  version: 3,
  createdMs: 0,
  updatedMs: 0,
  projectName: 'shop',
  serviceName,
  mode: 'replicated',
  desired: 'running',
  replicas: 3,
  runningReplicas: 2,
  image: 'nginx:1.27',
  ports: [{ hostIp: '', hostPort: '80', containerPort: 8080, protocol: 'tcp' }],
  update: null,
  ...fields,
});

const services = [
  service('web', { labels: { tier: 'front' } }),
  service('agent', { mode: 'global', ports: [], desired: 'stopped' }),
];
const run = (...args: readonly string[]): Promise<string> => answered(serviceCommand, services, args);

test('`service ls` lists services as Docker does', async () => {
  expect(await run('ls')).toBe(
    [
      'ID             NAME         MODE         REPLICAS   IMAGE        PORTS\n',
      'agent0123456   shop_agent   global       2/0        nginx:1.27   \n',
      'web012345678   shop_web     replicated   2/3        nginx:1.27   *:80->8080/tcp\n',
    ].join(''),
  );
  expect(await run('ls', '--filter', 'mode=global', '--format', '{{.Name}}')).toBe('shop_agent\n');
  expect(await run('ls', '--filter', 'label=tier=front', '--format', '{{.Name}}')).toBe('shop_web\n');
  const numbered = [service('web10'), service('web2')];
  expect(await answered(serviceCommand, numbered, ['ls', '--format', '{{.Name}}'])).toBe(
    'shop_web2\nshop_web10\n',
  );
});

test('a service can be specified by name, ID or ID prefix', async () => {
  await expect(run('logs', 'web')).rejects.not.toMatchObject({ code: 'CLI_NO_SUCH_OBJECT' });
  const answer = (path: string): unknown => (path.startsWith('/v1/tasks') ? [] : services);
  await expect(answered(serviceCommand, answer, ['logs', 'shop_db'])).rejects.toMatchObject({
    code: 'CLI_NO_SUCH_OBJECT',
    message: 'no such service: shop_db',
  });
});

test('`service ps` prints no table if it finds none of the services', async () => {
  const printed: string[] = [];
  const ran = answered(serviceCommand, services, ['ps', 'shop_db'], printed);
  await expect(ran).rejects.toMatchObject({ exitCode: 1 });
  expect(printed.join('')).toMatch(
    /^error CLI_NO_SUCH_OBJECT: no such service: shop_db\n {2}hint: .*\n$/,
  );
});

test.for(['shop_web', 'shop_web=', 'shop_web=-1', 'shop_web=two', '=2', 'shop_web=1=2'])(
  'an invalid number of replicas is rejected before anything is changed: %s',
  async (text) => {
    await expect(run('scale', text)).rejects.toMatchObject({ code: 'CLI_USAGE' });
  },
);

test('`service create -d` does not end before the image is pulled and the service is stored', async () => {
  const image = { kind: 'progress', id: 'Image web', status: 'working', text: 'Pulling' };
  const layer = { ...image, id: '0123456789ab', parentId: image.id };
  const error = { code: 'CLUSTER_PORT_IN_USE', message: 'port 80/tcp is published by another service' };
  const events = [image, layer, { error }].map((one) => `${JSON.stringify(one)}\n`).join('');
  const swarm = { state: 'inactive', nodeId: 'a', clusterId: null, role: null, managers: [] };
  const answer = (target: string): unknown => {
    if (target.includes('/services/')) return Buffer.from(events);
    return target.endsWith('/swarm') ? swarm : [];
  };
  await expect(answered(serviceCommand, answer, ['create', '-d', 'web'])).rejects.toMatchObject(error);
});

test('`stack ls` leaves out services that were created without a stack', async () => {
  const alone = service('cache', { projectName: 'cache', isAlone: true });
  const answer = (path: string): unknown =>
    path.startsWith('/v1/projects')
      ? ['cache', 'shop'].map((name) => ({ name, workingDir: '', configFiles: [] }))
      : [...services, alone];
  expect(await answered(stackCommand, answer, ['ls', '--format', '{{.Name}} {{.Services}}'])).toBe(
    'shop 2\n',
  );
});

test('`stack ps` reports unknown stacks', async () => {
  await expect(answered(stackCommand, [], ['ps', 'shop'])).rejects.toMatchObject({
    message: 'nothing found in stack: shop',
  });
});

test.for([
  ['DAEMON_NODE_OUTDATED', 1],
  ['DAEMON_UNKNOWN_KEY', 1],
  ['CLUSTER_VERSION_OUTDATED', 2],
] as const)('`service update` calls again after %s', async ([code, reads]) => {
  let calls = 0;
  const answer = (target: string): unknown => {
    if (target === '/v1/swarm')
      return { state: 'inactive', nodeId: 'a', clusterId: null, role: null, managers: [] };
    if (target === '/v1/services') return services;
    calls += 1;
    if (calls === 2) throw new AppError({ code, message: 'body.version' });
    if (calls === reads + 2) return Buffer.from('{"kind":"done"}\n');
    return { summary: services[0], spec: { command: null, entrypoint: null } };
  };
  expect(await answered(serviceCommand, answer, ['update', '-d', '--env-add', 'A=1', 'shop_web'])).toBe(
    'shop_web\n',
  );
  expect(calls).toBe(reads + 2);
});

test('`service create` stores the service first if the leader has version 0.2.0', async () => {
  const answers = [
    new AppError({ code: 'DAEMON_NODE_OUTDATED', message: 'body.version' }),
    { id: 'a', warnings: [] },
    Buffer.from('{"kind":"done"}\n'),
  ];
  const answer = (target: string): unknown => {
    if (target === '/v1/swarm')
      return { state: 'inactive', nodeId: 'a', clusterId: null, role: null, managers: [] };
    if (target !== '/v1/projects/web/services/web') return services;
    const next = answers.shift();
    if (next instanceof AppError) throw next;
    return next;
  };
  const printed = await answered(serviceCommand, answer, ['create', '-d', '--name', 'web', 'nginx']);
  expect([printed, answers]).toEqual([`${services[0].id}\n`, []]);
});

test("`service rm` keeps the capitals of a name from Docker's API, and so spares the application `web`", async () => {
  const targets: string[] = [];
  const answer = (target: string): unknown => {
    targets.push(target);
    if (target.endsWith('/down')) return Buffer.from('{"kind":"done"}\n');
    return [service('Web', { projectName: 'Web', isAlone: true })];
  };
  await answered(serviceCommand, answer, ['rm', 'Web']);
  expect(targets.at(-1)).toBe('/v1/projects/Web/down');
});
