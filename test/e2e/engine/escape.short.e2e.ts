import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { openLiveTree } from '../../../src/engine/build/live-tree.ts';
import { busyboxTree, dropRoots, newId, newRoots, openTestEngine, specOf } from './setup.ts';
import type { TestRoots } from './setup.ts';
import { narrow, runFilter, wide } from './bpf.ts';
import { probes } from './escape-probes.ts';
import { probeProgram } from './probe-program.ts';

let roots: TestRoots;
let engine: Awaited<ReturnType<typeof openTestEngine>>;

beforeAll(async () => {
  roots = newRoots();
  engine = await openTestEngine(roots);
});

afterAll(async () => {
  for (const one of engine.containers.list())
    await engine.containers.remove(one.id, { force: true, volumes: true });
  await engine.containers.close();
  dropRoots(roots);
});

async function output(id: string, shell: string): Promise<string> {
  const session = await engine.containers.exec(id, {
    argv: ['sh', '-c', `exec 2>&1; ${shell}`],
    environment: {},
    user: null,
    workingDir: null,
    tty: false,
    stdin: false,
    privileged: false,
  });
  let text = '';
  session.onOutput((_, chunk) => void (text += Buffer.from(chunk).toString()));
  await session.exitCode;
  return text;
}

test('none of the escape probes succeeds in an unprivileged container', async () => {
  const program = probeProgram(roots.dataRoot);
  const canary = join(roots.dataRoot, 'canary');
  writeFileSync(canary, 'untouched');
  const id = newId();
  const spec = specOf({
    namespaces: { ...specOf().namespaces },
    mounts: [
      {
        kind: 'bind',
        source: program,
        target: '/probe',
        readOnly: true,
        propagation: 'rprivate',
        createHostPath: false,
        isRecursive: true,
      },
    ],
  });
  await engine.containers.create(id, spec);
  await engine.containers.start(id);
  const rows: { readonly name: string; readonly got: string; readonly isSafe: boolean }[] = [];
  for (const probe of probes) {
    const got = (await output(id, probe.shell)).trim();
    rows.push({ name: probe.name, got: got.replace(/\s+/g, ' ').slice(0, 60), isSafe: probe.safe(got) });
  }
  process.stdout.write(
    `${rows.map((row) => `${row.isSafe ? 'held ' : 'GAVE '} ${row.name.padEnd(46)} ${row.got}`).join('\n')}\n${rows.length} probes\n`,
  );
  expect(rows.length).toBeGreaterThanOrEqual(60);
  expect(rows.filter((row) => !row.isSafe).map((row) => `${row.name}: ${row.got}`)).toEqual([]);
  expect(existsSync(canary)).toBe(true);
});

// Only crun stores the compiled filter.
test.skipIf(process.env['FLOTILLA_RUNTIME'] === 'runc')(
  "a 32-bit program can't open more kinds of sockets than a 64-bit one",
  async () => {
    const id = newId();
    await engine.containers.create(id, specOf());
    await engine.containers.start(id);
    const program = readFileSync(join(roots.runRoot, 'state', id, 'seccomp.bpf'));
    const answer = (arch: number, number: number, ...args: number[]): number =>
      runFilter(program, { arch, number, args });
    const [allow, eperm, enosys] = [0x7fff0000, 0x00050001, 0x00050026];
    for (const { arch, socket } of [wide, narrow]) {
      const families = [2, 38, 40].map((family) => answer(arch, socket, family, 1));
      expect(families).toEqual([allow, eperm, eperm]);
    }
    // 20 is getpid.
    expect([answer(wide.arch, 1023), answer(narrow.arch, 20)]).toEqual([enosys, allow]);
    // 102 is socketcall, whose arguments are in memory. ARM has no such call.
    if (process.arch === 'x64')
      expect([answer(narrow.arch, 102, 1), answer(narrow.arch, 102, 3)]).toEqual([eperm, eperm]);
  },
);

test('a device node as /etc/passwd in an image is not opened, nor one by the engine; without MKNOD, none by anybody', async () => {
  const lower = join(roots.dataRoot, 'devices');
  // A block device without a driver: opening it fails with ENXIO.
  execFileSync('sh', [
    '-c',
    [
      `mkdir -p ${lower}`,
      `cp -a ${busyboxTree()}/. ${lower}/`,
      `rm ${lower}/etc/passwd`,
      `mknod ${lower}/etc/passwd b 250 250`,
      `mknod ${lower}/null c 1 3`,
    ].join(' && '),
  ]);
  const other = await openTestEngine(
    {
      dataRoot: join(roots.dataRoot, 'third'),
      runRoot: join(roots.dataRoot, 'third/run'),
      cgroupParent: roots.cgroupParent,
    },
    { lower },
  );
  const id = newId();
  const capable = newId();
  await other.containers.create(capable, specOf());
  await other.containers.start(capable);
  const tree = openLiveTree(join(roots.dataRoot, 'third/rootfs', capable, 'merged'));
  expect(() => [...tree.content('null')]).toThrow('a file was replaced');
  tree.close();
  await other.containers.remove(capable, { force: true, volumes: true });
  await other.containers.create(id, specOf({ capDrop: ['MKNOD'] }));
  await other.containers.start(id);
  expect(() => readFileSync(join(roots.dataRoot, 'third/rootfs', id, 'merged/null'))).toThrow('EACCES');
  await other.containers.remove(id, { force: true, volumes: true });
  await other.containers.close();
});

test('a malicious image with /dev, /proc and /etc as links to the host changes nothing there (CVE-2026-47766)', async () => {
  const lower = join(roots.dataRoot, 'hostile');
  const outside = join(roots.dataRoot, 'outside');
  execFileSync('sh', [
    '-c',
    [
      `mkdir -p ${lower} ${outside}`,
      `cp -a ${busyboxTree()}/. ${lower}/`,
      `rm -rf ${lower}/dev ${lower}/proc ${lower}/sys ${lower}/etc`,
      `ln -s ${outside} ${lower}/dev`,
      `ln -s ${outside} ${lower}/proc`,
      `ln -s ../../../../..${outside} ${lower}/etc`,
      `ln -s / ${lower}/sys`,
      `ln -s ${outside} ${lower}/data/escape`,
    ].join(' && '),
  ]);
  const other = await openTestEngine(
    {
      dataRoot: join(roots.dataRoot, 'second'),
      runRoot: join(roots.dataRoot, 'second/run'),
      cgroupParent: roots.cgroupParent,
    },
    { lower },
  );
  const id = newId();
  const files = [
    {
      target: '/etc/hosts',
      content: Buffer.from('x'),
      uid: 0,
      gid: 0,
      mode: 0o644,
      isSecret: false,
      readOnly: false,
    },
  ];
  const astray = {
    kind: 'tmpfs' as const,
    target: '/data/escape/inner',
    sizeBytes: null,
    mode: null,
    options: [],
  };
  // The link's target is created in the container.
  await other.containers.create(id, specOf({ files, mounts: [astray] }));
  await other.containers.start(id);
  expect(execFileSync('ls', ['-A', outside], { encoding: 'utf8' })).toBe('');
  await other.containers.remove(id, { force: true, volumes: true });
  await other.containers.close();
});

describe('a container that swaps directories of a shared volume while another one starts', () => {
  /**
   * An engine whose next launch is manipulated between the check of the mounts and the start of the runtime.
   */
  async function disturbedEngine(name: string) {
    const other = {
      dataRoot: join(roots.dataRoot, name),
      runRoot: join(roots.dataRoot, name, 'run'),
      cgroupParent: roots.cgroupParent,
    };
    const disturb: { now: () => void } = { now: () => undefined };
    const opened = await openTestEngine(other, {
      failpoint: (at) => (at === 'launch:mounts' ? disturb.now() : undefined),
    });
    await opened.volumes.create({ name: 'shared', labels: {}, driver: 'local', options: {} });
    return {
      ...opened,
      disturb,
      data: join(other.dataRoot, 'volumes/shared/_data'),
      pins: join(other.runRoot, 'mounts'),
    };
  }

  test("can't change where a subpath is mounted from, and no mount is left behind (CVE-2021-25741)", async () => {
    const { containers, disturb, data, pins } = await disturbedEngine('subpath');
    const host = join(roots.dataRoot, 'host-files');
    mkdirSync(host);
    writeFileSync(join(host, 'canary'), 'of the host');
    for (const kind of ['dir', 'file'] as const) {
      const subpath = `${kind}/sub`;
      mkdirSync(join(data, kind === 'dir' ? subpath : kind), { recursive: true });
      writeFileSync(join(data, kind === 'dir' ? `${subpath}/mine` : subpath), 'of the volume');
      disturb.now = () => {
        renameSync(join(data, subpath), join(data, kind, 'aside'));
        symlinkSync(kind === 'dir' ? host : join(host, 'canary'), join(data, subpath));
      };
      const id = newId();
      await containers.create(
        id,
        specOf({
          mounts: [
            {
              kind: 'volume',
              volumeName: 'shared',
              target: '/m',
              readOnly: false,
              noCopy: true,
              subpath,
            },
          ],
          command: ['sh', '-c', 'cat /m /m/* 2>/dev/null; echo pwned > /m || echo pwned > /m/owned'],
        }),
      );
      // It may exit before the start is reported.
      const ended = new Promise<void>(
        (done) =>
          void containers.onEvent((event) =>
            event.kind === 'exited' && event.containerId === id ? done() : undefined,
          ),
      );
      await containers.start(id);
      await ended;
      expect(readdirSync(host)).toEqual(['canary']);
      expect(readFileSync(join(host, 'canary'), 'utf8')).toBe('of the host');
      expect(readFileSync(join(data, kind, kind === 'dir' ? 'aside/owned' : 'aside'), 'utf8')).toBe(
        'pwned\n',
      );
      expect(readdirSync(pins)).toEqual([]);
      // From here on, the link is visible: it leads nowhere inside the volume.
      await expect(containers.start(id)).rejects.toMatchObject({ code: 'ENGINE_MOUNT_SOURCE' });
      await containers.remove(id, { force: true, volumes: true });
    }
    await containers.close();
  });

  test("can't redirect a mount inside the volume to /proc: the container is rejected before it runs (CVE-2019-19921)", async () => {
    const { containers, disturb, data } = await disturbedEngine('inner');
    const id = newId();
    disturb.now = () => {
      renameSync(join(data, 'inner'), join(data, 'aside'));
      symlinkSync('../tmp', join(data, 'inner'));
    };
    await containers.create(
      id,
      specOf({
        mounts: [
          {
            kind: 'volume',
            volumeName: 'shared',
            target: '/m',
            readOnly: false,
            noCopy: true,
            subpath: null,
          },
          { kind: 'tmpfs', target: '/m/inner', sizeBytes: null, mode: null, options: [] },
        ],
      }),
    );
    await expect(containers.start(id)).rejects.toMatchObject({ code: 'ENGINE_MOUNT_TARGET' });
    await containers.remove(id, { force: true, volumes: true });
    await containers.close();
  });
});
