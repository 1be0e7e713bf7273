import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { flotilla, type Machine } from '../../lab/machine.ts';
import { type Lab, openLab } from '../../lab/lab.ts';
import { startSwarm } from '../../lab/start-swarm.ts';
import { type Ran, runProcess } from '../../run-process.ts';
import { eventually } from '../product/world.ts';
import { condaPrefix, hasMicromamba, needDebian } from '../programs.ts';

// A team on a single node that serves the API over TLS, which then becomes a cluster. The tests build on each other.
const url = 'https://node1:8443';
let lab: Lab;
let first: Machine;
let second: Machine;
let third: Machine;
const tokens: Record<string, string> = {};

const fileOf = (value: string, more = '') => `
x-common: &common {PASSWORD: ${value}}
services:
  web:
    image: busybox
    command: [sh, -c, "echo hello; : ${value}; exec sleep 600"]
    environment: *common
    volumes: ["data:/data"]
    configs: [settings]
    stop_grace_period: 0s
    ${more}
volumes: {data: {}}
configs: {settings: {content: ${value}}}
`;
const as = (user: string) => ({ env: { FLOTILLA_ACCESS_TOKEN: tokens[user] ?? '' } });
const words = (line: string) => line.split(' ');
const up = (project: string) => words(`compose -p ${project} -f - up -d`);

async function addUser(name: string, flags: string): Promise<void> {
  tokens[name] = (await first.ok(words(`user create ${name} -q ${flags}`))).trim();
}

/** All bodies of these GET requests, as one text. */
function read(user: string, socket: string, paths: readonly string[]): string {
  const from = `--unix-socket ${join(first.dir, 'run', socket)} -H 'Authorization: Bearer ${tokens[user]}'`;
  return first.shell(`curl -sS ${from} ${paths.map((one) => `'http://daemon${one}'`).join(' ')}`);
}

async function audit(on: Machine, flags = ''): Promise<Record<string, string>[]> {
  const lines = await on.ok(words(`audit --format json ${flags}`.trim()));
  return lines.split('\n').flatMap((one) => (one === '' ? [] : [JSON.parse(one)]));
}

/** Starts a command that does not end by itself, and resolves when it has printed something. */
async function follow(
  on: Machine,
  command: string[],
  options: object,
): Promise<{ ended: Promise<Ran> }> {
  const child = on.start(command, options);
  const ended = runProcess(() => child, {});
  const failed = ended.then(({ stderr }) => Promise.reject(new Error(`it has ended: ${stderr}`)));
  await Promise.race([new Promise((resolve) => child.stdout?.once('data', resolve)), failed]);
  return { ended };
}

beforeAll(async () => {
  await needDebian('openssl=openssl', 'curl=curl');
  lab = await openLab({ nodes: 3, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [first, second, third] = lab.machines as [Machine, Machine, Machine];
  const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes';
  const ofServer = '-subj /CN=node1 -addext subjectAltName=DNS:node1 -addext basicConstraints=CA:false';
  for (const line of [
    `${request} -subj /CN=ca -out ca.crt -keyout ca.key`,
    `${request} -subj /CN=other -out other.crt -keyout other.key`,
    `${request} ${ofServer} -CA ca.crt -CAkey ca.key -out api.crt -keyout api.key`,
  ])
    execFileSync('openssl', words(line), { cwd: first.dir, stdio: 'ignore' });
  const ui = { url, certificateFile: join(first.dir, 'api.crt'), keyFile: join(first.dir, 'api.key') };
  const configFile = join(first.dir, 'config.json');
  writeFileSync(configFile, JSON.stringify({ ...JSON.parse(readFileSync(configFile, 'utf8')), ui }));
});
afterAll(() => lab.close());

test('a single node records nothing until it has users, and accepts no wrong token', async () => {
  await first.ok(up('bank'), { input: fileOf('vault-value', 'ports: ["8080:80"]') });
  const wrong = await first.run(['ps'], { env: { FLOTILLA_ACCESS_TOKEN: 'wrong' } });
  expect(wrong).toMatchObject({ code: 1, stderr: expect.stringContaining('DAEMON_NOT_PERMITTED') });
  expect(await audit(first)).toEqual([]);
  await addUser('ci', '--role deployer --project shop');
  await addUser('eve', '--role viewer --project shop');
  await addUser('ann', '--role admin');
  expect(await first.ok(words('user ls --format {{.Name}}:{{.Role}}:{{.Projects}}'), as('ann'))).toBe(
    'ann:admin:(all)\nci:deployer:shop\neve:viewer:shop\n',
  );
});

test('a deployer builds and deploys their project, and learns nothing about another', async () => {
  await first.ok(up('shop'), { input: fileOf('old-secret'), ...as('ci') });
  const cwd = join(first.dir, 'shop');
  mkdirSync(cwd);
  const built = fileOf('new-secret').replace(
    'image: busybox',
    'build: {dockerfile_inline: "FROM busybox\\nENV A=image-secret"}',
  );
  await first.ok(up('shop'), { input: built, cwd, ...as('ci') });
  expect(await first.ok(words('exec shop-web-1 env'), as('ci'))).toContain('PASSWORD=new-secret');
  const id = (await first.ok(words('inspect --format {{.Id}} bank-web-1'))).slice(0, 8);
  for (const [line, code] of [
    ['compose -p bank down', 'DAEMON_NOT_PERMITTED'],
    [`exec ${id} true`, 'DAEMON_CONTAINER_NOT_FOUND'],
    ['volume rm bank_data', 'DAEMON_VOLUME_NOT_FOUND'],
    ['run busybox true', 'DAEMON_NOT_PERMITTED'],
    ['user create me --role admin', 'DAEMON_NOT_PERMITTED'],
  ] as const)
    expect((await first.run(words(line), as('ci'))).stderr, line).toContain(code);
  const clash = await first.run(up('shop'), {
    input: fileOf('new-secret', 'container_name: bank-web-1'),
    ...as('ci'),
  });
  expect(clash.code).toBe(1);
  expect(clash.stderr).not.toMatch(/application bank|-p bank/);
});

test('the text of compose files is deployed with the rights of its sender', async () => {
  const deploy = (path: string) => {
    const body = { mode: 'plan', files: [{ path, text: 'services: {job: {image: busybox}}' }] };
    const from = `--unix-socket ${first.dir}/run/flotilla.sock -H 'Authorization: Bearer ${tokens['ci']}'`;
    return first.shell(
      `curl -sS ${from} -d '${JSON.stringify(body)}' http://daemon/v1/projects/shop/source`,
    );
  };
  expect(deploy(join(first.dir, 'root/projects/shop/compose.yaml'))).toContain('"kind":"plan"');
  expect((await audit(first, '--action plan')).at(-1)).toMatchObject({ User: 'ci' });
  expect(deploy(join(first.dir, 'bank/compose.yaml'))).toContain('DAEMON_BAD_REQUEST');
});

test("neither API shows a viewer another project or a value, and Docker's refuses changes", async () => {
  const events = `events?sinceMs=0&untilMs=${Date.now()}`;
  const native = words(
    `projects services tasks containers?all=1&details=1 containers/shop-web-1 service-details?tasks=1 images images/shop-web volumes networks disk-usage info data/config ${events} ` +
      'projects/shop/services/web projects/shop/revisions projects/shop/revisions/1 projects/shop/why projects/shop/source ' +
      'images/shop-web/history containers/shop-web-1/processes containers/shop-web-1/export',
  ).map((one) => `/v1/${one}`);
  const docker = words(
    `containers/json?all=1 containers/shop-web-1/json images/json images/shop-web/json volumes networks system/df events?since=1&until=${Math.floor(Date.now() / 1000)} containers/shop-web-1/archive?path=/settings`,
  ).map((one) => `/v1.43/${one}`);
  const seenBy = (user: string) =>
    read(user, 'flotilla.sock', native) + read(user, 'docker.sock', docker);
  const ofViewer = seenBy('eve');
  expect(ofViewer).toContain('PASSWORD=***');
  expect(ofViewer).toContain('web: environment.PASSWORD: changed');
  expect(ofViewer.match(/.{0,80}(bank|vault|\w+-secret|BASE_INTERNAL).{0,20}/g)).toBeNull();
  const isText = (path: string) => !/export|archive/.test(path);
  const ofDeployer =
    read('ci', 'flotilla.sock', native.filter(isText)) +
    read('ci', 'docker.sock', docker.filter(isText));
  expect(ofDeployer).toContain('PASSWORD=new-secret');
  expect(ofDeployer.match(/.{0,80}(bank|vault|BASE_INTERNAL).{0,20}/g)).toBeNull();
  expect(await first.ok(words('compose -p shop logs --no-log-prefix'), as('eve'))).toBe('hello\n');
  const stop = `-X POST -o /dev/null -w '%{http_code}' -H 'Authorization: Bearer ${tokens['eve']}'`;
  expect(
    first.shell(
      `curl -s ${stop} --unix-socket ${first.dir}/run/docker.sock http://d/containers/shop-web-1/stop`,
    ),
  ).toBe('403');
});

test('a context reaches the API over TLS, with a CA or a pinned certificate', async () => {
  const over = (name: string, line: string, user: string) =>
    second.run(words(`--context ${name} ${line}`), as(user));
  for (const name of ['ca', 'api', 'other'])
    await second.ok(
      words(`context create ${name} --docker host=${url},ca=${join(first.dir, `${name}.crt`)}`),
    );
  expect(await over('ca', 'exec shop-web-1 echo far', 'ci')).toMatchObject({ code: 0, stdout: 'far\n' });
  expect((await over('api', 'ps --format {{.Names}}', 'eve')).stdout).toBe('shop-web-1\n');
  expect((await over('other', 'ps', 'eve')).stderr).toMatch(/CLI_REMOTE.*certificate/s);
  expect((await over('ca', 'ps', 'nobody')).stderr).toContain('DAEMON_NOT_SIGNED_IN');
  const curl = `curl -sS --cacert ${first.dir}/ca.crt ${url}/v1.43/containers/json`;
  expect(JSON.parse(second.shell(`${curl} -H 'Authorization: Bearer ${tokens['eve']}'`))).toMatchObject([
    { Names: ['/shop-web-1'] },
  ]);
  expect(JSON.parse(second.shell(curl)).message).toContain('not signed in');
  expect((await audit(first, '--action exec --outcome done')).at(-1)).toMatchObject({
    User: 'ci',
    From: second.address,
    Project: 'shop',
    Target: 'shop-web-1',
    Detail: 'echo',
  });
});

test.skipIf(!hasMicromamba)(
  "Docker's own client uses that context, with the token as a header",
  async () => {
    const program = join(await condaPrefix('docker-cli=29.5.2'), 'bin/docker');
    const docker = (user: string, line: string) => {
      const env = { DOCKER_CUSTOM_HEADERS: `Authorization=Bearer ${tokens[user]}` };
      return runProcess(() => second.start([program, '--context', 'ca', ...words(line)], { env }), {});
    };
    expect(await docker('eve', 'ps --format {{.Names}}')).toMatchObject({ stdout: 'shop-web-1\n' });
    expect(await docker('ci', 'exec shop-web-1 echo far')).toMatchObject({ code: 0, stdout: 'far\n' });
    expect((await docker('eve', 'exec shop-web-1 true')).stderr).toContain('eve is a viewer');
    const brief = (await first.ok(words('user token create ci -q'))).trim();
    const env = {
      DOCKER_CUSTOM_HEADERS: `Authorization=Bearer ${brief}`,
      DOCKER_HOST: `unix://${first.dir}/run/docker.sock`,
    };
    const streams = await Promise.all([
      follow(first, [program, ...words('exec shop-web-1 sh -c'), 'echo in; sleep 600'], { env }),
      follow(first, [program, ...words('logs -f shop-web-1')], { env }),
    ]);
    await first.ok(['user', 'token', 'rm', brief]);
    for (const { ended } of streams) expect((await ended).code).not.toBe(0);
  },
  400_000,
);

test('in a cluster, a token has the same rights on every node, and its streams end with it', async () => {
  await first.ok(words('compose -p shop down -v'), as('ci'));
  await startSwarm(lab.machines);
  await first.ok(words('node promote node2'));
  const placed = 'deploy: {placement: {constraints: [node.hostname==node3]}}';
  await third.ok(up('shop'), { input: fileOf('new-secret', placed), ...as('ci') });
  await eventually(
    () => second.run(words('node ls --format {{.ManagerStatus}}')),
    ({ stdout }) => stdout.includes('Reachable'),
  );
  for (const node of [second, third]) {
    expect(await node.ok(words('service ls --format {{.Name}}'), as('eve'))).toBe('shop_web\n');
    expect(await node.ok(words('inspect shop-web-1'), as('eve'))).toContain('PASSWORD=***');
    expect((await node.run(words('logs bank-web-1'), as('ci'))).stderr).toContain('no such container');
  }
  tokens['spare'] = (await second.ok(words('user token create ci -q'))).trim();
  const exec = [flotilla, 'exec', 'shop-web-1', 'sh', '-c', 'echo in; sleep 600'];
  const logs = [flotilla, ...words('compose -p shop logs -f')];
  const streams = await Promise.all([
    follow(third, exec, as('spare')),
    follow(second, exec, as('spare')),
    follow(third, logs, as('spare')),
    follow(second, [flotilla, ...words('events --since 1h')], as('spare')),
  ]);
  await first.ok(['user', 'token', 'rm', tokens['spare']]);
  for (const { ended } of streams) expect((await ended).stderr).toContain('was revoked');
  await third.ok(['ps'], as('ci'));
});

test('the audit log has all of it without secrets, also after the leader is lost', async () => {
  await first.ok(words('node promote node3'));
  await eventually(
    () => first.ok(words('store members')),
    (printed) => printed.match(/voter/g)?.length === 3,
  );
  await eventually(
    () => third.run(words('audit --action node')),
    ({ stdout }) => stdout.includes('node3'),
  );
  await first.powerOff();
  await eventually(
    () => second.run(words('user rm eve')),
    ({ code, stderr }) => code === 0 || stderr.includes('no such user'),
  );
  const entries = await audit(second);
  const lines = entries.map(
    (one) => `${one['User']} ${one['Node']} ${one['Action']} ${one['Project']} ${one['Outcome']}`,
  );
  expect(lines).toEqual(
    expect.arrayContaining([
      '(root) node1 create user  done',
      'ci node1 up project shop done',
      'ci node1 down project bank refused',
      'ci node1 exec in container bank refused',
      'eve node1 stop container shop refused',
      'ci node3 up project shop done',
      'ci node3 exec in container shop done',
      'ci node2 exec in container shop done',
    ]),
  );
  expect(entries[0]).toMatchObject({ Action: 'create user', Target: 'ci', Detail: 'deployer: shop' });
  expect(JSON.stringify(entries)).not.toMatch(/-secret|vault|FLTKU|sleep/);
  expect(new Set((await audit(third, '--user ci --project bank')).map((one) => one['Outcome']))).toEqual(
    new Set(['refused']),
  );
});
