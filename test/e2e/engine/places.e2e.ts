import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { arrivalObstacle } from '../../../src/actions/data-steps/arrival.ts';
import { takeStep } from '../../../src/actions/data-steps/steps.ts';
import { serveStep } from '../../../src/actions/volume-data/on-node.ts';
import { Generations } from '../../../src/engine/volume/generations.ts';
import { localVolumes } from '../../../src/engine/volume/local-volumes.ts';
import {
  installReceived,
  openPlace,
  undoInterrupted,
} from '../../../src/engine/volume/places/install.ts';
import { storedNameOf } from '../../../src/engine/volume/stored-name.ts';
import { singleFileLabel, singleFileName } from '../../../src/model/data/path-volume.ts';
import { listMounts } from '../../../src/os/mount.ts';
import { realClock } from '../../../src/os/real-clock.ts';
import { needDebian } from '../programs.ts';

// Each operation on each kind of place, with real disks and without containers. This file has its own mounts.
vi.setConfig({ testTimeout: 120_000 });

/** `strike` takes the place of the rename or removal at which `left` is used up. */
const fault = vi.hoisted(() => ({ left: Infinity, strike: null }));
vi.mock('node:fs/promises', async (real) => {
  const all = await real<typeof import('node:fs/promises')>();
  const failing =
    (call) =>
    (...given) =>
      (fault.left -= 1) === -1 ? fault.strike() : call(...given);
  return { ...all, rename: failing(all.rename), rm: failing(all.rm) };
});

const { signal } = new AbortController();
const sh = (script: string, cwd = '/') => execFileSync('sh', ['-ec', script], { cwd, encoding: 'utf8' });
const mountDisk = (path: string, options = 'rw') =>
  sh(`mkdir -p ${path}; mount -t tmpfs -o ${options} disk ${path}`);

function scratchDisk(): string {
  const dir = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'places-')));
  mountDisk(dir);
  onTestFinished(() => void sh(`umount --recursive --lazy ${dir}; rmdir ${dir}`));
  return dir;
}

/** The name '' is the path itself. */
function write(path: string, files: Record<string, string>): string {
  for (const [name, text] of Object.entries(files)) {
    fs.mkdirSync(dirname(join(path, name)), { recursive: true });
    fs.writeFileSync(join(path, name), text);
  }
  return path;
}

function read(path: string): Record<string, string> {
  if (!fs.existsSync(path)) return {};
  const found = sh(`find ${path} -name '.flotilla-*' -prune -o -type f ! -empty -printf '%P\\n'`);
  const names = found.split('\n').slice(0, -1);
  return Object.fromEntries(names.map((one) => [one, fs.readFileSync(join(path, one), 'utf8')]));
}

function engineIn(dataRoot: string) {
  const root = join(dataRoot, 'volumes');
  return {
    volumes: localVolumes({ root, clock: realClock, usersOf: () => [], isInUse: () => false }),
    containers: { list: () => [], onEvent: () => () => undefined },
    knownPaths: { noteRestored: () => undefined },
    info: () => ({ dataRoot }),
  };
}

const kinds = {
  'a volume': (_, { volumes }) =>
    volumes.create({ name: 'db', driver: 'local', labels: {}, options: {} }),
  'a directory': (path) => sh(`mkdir -p ${path}`),
  'a file': (path) => write(path, { '': '' }),
  'a mount point': (path) => mountDisk(path),
  'a directory with a mount': (path) => mountDisk(`${path}/deep/disk`),
  'a missing path': () => undefined,
};

async function setUp(kind: string, state: string) {
  const dir = scratchDisk();
  const engine = engineIn(dir);
  const [isVolume, isFile] = [kind === 'a volume', kind === 'a file'];
  const path = join(dir, isVolume ? 'volumes/db/_data' : 'srv/db');
  const name = isVolume ? 'db' : path;
  const filesOf = (word) => (isFile ? { '': word } : { rows: word, [`deep/disk/${word}`]: word });
  const [former, next] = [state === 'filled' ? filesOf('OLD') : {}, filesOf('NEW')];
  await kinds[kind](path, engine);
  write(path, former);
  const mounts = listMounts();
  const transfers = await engine.volumes.transfers();
  const labels = isFile ? { [singleFileLabel]: '' } : {};
  return {
    dir,
    engine,
    transfers,
    name,
    path,
    former,
    next,
    open: (id) => openPlace(engine, { name, suffix: `replaced-${id}` }),
    writeCopy: async (to) => write(join(to, isFile ? singleFileName : ''), next),
    receive: (fill) => transfers.receiveBy({ name, id: '1' }, (to) => fill(join(to, '_data')), signal),
    install: (id = '1') =>
      installReceived(engine, { name, id, labels, asideName: `${name}.replaced-${id}` }, signal),
    /** The number of files with this content, on all disks. */
    count: (word) => Number(sh(`grep -rlx ${word} . | wc -l`, dir)),
    expectFiles: (files) => {
      expect(read(path)).toEqual(files);
      expect(listMounts()).toEqual(mounts);
    },
  };
}

/** Each returns the name of the former files. */
const operations = {
  'a restore': async ({ open, next }) => {
    await open(1).check();
    const mark = await open(1).stage(async (dir) => write(join(dir, 'entry'), next), signal);
    // A new leader may repeat a step.
    await open(1).swap(mark);
    await open(1).swap(mark);
    return open(1).finish(mark);
  },
  'a move': async ({ receive, writeCopy, install }) => {
    await receive(writeCopy);
    return install();
  },
  'a promotion': async ({ dir, name, receive, writeCopy, install, next }) => {
    const generations = new Generations(dir, 'group');
    const copy = await writeCopy(join(generations.dir, '7', storedNameOf(name)));
    await receive((to) => generations.link({ generation: 7, name }, to, signal));
    const kept = await install();
    expect(read(copy)).toEqual(next);
    await generations.removeAll();
    return kept;
  },
};

async function putBack({ name, transfers, install, open }, kept: string) {
  if (name === 'db')
    return transfers.link({ name, id: '2', from: kept }, signal).then(() => install('2'));
  const mark = await open(2).stageKept('replaced-1');
  await open(2).swap(mark);
  return open(2).finish(mark);
}

const rows = Object.keys(kinds).flatMap((kind) =>
  (kind === 'a missing path' ? ['empty'] : ['empty', 'filled']).map((state) => [kind, state]),
);

describe.for(rows)('%s, %s', ([kind, state]) => {
  test.for(Object.keys(operations))(
    '%s keeps the former files, which can be put back',
    async (operation) => {
      const own = await setUp(kind, state);
      const kept = await operations[operation](own);
      own.expectFiles(own.next);
      expect(own.count('NEW')).toBe(Object.keys(own.next).length);
      expect(kept !== null).toBe(state === 'filled');
      if (kept !== null) {
        expect(await putBack(own, kept)).toContain('replaced-2');
        for (const id of [1, 2]) await own.open(id).finish();
        own.expectFiles(own.former);
      }
      expect(sh("find . -name '*replaced-*'", own.dir)).toBe('');
    },
  );

  test('a restore that is undone leaves nothing', async () => {
    const { open, next, former, expectFiles, count } = await setUp(kind, state);
    const mark = await open(1).stage(async (dir) => write(join(dir, 'entry'), next), signal);
    for (const step of ['undo', 'swap', 'undo', 'undo']) await open(1)[step](mark);
    expect(await open(1).finish(mark)).toBeNull();
    expectFiles(former);
    expect(count('NEW')).toBe(0);
  });

  test.for(['a power cut', 'an error'])(
    '%s at any step leaves all former files or all new ones',
    async (what) => {
      for (let steps = 0, isDone = false; !isDone; steps += 1) {
        const own = await setUp(kind, state);
        await own.receive(own.writeCopy);
        const cut = Promise.withResolvers<boolean>();
        fault.left = steps;
        fault.strike = () =>
          what === 'an error' ? Promise.reject(new Error('EIO')) : new Promise(() => cut.resolve(false));
        await Promise.race([cut.promise, own.install().catch(() => undefined)]);
        isDone = fault.left >= 0;
        fault.left = Infinity;
        const rebooted = engineIn(own.dir);
        await rebooted.volumes.recover();
        await undoInterrupted(rebooted, { error: (_, { error }) => expect.fail(error) });
        own.expectFiles(isDone || own.count('NEW') > 0 ? own.next : own.former);
        expect(own.count('OLD')).toBe(Object.keys(own.former).length);
      }
    },
  );
});

test('a mount point gets the owner, mode and ACL of the directory that arrives', async () => {
  await needDebian('setfacl=acl');
  const { receive, writeCopy, install, path } = await setUp('a mount point', 'filled');
  let wanted = '';
  await receive(async (to) => {
    wanted = sh(
      'chown 70:71 .; chmod 2750 .; setfacl -m u:33:rx,d:u:33:r .; getfacl -n .',
      await writeCopy(to),
    );
  });
  await install();
  expect(sh('getfacl -n .', path)).toBe(wanted);
});

const disk = (path: string, options = 'size=1m') =>
  `mkdir -p ${path}; mount -t tmpfs -o ${options} disk ${path}`;
const data = (dir: string, size = '2M') => `mkdir -p ${dir}; head -c ${size} /dev/zero >${dir}/rows`;

test.for([
  ['a disk with former files', data('a/db', '300K'), `${disk('a/db')}; ${data('a/db', '300K')}`, null],
  [
    'a disk that former files fill',
    data('a/db', '600K'),
    `${disk('a/db')}; ${data('a/db', '600K')}`,
    'free',
  ],
  ['a small disk above the path', data('a/db'), disk('a'), 'free'],
  ['a small disk below the path', data('a/db/big'), disk('a/db/big'), 'free'],
  [
    'a small disk with a large one in it',
    data('a/db/big'),
    `${disk('a/db')}; ${disk('a/db/big', 'rw')}`,
    null,
  ],
  [
    'one small disk for the data of two',
    `${disk('a/db/big', 'rw')}; ${data('a/db/big')}`,
    disk('a/db'),
    'free',
  ],
  [
    'a disk that is only too small for kept files',
    data('a/db/.flotilla-replaced-1'),
    disk('a/db'),
    null,
  ],
  ['a read-only disk at the path', data('a/db'), disk('a/db', 'ro'), 'read-only'],
  ['a read-only disk above the path', data('a/db'), disk('a', 'ro'), 'read-only'],
  ['a read-only disk over data', data('a/db/big'), disk('a/db/big', 'ro'), 'read-only'],
  ['a read-only disk beside the data', data('a/db'), disk('a/db/big', 'ro'), null],
  ['a disk in the place of a file', 'mkdir a; touch a/db', disk('a/db'), 'has a file'],
  ['a disk in the place of a link', 'mkdir -p a/db; ln -s x a/db/wal', disk('a/db/wal'), 'or a link'],
  ['a file in the place of a parent', data('a/db'), 'touch a', 'is a file'],
])('the check before a copy judges %s', async ([, onFormer, onNew, reason]) => {
  await needDebian('rsync=rsync');
  const dir = scratchDisk();
  const context = { engine: engineIn(dir), facts: { hostname: 'node' } };
  const node = { connect: async (_, { body }) => serveStep(context, body) };
  sh(onNew, dir);
  const there = await takeStep(
    node,
    { kind: 'survey', names: [`${dir}/a/db`], slots: [], isSized: false },
    { signal },
  );
  sh(`umount --recursive --lazy ${dir}; ${disk(dir, 'rw')}; cd ${dir}; ${onFormer}`);
  const obstacle = await arrivalObstacle(node, there, signal);
  expect(obstacle?.message ?? null).toEqual(reason && expect.stringContaining(reason));
});
