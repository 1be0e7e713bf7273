import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { localVolumes } from '../../src/engine/volume/local-volumes.ts';
import { installReceived } from '../../src/engine/volume/places/install.ts';
import { realClock } from '../../src/os/real-clock.ts';
import { needsMounts } from '../capabilities.ts';

/** A node that has received the file `new` for the volume `db`. `files`: those that this volume has already. */
async function setUp(files: readonly string[] | null) {
  const dataRoot = mkdtempSync(join(tmpdir(), 'flotilla-volumes-'));
  const root = join(dataRoot, 'volumes');
  onTestFinished(() => rmSync(dataRoot, { recursive: true }));
  const users: string[] = [];
  const volumes = localVolumes({ root, clock: realClock, usersOf: () => users, isInUse: () => false });
  if (files !== null) mkdirSync(join(root, 'db/_data'), { recursive: true });
  for (const name of files ?? []) writeFileSync(join(root, 'db/_data', name), '');
  const document = {
    version: 1,
    driver: 'local',
    labels: {},
    options: {},
    createdMs: 1,
    isFilled: false,
  };
  if (files !== null) writeFileSync(join(root, 'db/volume.json'), JSON.stringify(document));
  mkdirSync(join(root, '.incoming/db/id/_data'), { recursive: true });
  writeFileSync(join(root, '.incoming/db/id/_data/new'), '');
  const containers = { list: () => [], onEvent: () => () => undefined };
  const engine = { volumes, containers, info: () => ({ dataRoot }) };
  const incoming = { name: 'db', id: 'id', labels: { a: 'b' }, asideName: 'db.old' };
  const install = () => installReceived(engine, incoming, new AbortController().signal);
  const contents = async () =>
    Object.fromEntries((await volumes.list()).map((one) => [one.name, readdirSync(one.mountpoint)]));
  return { root, volumes, users, install, contents };
}

test.for([
  [null, { db: ['new'] }],
  [[], { db: ['new'] }],
  [['rows'], { db: ['new'], 'db.old': ['rows'] }],
] as const)(
  'received files replace those of a volume, which are kept: %j',
  needsMounts,
  async ([files, wanted]) => {
    const { root, install, contents } = await setUp(files);
    expect(await install()).toBe('db.old' in wanted ? 'db.old' : null);
    expect(await contents()).toEqual(wanted);
    expect(readFileSync(join(root, 'db/volume.json'), 'utf8')).toContain('"labels":{"a":"b"}');
  },
);

test('files that were received before the daemon started are never installed', async () => {
  const { volumes, install, contents } = await setUp(['rows']);
  await volumes.recover();
  await expect(install()).rejects.toMatchObject({ code: 'ENGINE_VOLUME_COPY' });
  expect(await contents()).toEqual({ db: ['rows'] });
});

test('a volume is only renamed if it is the one that was moved, and no container has it', async () => {
  const { volumes, users, contents } = await setUp(['rows']);
  const rename = (createdMs: number) =>
    volumes.rename({ name: 'db', createdMs }, { name: 'moved', labels: {} });
  await rename(2);
  users.push('db-1');
  await expect(rename(1)).rejects.toMatchObject({ code: 'ENGINE_VOLUME_IN_USE' });
  expect(await contents()).toEqual({ db: ['rows'] });
  users.pop();
  await rename(1);
  await rename(1);
  expect(await contents()).toEqual({ moved: ['rows'] });
});
