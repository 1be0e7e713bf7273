import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { needDebian } from '../programs.ts';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

// An application without a compose file. The tests build on each other.
let world: World, cwd: string;
useWorld((made) => void (world = made), 180_000);

const Dockerfile = `FROM busybox
ARG TITLE API_TOKEN
WORKDIR /app
COPY --chown=7:7 main.sh .
RUN chown 7:7 . && echo "$TITLE/$API_TOKEN" >/built
USER 7:7
EXPOSE 8080
HEALTHCHECK --interval=1s CMD true
CMD ["sh", "main.sh"]
`;
const server = `echo 'no such table'; exec nc -ll -p 8080 -e sh -c 'read a; printf "HTTP/1.0 500 No\\r\\n\\r\\n"; sleep 1'`;

async function ok(line: string, ...more: string[]): Promise<string> {
  const { stdout, stderr } = await world.ok([...line.split(' '), ...more], { cwd, timeoutMs: 180_000 });
  return stdout + stderr;
}
const inWeb = async (script: string) =>
  (await world.ok([...'compose -p notes exec -T web sh -c'.split(' '), script])).stdout.trim();
const change = (version: string) => writeFileSync(join(cwd, 'main.sh'), `${server} # ${version}`);

afterAll(async () => {
  await world.run('compose -p notes down -v -t 0'.split(' '));
  for (const name of (await ok('volume ls --kept -q')).match(/\S+/g) ?? [])
    await ok(`volume rm ${name}`);
}, 60_000);

test('a variable reaches its ARG, a token does not, and env apply says that a build is needed', async () => {
  cwd = world.project({ Dockerfile, 'main.sh': server });
  await ok('env set notes TITLE=one API_TOKEN=hidden');
  expect(await ok('deploy -p notes')).toContain('no value for ARG API_TOKEN');
  await ok('env set notes TITLE=two');
  expect(await ok('env apply notes')).toContain('built with other values of TITLE');
  expect(await inWeb('echo $TITLE $(cat /built)')).toBe('two one/');
}, 240_000);

test('a backup names the data outside volumes, and proves nothing without any', async () => {
  await needDebian('restic=restic');
  await inWeb('mkdir uploads cache; echo first | tee uploads/a cache/a.png rows.db');
  const repository = `--repo ${join(world.dir, 'backups')}`;
  world.setEnv('RESTIC_PASSWORD', 'example');
  await ok(
    `backup schedule night --application notes ${repository} --init --rehearse --cron`,
    '0 0 29 2 *',
  );
  expect(await ok('backup run night')).toMatch(/lacks \/app\/uploads.*has no data/);
  const { stdout } = await world.run(['status', 'notes']);
  expect(stdout).toMatch(/flotilla volume add \/app\/uploads[^]*Last proved restore: never/);
  expect(stdout).not.toContain('/app/cache');
  await ok('backup rm night');
}, 240_000);

test('a deployment saves that data, and a new volume takes the present files with their owner', async () => {
  change('two');
  const output = await ok('deploy -p notes');
  const [uploads, rows] = ['uploads', 'rows'].map(
    (name) => new RegExp(`put-back (\\S+${name}\\S+);`).exec(output)[1],
  );
  expect(await ok(`run --rm -v ${rows}:/kept busybox ls /kept`)).toBe('rows.db\n');
  await inWeb('mkdir uploads thumbs; echo second | tee uploads/a thumbs/a.png');
  const { stdout } = await world.run(['status', 'notes']);
  await ok(/present files into volumes: flotilla (.*)/.exec(stdout)[1]);
  expect(await inWeb('echo $(cat uploads/a thumbs/a.png)')).toBe('second second');
  change('three');
  await ok('deploy -p notes');
  expect(await inWeb('echo $(cat uploads/a) $(stat -c %u uploads)')).toBe('second 7');
  await ok(`volume put-back ${uploads}`);
  expect(await inWeb('cat uploads/a')).toBe('first');
}, 240_000);

test('a failed migration leaves the former version running, and its later writes reach the volume', async () => {
  await inWeb('mkdir store; echo early >store/a');
  const failed = await world.run('deploy -p notes --volume store --migrate-command false'.split(' '), {
    cwd,
    timeoutMs: 180_000,
  });
  expect(failed.code).toBe(1);
  await inWeb('echo late >>store/a');
  await ok('deploy -p notes --migrate-command true --volume /new');
  expect(await inWeb('touch /new/a && echo $(cat store/a)')).toBe('early late');
}, 240_000);

test('the database and the volume of options outlast a rollback, and a removed database stays away', async () => {
  for (const line of ['pull redis', 'tag redis redis:8']) await ok(line);
  change('four');
  await ok('deploy -p notes --with redis:QUEUE --volume more');
  await inWeb('echo kept >more/a');
  await ok('rollback -p notes');
  expect(await inWeb('echo $(cat more/a) $QUEUE $(cat main.sh)')).toMatch(/^kept redis:.*three$/);
  await ok('database rm redis -p notes');
  await ok('deploy -p notes');
  expect(await inWeb('echo $(cat more/a) $QUEUE')).toBe('kept');
}, 400_000);

test('a new domain is requested, and a server error comes with the last lines', async () => {
  await needDebian('haproxy=haproxy');
  expect(await ok('domain add notes.localhost -p notes')).toMatch(/status 500[^]*no such table/);
}, 120_000);

test('a route of 0.7.0 follows a new port of a service with a volume, a rollback and a restore', async () => {
  const repository = `--repo ${join(world.dir, 'backups')}`;
  await ok(`backup create -p notes ${repository}`);
  const stored = await ok('override show notes');
  await ok(
    `override set notes ${world.project({ file: stored.replace(/ # While this comment.*/, '') })}/file`,
  );
  writeFileSync(join(cwd, 'Dockerfile'), Dockerfile.replace('8080', '81'));
  writeFileSync(join(cwd, 'main.sh'), server.replace('8080', '81'));
  await ok('deploy -p notes');
  await ok('env apply notes');
  expect(await ok('domain ls')).toContain(' 81 ');
  await ok('rollback -p notes');
  expect(await ok('domain ls')).toContain(' 8080 ');
  await ok('deploy -p notes');
  // Code that exposes nothing keeps the port that works.
  writeFileSync(join(cwd, 'Dockerfile'), Dockerfile.replace('EXPOSE 8080', ''));
  await ok('deploy -p notes');
  expect(await ok('domain ls')).toContain(' 81 ');
  writeFileSync(join(cwd, 'Dockerfile'), Dockerfile.replace('8080', '81'));
  await ok('deploy -p notes');
  await ok('domain add later.localhost -p notes');
  await ok(`backup restore -p notes ${repository}`);
  expect((await ok('domain ls')).match(/ 8080 /g)).toHaveLength(2);
  writeFileSync(join(cwd, 'Dockerfile'), Dockerfile);
  change('former port');
  await ok('deploy -p notes');
}, 240_000);

test('`status` says that the files are missing after a container was replaced without a deployment', async () => {
  await inWeb('echo rows >early.db');
  await ok(`rm -f ${(await ok('compose -p notes ps -q web')).trim()}`);
  await expect
    .poll(async () => (await world.run(['status', 'notes'])).stdout, { timeout: 60_000 })
    .toMatch(/runs without the files .* \/app\/early\.db/);
}, 120_000);

test('files that each container writes in the same way are kept once', async () => {
  const outputs = [];
  await ok('deploy -p notes');
  for (const text of ['first', 'same', 'same', 'other']) {
    await inWeb(`echo ${text} >manifest.json`);
    change(`manifest ${outputs.length}`);
    outputs.push(/Kept for a week.*manifest/.test(await ok('deploy -p notes')));
  }
  expect(outputs).toEqual([true, true, false, true]);
}, 240_000);

test('a file that equals the one of the image is no data', async () => {
  writeFileSync(join(cwd, 'Dockerfile'), `${Dockerfile}RUN mkdir media && echo picture >media/a.png\n`);
  await ok('deploy -p notes');
  await inWeb('rm -r media; mkdir media; echo picture >media/a.png');
  change('equal file');
  expect(await ok('deploy -p notes')).not.toContain('/app/media');
  await inWeb('echo pic2ure >media/a.png');
  writeFileSync(join(cwd, 'Dockerfile'), Dockerfile);
  expect(await ok('deploy -p notes')).toContain('/app/media');
}, 240_000);

test('`app rm` names the files outside volumes, and keeps them', async () => {
  await ok('deploy -p notes');
  await inWeb('echo rows >late.db');
  expect(await ok('app rm -p notes --force')).toMatch(/Kept for a week:[^]*\/app\/late\.db/);
  const [kept] = /\S+late\S+/.exec(await ok('volume ls --kept -q'));
  expect(await ok(`run --rm -v ${kept}:/kept busybox cat /kept/late.db`)).toBe('rows\n');
}, 240_000);

test("the first compose file of one's own takes files into its volume, and names the others", async () => {
  await ok('deploy -p notes');
  await inWeb('mkdir uploads; echo picture >uploads/own; echo rows >own.db');
  const file = 'services: {web: {build: ., volumes: [own:/app/uploads]}}\nvolumes: {own: {}}';
  writeFileSync(join(cwd, 'compose.yaml'), file);
  expect(await ok('deploy -p notes')).toMatch(/put-back \S+own/);
  expect(await inWeb('cat uploads/own')).toBe('picture');
}, 240_000);
