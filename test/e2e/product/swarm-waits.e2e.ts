import { expect, test } from 'vitest';
import { idle, useCheckouts } from './checkouts.ts';

// What scripts for Swarm wait for: a command's end, the state of a task, and the state of an update.
const { checkout } = useCheckouts(() => undefined);

test('more replicas of a stack only count once they are healthy', async () => {
  const app = checkout('slow', {
    'compose.yaml': `services:
  db:
    image: busybox
    stop_signal: KILL
    command: [sh, -c, 'sleep 4; touch /tmp/ready; exec sleep 1d']
    healthcheck: {test: test -e /tmp/ready, interval: 200ms, retries: 100}
    deploy: {replicas: 0}`,
  });
  const replicas = () => app.ok('stack services slow --format {{.Replicas}}');
  await app.ok('stack deploy -c compose.yaml slow');
  await app.ok('service scale slow_db=1');
  expect(await replicas()).toBe('1/1');
  await app.ok('service update --replicas 2 slow_db');
  expect(await replicas()).toBe('2/2');
}, 120_000);

test('`service create` fails if its container crashes at once, or is unhealthy', async () => {
  const app = checkout('created', { '.env': '' });
  const create = 'service create --stop-signal KILL --health-interval 200ms --name';
  expect(await app.run(`${create} crashing busybox false`)).toMatchObject({ code: 1 });
  expect(await app.run(`${create} sick --health-cmd false busybox sleep 1d`)).toMatchObject({ code: 1 });
  await app.ok(`${create} once --restart-condition none busybox true`);
  await app.ok(`${create} periodic --restart-delay 1h busybox true`);
  await app.ok('service scale periodic=2');
  await app.ok(`${create} unready -d --health-cmd false --health-start-period 1h busybox sleep 1d`);
  await expect.poll(() => app.ok('ps -q -f name=unready'), { timeout: 30_000 }).not.toBe('');
  expect(await app.ok('service ls -f name=unready --format {{.Replicas}}')).toBe('0/1');
  expect(await app.ok('service ps unready --format {{.CurrentState}}')).toMatch(/^Starting/);
  await app.ok('service rm crashing sick once periodic unready');
}, 240_000);

test('a rollback is no longer shown once the file asks for the version that runs', async () => {
  const file = (check: boolean) => `services:
  web:
    {${idle}, healthcheck: {test: "${check}", interval: 200ms}, deploy: {update_config: {failure_action: rollback}}}`;
  const app = checkout('reverted', { 'compose.yaml': file(true) });
  const deploy = 'stack deploy --detach=false -c compose.yaml reverted';
  const state = () =>
    app.ok('service inspect -f {{if(.UpdateStatus)}}{{.UpdateStatus.State}}{{end}} reverted_web');
  await app.ok(deploy);
  app.write(file(false));
  expect(await app.run(deploy)).toMatchObject({ code: 1 });
  expect(await state()).toBe('rollback_completed');
  app.write(file(true));
  await app.ok(deploy);
  expect(await state()).toBe('');
}, 120_000);
