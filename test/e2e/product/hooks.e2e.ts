import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { useWorld } from './use-world.ts';
import { eventually, type World } from './world.ts';

let world: World;
useWorld((made) => void (world = made));

const idle = 'image: busybox, command: [sleep, "900"], stop_signal: KILL, volumes: [./out:/out]';

function application(service: string, rest = '') {
  const cwd = world.project({
    'compose.yaml': `services:\n  app:\n    <<: {${idle}}\n${service}\n${rest}`,
    'out/log': '',
  });
  const run = (...args: string[]) => world.run(['compose', ...args], { cwd });
  const ok = async (...args: string[]) => (await world.ok(['compose', ...args], { cwd })).stdout;
  const log = () => readFileSync(join(cwd, 'out/log'), 'utf8').trim().split('\n');
  return { cwd, run, ok, log };
}

test('hooks run in order: once for the service or for each replica before the start, after it, and before the stop', async () => {
  const { ok, log } = application(
    `    scale: 2
    environment: {WHO: app}
    depends_on: [db]
    pre_start:
      - {command: [sh, -c, 'ping -c1 db >/dev/null && echo "once $$WHO $$MORE" | tee -a /out/log'], environment: {MORE: x}}
      - {command: [sh, -c, 'echo each >>/out/log'], per_replica: true}
    post_start: [{command: [sh, -c, 'echo "post $$PWD" >>/out/log'], working_dir: /tmp}]
    pre_stop: [{command: [sh, -c, 'echo stop >>/out/log']}]`,
    `  db: {${idle}}`,
  );
  await ok('up', '-d');
  expect(log().slice(0, 2)).toEqual(['once app x', 'each']);
  expect(log().slice(2).sort()).toEqual(['each', 'post /tmp', 'post /tmp']);
  expect(await ok('logs')).toContain('pre_start[0]: once app x');
  await ok('up', '-d');
  await ok('restart', 'app');
  expect(log().slice(5).sort()).toEqual(['post /tmp', 'post /tmp', 'stop', 'stop']);
  await ok('up', '-d', '--force-recreate', '--scale', 'app=1', 'app');
  expect(log().filter((line) => line.startsWith('once'))).toHaveLength(2);
  await ok('down');
  expect(log().at(-1)).toBe('stop');
});

test("a step with another image gets the volumes after they are filled from the service's image", async () => {
  const cwd = world.project({
    Dockerfile: 'FROM busybox\nRUN mkdir /data && echo seed >/data/seed\n',
    'compose.yaml': `services:
  app:
    build: .
    user: "1000"
    command: [sh, -c, 'cat /data/seed >/data/copy && cat /data/copy']
    volumes: [data:/data]
    pre_start: [{image: busybox, command: chown -R 1000 /data}]
volumes: {data: {}}`,
  });
  expect((await world.ok(['compose', 'up', '--exit-code-from', 'app'], { cwd })).stdout).toContain(
    '| seed',
  );
  await world.ok(['compose', 'down', '-v', '--rmi', 'local'], { cwd });
});

test.for(['pre_start', 'post_start'])(
  'a failed %s fails `up` and holds back dependents, until it succeeds',
  async (key) => {
    const { cwd, run, ok } = application(
      `    scale: 2\n    ${key}: [{command: [cat, /out/ready]}]`,
      `  next: {${idle}, depends_on: [app]}`,
    );
    const failed = await run('up', '-d');
    expect(failed.code).toBe(1);
    expect(failed.stderr).toMatch(
      new RegExp(`app hook exited with status 1 \\(${key}\\[0\\] of \\S+\\): cat: .*No such file`),
    );
    await eventually(
      () => ok('ps', '-q', '--status', 'running'),
      (ids) => ids === '',
    );
    writeFileSync(join(cwd, 'out/ready'), '');
    await ok('up', '-d');
    expect((await ok('ps', '-q')).trim().split('\n')).toHaveLength(3);
    await ok('down');
  },
);

test('a step of `pre_start` outlives the daemon, and is not repeated', async () => {
  const { cwd, run, ok, log } = application(
    `    pre_start: [{command: [sh, -c, 'echo step >>/out/log; until [ -e /out/go ]; do sleep 0.1; done']}]`,
  );
  const up = run('up', '-d');
  await eventually(
    async () => log(),
    ([first]) => first === 'step',
  );
  await world.killDaemon();
  await up;
  writeFileSync(join(cwd, 'out/go'), '');
  await ok('up', '-d');
  expect(log()).toEqual(['step']);
  await ok('down');
});

test.for(['pre_start', 'post_start'])(
  '`down` ends a %s that never does, and a `pre_stop` has a limit',
  async (key) => {
    const { cwd, run, ok } = application(`    stop_grace_period: 1s
    ${key}: [{command: [sh, -c, 'touch /out/begun; sleep 900']}]
    pre_stop: [{command: sleep 900}]`);
    const up = run('up', '-d');
    await eventually(async () => existsSync(join(cwd, 'out/begun')), Boolean);
    await ok('down');
    await up;
    expect(await ok('ps', '-aq')).toBe('');
  },
);

test('each command warns of a failed pre_stop once, and the failure outlives the container', async () => {
  const { run, cwd } = application(
    `    container_name: game\n    pre_stop: [{command: [sh, -c, 'echo not saved; exit 3']}]`,
  );
  const failure = /hook exited with status 3 \(pre_stop\[0\] of \S*game\): not saved/g;
  const commands = [
    () => run('up', '-d', '--force-recreate'),
    () => run('restart'),
    () => run('stop'),
    () => world.run(['stop', 'game']),
    () => world.run(['rm', '-f', 'game']),
    () => run('down'),
  ];
  for (const [index, command] of commands.entries()) {
    expect((await run('up', '-d')).stderr).not.toMatch(failure);
    if (index === 1) expect((await world.ok(['why', 'app'], { cwd })).stdout).toMatch(failure);
    const { code, stderr } = await command();
    expect([code, stderr.match(failure)?.length], `${index}: ${stderr}`).toEqual([0, 1]);
  }
  const events = await world.ok(['events', '--since', '10m', '--until', '0s']);
  expect(events.stdout.match(failure)).toHaveLength(commands.length);
}, 180_000);
