import { readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { forwardPort } from '../../lab/forward-port.ts';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { type Gitea, startGitea } from '../gitea.ts';
import { eventually } from '../product/world.ts';
import { hasMicromamba, needDebian, noMicromamba } from '../programs.ts';
import { makeKeyPair, packageLayer, scannersIn } from '../images/supply-chain.ts';
import { type OwnImages, ownImages } from '../product/own-images.ts';
import { runProcess } from '../../run-process.ts';

// Three managers deploy from a Gitea, and a worker builds the images of `shop`. The tests build on each other.
let lab: Lab;
let first: Machine;
let second: Machine;
let third: Machine;
let builder: Machine;
let gitea: Gitea;
let shop: Awaited<ReturnType<Gitea['repository']>>;
let forwarder: Awaited<ReturnType<typeof forwardPort>>;
let images: OwnImages;
/** Gitea and the registry, as the machines reach them. */
let [server, registry] = ['', ''];

const fileOf = (more = '', top = '') => `services:
  web:
    build: .
    volumes: ["data:/data", "./settings.txt:/settings.txt:ro"]
    environment: {GREETING: "\${GREETING}", DAEMON: "\${FLOTILLA_ROOT:-unset}"}
    secrets: [password]
    stop_signal: KILL
    deploy: {placement: {constraints: [node.hostname==node2]}}
    ${more}
  test:
    build: .
    command: [sh, /test.sh]
    volumes: ["data:/data"]
    secrets: [password]
volumes: {data: {}}
secrets: {password: {environment: PASSWORD}}
${top}`;
const dockerfile = 'FROM busybox\nCOPY version test.sh /\nCMD cat /version; echo; exec sleep 600\n';
const passing = 'echo tested > /data/mark; echo "the password is $(cat /run/secrets/password)"';

const words = (line: string) => line.split(' ');
const inWeb = async (script: string) =>
  second.ok([...words('compose -p shop exec -T web sh -c'), script]);
const lines = (text: string): Record<string, string>[] =>
  text.split('\n').flatMap((one) => (one ? [JSON.parse(one)] : []));

async function runs(name = 'shop'): Promise<Record<string, string>[]> {
  return lines((await second.run(words(`git runs ${name} --format json`))).stdout);
}

/** Waits until the run for a commit has ended, and returns its state and its log. */
async function runOf(commit: string, name = 'shop'): Promise<{ state: string; log: string }> {
  const ended = async () =>
    (await runs(name)).findLast(
      (one) => commit.startsWith(one['Commit'] || '-') && /deployed|failed/.test(one['State'] ?? ''),
    );
  const run = await eventually(ended, Boolean, 120_000);
  return {
    state: run?.['State'] ?? '',
    log: await second.ok(words(`git logs ${name} ${run?.['Run']}`)),
  };
}

async function failure(files: Record<string, string>): Promise<string> {
  const { state, log } = await runOf(await shop.push(files));
  expect(state, log).toBe('failed');
  return log;
}

async function deployed(files: Record<string, string>): Promise<string> {
  const { state, log } = await runOf(await shop.push(files));
  expect(state, log).toBe('deployed');
  return log;
}

async function untilLogHas(text: string): Promise<void> {
  await eventually(
    async () => (await second.run(words('git logs shop'))).stdout,
    (log) => log.includes(text),
    120_000,
  );
}

async function resend(request: string): Promise<string> {
  const socket = connect(forwarder.port, '127.0.0.1');
  socket.write(request);
  return Buffer.concat(await socket.toArray()).toString();
}

beforeAll(async () => {
  if (!hasMicromamba) return;
  await needDebian('git=git', 'ssh=openssh-client', 'curl=curl');
  [lab, gitea] = await Promise.all([
    openLab({ nodes: 4, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null }),
    startGitea(),
  ]);
  [first, second, third, builder] = lab.machines as [Machine, Machine, Machine, Machine];
  server = lab.relay(gitea.port);
  images = await ownImages();
  registry = lab.relay(Number(images.registry.host.split(':')[1]));
  for (const { dir } of lab.machines) {
    const config = JSON.parse(readFileSync(`${dir}/config.json`, 'utf8'));
    config.registries.insecure.push(registry);
    writeFileSync(`${dir}/config.json`, JSON.stringify(config));
  }
  const scanners = await scannersIn(first.dir);
  await scanners.setDatabase();
  await first.ok(words('swarm init'), { env: scanners.env });
  for (const one of [second, third, builder]) {
    const printed = await first.ok(words(`swarm join-token ${one === builder ? 'worker' : 'manager'}`));
    await one.ok(words(/flotilla (swarm join .*)/.exec(printed)?.[1] ?? ''));
  }
  shop = await gitea.repository('shop');
}, 600_000);
beforeEach(({ skip }) => skip(!hasMicromamba, noMicromamba));

afterAll(async () => {
  forwarder?.close();
  await Promise.all([lab?.close(), gitea?.close(), images?.close()]);
}, 60_000);

test('a private repository is deployed with its token, variables and secrets, after its test', async () => {
  const files = {
    'compose.yaml': fileOf(),
    Dockerfile: dockerfile,
    version: '1',
    'test.sh': passing,
    'settings.txt': 's',
  };
  const commit = await shop.push(files);
  writeFileSync(join(first.dir, 'password'), 'hunter22\n');
  const flags = '--test test --poll 0 --webhook -e GREETING=hello --secret PASSWORD=password';
  const placed = '--build-constraint node.role==worker';
  const printed = await first.ok(
    words(`git add shop http://${server}/team/shop.git ${flags} ${placed}`),
  );
  expect(await first.run(words('git logs -f shop'))).toMatchObject({
    code: 1,
    stdout: expect.stringContaining('needs --token-file'),
  });
  await first.ok(words('env set shop --for tests --inherit PASSWORD'));
  await first.ok(words('git update shop --token-file -'), { input: gitea.token });
  const { state, log } = await runOf(commit);
  expect(state, log).toBe('deployed');
  expect(log).toContain('test | the password is ***');
  expect(log).toContain('Building on node4');
  const cachedSteps = (one: Machine) => readdirSync(join(one.dir, 'root/engine/build/steps')).length;
  expect([first, builder].map(cachedSteps)).toEqual([0, 1]);
  const found = await inWeb(
    'echo $(cat /version /settings.txt /run/secrets/password; ls /data) $GREETING $DAEMON',
  );
  expect(found).toBe('1shunter22 hello unset\n');
  expect(await third.ok(words('compose -p shop history'))).toContain(commit.slice(0, 12));
  expect(await third.ok(words('git ls'))).toMatch(
    /shop +http:\S+ +\(default\) +webhook +\w{12} +deployed +node.role==worker\n/,
  );
  const elsewhere = await third.run(words('git update shop --build-constraint node.hostname==none'));
  expect(elsewhere.stderr).toContain('runs will fail until a ready node meets node.hostname==none');
  await third.ok(words(`git update shop ${placed}`));
  expect(await first.ok(words('service ls --format {{.Name}}'))).toBe('shop_web\n');
  const secret = /Webhook secret: (\S+)/.exec(printed)?.[1] ?? '';
  // Gitea only reaches this host's loopback. From there, its webhooks go to a manager that doesn't lead.
  forwarder = await forwardPort(second, 7381);
  await shop.addWebhook(`http://127.0.0.1:${forwarder.port}/hooks/git/shop`, secret);
}, 240_000);

test('a push is deployed; its webhook is refused a second time, and with another body', async () => {
  await deployed({ version: '2' });
  expect(await inWeb('cat /version')).toBe('2');
  expect(await third.ok(words('service logs --previous --raw shop_web'))).toBe('1\n');
  const [request = ''] = forwarder.requests;
  const before = await runs();
  expect(await resend(request.replace(/(Delivery: )\w/gi, '$1z'))).toMatch(/^HTTP\/1.1 409/);
  expect(await resend(request.replace('Change version', 'Change VERSION'))).toMatch(/^HTTP\/1.1 401/);
  expect((await runs()).length).toBe(before.length);
}, 240_000);

test('a push that changes no image replaces no container', async () => {
  const before = await inWeb('hostname');
  await deployed({ README: 'A shop' });
  expect(await inWeb('hostname')).toBe(before);
}, 240_000);

test('a failed build and a failed test change nothing', async () => {
  const state = () =>
    Promise.all([
      first.ok(words('images --no-trunc --format {{.Repository}}:{{.Tag}}={{.ID}} shop*')),
      first.ok(words('compose -p shop history --format json')),
      first.ok(words('volume ls -q')),
      inWeb('hostname; cat /version; ls /data'),
    ]);
  const before = await state();
  expect(await failure({ version: '3', Dockerfile: `${dockerfile}RUN echo broken; false\n` })).toContain(
    '| broken',
  );
  expect(await failure({ Dockerfile: dockerfile, 'test.sh': 'touch /data/mark; exit 3' })).toContain(
    'exited with 3',
  );
  expect(await state()).toEqual(before);
}, 240_000);

test('of pushes in quick succession, the newest wins', async () => {
  const slow = await shop.push({ version: '4', 'test.sh': 'echo slow test; sleep 600' });
  await untilLogHas('slow test');
  await shop.push({ version: '5' });
  await deployed({ version: '6', 'test.sh': passing });
  expect(await inWeb('cat /version')).toBe('6');
  expect((await runs()).find((one) => slow.startsWith(one['Commit'] ?? '-'))).toMatchObject({
    State: 'superseded',
  });
}, 240_000);

test('a run reads nothing outside its checkout', async () => {
  const outside = join(first.dir, 'outside.yaml');
  writeFileSync(outside, 'services: {base: {image: busybox}}\n');
  symlinkSync(outside, join(shop.dir, 'link'));
  const climbed = `${'../'.repeat(12)}${outside}`;
  for (const text of [
    fileOf('extends: {file: link, service: base}'),
    fileOf('', `include: [${climbed}]`),
    fileOf(`env_file: ${outside}`),
  ])
    expect(await failure({ 'compose.yaml': text })).toMatch(
      /compose\.yaml:\d+:\d+: error .*(does not exist|not found)/,
    );
  expect(
    await failure({ 'compose.yaml': fileOf().replace('build: .', `build: ${first.dir}/run`) }),
  ).toContain('not found');
  rmSync(join(shop.dir, 'link'));
  expect((await first.run(words(`git add other file://${shop.dir}`))).stderr).toContain(
    'not the URL of a repository',
  );
}, 240_000);

test('a deploy key and polling deploy a repository with a submodule, which must be on a server', async () => {
  const [blog, library] = [await gitea.repository('blog'), await gitea.repository('library')];
  await library.push({
    'compose.yaml': 'services: {web: {image: busybox, command: [sleep, "600"], init: true}}',
  });
  await blog.git('clone', '-q', library.dir, 'library');
  const modules = (url: string) => ({
    '.gitmodules': `[submodule "library"]\npath = library\nurl = ${url}\n`,
  });
  const local = await blog.push({
    ...modules(`file://${library.dir}`),
    'deploy/app.yaml': 'include: [../library/compose.yaml]',
  });
  const url = `ssh://git@${lab.relay(gitea.sshPort)}/team/blog.git`;
  const printed = await third.ok(
    words(`git add blog ${url} --branch main --file deploy/app.yaml --poll 1s`),
  );
  for (const one of [blog, library])
    await one.addDeployKey(/Deploy key: +(.*)/.exec(printed)?.[1] ?? '');
  expect((await runOf(local, 'blog')).log).toContain('the URL of the submodule library is invalid');
  expect(await runOf(await blog.push(modules('../library.git')), 'blog')).toMatchObject({
    state: 'deployed',
  });
  await third.ok(words('git rm blog'));
  expect(await third.ok(words('git ls --format {{.Name}}'))).toBe('shop\n');
  expect(await third.ok(words('compose -p blog ps --services'))).toBe('web\n');
}, 240_000);

test('a pipeline gets one project, deploys it by a push, is refused the rest, and all is in the audit log', async () => {
  const keys = makeKeyPair(first.dir, 'release');
  const make = (name: string, more: Buffer[] = []) =>
    images
      .make(`vendor/${name}`, { config: { Cmd: ['sleep', '600'], Labels: { name } }, more })
      .replace(images.registry.host, registry);
  const [good, vulnerable, unsigned] = [
    make('good'),
    make('vulnerable', [packageLayer()]),
    make('unsigned'),
  ];
  for (const one of [good, vulnerable]) await first.ok(words(`image sign --key ${keys.key} ${one}`));
  await first.ok(words(`image policy set ${registry}/vendor/* --key ${keys.pub} --fail-on high`));
  const token = (await first.ok(words('user create ci -q --role deployer --project store'))).trim();
  const ci = { env: { FLOTILLA_ACCESS_TOKEN: token }, input: gitea.token };

  const store = await gitea.repository('store');
  const push = async (image: string, more = '') => {
    const own = `app: {build: ., image: "${registry}/store/app", stop_signal: KILL}`;
    const text = `services:\n  ${own}\n  db:\n    image: ${image}\n    stop_signal: KILL\n    ${more}\n`;
    return runOf(
      await store.push({ 'compose.yaml': text, Dockerfile: 'FROM busybox\nCMD ["sleep", "600"]' }),
      'store',
    );
  };
  const add = words(
    `git add store http://${server}/team/store.git --webhook --push --poll 0 --token-file -`,
  );
  expect((await third.run(add, ci)).stderr).toContain('flotilla permit add store download=');
  await first.ok(words(`permit add store download=${server.split(':')[0]}`));
  const secret = /Webhook secret: (\S+)/.exec(await third.ok(add, ci))?.[1] ?? '';
  await store.addWebhook(`http://127.0.0.1:${forwarder.port}/hooks/git/store`, secret);
  expect(await push(good)).toMatchObject({ state: 'deployed' });
  const services = await third.ok(words('service ls --format {{.Name}}={{.Replicas}}'), ci);
  expect(services.trim().split('\n').sort()).toEqual(['store_app=1/1', 'store_db=1/1']);
  await first.ok(words(`manifest inspect ${registry}/store/app`));
  const history = await third.ok(words('compose -p store history --format json'), ci);

  for (const [image, more, reason] of [
    [vulnerable, '', /compose\.yaml:4:\d+: error DAEMON_IMAGE_VULNERABLE/],
    [unsigned, '', /compose\.yaml:4:\d+: error DAEMON_IMAGE_UNSIGNED/],
    [good, `volumes: ["${first.dir}:/host"]`, /compose\.yaml:6:\d+: error DAEMON_NOT_PERMITTED/],
  ] as const)
    expect(await push(image, more)).toEqual({ state: 'failed', log: expect.stringMatching(reason) });
  for (const line of ['compose -p shop logs', 'git logs shop'])
    expect((await third.run(words(line), ci)).stderr).toContain('ci has no access to the project shop');
  const create = (Name: string, Mounts: object[]) => {
    const ContainerSpec = { Image: 'busybox', Args: ['sleep', '600'], Mounts };
    const body = JSON.stringify({
      Name,
      Labels: { 'com.docker.stack.namespace': 'store' },
      TaskTemplate: { ContainerSpec },
    });
    const headers = `-H 'Authorization: Bearer ${token}' -H 'content-type: application/json'`;
    const curl = `curl -sS --unix-socket ${third.dir}/run/docker.sock ${headers} -d '${body}' http://daemon/services/create`;
    return runProcess(() => third.start(['sh', '-c', curl]), {}).then(({ stdout }) => stdout);
  };
  expect(await create('store_host', [{ Type: 'bind', Source: third.dir, Target: '/host' }])).toContain(
    "the host's path",
  );
  expect(await third.ok(words('compose -p store history --format json'), ci)).toBe(history);
  expect(await create('store_plain', [])).toContain('"ID"');

  const entry = (User: string, Outcome: string, Action: string, detail = '') =>
    expect.objectContaining({
      User,
      Outcome,
      Action: expect.stringContaining(Action),
      Detail: expect.stringContaining(detail),
    });
  const audit = async () => lines(await second.ok(words('audit --format json')));
  await expect
    .poll(audit, { timeout: 30_000, interval: 500 })
    .toEqual(
      expect.arrayContaining([
        entry('(root)', 'done', 'create user', 'store'),
        entry('(root)', 'done', 'add permits', 'download='),
        entry('ci', 'done', 'put git source'),
        entry('git:store', 'done', 'note git push'),
        entry('git:store', 'done', 'git run'),
        entry('git:store', 'refused', 'project', 'vendor/vulnerable'),
        entry('git:store', 'refused', 'project', 'vendor/unsigned'),
        entry('git:store', 'refused', 'project', "the host's path"),
        entry('ci', 'refused', 'project logs', 'shop'),
        entry('(unknown)', 'refused', 'git webhook'),
        entry('git:shop', 'refused', 'note git push', 'delivered before'),
      ]),
    );
  for (const hidden of [token, secret, gitea.token, 'hunter22'])
    expect(JSON.stringify(await audit())).not.toContain(hidden);
  await first.ok(words(`image policy rm ${registry}/vendor/*`));
}, 400_000);

test('the next leader finishes a run that was interrupted', async () => {
  const waiting = 'echo on $(hostname); test -z "$SLOW" || sleep 600';
  const text = fileOf().replace('command: [sh, /test.sh]', '$&\n    environment: [SLOW]');
  await first.ok(words('env set shop --for tests SLOW=1'));
  const commit = await shop.push({ 'compose.yaml': text, version: '7', 'test.sh': waiting });
  await untilLogHas('test | on ');
  // The run has its variables already, so only the next attempt is quick. Unlike `git update`, this queues no run.
  await first.ok(words('env rm shop --for tests SLOW'));
  const [interrupted] = await runs();
  await first.powerOff();
  const { state, log } = await runOf(commit);
  expect(state, log).toBe('deployed');
  expect(log).toMatch(/the last attempt was interrupted[^]*Container shop-web-1 /);
  expect((await runs())[0]).toMatchObject({ Run: interrupted?.['Run'], State: 'deployed' });
  expect(await inWeb('cat /version')).toBe('7');
}, 300_000);
