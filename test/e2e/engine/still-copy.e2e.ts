import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, closeSync, mkdirSync, openSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import koffi from 'koffi';
import { afterEach, beforeAll, expect, test } from 'vitest';
import { cachedCopies } from '../../../src/engine/volume/cached-copies.ts';
import { Generations } from '../../../src/engine/volume/generations.ts';
import { withinRoom } from '../../../src/engine/volume/room.ts';
import {
  dropStillCopy,
  keepStillCopy,
  stillCopyOf,
  takeStillCopy,
  writersOf,
} from '../../../src/engine/volume/still-copies.ts';
import { cgroupLayout, isFrozen } from '../../../src/os/cgroup.ts';
import { type GenerationPass, hasReflinks, sendTree } from '../../../src/os/programs/rsync.ts';
import { changedFiles } from '../../../src/os/standby/changed-files.ts';
import { hasExactTimes } from '../../../src/os/standby/still-copy.ts';
import { needDebian } from '../programs.ts';
import { engine, exec, roots, started, until } from './running-engine.ts';

const parts = { containers: engine.containers, info: () => engine.info };
const volumes = join(roots.dataRoot, 'volumes');
const data = join(volumes, 'data', '_data');
const mounts = [
  { kind: 'volume', volumeName: 'data', target: '/v', readOnly: false, noCopy: true, subpath: null },
] as const;
const groupOf = (id: string) => `${roots.cgroupParent}/${id}`;
const sh = (script: string, cwd = data) =>
  execFileSync('sh', ['-ec', script], { cwd, encoding: 'utf8' });

async function copy(pauseMsMax = 60_000, source = data) {
  const writers = () => writersOf(parts, ['data']);
  const { signal } = new AbortController();
  const taken = await takeStillCopy(parts, {
    id: 'one',
    sources: [source],
    writers,
    pauseMsMax,
    signal,
  });
  return taken.dirs[0] ?? '';
}

const differences = (dir: string) => sh(`rsync -aHAXcni --delete --modify-window=-1 ./ ${dir}/`);

/** Maps files of the volume. Each call of the result changes their first bytes. */
function mappedWriter(names: readonly string[]) {
  const libc = koffi.load('libc.so.6');
  const mmap = libc.func(
    'void *mmap(void *at, size_t size, int protection, int flags, int fd, long from)',
  );
  const memset = libc.func('void *memset(void *at, int value, size_t size)');
  const pages = names.map((name) => {
    const fd = openSync(join(data, name), 'r+');
    const page = mmap(null, 4096, 3, 1, fd, 0);
    closeSync(fd);
    return page;
  });
  let value = 0;
  return () => pages.forEach((page) => memset(page, (value += 1), 1));
}

/** Mounts a file system at a directory of the volume, in the mount namespace of this file's process. */
function mounted(type: 'tmpfs' | 'ext4', name: string) {
  const image = join(volumes, 'data', 'image');
  mkdirSync(join(data, name), { recursive: true });
  if (type === 'tmpfs') sh(`mount -t tmpfs none '${name}'`);
  else sh(`truncate -s 16M ${image}; mkfs.ext4 -q -I 256 ${image}; mount -o loop ${image} '${name}'`);
  return { [Symbol.dispose]: () => void sh(`umount --lazy '${name}'`) };
}

beforeAll(() => needDebian('rsync=rsync'));
afterEach(() => {
  for (const name of ['data', '.still', '_standby'])
    rmSync(join(volumes, name), { recursive: true, force: true });
});

test('a copy follows changes that keep sizes and times, and any kind of file', async () => {
  mkdirSync(data, { recursive: true });
  sh(`mkdir a b 'new
line'; for f in a/big b/big; do head -c 3000000 /dev/urandom >$f; done; echo 1 >a/s; echo 2 >b/s
      touch -d @100 a/* b/*; ln a/s linked; ln -s /etc link; mkfifo fifo; truncate -s 50M sparse
      head -c 2000000 /dev/urandom >"$(printf '\\377')"; chown 70:71 a/big; chmod 2750 a`);
  expect(differences(await copy())).toBe('');
  sh(`mv a c; mv b a; mv c b; rm link fifo linked; mkdir link; cp b/big link/big; cp b/big fifo
      truncate -s 1000001 sparse`);
  const dir = await copy();
  expect(differences(dir)).toBe('');
  expect(readFileSync(join(dir, 'a/s'), 'utf8')).toBe('2\n');
});

test('a later copy leaves the last free space, too', async () => {
  const small = join(volumes, '.still');
  for (const dir of [data, small]) mkdirSync(dir, { recursive: true });
  sh(`mount -t tmpfs -o size=10m none ${small}; head -c 6000000 /dev/urandom >first`);
  try {
    for (const _ of [1, 2]) await copy();
    sh('head -c 4300000 /dev/urandom >import');
    await expect(copy()).rejects.toThrow('the copy needs 4.3MB');
    const grow = async (signal: AbortSignal) => {
      sh('head -c 10300000 /dev/zero >grown', small);
      await once(signal, 'abort');
      signal.throwIfAborted();
    };
    await expect(withinRoom({ dir: small }, new AbortController().signal, grow)).rejects.toThrow(
      'too little free space',
    );
  } finally {
    sh(`umount ${small}`);
  }
});

test('only the allocated blocks of a cached copy count as free space', async () => {
  mkdirSync(data, { recursive: true });
  sh('head -c 1000000 /dev/urandom >full; ln full linked; truncate -s 50M sparse');
  const { signal } = new AbortController();
  await copy();
  await keepStillCopy(parts, 'one', { sources: [data], hasOriginal: () => true, signal });
  const freedBytes = await cachedCopies.bytesOnDiskOf(data);
  await dropStillCopy(parts, 'one');
  const isReflinked = await hasReflinks({ source: data, dir: data }, signal);
  expect(Math.round(freedBytes / 100_000)).toBe(isReflinked ? 0 : 10);
});

test('a volume that does not change during the copy needs no pause', async () => {
  await started({ command: ['sleep', '600'], mounts });
  for (const script of [
    'seq 500 | xargs touch; head -c 2000000 /dev/urandom >large',
    'echo new >1; chmod 600 large',
  ]) {
    sh(script);
    expect(differences(await copy(1))).toBe('');
  }
});

test('a single file is copied with its owner, mode and time', async () => {
  mkdirSync(data, { recursive: true });
  sh('echo rows >db; chown 70:71 db; chmod 640 db; touch -d @100 db');
  const path = await copy(60_000, join(data, 'db'));
  expect(sh(`cat ${path}; stat -c '%u:%g %a %Y' ${path}`)).toBe('rows\n70:71 640 100\n');
});

test('an unchanged file keeps its inode and its change time from one copy to the next', async () => {
  mkdirSync(data, { recursive: true });
  sh('mkdir a; echo 1 >a/small; head -c 2000000 /dev/urandom >a/large; echo 1 >changing');
  const stamps = async (source: string) =>
    sh(`find ${await copy(1, source)} -type f ! -name changing -printf '%i %C@\\n'`);
  const before = [await stamps(data), await stamps(join(data, 'a/small'))];
  sh('echo 2 >changing');
  expect([await stamps(data), await stamps(join(data, 'a/small'))]).toEqual(before);
});

test('a copy has writes through mmap to a page that was already dirty', async () => {
  mkdirSync(data, { recursive: true });
  sh('head -c 4096 /dev/zero >small; head -c 2000000 /dev/zero >large');
  const write = mappedWriter(['small', 'large']);
  // A write just before each pause and one after it, which doesn't change the file's times.
  const whileFrozen: typeof engine.containers.whileFrozen = (...args) => {
    write();
    return engine.containers.whileFrozen(...args);
  };
  const writing = { ...parts, containers: Object.assign({}, engine.containers, { whileFrozen }) };
  // This directory makes the pause necessary. The others are idle until just before it.
  const busy = join(volumes, 'data', 'busy');
  mkdirSync(busy);
  using _ = setInterval(() => appendFileSync(join(busy, 'log'), '.'), 1);
  const sources = [data, join(data, 'small'), busy];
  const wanted = { id: 'one', sources, writers: () => [], pauseMsMax: 1 };
  for (const taker of [writing, parts, writing, writing]) {
    const { dirs } = await takeStillCopy(taker, { ...wanted, signal: new AbortController().signal });
    expect(differences(dirs[0] ?? '')).toBe('');
    expect(readFileSync(dirs[1] ?? '')).toEqual(readFileSync(join(data, 'small')));
    write();
  }
});

test('a later copy has writes through mmap on another disk that is mounted below the source', async () => {
  using _ = mounted('ext4', 'disk');
  sh('head -c 4096 /dev/zero >disk/file');
  const write = mappedWriter(['disk/file']);
  for (let round = 0; round < 2; round += 1) {
    write();
    expect(differences(await copy())).toBe('');
  }
});

test.for([
  ['a single file on tmpfs', 'in memory/small'],
  ['a directory on tmpfs', 'in memory'],
  ['a directory with a tmpfs below it', '.'],
] as const)('a copy of %s has the last write through mmap before the pause', async ([, path]) => {
  using _ = mounted('tmpfs', 'in memory');
  sh('echo 1 >other; cd in*; head -c 4096 /dev/zero >small; head -c 2000000 /dev/zero >large');
  const write = mappedWriter(['in memory/small', 'in memory/large']);
  const whileFrozen: typeof engine.containers.whileFrozen = (...args) => {
    write();
    return engine.containers.whileFrozen(...args);
  };
  const writing = { ...parts, containers: Object.assign({}, engine.containers, { whileFrozen }) };
  const source = join(data, path);
  const wanted = { id: 'one', sources: [source], writers: () => [], pauseMsMax: 60_000 };
  for (let round = 0; round < 2; round += 1) {
    write();
    const { dirs } = await takeStillCopy(writing, { ...wanted, signal: new AbortController().signal });
    expect(sh(`diff -rq '${source}' ${dirs[0]} || true`)).toBe('');
  }
});

test('times are not exact if a tmpfs is mounted below the source', async () => {
  using _ = mounted('tmpfs', 'in memory');
  sh('mkdir in; ln -s _data ../link');
  const sources = [data, join(data, '../link'), join(data, 'in')];
  expect(await Promise.all(sources.map(hasExactTimes))).toEqual([false, false, true]);
});

test('a generation has changes that keep sizes and times, and leaves the one before as it was', async () => {
  const { signal } = new AbortController();
  const generations = new Generations(roots.dataRoot, 'one');
  const still = stillCopyOf(parts, 'one', data);
  const send = async (generation: number, pass: GenerationPass, base: number | null) => {
    const [forth, back] = [new PassThrough(), new PassThrough()];
    const pipe = (input: PassThrough, output: PassThrough) => ({
      input,
      write: (chunk: Uint8Array) => void output.write(chunk),
    });
    await Promise.all([
      sendTree(
        { dir: still.dir, configPath: join(still.dir, 'rsyncd.conf') },
        pipe(back, forth),
        signal,
      ).finally(() => forth.end()),
      generations
        .receive({ generation, name: 'data', base, pass }, pipe(forth, back), signal)
        .finally(() => back.end()),
    ]);
  };
  const round = async (generation: number) => {
    const base = (await generations.begin()) ?? null;
    await copy();
    const { isBaseKnown, hasSuspects } = await changedFiles(still, { generation, base }, signal);
    await send(generation, isBaseKnown ? 'quick' : 'checksum', base);
    if (hasSuspects) await send(generation, 'suspects', base);
    await generations.seal(generation, signal);
    expect(differences(join(generations.dir, `${generation}/data`))).toBe('');
  };
  mkdirSync(data, { recursive: true });
  const write = (text: string) =>
    sh(`mkdir -p a/b; for f in top a/b/f; do echo ${text} >$f; touch -d @100 $f; done`);
  write('one');
  sh('echo same >same');
  await round(1);
  write('two');
  sh('ln top a/linked');
  await round(2);
  expect(sh('cat 1/data/top 1/data/a/b/f; stat -c %h 2/data/same', generations.dir)).toBe(
    'one\none\n2\n',
  );
  // As after a restart of the daemon.
  await dropStillCopy(parts, 'one');
  write('six');
  await round(3);
  await generations.removeBefore(3);
  expect(sh('ls', generations.dir)).toBe('3\n');
});

test('a copy shows one moment of a program that writes, and commands wait for the pause', async () => {
  const loop = 'cd /v; while :; do i=$((i+1)); for f in a z m; do echo $i >>$f; done; done';
  const id = await started({ command: ['sh', '-c', loop], mounts });
  await until(() => sh('ls').includes('m'));
  for (let round = 0; round < 3; round += 1) {
    const counts = sh('for f in a z m; do wc -l <$f; done', await copy());
    const [a = 0, z = 0, m = 0] = counts.split('\n').map(Number);
    expect([a >= z && z >= m, a - m <= 1], counts).toEqual([true, true]);
  }
  let command: ReturnType<typeof exec> | undefined;
  await engine.containers.whileFrozen([id], 60_000, async () => {
    command = exec(id, ['echo', 'hello']);
    expect(engine.containers.get(id)?.state).toBe('running');
  });
  expect(await command).toMatchObject({ code: 0, stdout: 'hello\n' });
  await expect(copy(1)).rejects.toMatchObject({ code: 'ENGINE_PAUSE_EXCEEDED' });
  expect(isFrozen(cgroupLayout(), groupOf(id))).toBe(false);
  await engine.containers.setPaused(id, true);
  await copy();
  expect(isFrozen(cgroupLayout(), groupOf(id))).toBe(true);
});

test.for([
  { signal: 'SIGKILL', msMax: 600_000 },
  { signal: 'SIGSTOP', msMax: 3_000 },
] as const)(
  'a daemon that gets $signal in the pause leaves nothing frozen',
  async ({ signal, msMax }) => {
    const id = await started({ command: ['sleep', '600'] });
    const src = join(import.meta.dirname, '../../../src/os');
    const script = `const { cgroupLayout } = await import('${src}/cgroup.ts');
    const { whileGroupsFrozen } = await import('${src}/standby/freeze.ts');
    await whileGroupsFrozen({ layout: cgroupLayout(), paths: ['${groupOf(id)}'] }, ${msMax}, async () => {
      process.stdout.write('frozen', () => process.kill(process.pid, '${signal}'));
      await new Promise(() => undefined);
    });`;
    const daemon = spawn(process.execPath, ['--input-type=module', '-e', script]);
    try {
      await once(daemon.stdout, 'data');
      await until(() => !isFrozen(cgroupLayout(), groupOf(id)));
    } finally {
      daemon.kill('SIGKILL');
    }
  },
);

test('a container is killed when its lease runs out, but not when the lease was ended', async () => {
  const [leased = '', released = ''] = await Promise.all(
    [0, 1].map(() => started({ command: ['sleep', '600'] })),
  );
  const renew = (ids, ms, keepsEarlierEnd = false) =>
    engine.containers.renewLeases(new Map(ids.map((id) => [id, { ms, keepsEarlierEnd }])));
  renew([released, leased], 0);
  renew([leased], 2_000);
  renew([leased], 3_600_000, true);
  await until(() => engine.containers.get(leased)?.state === 'exited');
  expect([leased, released].map((id) => engine.containers.get(id)?.exitCode)).toEqual([137, null]);
});
