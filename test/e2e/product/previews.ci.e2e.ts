import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type GitServer, startGitServer } from '../git-server.ts';
import { needDebian } from '../programs.ts';
import { useWorld } from './use-world.ts';
import { eventually, type World } from './world.ts';

// Previews on one node; `make lab-week` has them in a cluster, with routes and webhooks. The tests build on each other.
let world: World;
useWorld((made) => (world = made), 180_000);
let server: GitServer;
let shop: Awaited<ReturnType<GitServer['repository']>>;
const cart = 'shop_git-preview-feature-cart';

beforeAll(async () => {
  await needDebian('git=git');
  server = await startGitServer(join(world.dir, 'git'));
  shop = await server.repository('shop');
}, 120_000);
afterAll(async () => {
  server?.close();
  await run('git rm shop');
  await run('compose -p shop down -v -t 0');
}, 60_000);

const run = (line: string, env = {}) => world.run(line.split(' '), { env });
const ok = async (line: string) => (await world.ok(line.split(' '))).stdout;
const inWeb = async (project: string, script: string) =>
  (await world.ok([...`compose -p ${project} exec -T web sh -c`.split(' '), script])).stdout;
const untilPreviews = (expected: string) =>
  eventually(
    () => ok('git previews shop --format {{.Branch}}:{{.State}}'),
    (text) => text === expected,
    120_000,
  );

async function untilRun(commit: string, project = cart): Promise<string> {
  const ended = new RegExp(`^${commit.slice(0, 12)}:(?:deployed|failed)`);
  const runs = () => run(`git runs ${project} --format {{.Commit}}:{{.State}}`);
  await eventually(runs, ({ stdout }) => ended.test(stdout), 120_000);
  return ok(`git logs ${project}`);
}

async function pushTo(branch: string, files: Record<string, string>): Promise<string> {
  await shop.git('checkout', '-q', branch);
  const commit = await shop.push(files);
  // The server shows the branch that is checked out as its default one.
  await shop.git('checkout', '-q', 'main');
  return commit;
}

const composeFile = (more = '') => `services:
  web:
    build: .
    image: shop-web
    container_name: shop-web
    command: [sleep, '600']
    stop_signal: KILL
    env_file: .env
    ports: ['127.0.0.1::80']
    volumes: ['data:/data']
${more}
volumes: {data: {name: shop_data}}
`;

test('a branch runs beside production, with its own data, variables and image, and without ports', async () => {
  const first = await shop.push({
    Dockerfile: 'FROM busybox\nCOPY version /\n',
    version: 'main',
    'compose.yaml': composeFile(),
    'compose.override.yaml': 'services: {}',
  });
  await ok('env set shop --for previews MODE=draft');
  const stored = world.project({ 'o.yaml': 'services: {web: {environment: {URL: production}}}' });
  await ok(`override set shop ${stored}/o.yaml`);
  await ok(
    `git add shop ${shop.url} -b main --poll 1s -e PASSWORD=real --previews feature/* --previews m* --previews-max 1`,
  );
  await untilRun(first, 'shop');
  await inWeb('shop', 'echo order > /data/orders');
  const image = await ok('image inspect shop-web --format {{.Id}}');
  await shop.git('branch', 'other');
  // The branch appears with its commit, so that it gets only one run.
  const commit = await pushTo('other', { version: 'cart' });
  await shop.git('branch', 'feature/cart', 'other');
  const log = await untilRun(commit);
  expect(log).toContain('Published ports: none');
  expect(log).toContain('flotilla env set shop --for previews URL=VALUE');
  expect(log).toContain('flotilla git update shop --file');
  await untilPreviews('feature/cart:deployed\n');
  const script = 'echo $(cat /version) $(ls /data) $PASSWORD $URL $MODE $FLOTILLA_PREVIEW_BRANCH';
  expect(await inWeb(cart, script)).toBe('cart draft feature/cart\n');
  expect(await inWeb('shop', script)).toBe('main orders real production\n');
  expect(await ok('image inspect shop-web --format {{.Id}}')).toBe(image);
}, 240_000);

test('a deployer of the application has its previews, and their revisions stay isolated', async () => {
  const token = (await ok('user create dev -q --role deployer --project shop')).trim();
  const env = { FLOTILLA_ACCESS_TOKEN: token };
  const before = await ok(`compose -p ${cart} ps -q`);
  await world.ok(['compose', '-p', cart, 'up', '-d'], { env });
  expect(await ok(`compose -p ${cart} ps -q`)).toBe(before);
  const refused = await run('git update shop --preview-domain example.com', env);
  expect([refused.code, refused.stderr]).toEqual([
    1,
    expect.stringContaining("permit add shop 'domain=*.example.com'"),
  ]);
}, 120_000);

test("a branch has neither production's permits nor its containers, and the hint works", async () => {
  await ok('permit add shop capability=NET_ADMIN');
  const more = "    cap_add: [NET_ADMIN]\n    pid: 'container:shop-web'";
  const log = await untilRun(await pushTo('feature/cart', { 'compose.yaml': composeFile(more) }));
  expect(log).toContain('permit add shop_git-preview container=shop-web');
  await ok(/flotilla (permit add \S+ capability=NET_ADMIN)/.exec(log)?.[1] ?? log);
  await untilRun(
    await pushTo('feature/cart', { 'compose.yaml': composeFile('    cap_add: [NET_ADMIN]') }),
  );
  await untilPreviews('feature/cart:deployed\n');
}, 240_000);

test('a preview outlasts a failing server, goes with its branch, and makes room for the next', async () => {
  const untilWarning = (text: string) =>
    eventually(
      () => run('git previews shop'),
      ({ stderr }) => stderr.includes(text),
      60_000,
    );
  await shop.git('branch', 'feature/search');
  await untilWarning('no room for a preview of feature/search');
  server.state.failingRequests = Infinity;
  await untilWarning('503');
  await untilPreviews('feature/cart:deployed\n');
  server.state.failingRequests = 0;
  await shop.git('branch', '-D', 'feature/cart');
  await untilPreviews('feature/search:deployed\n');
  const lists = () =>
    Promise.all(['ps -a', 'volume ls', 'network ls', 'images', 'compose ls -a'].map(ok));
  expect((await lists()).join('')).not.toContain(cart);
  expect(await run('git update shop --no-previews')).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('removes the previews of'),
  });
  await untilPreviews('');
  expect((await lists()).join('')).not.toContain('git-preview');
  expect(await inWeb('shop', 'cat /data/orders')).toBe('order\n');
}, 240_000);
