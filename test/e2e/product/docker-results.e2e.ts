import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { useWorld } from './use-world.ts';
import { home, type World } from './world.ts';

// Everyday commands of Compose and Swarm, with the results that they have in Docker.
let world: World;
useWorld((made) => void (world = made), 180_000);
const used: string[] = [];
afterAll(async () => {
  for (const name of used.reverse()) await world.run(`compose -p ${name} down -v -t 0`.split(' '));
}, 120_000);

const idle = 'image: busybox, stop_signal: KILL, command: sleep 1d';
const server = (text: string) =>
  `image: busybox, stop_signal: KILL, command: [sh, -c, 'echo ${text} >/home/index.html; exec httpd -f -h /home']`;

/** A directory with these files, in which commands run for an application. */
function checkout(name: string, files: Record<string, string>) {
  used.push(name);
  const cwd = world.project(files);
  const options = { cwd, env: { COMPOSE_PROJECT_NAME: name } };
  const run = async (line: string) => {
    const { code, stdout, stderr } = await world.run(line.split(' '), options);
    return { code, output: stdout + stderr };
  };
  return {
    cwd,
    run,
    ok: async (line: string) => {
      const { code, output } = await run(line);
      expect(code, output).toBe(0);
      return output.trim();
    },
    write: (text: string, file = 'compose.yaml') => writeFileSync(join(cwd, file), text),
  };
}
const idOf = async (name: string) =>
  (await world.run(['ps', '-q', '--filter', `name=${name}$`])).stdout.trim();
const page = (address: string) =>
  fetch(`http://${address}`).then(
    (one) => one.text(),
    () => 'closed',
  );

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

const stack = {
  'compose.yaml': `services:
  db: {${idle}, volumes: ['data:/data'], container_name: the-db}
  api: {${idle}, depends_on: [db]}
volumes: {data: {}}`,
  'compose.override.yaml': "services: {db: {ports: ['18473:5432']}}",
};

test('a stack stays one beside `compose run`, `kill` and `rm`, and `down -v` keeps its rows', async () => {
  const app = checkout('shop', stack);
  await app.ok('stack deploy -c compose.yaml --detach=false shop');
  const state = async () => [await idOf('the-db'), await app.ok('service inspect -f {{.Spec}} shop_db')];
  const before = await state();
  await app.ok('compose run --rm -T api true');
  expect(await state()).toEqual(before);
  for (const line of ['kill shop-api-1', 'rm -f shop-api-1']) {
    const former = await idOf('shop-api-1');
    await app.ok(line);
    await expect.poll(async () => ![former, ''].includes(await idOf('shop-api-1'))).toBe(true);
  }
  expect(await app.ok('stop shop-api-1')).toContain('stays stopped');
  expect(await checkout('twin', stack).ok('stack deploy -c compose.yaml twin')).toContain(
    'ignoring it for service db',
  );
  await app.ok('exec the-db touch /data/row');
  await app.ok('compose down -v');
  const [kept] = /shop_data\.\S+/.exec(await app.ok('volume ls --kept'));
  expect(await app.ok(`run --rm -v ${kept}:/kept busybox ls /kept`)).toBe('row');
}, 120_000);

test('a stack leaves a killed container without restarts stopped, and keeps its anonymous volume', async () => {
  const app = checkout('once', {
    'compose.yaml': `services: {job: {${idle}, volumes: [/own], deploy: {restart_policy: {condition: none}}}}`,
  });
  await app.ok('stack deploy -c compose.yaml --detach=false once');
  await app.ok('exec once-job-1 touch /own/row');
  const own = await app.ok('inspect -f {{range.Mounts}}{{.Name}}{{end}} once-job-1');
  await app.ok('kill once-job-1');
  expect(await app.ok('inspect -f {{.State.ExitCode}} once-job-1')).toBe('137');
  await app.ok('compose down -v');
  const kept = (await app.ok('volume ls -q --kept'))
    .split('\n')
    .find((one) => one.startsWith(own.slice(0, 12)));
  expect(await app.ok(`run --rm -v ${kept}:/kept busybox ls /kept`)).toBe('row');
}, 120_000);

test('`service rollback` undoes the last change, and needs the former secret', async () => {
  const app = checkout('my', { key: 'text' });
  const shown = (format: string) => app.ok(`service inspect -f ${format} my`);
  await app.ok('secret create first key');
  await app.ok(
    'service create --name my -e RELEASE=1 --secret first --host h:192.0.2.1 --stop-signal KILL busybox sleep 1d',
  );
  await app.ok('service update --env-add RELEASE=2 --secret-rm first --host-rm h my');
  await app.ok('secret rm first');
  expect(await app.run('service rollback my')).toEqual({
    code: 1,
    output: expect.stringContaining('secret first'),
  });
  const definition = () =>
    shown('{{.Spec.TaskTemplate.ContainerSpec}}{{.Spec.TaskTemplate.Resources}}{{.Spec.Mode}}');
  const before = await definition();
  expect(before).not.toContain('192.0.2.1');
  for (const change of ['update --limit-memory 50M my', 'scale my=2', 'update --force my']) {
    await app.ok(`service ${change}`);
    await app.ok('service rollback my');
    expect([await definition(), await shown('{{.UpdateStatus.State}}')]).toEqual([
      before,
      'rollback_completed',
    ]);
  }
}, 120_000);

test('a scale keeps the containers although their tag was built again, and `--force` takes it', async () => {
  const dockerfile = (version: string) => `FROM busybox\nENV VERSION=${version}\nSTOPSIGNAL KILL`;
  const app = checkout('rebuilt', { Dockerfile: dockerfile('1') });
  await app.ok('build -t rebuilt .');
  await app.ok('service create --name rebuilt rebuilt sleep 1d');
  expect(await app.ok('service inspect -f {{if(.UpdateStatus)}}updated{{end}} rebuilt')).toBe('');
  app.write(dockerfile('2'), 'Dockerfile');
  await app.ok('build -t rebuilt .');
  const version = async () => app.ok(`exec ${await idOf('rebuilt-1')} env`);
  await app.ok('service update --replicas 2 --label-add a=b rebuilt');
  expect(await version()).toContain('VERSION=1');
  await app.ok('service update --force rebuilt');
  expect(await version()).toContain('VERSION=2');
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

test('a service that loses the network which it was given still has its port', async () => {
  const app = checkout('unnetted', { 'notes.txt': '' });
  await app.ok('network create -d overlay unnetted');
  await app.ok('service create --name unnetted --stop-signal KILL -p 18479:80 busybox httpd -f');
  await app.ok('service update --network-add unnetted unnetted');
  await app.ok('service update --network-rm unnetted unnetted');
  await expect.poll(() => page('127.0.0.1:18479'), { timeout: 20_000 }).toContain('404');
  await app.ok('network rm unnetted');
}, 90_000);

test.for([
  ['cut', ''],
  ['apart', ', networks: [back]'],
])(
  'the warning about the last network of %s has a command that brings it back',
  { timeout: 90_000 },
  async ([name, networks]) => {
    const app = checkout(name, {
      'compose.yaml': `services: {web: {${server(name)}, ports: ['18483:80']${networks}}}\nnetworks: {back: {}}`,
    });
    await app.ok(`stack deploy -c compose.yaml --detach=false ${name}`);
    const output = await app.ok(
      `service update -d --network-rm ${name}_${networks ? 'back' : 'default'} ${name}_web`,
    );
    await expect.poll(() => page('127.0.0.1:18483'), { timeout: 20_000 }).toBe('closed');
    await app.ok(/again: flotilla (.*)/.exec(output)[1]);
    await expect.poll(() => page('127.0.0.1:18483'), { timeout: 20_000 }).toBe(`${name}\n`);
    await app.ok(`stack rm ${name}`);
  },
);

test('`service update` fails for a version that crashes after a second', async () => {
  const app = checkout('crashing', { 'notes.txt': '' });
  await app.ok('service create --name crashing --stop-signal KILL busybox sleep 1d');
  const { code, stderr } = await world.run([
    'service',
    'update',
    '--args',
    'sh -c "sleep 1; exit 3"',
    'crashing',
  ]);
  expect([code, stderr]).toEqual([1, expect.stringContaining('keeps exiting (3)')]);
}, 90_000);

test('a killed container of a stack returns with its version after a failed migration', async () => {
  const file = (command: string) => `services:
  migrate: {image: busybox, command: '${command}', deploy: {restart_policy: {condition: none}}}
  web:
    {${idle}, environment: {AFTER: '${command}'}, depends_on: {migrate: {condition: service_completed_successfully}}}
  files: {${idle}, volumes: ['data:/data']}
volumes: {data: {}}`;
  const app = checkout('held', { 'compose.yaml': file('true') });
  await app.ok('stack deploy -c compose.yaml --detach=false held');
  app.write(file('false'));
  await expect(app.ok('stack deploy -c compose.yaml --detach=false held')).rejects.toThrow('migrate');
  const start = () => app.ok('inspect -f {{.State.StartedAt}} held-web-1');
  const formerStart = await start();
  await app.ok('kill held-web-1');
  await expect.poll(start).not.toBe(formerStart);
  await expect
    .poll(() => app.run('exec held-web-1 env'))
    .toEqual({ code: 0, output: expect.stringContaining('AFTER=true') });

  // The week for its volumes outlasts its services.
  await app.ok('exec held-files-1 touch /data/row');
  await app.ok('compose down');
  expect(await app.ok('compose down -v')).toContain('flotilla volume put-back');
}, 120_000);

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

test('the output of `stack config` gives each stack its own volumes, and leaves none behind', async () => {
  const app = checkout('folder', {
    'compose.yaml': `services: {db: {${idle}, volumes: ['data:/data']}}\nvolumes: {data: {}}`,
  });
  const deploy = async (config: string, name: string) => {
    used.push(name);
    const { stdout } = await world.ok(config.split(' '), {
      cwd: app.cwd,
      env: { COMPOSE_PROJECT_NAME: 'folder' },
    });
    app.write(stdout, 'merged.yaml');
    await app.ok(`stack deploy -c merged.yaml ${name}`);
    return app.ok(`inspect -f {{range.Mounts}}{{.Name}}{{end}} ${name}-db-1`);
  };
  expect(await deploy('stack config -c compose.yaml', 'prod')).toBe('prod_data');
  expect(await deploy('stack config --skip-interpolation -c compose.yaml', 'staging')).toBe(
    'staging_data',
  );
  // 0.7.0 printed the same as `compose config`.
  expect(await deploy('compose config', 'former')).toBe('folder_data');
  expect(await deploy('stack config -c compose.yaml', 'former')).toBe('folder_data');
  // Without a daemon, the output may be meant for any server.
  const env = { COMPOSE_PROJECT_NAME: 'elsewhere', FLOTILLA_RUN: app.cwd, FLOTILLA_ROOT: app.cwd };
  expect(await world.ok('stack config -c compose.yaml'.split(' '), { cwd: app.cwd, env })).toMatchObject(
    {
      stdout: expect.stringContaining('name: elsewhere_data'),
      stderr: expect.stringContaining('two stacks would share them'),
    },
  );
}, 120_000);

test('`service update` of periodic work does not wait for its next run, and `stack rm` keeps it', async () => {
  const app = checkout('tick', { '.env': '' });
  await app.ok('service create --name tick --restart-delay 1h busybox true');
  await app.ok('service update --env-add A=1 tick');
  expect((await app.run('service update --args false tick')).code).toBe(1);
  expect(await app.ok('stack rm tick')).toContain('flotilla service rm tick');
  await app.ok('service rm tick');
}, 60_000);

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

test('a version that crashes after a second replaces only one replica of a stack', async () => {
  const file = (command: string) =>
    `services: {web: {image: busybox, stop_signal: KILL, command: sh -c '${command}', deploy: {replicas: 3}}}`;
  const app = checkout('late', { 'compose.yaml': file('exec sleep 1d') });
  await app.ok('stack deploy -c compose.yaml late');
  const ids = () => Promise.all([1, 2, 3].map((slot) => idOf(`late-web-${slot}`)));
  const before = await ids();
  app.write(file('sleep 1; exit 3'));
  expect(await app.run('stack deploy -c compose.yaml late')).toEqual({
    code: 1,
    output: expect.stringContaining('keeps exiting (3)'),
  });
  expect((await ids()).filter((one) => before.includes(one))).toHaveLength(2);
}, 120_000);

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
