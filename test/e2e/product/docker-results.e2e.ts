import { spawn } from 'node:child_process';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { idle, page, server, useCheckouts } from './checkouts.ts';
import { home, type World } from './world.ts';

// Everyday commands of Compose, with the results that they have in Docker.
let world: World;
const { checkout, idOf, used } = useCheckouts((made) => void (world = made));

test('ports pass to another address, and between services', async () => {
  const check = 'healthcheck: {test: "true", interval: 200ms}';
  const file = (app: string, proxy: string) => `services:
  app: {${server('app')}, ${check}, ports: ['${app}:80']}
  proxy: {${server('proxy')}, ports: ['${proxy}:80'], depends_on: [app]}`;
  const app = checkout('ports', { 'compose.yaml': file('18471', '18472') });
  await app.ok('compose up -d --wait');
  for (const [first, second] of [
    ['127.0.0.1:18471', '18472'],
    ['18472', '18471'],
    ['18471', '18472'],
  ]) {
    app.write(file(first, second));
    await app.ok('compose up -d --wait');
    const pages = [first, second].map((one) => page(`127.0.0.1:${one.slice(-5)}`));
    expect(await Promise.all(pages)).toEqual(['app\n', 'proxy\n']);
  }
  await app.ok('compose stop');
  await checkout('rival', {
    'compose.yaml': `services: {web: {${server('rival')}, ports: ['18471:80']}}`,
  }).ok('compose up -d');
  expect(await app.run('compose start')).toEqual({
    code: 1,
    output: expect.stringContaining('rival-web-1'),
  });
  await app.ok('compose -p rival stop');
  await app.ok('compose -p rival start');
  await expect.poll(() => page('127.0.0.1:18471')).toBe('rival\n');
}, 120_000);

test("a port passes from the host's network to `ports`", async () => {
  const file = (more: string) => `services:
  web:
    image: busybox
    stop_signal: KILL
    command: [sh, -c, 'echo web >/home/index.html; exec httpd -f -p 18469 -h /home']
    healthcheck: {test: "true", interval: 200ms}
    ${more}`;
  const app = checkout('hosted', { 'compose.yaml': file('network_mode: host') });
  await app.ok('compose up -d --wait');
  app.write(file("ports: ['18469:18469']"));
  await app.ok('compose up -d --wait');
  expect(await app.ok('compose port web 18469')).toContain(':18469');
  expect(await page('127.0.0.1:18469')).toBe('web\n');
}, 60_000);

test('tests do not run against the version that a failed update has brought back', async () => {
  const file = (health: string) => `services:
  web: {${server('web')}, healthcheck: {test: '${health}', interval: 200ms, retries: 1}}
  tests: {image: busybox, command: echo tested, depends_on: {web: {condition: service_healthy}}}`;
  const app = checkout('tested', { 'compose.yaml': file('true') });
  await app.ok('compose up -d --wait web');
  app.write(file('false'));
  for (const line of ['compose run --rm -T tests', 'compose up --exit-code-from tests tests']) {
    const { code, output } = await app.run(line);
    expect([code, /tested$/m.test(output)], output).toEqual([1, false]);
  }
  app.write(file('true'));
  expect(await app.ok('compose up --exit-code-from tests tests')).toMatch(/tested$/m);
}, 120_000);

test('`down -v` resets a named service, and spares an inactive profile', async () => {
  const app = checkout('reset', {
    'compose.yaml': `services:
  db: {${idle}, volumes: ['data:/data', 'shared:/shared']}
  web: {${idle}, volumes: ['shared:/shared']}
  admin: {${idle}, profiles: [tools], volumes: [/own, 'shared:/shared']}
volumes: {data: {}, shared: {}}`,
  });
  await app.ok('compose --profile tools up -d');
  await app.ok('compose exec -T db touch /data/row /shared/file');
  expect(await app.ok('compose down -v db')).toContain('reset_shared is still in use');
  await app.ok('compose up -d');
  expect(await app.ok('compose exec -T db find /data /shared -type f')).toBe('/shared/file');
  const [kept] = /reset_data\.\S+/.exec(await app.ok('volume ls --kept'));
  expect(await app.ok(`run --rm -v ${kept}:/kept busybox ls /kept`)).toBe('row');
  const own = await app.ok('inspect -f {{range.Mounts}}{{.Name}},{{end}} reset-admin-1');
  await app.ok('compose down -v');
  const left = (await app.ok('volume ls -q')).split('\n');
  expect(own.split(',').filter((one) => left.includes(one))).toHaveLength(2);
  expect(left).not.toContain('reset_data');
  expect(await app.ok('compose ps -a -q')).toBe('');
}, 120_000);

test('a network is only made anew if the kernel sees the change, and not by a command for one service', async () => {
  const file = (network: string) =>
    `services: {db: {${idle}}, web: {${idle}}}\nnetworks: {default: ${network}}`;
  const app = checkout('nets', { 'compose.yaml': file('{name: devnet}') });
  await app.ok('compose up -d');
  const db = await idOf('nets-db-1');
  app.write(file('{name: devnet, driver: overlay}'));
  await app.ok('compose up -d');
  app.write(file('{name: devnet, driver_opts: {com.docker.network.driver.mtu: 1400}}'));
  for (const line of [
    'compose run --rm -T --no-deps web true',
    'compose up -d web',
    'compose up -d --no-recreate',
  ])
    expect(await app.ok(line)).toContain('network devnet has changed, but stays');
  expect(await idOf('nets-db-1')).toBe(db);
  await app.ok('compose up -d');
  expect(await app.ok('compose exec -T db cat /sys/class/net/eth0/mtu')).toBe('1400');
  const other = checkout('guest', {
    'compose.yaml': `services: {tool: {${idle}}}\nnetworks: {default: {name: devnet}}`,
  });
  expect(await other.ok('compose up -d')).toContain('belongs to nets');
  await other.ok('compose exec -T tool nslookup -type=a db.');
}, 120_000);

test('a container name passes to another service in two steps', async () => {
  const file = (first: string, second: string) =>
    `services: {a: {${idle}, hostname: a, container_name: ${first}}, b: {${idle}, hostname: b, container_name: ${second}}}`;
  const app = checkout('names', { 'compose.yaml': file('left', 'right') });
  await app.ok('compose up -d');
  app.write(file('middle', 'left'));
  await expect(app.ok('compose up -d')).rejects.toThrow('flotilla compose up -d --no-deps a');
  await app.ok('compose up -d --no-deps a');
  await app.ok('compose up -d');
  expect(await app.ok('exec left hostname')).toBe('b');
});

test('`watch` repairs a container that has crashed', async () => {
  const app = checkout('watched', {
    'src/main.sh': 'exec sleep 1d',
    Dockerfile: 'FROM busybox\nCOPY src /app\nCMD ["sh", "/app/main.sh"]',
    'compose.yaml':
      'services: {app: {build: ., stop_signal: KILL, develop: {watch: [{path: src, target: /app, action: sync+restart}]}}}',
  });
  const watch = spawn(join(home, 'bin/flotilla'), ['compose', '-p', 'watched', 'watch'], {
    cwd: app.cwd,
    env: world.env,
  });
  onTestFinished(() => void watch.kill('SIGKILL'));
  let shown = '';
  watch.stderr.on('data', (chunk) => (shown += chunk));
  await expect.poll(() => shown, { timeout: 60_000 }).toContain('Watch enabled');
  app.write('exit 1', 'src/main.sh');
  await expect.poll(() => app.ok('compose ps -a')).toContain('Exited (1)');
  app.write('echo fixed; exec sleep 1d', 'src/main.sh');
  await expect.poll(() => app.ok('compose logs')).toContain('fixed');
});

test('the version that serves outlasts `rm`, `restart` and `stop` after a failed migration', async () => {
  const file = (version: string, migration: string) => `services:
  migrate: {image: busybox, command: '${migration}'}
  web: {${server(version)}, ports: ['18478:80'], depends_on: {migrate: {condition: service_completed_successfully}}}`;
  const app = checkout('cleaned', { 'compose.yaml': file('one', 'true') });
  const serves = (text: string) =>
    expect.poll(() => page('127.0.0.1:18478'), { timeout: 20_000 }).toBe(text);
  await app.ok('compose up -d');
  app.write(file('two', 'false'));
  expect((await app.run('compose up -d')).code).toBe(1);
  const id = await idOf('cleaned-web-1');
  await app.ok('compose stop');
  await app.run('compose start');
  await serves('one\n');
  await app.ok('compose rm -f');
  await app.ok('compose restart web');
  await serves('one\n');
  expect(await idOf('cleaned-web-1')).toBe(id);
  app.write(file('two', 'true'));
  await app.ok('compose up -d');
  await serves('two\n');
}, 90_000);

test('an error in an env file leads no command to another project', async () => {
  const cwd = world.project({
    'compose.yaml': `name: shop\nservices: {db: {${idle}, volumes: ['db:/data']}}\nvolumes: {db: {}}`,
    'named.env': 'PW="abc\nCOMPOSE_PROJECT_NAME=shop-test\n',
    'plain.env': 'PW="abc\n# COMPOSE_PROJECT_NAME=former\n',
  });
  used.push('shop');
  const run = (line: string) => world.run(`compose ${line}`.split(' '), { cwd });
  await run('up -d');
  for (const line of ['named.env down -v', 'named.env stop', 'plain.env down -v'])
    expect(await run(`--env-file ${line}`)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('.env:1:'),
    });
  expect(await run('--env-file plain.env ps')).toMatchObject({
    stdout: expect.stringMatching(/shop-db-1.*Up/),
    stderr: expect.stringContaining('continuing with project shop'),
  });
}, 120_000);

test('an alias of two services leads to the one that runs', async () => {
  const aliased = 'networks: {default: {aliases: [site]}}';
  const app = checkout('aliases', {
    'compose.yaml': `services:
  blue: {${server('blue')}, ${aliased}}
  green: {${server('green')}, ${aliased}}
  client: {${idle}}`,
    'ask.sh': 'for i in 1 2 3 4; do wget -qO- http://site; done',
  });
  await app.ok('compose up -d');
  await app.ok('compose cp ask.sh client:/ask.sh');
  const answers = async () => (await app.run('compose exec -T client sh /ask.sh')).output;
  await app.ok('compose stop blue');
  await expect.poll(answers).toBe('green\n'.repeat(4));
  await app.ok('compose up -d --scale green=0');
  await expect.poll(answers).toBe('blue\n'.repeat(4));
}, 120_000);

test('a service without containers needs no port, and `down -v` names a volume that it keeps', async () => {
  const app = checkout('local', {
    'compose.yaml': `services:
  web: {${idle}, ports: ['18499:80']}
  db: {${idle}, volumes: ['data:/data']}
volumes: {data: {}}`,
  });
  const own = createServer().listen(18499);
  onTestFinished(() => void own.close());
  await app.ok('run --rm -v local_data:/data busybox touch /data/row');
  await app.ok('compose up -d --scale web=0');
  const [, hint] = /to remove it: flotilla (.*)/.exec(await app.ok('compose down -v')) ?? [];
  expect(await app.ok(hint)).toBe('local_data');
}, 60_000);

test('`kill` ends the restarts of a container that keeps crashing', async () => {
  const app = checkout('loop', {
    'compose.yaml': `services: {web: {image: busybox, command: 'false', deploy: {restart_policy: {delay: 1h}}}}`,
  });
  await app.ok('compose up -d');
  const state = () => app.ok('inspect -f {{.State.Status}} loop-web-1');
  await expect.poll(state).toBe('restarting');
  await app.ok('kill loop-web-1');
  expect(await state()).toBe('exited');
}, 60_000);

test('a script that adds a replica and removes the old one keeps the site up', async () => {
  const file = (version: number) => `services:
  web:
    image: busybox
    stop_signal: KILL
    command: [sh, -c, 'sleep 3; echo ${version} >/home/index.html; exec httpd -f -h /home']
    healthcheck: {test: test -f /home/index.html, interval: 200ms, retries: 100}
  client: {${idle}}`;
  const app = checkout('rollout', { 'compose.yaml': file(0) });
  await app.ok('compose up -d --wait');
  const answer = () => app.ok('compose exec -T client wget -qO- http://web');
  for (const version of [1, 2]) {
    const old = await app.ok('compose ps -q web');
    app.write(file(version));
    await app.ok('compose up -d --no-deps --no-recreate --wait --scale web=2 web');
    for (const verb of ['stop', 'rm']) await app.ok(`${verb} ${old}`);
    await app.ok('compose up -d --no-deps --no-recreate --scale web=1 web');
    expect(await answer()).toBe(`${version}`);
    await expect.poll(() => app.ok('compose ps -aq web'), { timeout: 30_000 }).not.toContain('\n');
    expect(await answer()).toBe(`${version}`);
  }
}, 180_000);

test('a stack serves while it is scaled down to a replica that was stopped', async () => {
  const app = checkout('fewer', {
    'compose.yaml': `services:
  web:
    image: busybox
    stop_signal: KILL
    command: [sh, -c, 'sleep 3; echo web >/home/index.html; exec httpd -f -h /home']
    healthcheck: {test: wget -qO- http://127.0.0.1, interval: 200ms, retries: 100}
    deploy: {replicas: 2}
  client: {${idle}}`,
  });
  await app.ok('stack deploy --detach=false -c compose.yaml fewer');
  await app.ok('stop fewer-web-1');
  await app.ok('service scale -d fewer_web=1');
  const answer = () => app.ok('exec fewer-client-1 wget -qO- http://web');
  const names = () => app.ok('ps -a --filter name=fewer-web --format {{.Names}}');
  while ((await names()) !== 'fewer-web-1') expect(await answer()).toBe('web');
  expect(await answer()).toBe('web');
}, 120_000);

test('`exec`, hooks and checks end although they leave a process behind, and a slow reader gets all', async () => {
  const hook = "post_start: [{command: [sh, -c, 'sleep 1d &']}]";
  const check = "healthcheck: {test: 'sleep 1d &', interval: 1s, timeout: 10s, retries: 1}";
  const app = checkout('behind', { 'compose.yaml': `services: {web: {${idle}, ${hook}, ${check}}}` });
  await app.ok('compose up -d --wait');
  const exec = (script: string) => ['exec', 'behind-web-1', 'sh', '-c', script];
  const chatty = 'while sleep 0.2; do echo >&2; done & echo begun; exit 3';
  expect(await world.run(exec(chatty))).toMatchObject({ code: 3, stdout: 'begun\n' });
  expect(await app.ok('top behind-web-1')).toContain('while sleep');
  const child = world.start(exec('sleep 1d & head -c 600000 /dev/zero'));
  await setTimeout(5_000);
  expect(await buffer(child.stdout)).toHaveLength(600_000);
}, 120_000);

test('`compose run --rm` ends with its command although a hook takes longer, and fails with its hook', async () => {
  const having = (hook: string) =>
    `{${idle}, volumes: ['data:/data'], post_start: [{command: ${hook}}]}`;
  const services = `{slow: ${having("[sleep, '9']")}, bad: ${having("['false']")}}`;
  const app = checkout('hooked', { 'compose.yaml': `services: ${services}\nvolumes: {data: {}}` });
  expect(await app.ok('compose run --rm slow echo hi')).toMatch(/^hi$/m);
  const { code, output } = await app.run('compose run --rm bad');
  expect(code, output).not.toBe(0);
  await expect.poll(() => app.ok('ps -aq --filter name=hooked')).toBe('');
}, 120_000);
