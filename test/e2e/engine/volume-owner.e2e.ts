import { execFileSync } from 'node:child_process';
import { chmodSync, chownSync, mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, expect, test } from 'vitest';
import type { ContainerMount } from '../../../src/model/container-spec.ts';
import { closeFd, getXattr, setXattr } from '../../../src/os/fd-ops.ts';
import { closeRootfs, openDirInside, openRootfs } from '../../../src/os/rootfs.ts';
import { busyboxTree, dropRoots, newId, newRoots, openTestEngine, specOf } from './setup.ts';

// The directories of one image stand for those of several: /app, /other, /root-owned, and /missing, which it lacks.
const roots = newRoots();
const lower = join(roots.dataRoot, 'image');
execFileSync('cp', ['-a', busyboxTree(), lower]);
for (const [name, uid, mode] of [
  ['app', 1000, 0o3770],
  ['other', 2000, 0o700],
  ['root-owned', 0, 0o755],
] as const) {
  mkdirSync(join(lower, name));
  chownSync(join(lower, name), uid, uid);
  chmodSync(join(lower, name), mode);
}
const image = openRootfs(lower);
const app = openDirInside(image, 'app') ?? -1;
setXattr(app, Buffer.from('user.origin'), Buffer.from('image'));
closeFd(app);
closeRootfs(image);
const engine = await openTestEngine(roots, { lower });
const data = join(roots.dataRoot, 'volumes/shared/_data');

afterEach(async () => {
  for (const one of engine.containers.list())
    await engine.containers.remove(one.id, { force: true, volumes: true });
  await engine.volumes.remove('shared');
});
afterAll(async () => {
  await engine.containers.close();
  dropRoots(roots);
});

type User = Partial<Extract<ContainerMount, { kind: 'volume' }>> & {
  readonly target: string;
  readonly script?: string;
};

async function create({ script = 'true', ...mount }: User): Promise<string> {
  const id = newId();
  const defaults = { volumeName: 'shared', readOnly: false, noCopy: false, subpath: null };
  const mounts = [{ kind: 'volume' as const, ...defaults, ...mount }];
  await engine.containers.create(id, specOf({ mounts, command: ['sh', '-c', script] }));
  return id;
}

async function finish(id: string): Promise<void> {
  await engine.containers.start(id);
  const options = { follow: true, tailLines: null, sinceMs: null, untilMs: null };
  for await (const _ of engine.containers.logs(id, options));
  expect(engine.containers.get(id)?.exitCode).toBe(0);
}

async function runInTurn(users: readonly User[]): Promise<void> {
  for (const user of users) await finish(await create(user));
}

function createVolume(options: Readonly<Record<string, string>> = {}): Promise<unknown> {
  return engine.volumes.create({ name: 'shared', driver: 'local', labels: {}, options });
}

function ownerOf(path: string): string {
  const { uid, gid, mode } = statSync(path);
  return `${uid}:${gid} ${(mode & 0o7777).toString(8)}`;
}

test("containers that start at once give a volume the image's owner, mode and attributes", async () => {
  const ids = await Promise.all([1, 2, 3].map(() => create({ target: '/app' })));
  await Promise.all(ids.map(finish));
  expect(ownerOf(data)).toBe('1000:1000 3770');
  expect(Buffer.from(getXattr(data, 'user.origin') ?? []).toString()).toBe('image');
});

test.for<[string, User[], string]>([
  [
    'the first image lacks the directory',
    [{ target: '/missing' }, { target: '/app' }],
    '1000:1000 3770',
  ],
  ["the first image has root's", [{ target: '/root-owned' }, { target: '/app' }], '1000:1000 3770'],
  ["the last image has root's", [{ target: '/app' }, { target: '/root-owned' }], '1000:1000 3770'],
  ['the images differ', [{ target: '/app' }, { target: '/other' }], '2000:2000 700'],
  ['a reader follows', [{ target: '/app' }, { target: '/other', readOnly: true }], '1000:1000 3770'],
  [
    'only a reader has it',
    [{ target: '/missing' }, { target: '/app', readOnly: true }],
    '1000:1000 3770',
  ],
  ['it has nocopy', [{ target: '/missing' }, { target: '/app', noCopy: true }], '0:0 755'],
  [
    'a job has set one',
    [{ target: '/missing', script: 'chown 7:8 /missing' }, { target: '/app' }],
    '7:8 755',
  ],
  ['it has data', [{ target: '/missing', script: 'touch /missing/x' }, { target: '/app' }], '0:0 755'],
])('the owner of a shared volume if %s', async ([, users, owner]) => {
  await runInTurn(users);
  expect(ownerOf(data)).toBe(owner);
});

test('a container that waits for a job that fills the volume gives it its owner', async () => {
  const job = await create({ target: '/missing', script: 'touch /missing/x' });
  const waiting = await create({ target: '/app' });
  await finish(job);
  await finish(waiting);
  expect(ownerOf(data)).toBe('1000:1000 3770');
});

test('an empty subpath gets the files and the owner, and the rest of the volume stays', async () => {
  await createVolume();
  for (const name of ['empty', 'full']) mkdirSync(join(data, name), { mode: 0o755 });
  writeFileSync(join(data, 'full/mine'), '');
  await runInTurn(['empty', 'full'].map((subpath) => ({ target: '/data', subpath })));
  const found = ['.', 'empty', 'full'].map((name) => join(data, name));
  expect(found.map((path) => `${ownerOf(path)} ${readdirSync(path).join()}`)).toEqual([
    '0:0 755 empty,full',
    '1000:1001 755 file.txt,link,sub',
    '0:0 755 mine',
  ]);
});

test.for([
  [{ type: 'tmpfs', device: 'tmpfs' }, '1000:1000 1777'],
  [{ type: 'tmpfs', device: 'tmpfs', o: 'uid=5,mode=750' }, '5:1000 750'],
  [{ type: 'none', device: join(roots.dataRoot, 'of-the-host'), o: 'bind' }, '1000:1000 3770'],
] as const)(
  'a volume with the options %j gets the owner while it is in use',
  async ([options, owner]) => {
    mkdirSync(join(roots.dataRoot, 'of-the-host'), { recursive: true, mode: 0o750 });
    await createVolume(options);
    await engine.containers.start(await create({ target: '/missing', script: 'sleep 100' }));
    await runInTurn([{ target: '/app' }]);
    expect(ownerOf(data)).toBe(owner);
  },
);
