import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { ContainerSpec } from '../../../src/model/container-spec.ts';
import { engine, exec, roots, runOnce, started } from './running-engine.ts';
import { newId, specOf } from './setup.ts';

describe('volumes', () => {
  test('are filled from the image once, with owners, and are kept when containers are removed', async () => {
    const mounts = [
      {
        kind: 'volume' as const,
        volumeName: 'filled',
        target: '/data',
        readOnly: false,
        noCopy: false,
        subpath: null,
      },
    ];
    const { out } = await runOnce({
      mounts,
      command: [
        'sh',
        '-c',
        'cat /data/link; stat -c "%u %g %a" /data /data/file.txt; echo more > /data/file.txt',
      ],
    });
    expect(out.split('\n')).toEqual(['from the image', '1000 1001 755', '1000 1001 640']);
    expect((await runOnce({ mounts, command: ['cat', '/data/file.txt'] })).out).toBe('more');
    await engine.volumes.remove('filled');
    expect(await engine.volumes.get('filled')).toBeNull();
  });

  test("are not filled with nocopy, can't be removed while in use, and anonymous ones are removed with the container", async () => {
    const id = await started({
      mounts: [
        {
          kind: 'volume',
          volumeName: 'bare',
          target: '/data',
          readOnly: false,
          noCopy: true,
          subpath: null,
        },
        {
          kind: 'volume',
          volumeName: '',
          target: '/other',
          readOnly: false,
          noCopy: false,
          subpath: null,
        },
      ],
    });
    expect((await exec(id, ['ls', '/data'])).stdout).toBe('');
    await expect(engine.volumes.remove('bare')).rejects.toMatchObject({ code: 'ENGINE_VOLUME_IN_USE' });
    expect(await engine.volumes.list()).toHaveLength(2);
    await engine.containers.remove(id, { force: true, volumes: true });
    expect((await engine.volumes.list()).map((one) => one.name)).toEqual(['bare']);
    await engine.volumes.remove('bare');
  });

  test('that are host directories are also filled from the image, and get its owner and mode', async () => {
    const source = join(roots.dataRoot, 'of-the-host');
    mkdirSync(source, { mode: 0o750 });
    await engine.volumes.create({
      name: 'host-dir',
      labels: {},
      driver: 'local',
      options: { type: 'none', device: source, o: 'bind' },
    });
    const mount = {
      kind: 'volume' as const,
      volumeName: 'host-dir',
      target: '/data',
      readOnly: false,
      noCopy: false,
      subpath: null,
    };
    const command = ['sh', '-c', 'cat /data/link; stat -c "%u %g %a" /data/file.txt; rm /data/file.txt'];
    const { out } = await runOnce({ mounts: [mount], command });
    expect(out.split('\n')).toEqual(['from the image', '1000 1001 640']);
    expect(statSync(source)).toMatchObject({ uid: 1000, gid: 1001, mode: 0o40755 });
    // An existing volume is not changed: the removed file does not come back.
    expect((await runOnce({ mounts: [mount], command: ['ls', '/data'] })).out).toBe('link\nsub');
    await engine.volumes.remove('host-dir');
    expect(readdirSync(source).sort()).toEqual(['link', 'sub']);
  });

  test('with driver options for tmpfs and bind are only mounted while in use', async () => {
    const source = join(roots.dataRoot, 'shared');
    mkdirSync(source, { recursive: true });
    writeFileSync(join(source, 'here'), 'yes');
    await engine.volumes.create({
      name: 'memory',
      labels: {},
      driver: 'local',
      options: { type: 'tmpfs', device: 'tmpfs', o: 'size=1m,uid=1000' },
    });
    await engine.volumes.create({
      name: 'bound',
      labels: {},
      driver: 'local',
      options: { type: 'none', device: source, o: 'bind,ro' },
    });
    const { out } = await runOnce({
      command: [
        'sh',
        '-c',
        'stat -f -c %T /memory; cat /bound/here; touch /bound/x 2>/dev/null || echo ro',
      ],
      mounts: [
        {
          kind: 'volume',
          volumeName: 'memory',
          target: '/memory',
          readOnly: false,
          noCopy: false,
          subpath: null,
        },
        {
          kind: 'volume',
          volumeName: 'bound',
          target: '/bound',
          readOnly: false,
          noCopy: false,
          subpath: null,
        },
      ],
    });
    expect(out).toBe('tmpfs\nyesro');
    await engine.volumes.remove('memory');
    await engine.volumes.remove('bound');
    await expect(
      engine.volumes.create({ name: 'x', labels: {}, driver: 'local', options: { colour: 'red' } }),
    ).rejects.toMatchObject({ code: 'ENGINE_VOLUME_DRIVER' });
    await expect(
      engine.volumes.create({ name: '../x', labels: {}, driver: 'local', options: {} }),
    ).rejects.toMatchObject({ code: 'ENGINE_VOLUME_NAME' });
  });

  test.for(['/proc/sys/kernel/core_pattern', '/proc/../proc/version', '/'])(
    'no file or volume can be mounted on %s',
    async (target) => {
      const file = {
        target,
        content: new TextEncoder().encode('x'),
        uid: 0,
        gid: 0,
        mode: 0o444,
        isSecret: false,
        readOnly: true,
      };
      await expect(engine.containers.create(newId(), specOf({ files: [file] }))).rejects.toMatchObject({
        code: 'ENGINE_MOUNT_TARGET',
      });
      const mount = {
        kind: 'volume' as const,
        volumeName: 'onproc',
        target,
        readOnly: false,
        noCopy: false,
        subpath: null,
      };
      await expect(engine.containers.create(newId(), specOf({ mounts: [mount] }))).rejects.toMatchObject(
        { code: 'ENGINE_MOUNT_TARGET' },
      );
    },
  );

  test('and bind mounts: a subpath, a read-only file, a missing source', async () => {
    const file = join(roots.dataRoot, 'one.txt');
    writeFileSync(file, 'bound file');
    const bind = {
      kind: 'bind' as const,
      source: file,
      target: '/etc/one.txt',
      readOnly: true,
      propagation: 'rprivate',
      createHostPath: false,
      isRecursive: true,
    };
    expect(
      await runOnce({
        mounts: [bind],
        command: ['sh', '-c', 'cat /etc/one.txt; echo x > /etc/one.txt'],
      }),
    ).toMatchObject({ exitCode: 1 });
    await expect(
      started({ mounts: [{ ...bind, source: join(roots.dataRoot, 'nope') }] }),
    ).rejects.toMatchObject({ code: 'ENGINE_MOUNT_SOURCE' });
    const misspelled = join(roots.dataRoot, 'two.txt');
    await expect(
      started({
        mounts: [{ ...bind, source: misspelled, target: '/etc/passwd', createHostPath: true }],
      }),
    ).rejects.toMatchObject({
      code: 'ENGINE_MOUNT_TARGET',
      message: `${misspelled} is a directory, but /etc/passwd is a file in the container`,
    });
    expect(statSync(file).size).toBe(10);
  });

  test('of a type that the kernel lacks fail with a hint', async () => {
    const options = { type: 'nosuchfs', device: 'none' };
    await engine.volumes.create({ name: 'unknown', labels: {}, driver: 'local', options });
    const mount = {
      volumeName: 'unknown',
      target: '/data',
      readOnly: false,
      noCopy: false,
      subpath: null,
    };
    await expect(
      runOnce({ mounts: [{ kind: 'volume', ...mount }], command: ['true'] }),
    ).rejects.toMatchObject({
      code: 'ENGINE_MOUNT_SOURCE',
      hint: expect.stringContaining('no file system of the type nosuchfs'),
    });
  });
});

describe('a read-only bind mount', () => {
  const below = (name: string): string => join(roots.dataRoot, name);
  const bind = (submounts?: 'writable' | 'read-only'): ContainerSpec['mounts'][number] => ({
    kind: 'bind',
    source: below('tree'),
    target: '/tree',
    readOnly: true,
    propagation: 'rprivate',
    createHostPath: false,
    isRecursive: true,
    ...(submounts === undefined ? {} : { submounts }),
  });

  // Like Docker since version 25.
  test.for([
    [undefined, 1],
    ['read-only', 1],
    ['writable', 0],
  ] as const)(
    'of a tree that contains another mount, with %s: writing to the inner mount exits with %d',
    async ([submounts, code]) => {
      mkdirSync(below('tree/sub'), { recursive: true });
      execFileSync('mount', ['-t', 'tmpfs', 'tmpfs', below('tree/sub')]);
      try {
        expect(
          (
            await runOnce({
              mounts: [bind(submounts)],
              command: [
                'sh',
                '-c',
                'grep -q " /tree/sub " /proc/mounts && touch /tree/top 2>/dev/null && exit 9; touch /tree/sub/x',
              ],
            })
          ).exitCode,
        ).toBe(code);
      } finally {
        execFileSync('umount', [below('tree/sub')]);
      }
    },
  );
});
