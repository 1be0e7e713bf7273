import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

let world: World;
useWorld((made) => void (world = made));

/** Version 2 converts the data until the test lets it finish. Each start is recorded. */
const program = `echo $V >>/data/starts
if [ $V = 2 ]; then echo converting; until [ -e /data/finish ]; do sleep 0.1; done; fi
touch /tmp/ready; exec sleep 900`;

const migrating = `
name: shop
services:
  app:
    image: busybox
    stop_signal: KILL
    scale: 2
    environment: ["V=\${V}"]
    volumes: ["./data:/data"]
    command: sh /data/start.sh
    healthcheck: {test: "test -e /tmp/ready", interval: 100ms, retries: 1, start_period: "\${PERIOD}", start_interval: 100ms}
`;

test(
  'a migration that outlasts its health check finishes, also across a restart of the daemon, and the update continues',
  { timeout: 120_000 },
  async () => {
    const cwd = world.project({ 'compose.yaml': migrating, 'data/start.sh': program });
    const starts = (): string => readFileSync(join(cwd, 'data/starts'), 'utf8').replaceAll('\n', '');
    await world.ok(['compose', 'up', '-d', '--wait'], { cwd, env: { V: '1', PERIOD: '60s' } });
    const next = { cwd, env: { V: '2', PERIOD: '2s' } };
    expect((await world.run(['compose', 'up', '--plan'], next)).stdout).toContain(
      'if it fails: it is only rolled back if it never starts',
    );
    const failed = await world.run(['compose', 'up', '-d'], next);
    expect(failed.code).toBe(1);
    expect(failed.stderr).toMatch(/not rolled back.*\n.*the last output of shop-app-1:\n.*converting/);
    await world.killDaemon();
    const why = async (): Promise<string> => (await world.ok(['why', 'app'], next)).stdout;
    expect(await why()).toContain('it is not rolled back, because the new version has opened');
    expect(starts()).toBe('112');
    writeFileSync(join(cwd, 'data/finish'), '');
    await expect.poll(why, { timeout: 60_000 }).toMatch(/its containers were replaced .*V: 1 → 2/);
    expect(starts()).toBe('1122');
    await world.ok(['compose', 'down', '-t', '0'], next);
  },
);

const dependent = `
name: shop
services:
  seed: {image: busybox, command: "sh -c 'echo seeded >>/log/runs'", volumes: ["./log:/log"]}
  db:
    image: busybox
    stop_signal: KILL
    command: sleep 900
    healthcheck: {test: "test ! -e /tmp/sick", interval: 100ms, retries: 1}
  web:
    image: busybox
    stop_signal: KILL
    command: sleep 900
    environment: ["V=\${V:-1}"]
    depends_on: {db: {condition: service_healthy, restart: true}, seed: {condition: service_completed_successfully}}
`;

test(
  'commands start only what they name, and a completed job stays so',
  { timeout: 120_000 },
  async () => {
    const cwd = world.project({ 'compose.yaml': dependent, 'log/runs': '' });
    const output = async (...args: string[]): Promise<string> => (await world.ok(args, { cwd })).stdout;
    const running = (): Promise<string> => output('compose', 'ps', '--services', '--status', 'running');
    await output('compose', 'up', '-d');
    await output('stack', 'deploy', '-c', 'compose.yaml', 'shop');
    await output('compose', 'stop');
    await output('start', 'shop-web-1');
    expect(await running()).toBe('web\n');
    await output('stop', 'shop-web-1');
    await output('restart', 'shop-db-1');
    expect(await running()).toBe('db\n');
    await output('exec', 'shop-db-1', 'touch', '/tmp/sick');
    const health = (): Promise<string> =>
      output('inspect', '-f', '{{.State.Health.Status}}', 'shop-db-1');
    await expect.poll(health, { timeout: 30_000 }).toBe('unhealthy\n');
    await output('start', 'shop-web-1');
    await world.ok(['compose', 'up', '-d', '--no-deps', 'web'], { cwd, env: { V: '2' } });
    expect(await output('exec', 'shop-web-1', 'sh', '-c', 'echo $V')).toBe('2\n');
    expect(readFileSync(join(cwd, 'log/runs'), 'utf8')).toBe('seeded\n');
    await output('compose', 'down', '-t', '0');
  },
);
