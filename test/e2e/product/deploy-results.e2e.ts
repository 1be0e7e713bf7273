import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { laptopOf } from './laptop.ts';
import { useWorld } from './use-world.ts';
import { home, type World } from './world.ts';

// What `deploy` says about containers that don't stay up.
let world: World;
useWorld((made) => void (world = made), 180_000);
afterAll(async () => {
  for (const name of ['late', 'ended', 'shop', 'site'])
    await world.run(`compose -p ${name} down -v -t 0`.split(' '));
}, 60_000);

const ok = async (line: string) => (await world.ok(line.split(' '))).stdout;
const running = (script: string, more = {}) => ({
  image: 'busybox',
  stop_signal: 'KILL',
  command: ['sh', '-c', script],
  ...more,
});
const fileOf = (services: object) => ({ 'compose.yaml': JSON.stringify({ services }) });
const patiently = { timeout: 90_000, interval: 1000 };

test('a first version that crashes after some seconds fails with its own error', async () => {
  const laptop = laptopOf(world, 'late', fileOf({ web: running('sleep 5; echo no key; exit 1') }));
  expect(await laptop.run('deploy')).toEqual({ code: 1, output: expect.stringContaining('no key') });
});

test('a first version whose routed service ends with 0 fails with its output', async () => {
  const web = running('echo usage: serve DIR', { 'x-ingress': [{ host: 'ended.localhost', port: 80 }] });
  const laptop = laptopOf(world, 'ended', fileOf({ web }));
  const failure = { code: 1, output: expect.stringMatching(/nothing answers[^]*usage: serve DIR/) };
  expect(await laptop.run('deploy --grant')).toEqual(failure);
  expect(await laptop.run('deploy')).toEqual(failure);
}, 180_000);

test('a crashed service is started again, and only fails the run if nothing else runs', async () => {
  const fragile = 'echo password; until test -e /broken; do sleep 0.2; done; echo no queue; exit 3';
  const worker = running(fragile, { restart: 'always' });
  const laptop = laptopOf(world, 'shop', fileOf({ worker, web: running(fragile) }));
  const first = await laptop.ok('deploy');
  expect([first.includes('password'), first.includes('logs -p shop')]).toEqual([false, true]);
  await world.run('exec shop-worker-1 touch /broken'.split(' '));
  await expect.poll(() => ok('ps'), patiently).toContain('Restarting');
  laptop.write(fileOf({ worker, web: running(`: hotfix; ${fragile}`) }));
  expect(await laptop.ok('deploy --trial 0')).toMatch(/no queue[^]*as revision 2, but worker is down/);
  await world.run('exec shop-web-1 touch /broken'.split(' '));
  await expect.poll(() => ok('ps -a -f name=shop-web'), patiently).toContain('Exited');
  expect(await laptop.run('deploy')).toEqual({
    code: 1,
    output: expect.stringMatching(/nothing else runs[^]*no queue/),
  });
}, 180_000);

test('a terminal gets the last lines, and a routed server that ends fails its trial', async () => {
  const version = (name) =>
    fileOf({
      web: running(`echo ${name} is refused; httpd; until test -e /end; do sleep 0.2; done`, {
        expose: [80],
      }),
    });
  const laptop = laptopOf(world, 'site', version('one'));
  const atTerminal = (line) =>
    execFileSync('script', ['-qec', `${join(home, 'bin/flotilla')} ${line}`, '/dev/null'], {
      cwd: laptop.dir,
      env: { ...world.env, CI: '' },
      encoding: 'utf8',
    });
  expect(atTerminal('deploy')).toContain('one is refused');
  expect(await ok('git logs site')).not.toContain('is refused');
  expect(atTerminal('domain add site.localhost')).toContain('one is refused');
  laptop.write(version('two'));
  await laptop.ok('deploy');
  expect((await laptop.run('status site')).output).toContain('is on trial');
  await world.run('exec site-web-1 touch /end'.split(' '));
  await expect
    .poll(async () => (await laptop.run('status site')).output, patiently)
    .toMatch(/no container is left; the application has returned/);
}, 180_000);
