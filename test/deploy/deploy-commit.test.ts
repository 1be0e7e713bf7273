import { expect, test } from 'vitest';
import { compose, directory, rig } from './revisions/rig.ts';

async function warningsOfPush(volume: object) {
  const db = { image: 'postgres', volumes: ['data:/var/lib/postgresql/data'] };
  const text = compose({}, { services: { db }, volumes: { data: volume } });
  const events = await rig().push(directory({ 'compose.yaml': text }));
  return events.filter((one) => one.kind === 'warning');
}

test('a push warns of a database on a tmpfs', async () => {
  expect(await warningsOfPush({ driver_opts: { type: 'tmpfs', device: 'tmpfs' } })).toMatchObject([
    { message: expect.stringContaining('the database db is on a tmpfs') },
  ]);
});

test("a push doesn't warn of a database on a plain volume", async () => {
  expect(await warningsOfPush({})).toEqual([]);
});

test('a later push does not repeat the warning about the tmpfs', async () => {
  const db = { image: 'postgres', tmpfs: ['/var/lib/postgresql/data'] };
  const [{ push }, dir] = [rig(), directory({ 'compose.yaml': compose({}, { services: { db } }) })];
  const warnings = async () => (await push(dir)).filter((one) => one.kind === 'warning').length;
  expect([await warnings(), await warnings()]).toEqual([1, 0]);
});
