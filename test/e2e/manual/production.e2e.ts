import { expect, onTestFinished, test } from 'vitest';
import { hasMicromamba, noMicromamba } from '../programs.ts';
import { followText, labOfTest, readPage } from './follow-page.ts';
import { startOutside } from './outside.ts';

test('the commands of docs/guide/tutorial.md take an empty server to production', async ({ skip }) => {
  skip(!hasMicromamba, noMicromamba);
  const lab = await labOfTest(2);
  const [server] = lab.machines;
  const { adapt, close, gitea, pebble } = await startOutside(lab);
  onTestFinished(close);
  await gitea.repository('shop');
  const page = adapt(readPage('docs/guide/tutorial.md'));
  await followText(page, lab);

  expect(pebble.issued()).toHaveLength(1);
  expect(await server.ok(['volume', 'ls', '-q'])).toBe('shop_data\nshop_uploads\n');

  const runs = (await server.ok(['git', 'runs', 'shop'])).matchAll(/^\d+/gm);
  const logs = await Promise.all([...runs].map(([run]) => server.ok(['git', 'logs', 'shop', run])));
  expect(logs.length).toBeGreaterThan(2);
  expect(logs.join('').match(/^.*\bwarn.*$/gim)).toBeNull();
}, 900_000);

test('the shop has the same client for PostgreSQL as examples/fullstack, because each example must work alone', () => {
  expect(readPage('examples/shop/postgres.js')).toBe(readPage('examples/fullstack/app/postgres.js'));
});
