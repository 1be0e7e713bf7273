import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { receiveFiles, receiveUnpacked } from '../../src/agent/receive-files.ts';
import { randomBelow } from '../../src/base/random.ts';
import { parseStrict } from '../../src/base/shape.ts';
import { entriesAt } from '../../src/deploy/mounts/sending.ts';
import { sentEntry, withoutPlaceholders } from '../../src/model/data/sent-files.ts';
import { guardOwnDir, resolveHostPath } from '../../src/os/paths/own-dir.ts';
import { seededRandom } from '../fakes/seeded-random.ts';

function site() {
  const dir = mkdtempSync(join(tmpdir(), 'flotilla-receive-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const top = join(dir, 'laptop');
  const ownDir = join(dir, 'projects', 'shop');
  const path = join(ownDir, 'data');
  const write = (base, name, text) => {
    mkdirSync(dirname(join(base, name)), { recursive: true });
    writeFileSync(join(base, name), text);
  };
  const send = (isTracked = (_name) => true, contentOf = ({ name }) => readFileSync(join(top, name))) =>
    receiveFiles(dir, {
      projectName: 'shop',
      path,
      entries: withoutPlaceholders(
        entriesAt(top, (name) => (isTracked(name) ? 'tracked' : 'untracked')),
      ),
      isComplete: true,
      contentOf,
    });
  const read = (name) =>
    existsSync(join(path, name)) ? readFileSync(join(path, name), 'utf8') : undefined;
  return { dir, top, ownDir, path, write, send, read };
}

test.for([1, 2, 3, 4, 5, 6])(
  'seed %i: tracked files follow the project, and no write of a container is lost',
  async (seed) => {
    const { top, path, write, send, read } = site();
    const random = seededRandom(seed);
    const names = ['a', 'b', 'sub/c', 'sub/untracked', 'untracked'];
    const isTracked = (name) => !name.endsWith('untracked');
    const project = new Map(names.map((name) => [name, 'first']));
    const written = new Map();
    for (const name of names) write(top, name, 'first');
    await send(isTracked);
    for (let step = 0; step < 12; step += 1) {
      const name = names[randomBelow(random, names.length)];
      const choice = randomBelow(random, 5);
      if (choice === 0) {
        write(path, name, `container ${step}`);
        written.set(name, `container ${step}`);
      } else if (choice === 1) {
        rmSync(join(top, name), { force: true });
        project.delete(name);
      } else {
        write(top, name, `project ${step}`);
        project.set(name, `project ${step}`);
      }
      const { differing } = await send(isTracked);
      for (const one of names)
        expect(read(one), `${one} after step ${step}`).toBe(
          written.get(one) ?? (isTracked(one) ? project.get(one) : 'first'),
        );
      if (choice > 1) expect(differing.includes(name)).toBe(read(name) !== project.get(name));
    }
  },
);

test("a laptop's database doesn't mix with the server's", async () => {
  const { top, path, write, send } = site();
  write(path, 'base/1', 'server');
  write(top, 'base/2', 'laptop');
  expect(await send(() => false)).toMatchObject({ written: [], differing: ['base/2'] });
  expect(readdirSync(join(path, 'base'))).toEqual(['1']);
});

test('an interrupted first transfer is completed', async () => {
  const { top, write, send, read } = site();
  for (const name of ['a', 'b']) write(top, name, name);
  const failing = ({ name }) => {
    if (name === 'b') throw new Error('the disk is full');
    return Buffer.from(name);
  };
  await expect(send(() => false, failing)).rejects.toThrow('full');
  await send(() => false);
  expect([read('a'), read('b')]).toEqual(['a', 'b']);
});

test('a directory that containers have emptied stays empty, and .gitkeep alone is not sent', async () => {
  const { top, path, write, send } = site();
  write(top, '.gitkeep', '');
  await send();
  expect(readdirSync(path)).toEqual([]);
  write(top, 'job', 'once');
  await send();
  for (const name of readdirSync(path)) rmSync(join(path, name));
  await send();
  expect(readdirSync(path)).toEqual([]);
});

test('a file takes the place of an empty directory, and keeps its inode when it changes', async () => {
  const { dir, top, path, read } = site();
  mkdirSync(path, { recursive: true });
  const inodes = [];
  for (const text of ['one', 'two']) {
    writeFileSync(top, text);
    await receiveUnpacked(dir, { projectName: 'shop', path, top });
    expect(read('')).toBe(text);
    inodes.push(statSync(path).ino);
  }
  expect(inodes[0]).toBe(inodes[1]);
});

test('a file that a container has deleted does not return after a version without it', async () => {
  const { top, path, write, send, read } = site();
  const names = ['install', 'other'];
  for (const name of ['index', ...names]) write(top, name, 'first');
  await send();
  rmSync(join(path, 'install'));
  for (const name of names) rmSync(join(top, name));
  await send();
  for (const name of names) write(top, name, 'first');
  await send();
  expect(names.map(read)).toEqual([undefined, 'first']);
});

test('no link that a container has left leads a write out of the path', async () => {
  const { dir, top, ownDir, path, write, send } = site();
  const outside = join(dir, 'outside');
  write(outside, 'c', 'of the host');
  guardOwnDir(ownDir);
  for (const name of ['a', 'sub/c']) write(top, name, 'first');
  await send();
  for (const [name, target] of Object.entries({ a: join(outside, 'c'), sub: outside })) {
    rmSync(join(path, name), { recursive: true });
    symlinkSync(target, join(path, name));
  }
  for (const name of ['a', 'sub/c', 'sub/new']) write(top, name, 'second');
  expect((await send()).differing.sort()).toEqual(['a', 'sub/c', 'sub/new']);
  rmSync(path, { recursive: true });
  symlinkSync(outside, path);
  await expect(send()).rejects.toThrow('leads through a link');
  expect(readdirSync(outside)).toEqual(['c']);
  expect(readFileSync(join(outside, 'c'), 'utf8')).toBe('of the host');
});

test("only an admin's link from before the guard leads out of an application's directory", async () => {
  const { dir, ownDir, write } = site();
  write(dir, 'disk/sub/file', '');
  mkdirSync(ownDir, { recursive: true });
  symlinkSync(join(dir, 'disk'), join(ownDir, 'old'));
  await new Promise((resolve) => setTimeout(resolve, 20));
  guardOwnDir(ownDir);
  symlinkSync(join(dir, 'disk'), join(ownDir, 'new'));
  symlinkSync('../..', join(dir, 'disk/sub/up'));
  symlinkSync('sub', join(dir, 'disk/inner'));
  expect(resolveHostPath(join(ownDir, 'old/inner/file'))).toBe(join(dir, 'disk/sub/file'));
  for (const name of ['new', 'new/sub', 'old/sub/up'])
    expect(() => resolveHostPath(join(ownDir, name)), name).toThrow('leads through a link');
  expect(statSync(dirname(ownDir)).mode & 0o077).toBe(0);
});

test('an earlier version that was put back stays until the project has a new one', async () => {
  const { top, path, write, send, read } = site();
  for (const text of ['one', 'two']) {
    write(top, 'conf', text);
    await send();
  }
  write(path, 'conf', 'one');
  await send();
  expect(read('conf')).toBe('one');
  write(top, 'conf', 'three');
  expect((await send()).differing).toEqual([]);
  expect(read('conf')).toBe('three');
});

test('the name of an entry never leaves its path', () => {
  const entry = { kind: 'file', digest: '', mode: 0, uid: 0, gid: 0, claim: 'tracked' };
  const isValid = (name) => 'value' in parseStrict(sentEntry, { ...entry, name }, 'entry');
  const good = ['', 'a', '.env', '...', '..a/b.', 'a/.b/c'];
  const bad = ['.', '..', '/a', 'a/', 'a//b', 'a/../b', 'a/.', 'a\0', '..\n/..'];
  expect([...good, ...bad].filter(isValid)).toEqual(good);
});

/** The same path on a second node, which has got the data but no receipts. */
function secondNode({ dir, path }) {
  const moved = join(dir, 'moved');
  cpSync(path, moved, { recursive: true, preserveTimestamps: true });
  // A directory gets its time last, as with rsync.
  for (const name of ['', 'sub'])
    if (existsSync(join(path, name))) {
      const { mtime } = statSync(join(path, name));
      utimesSync(join(moved, name), mtime, mtime);
    }
  return moved;
}

test.for(['the latest data', 'an older copy'])(
  'another node that gets %s knows what containers have done',
  async (age) => {
    const here = site();
    const { dir, top, path, write, send } = here;
    const listNow = () => entriesAt(top, () => 'tracked');
    for (const name of ['changed', 'gone', 'install', 'own']) write(top, name, 'first');
    const former = [{ entries: listNow(), placedMs: (await send()).writtenMs }];
    rmSync(join(path, 'install'));
    write(path, 'own', 'container');
    await new Promise((resolve) => setTimeout(resolve, 20));
    const older = age === 'an older copy' ? secondNode(here) : null;
    rmSync(join(top, 'gone'));
    for (const name of ['changed', 'sub/added', 'install', 'own']) write(top, name, 'second');
    former.push({ entries: listNow(), placedMs: (await send()).writtenMs });
    const moved = older ?? secondNode(here);

    const contentOf = ({ name }) => join(top, name);
    await receiveFiles(join(dir, 'other'), {
      projectName: 'shop',
      path: moved,
      entries: listNow(),
      isComplete: true,
      former,
      contentOf,
    });
    const names = readdirSync(moved, { recursive: true }).filter((one) => one !== 'sub');
    expect(
      Object.fromEntries(names.map((one) => [one, readFileSync(join(moved, one), 'utf8')])),
    ).toEqual({
      changed: 'second',
      own: 'container',
      'sub/added': 'second',
    });
  },
);
