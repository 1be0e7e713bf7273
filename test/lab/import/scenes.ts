import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { eventually } from '../../e2e/product/world.ts';
import { startSwarm } from '../start-swarm.ts';
import { importDocker, inside, type Scene, type Site, slow, writeFiles } from './site.ts';

const idle = 'image: busybox, init: true, command: sleep 1d';
const shop = `services:
  web:
    build: .
    init: true
    restart: always
    command: httpd -f -h /data
    ports: ["8080:80"]
    environment: {WORD: "\${WORD:-plain}", PRICE: $$5}
    volumes: ["data:/data", /anonymous, "../shared:/path"]
    networks: {default: {ipv4_address: 172.29.5.9}}
    secrets: [key]
    depends_on: {once: {condition: service_completed_successfully}}
  once: {image: busybox, command: "true"}
  side: {${idle}, network_mode: "service:web"}
  many: {${idle}, volumes: [/own]}
  off: {${idle}}
networks: {default: {ipam: {config: [{subnet: 172.29.5.0/24}]}}}
volumes: {data: {}}
secrets: {key: {environment: KEY}}
`;
const note = (word: string): string =>
  `for dir in data anonymous path; do echo ${word} >>/$dir/log; done`;
const notes = 'echo $(cat /data/log /anonymous/log /path/log)';

async function startShop(site: Site, env = {}): Promise<string> {
  const { docker } = site;
  const cwd = writeFiles(site, 'shop', {
    'compose.yaml': shop,
    '.env': 'KEY=hush',
    Dockerfile: 'FROM busybox\nENV BUILT=1',
  });
  await docker.ok(['compose', 'up', '-d', '--scale', 'many=2'], { cwd, env });
  await docker.ok(['stop', 'shop-off-1']);
  await inside(docker, 'shop-web', `${note('a')}; touch /lost`);
  await inside(docker, 'shop-many-2', 'echo two >/own/name');
  return cwd;
}

async function served({ machine }: Site): Promise<void> {
  await eventually(
    async () => machine.shell(`curl -sm 2 ${machine.address}:8080/log || true`),
    (text) => text.startsWith('a'),
    60_000,
  );
}

/** Returns what the import has printed. */
async function thereAndBack(site: Site, env = {}): Promise<string> {
  const { machine, docker } = site;
  const facts = 'echo $WORD $PRICE $BUILT $(hostname) $(cat /run/secrets/key)';
  const before = await inside(docker, 'shop-web', facts);
  const printed = await importDocker(site, 'shop', { env });
  await served(site);
  assert.equal(await inside(machine, 'shop-web', facts), before);
  assert.equal(await inside(machine, 'shop-many-2', 'cat /own/name; wget -qO- web/log'), 'two\na');
  assert.doesNotMatch(await machine.ok(['ps']), /shop-off/);
  await inside(machine, 'shop-web', note('b'));
  await importDocker(site, '--undo shop', { env });
  await served(site);
  assert.equal(await inside(docker, 'shop-web', notes), 'a b a b a b');
  assert.doesNotMatch(await docker.ok(['ps']), /shop-off/);
  return printed;
}

async function project(site: Site): Promise<void> {
  const { machine, docker } = site;
  const cwd = await startShop(site);
  assert.match(await importDocker(site, ''), /shop +compose +4\/6 +4 +possible/);
  assert.match(await importDocker(site, '--plan shop'), /don't move: \/lost\n[^]*shop: as in/);
  assert.equal(await machine.ok(['images', '-q']), '');
  await thereAndBack(site);
  await inside(docker, 'shop-web', note('c'));
  assert.match(await importDocker(site, 'shop'), /shop_data.replaced\S+ +Kept/);
  await importDocker(site, 'shop', { refusal: /imported already/ });
  await eventually(
    () => machine.run(['status']),
    ({ stdout }) => /--finish\s+shop/.test(stdout),
    60_000,
  );
  const again = await machine.run(['compose', 'up', '-d', '--scale', 'many=2'], { cwd, ...slow });
  assert.match(again.stderr, /shop-web-1 +Running/);
  assert.doesNotMatch(again.stderr, /Recreate|import-docker shop/);
  const hint = /docker (volume rm .*)/.exec(await importDocker(site, '--finish shop'))?.[1] ?? '';
  await docker.ok(hint.trim().split(' '));
  assert.doesNotMatch(await importDocker(site, ''), /shop/);
  assert.equal(await inside(machine, 'shop-web', notes), 'a b c a b c a b c');
  await served(site);
}

/** Somebody has moved by hand long ago, and Docker still has the old containers. */
async function outdated(site: Site): Promise<void> {
  const cwd = writeFiles(site, 'old', { 'compose.yaml': `services: {db: {${idle}, volumes: [/own]}}` });
  await site.docker.ok(['compose', 'create'], { cwd });
  await site.machine.ok(['compose', 'up', '-d'], { cwd, ...slow });
  await importDocker(site, 'old', { refusal: /may be outdated[^]*compose -p old stop/ });
  await site.machine.ok(['compose', '-p', 'old', 'stop'], slow);
  await importDocker(site, 'old');
  await site.machine.ok(['compose', '-p', 'old', 'start'], slow);
  assert.match(await importDocker(site, '--undo old'), /docker start old-db-1/);
}

async function differing(site: Site): Promise<void> {
  await startShop(site, { WORD: 'of-the-shell' });
  assert.match(await thereAndBack(site), /other files or variables/);
  const written = readFileSync(`${site.machine.dir}/shop-from-docker/compose.yaml`, 'utf8');
  if (process.env['VERBOSE']) console.log(written);
  assert.doesNotMatch(written, /BUILT|com\.docker/);
  // As with Portainer, the labels name a path that only exists in a container.
  const { dir } = site.machine;
  site.machine.shell(`mv ${dir}/shop ${dir}/elsewhere`);
  assert.match(await importDocker(site, '--plan shop'), /compose file is gone/);
  await site.docker.ok(['create', '-v', `${dir}/elsewhere:${dir}/shop`, 'busybox']);
  assert.match(await importDocker(site, 'shop', { env: { WORD: 'of-the-shell' } }), /shop: as in/);
}

async function containers(site: Site): Promise<void> {
  const { machine, docker } = site;
  const run = (words: string) =>
    docker.ok(`run -d --init ${words} busybox httpd -f -h /data`.split(' '));
  await docker.ok(['network', 'create', 'front']);
  await run(
    '--name My.Proxy --network front -v files:/data:ro -p 8080:80 --restart unless-stopped -m 64m',
  );
  await run('--name app --network front -v files:/data --hostname own');
  await run('--name plain -v /data');
  await run('--name linked --link plain:other --volumes-from plain');
  await run('--name brief --rm -v /data');
  for (const name of ['app', 'plain']) await inside(docker, name, 'echo a >/data/log');
  await importDocker(site, 'brief', { refusal: /--rm[^]*Move by hand/ });
  await importDocker(site, 'nothing', { refusal: /has no project/ });
  await importDocker(site, 'app', { env: { DOCKER_HOST: 'tcp://127.0.0.1:1' }, refusal: /DOCKER_HOST/ });
  await importDocker(site, 'app', { refusal: /import-docker app My.Proxy/ });
  await importDocker(site, 'app My.Proxy', { env: { DOCKER_HOST: 'unix:///run/docker.sock' } });
  await served(site);
  assert.equal(
    await inside(machine, 'app', 'hostname; echo b >>/data/log; wget -qO- My.Proxy/log'),
    'own\na\nb',
  );
  await importDocker(site, '--undo app', { refusal: /together/ });
  await importDocker(site, '--undo app My.Proxy');
  assert.equal(await inside(docker, 'My.Proxy', 'wget -qO- app/log'), 'a\nb');
  await importDocker(site, 'linked plain');
  assert.equal(await inside(machine, 'linked', 'echo b >>/data/log; wget -qO- other/log'), 'a\nb');
}

const stackFile = `services:
  web:
    image: busybox
    init: true
    command: httpd -f -h /data
    ports: [{target: 80, published: 8080, mode: host}]
    volumes: ["data:/data", /anonymous, "./path:/path"]
    secrets: [key]
    configs: [conf]
    deploy: {endpoint_mode: dnsrr, placement: {constraints: [node.labels.disk==ssd]}}
  agent: {${idle}, volumes: [/own], deploy: {mode: global, endpoint_mode: dnsrr}}
volumes: {data: {}}
secrets: {key: {external: true}}
configs: {conf: {file: path/conf}}
`;

async function stack(site: Site): Promise<void> {
  const { machine, docker } = site;
  const cwd = writeFiles(site, 'shop', { 'stack.yaml': stackFile, 'path/conf': 'set' });
  const running = () =>
    eventually(
      () => docker.ok(['ps']),
      (text) => text.includes('shop_web') && text.includes('shop_agent'),
      120_000,
    );
  await docker.ok(['swarm', 'init', '--advertise-addr', machine.address]);
  await docker.ok(['node', 'update', '--label-add', 'disk=ssd', machine.name]);
  await docker.ok(['secret', 'create', 'key', '-'], { input: 'hush' });
  await docker.ok(['pull', 'busybox']);
  await docker.ok(['stack', 'deploy', '--resolve-image=never', '-c', 'stack.yaml', 'shop'], { cwd });
  await running();
  await inside(docker, 'web', note('a'));
  await inside(docker, 'agent', 'echo mine >/own/name');
  await importDocker(site, 'shop');
  if (process.env['VERBOSE']) console.log(machine.shell(`cat ${cwd}-from-docker/compose.yaml`));
  await served(site);
  assert.equal(await inside(machine, 'web', `${note('b')}; cat /run/secrets/key /conf`), 'hushset');
  assert.equal(await inside(machine, 'agent', 'cat /own/name; wget -qO- web/log'), 'mine\na\nb');
  await machine.powerOff();
  await machine.powerOn();
  await docker.boot();
  await machine.ok(['ps']);
  await served(site);
  assert.equal(await docker.ok(['ps', '-q']), '');
  await importDocker(site, '--undo shop');
  await running();
  assert.equal(await inside(docker, 'web', notes), 'a b a b a b');
  await importDocker(site, 'shop');
  await importDocker(site, '--finish shop');
  assert.equal(await inside(machine, 'web', notes), 'a b a b a b');
  assert.equal(await docker.ok(['service', 'ls', '-q']), '');
}

async function cluster(site: Site): Promise<void> {
  const { lab, machine } = site;
  const leader = lab.machines[0]!;
  await startSwarm(lab.machines);
  await startShop(site);
  const tokenOf = async (words: string) => ({
    FLOTILLA_ACCESS_TOKEN: (await leader.ok(words.split(' '))).trim(),
  });
  await importDocker(site, 'shop', { refusal: /FLOTILLA_ACCESS_TOKEN/ });
  const env = await tokenOf('user create dana --role deployer --project shop -q');
  for (const words of ['', 'shop', '--undo shop'])
    await importDocker(site, words, { env, refusal: /admin/ });
  await thereAndBack(site, await tokenOf('swarm access-token --permission admin -q'));
  await leader.ok(['node', 'promote', 'node2', 'node3']);
  await eventually(
    () => machine.run(['node', 'ls']),
    ({ code }) => code === 0,
    60_000,
  );
  await importDocker(site, 'shop');
  assert.equal(await inside(machine, 'shop-web', notes), 'a b a b a b');
  await importDocker(site, '--finish shop');
}

/** The power fails in the middle, and Docker does not come back by itself. */
async function stuck(site: Site): Promise<void> {
  const { machine, docker } = site;
  const cwd = await startShop(site);
  const child = machine.start(['flotilla', 'import-docker', 'shop']);
  await new Promise((resolve) =>
    child
      .on('close', resolve)
      .stderr?.on('data', (text) => String(text).includes('Fetching') && resolve(null)),
  );
  await machine.powerOff();
  await machine.powerOn();
  await machine.ok(['ps']);
  const status = await eventually(
    () => machine.run(['status']),
    ({ stdout }) => stdout.includes('start Docker'),
    120_000,
  );
  if (process.env['VERBOSE']) console.log(status.stdout);
  assert.match((await machine.run(['compose', 'up', '-d'], { cwd })).stderr, /is being moved/);
  await docker.boot();
  await served(site);
  await eventually(
    () => machine.run(['status']),
    ({ stdout }) => !stdout.includes('import-docker'),
    60_000,
  );
}

/** Follows the lines of the manual, after Flotilla has been tried on the same file. */
async function byHand(site: Site): Promise<void> {
  const { machine, docker } = site;
  const cwd = writeFiles(site, 'app', {
    'compose.yaml': `services:
  db: {image: "postgres:15", restart: always, environment: {POSTGRES_PASSWORD: x}, volumes: ["data:/var/lib/postgresql/data"]}
  queue: {image: "redis:7", command: redis-server --appendonly yes}
volumes: {data: {}}`,
  });
  const page = readFileSync(`${import.meta.dirname}/../../../docs/migrating.md`, 'utf8');
  const block = (heading: string): string =>
    page
      .split(`# ${heading}\n`)[1]!
      .split('\n#')[0]!
      .match(/^ {4}.*/gm)!
      .join('\n');
  const copy = /copy\(\) \([^]*?\n +\)/.exec(block('Move by hand'))![0];
  const follow = (lines: string) =>
    machine.shell(`set -e; cd ${cwd}; PATH=${machine.dir}/docker:$PATH; ${copy}\n${lines}`);
  const count = async (engine: Site['docker'] | Site['machine']): Promise<string[]> => [
    await inside(
      engine,
      'app-db',
      `until pg_isready -qh localhost; do sleep 1; done; psql -U postgres -qAtc "create sequence if not exists n; select nextval('n')"`,
    ),
    await inside(engine, 'app-queue', 'redis-cli incr n'),
  ];
  for (const engine of [docker, machine]) await engine.ok(['compose', 'up', '-d'], { cwd, ...slow });
  for (const engine of [docker, machine]) await engine.ok(['pull', 'debian'], slow);
  await count(docker);
  follow(block('Move by hand'));
  assert.deepEqual(await count(machine), ['2', '2']);
  follow(block('The way back'));
  assert.deepEqual(await count(docker), ['3', '3']);
}

/** A supervisor starts the container as soon as it has stopped. */
async function revived(site: Site): Promise<void> {
  const { machine, docker } = site;
  await docker.ok('run -d --init --name app -v /data busybox sleep 1d'.split(' '));
  const child = machine.start(['flotilla', 'import-docker', 'app']);
  let printed = '';
  child.stderr?.on('data', (text) => {
    printed += text;
    if (!/app +Stopped/.test(text)) return;
    machine.signalDaemon('SIGSTOP');
    machine.shell(`${docker.program} start app`);
    machine.signalDaemon('SIGCONT');
  });
  await new Promise((resolve) => child.on('close', resolve));
  assert.match(printed, /started app in Docker again/);
  assert.equal(await machine.ok(['ps', '-aq']), '');
  await inside(docker, 'app', 'true');
}

export const scenes: Record<string, Scene> = {
  project: { run: project },
  outdated: { run: outdated },
  differing: { run: differing },
  containers: { run: containers },
  stack: { run: stack },
  cluster: { run: cluster, nodes: 3 },
  stuck: { run: stuck },
  revived: { run: revived },
  'by-hand': { run: byHand },
  shifted: {
    flags: ['--userns-remap=nobody:nogroup'],
    run: async (site) => {
      await site.docker.ok(['create', '--name', 'app', 'busybox']);
      await importDocker(site, 'app', { refusal: /shifts the owners[^]*Move by hand/ });
    },
  },
  containerd: {
    flags: ['--feature=containerd-snapshotter'],
    run: async (site) => {
      await startShop(site);
      await thereAndBack(site);
    },
  },
};
