import { expect, test } from 'vitest';
import { useWorld } from './use-world.ts';
import { eventually, type World } from './world.ts';

// A service without a compose file, from its creation to its removal.
let world: World;
// The compose file of another application, which these commands must not read.
const folder = (): string =>
  world.project({ 'compose.yaml': 'services: {other: {image: busybox}}\nnetworks: {broken: 5}' });
useWorld((made) => void (world = made));

const run = async (...args: readonly string[]): Promise<string> =>
  (await world.ok(args, { cwd: folder() })).stdout;

/** The output of the service's containers. */
async function printed(wanted: string): Promise<void> {
  await eventually(
    () => run('service', 'logs', '--raw', 'greeter'),
    (text) => text.includes(wanted),
  );
}

test('a service with a secret is created, updated, rolled back and removed', async () => {
  await world.ok(['secret', 'create', 'word', '-'], { input: 'hello' });
  await run(
    ...[
      'service',
      'create',
      '--name',
      'greeter',
      '--secret',
      'word',
      '-e',
      'WHO=you',
      '--replicas',
      '2',
    ],
    ...['--stop-grace-period', '0s', 'busybox', 'sh', '-c'],
    'echo "$(cat /run/secrets/word) $WHO"; exec sleep 600',
  );
  await printed('hello you');
  expect(await run('service', 'ls', '--format', '{{.Name}} {{.Replicas}}')).toBe('greeter 2/2\n');
  expect((await world.run(['secret', 'rm', 'word'])).stderr).toContain('CLUSTER_DATA_IN_USE');
  expect(await run('service', 'update', '--env-add', 'WHO=world', '-q', 'greeter')).toBe('greeter\n');
  await printed('hello world');
  await run('service', 'rollback', '-q', 'greeter');
  await printed('hello you');
  // A failed update is rolled back, and `ps` still shows why it failed.
  await run('service', 'update', '--args', 'nosuch', '--detach', 'greeter');
  const columns = ['--no-trunc', '--format', '{{.DesiredState}} {{.CurrentState}} {{.Error}}'];
  await eventually(
    () => run('service', 'ps', ...columns, 'greeter'),
    (text) => /^Shutdown Rejected .*"nosuch" is not in the image/m.test(text),
  );
  await eventually(
    () => run('service', 'inspect', '--format', '{{.UpdateStatus.State}}', 'greeter'),
    (state) => state === 'rollback_completed\n',
  );
  const { stderr } = await world.run(['service', 'rollback', 'greeter']);
  expect(stderr).toContain(
    'the last update of service greeter failed and was rolled back automatically',
  );
  expect(await run('service', 'rm', 'greeter')).toBe('greeter\n');
  expect(await run('service', 'ls', '-q')).toBe('');
  expect(await run('network', 'ls', '--format', '{{.Name}}')).not.toContain('greeter');
  await run('secret', 'rm', 'word');
  expect(await run('secret', 'ls', '-q')).toBe('');
});
