import { expect, test } from 'vitest';
import { idle, useCheckouts } from './checkouts.ts';

// What scripts for Swarm wait for: the state of a task, and the state of an update.
const { checkout } = useCheckouts(() => undefined);

test('a task of `service create` only runs once it is healthy', async () => {
  const app = checkout('created', { '.env': '' });
  await app.ok(
    'service create --name slow --stop-signal KILL --health-cmd cat</ready --health-interval 200ms --health-retries 1000 busybox sleep 1d',
  );
  const replicas = () => app.ok('service ls -f name=slow --format {{.Replicas}}');
  const state = () => app.ok('service ps slow --format {{.CurrentState}}');
  expect(await replicas()).toBe('0/1');
  expect(await state()).toMatch(/^Starting/);
  await app.ok(`exec ${await app.ok('ps -q -f name=slow')} touch /ready`);
  await expect.poll(replicas, { timeout: 30_000 }).toBe('1/1');
  expect(await state()).toMatch(/^Running/);
  await app.ok('service rm slow');
}, 120_000);

test('a rollback is no longer shown once the file asks for the version that runs', async () => {
  const file = (check: boolean) => `services:
  web:
    {${idle}, healthcheck: {test: "${check}", interval: 200ms}, deploy: {update_config: {failure_action: rollback}}}
  api: {${idle}}`;
  const app = checkout('reverted', { 'compose.yaml': file(true) });
  const deploy = 'stack deploy --detach=false -c compose.yaml reverted';
  const state = () =>
    app.ok('service inspect -f {{if(.UpdateStatus)}}{{.UpdateStatus.State}}{{end}} reverted_web');
  await app.ok(deploy);
  app.write(file(false));
  expect(await app.run(deploy)).toMatchObject({ code: 1 });
  expect(await state()).toBe('rollback_completed');
  await app.ok('service update --env-add A=1 reverted_api');
  expect(await state()).toBe('rollback_completed');
  app.write(file(true));
  await app.ok(deploy);
  expect(await state()).toBe('');
}, 120_000);
