import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { localVolumes } from '../../src/engine/volume/local-volumes.ts';
import { realClock } from '../../src/os/real-clock.ts';
import { needsMounts } from '../capabilities.ts';

test.for(['../../x', '', '/etc', 'a/b', 'a\u0000b'])(
  "%j can't exist, so its removal succeeds immediately",
  async (name) => {
    const root = mkdtempSync(join(tmpdir(), 'flotilla-volumes-'));
    try {
      const volumes = localVolumes({ root, clock: realClock, usersOf: () => [], isInUse: () => false });
      await expect(
        volumes.create({ name, driver: 'local', labels: {}, options: {} }),
      ).rejects.toMatchObject({
        code: 'ENGINE_VOLUME_NAME',
        hint: expect.stringContaining(name.includes('/') ? 'to mount a directory' : 'use letters'),
      });
      await expect(volumes.remove(name)).resolves.toBeUndefined();
    } finally {
      rmSync(root, { recursive: true });
    }
  },
);

test(
  'a start keeps the files of a volume whose document is missing or damaged',
  needsMounts,
  async () => {
    const root = mkdtempSync(join(tmpdir(), 'flotilla-volumes-'));
    onTestFinished(() => rmSync(root, { recursive: true }));
    for (const name of ['copied', 'damaged', 'unfinished'])
      mkdirSync(join(root, name, '_data'), { recursive: true });
    for (const name of ['copied', 'damaged']) writeFileSync(join(root, name, '_data/rows'), name);
    chmodSync(join(root, 'copied/_data'), 0o700);
    writeFileSync(join(root, 'damaged/volume.json'), '{"vers');
    writeFileSync(join(root, 'backup.tar'), 'not a volume');
    const volumes = localVolumes({ root, clock: realClock, usersOf: () => [], isInUse: () => false });
    await volumes.recover();
    const found = await volumes.list();
    expect(found.map((one) => readFileSync(join(one.mountpoint, 'rows'), 'utf8'))).toEqual([
      'copied',
      'damaged',
    ]);
    expect(statSync(join(root, 'copied/_data')).mode & 0o777).toBe(0o700);
    expect(readFileSync(join(root, 'backup.tar'), 'utf8')).toBe('not a volume');
  },
);
