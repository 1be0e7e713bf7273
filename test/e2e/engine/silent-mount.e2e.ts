import { closeSync, existsSync, mkdirSync, mkdtempSync, openSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { localVolumes } from '../../../src/engine/volume/local-volumes.ts';
import { mount, unmountAll } from '../../../src/os/mount.ts';
import { steppedClock } from '../../fakes/stepped-clock.ts';
import { kernelLacks } from '../../capabilities.ts';

// A FUSE file system whose server never answers blocks every call, as a dead NFS server does.
test('a volume whose server is silent fails to mount, and blocks nothing else', async ({ skip }) => {
  skip(!existsSync('/dev/fuse'), kernelLacks('FUSE'));
  const dir = mkdtempSync(join(tmpdir(), 'silent-'));
  const [root, device] = [join(dir, 'volumes'), join(dir, 'server')];
  mkdirSync(device);
  const fd = openSync('/dev/fuse', 'r+');
  // This clock only advances while the event loop turns.
  using clock = steppedClock(500, 20);
  const volumes = localVolumes({ root, clock, usersOf: () => [], isInUse: () => false });
  try {
    mount({
      source: 'silent',
      target: device,
      type: 'fuse',
      flags: 0,
      data: `fd=${fd},rootmode=40000,user_id=0,group_id=0`,
    });
    await volumes.create({
      name: 'remote',
      driver: 'local',
      labels: {},
      options: { type: 'none', o: 'bind', device },
    });
    const use = {
      root: null,
      target: '/data',
      subpath: null,
      pinAt: join(dir, 'pin'),
      readOnly: false,
    };
    for (const _ of ['mounting', 'mounted'])
      await expect(volumes.use('remote', use)).rejects.toMatchObject({
        code: 'ENGINE_MOUNT_SOURCE',
        message: expect.stringContaining('no answer for 30 s'),
      });
    await volumes.recover();
    expect((await volumes.list()).map((one) => one.name)).toEqual(['remote']);
  } finally {
    closeSync(fd);
    for (const target of [join(root, 'remote/_data'), device]) unmountAll(target);
    rmSync(dir, { recursive: true });
  }
});
