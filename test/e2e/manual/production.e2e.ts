import { expect, onTestFinished, test } from 'vitest';
import { untilStatus } from '../../lab/standby-lab.ts';
import { hasMicromamba, noMicromamba } from '../programs.ts';
import { followText, labOfTest, readPage } from './follow-page.ts';
import { startOutside } from './outside.ts';

test('the commands of docs/guide/tutorial.md take an empty server to production', async ({ skip }) => {
  skip(!hasMicromamba, noMicromamba);
  const lab = await labOfTest(4);
  const [server, second, , laptop] = lab.machines;
  const { adapt, close, gitea, messages, pebble } = await startOutside(lab);
  onTestFinished(close);
  await gitea.repository('shop');
  const page = adapt(readPage('docs/guide/tutorial.md'));
  await followText(page, lab);

  expect(pebble.issued()).toHaveLength(2);
  expect(messages).toContainEqual(
    expect.objectContaining({ notices: [expect.objectContaining({ event: 'test' })] }),
  );
  expect(await server.ok(['volume', 'ls', '-q'])).toBe('shop_data\nshop_uploads\n');

  const runs = (await server.ok(['git', 'runs', 'shop'])).matchAll(/^\d+/gm);
  const logs = await Promise.all([...runs].map(([run]) => server.ok(['git', 'logs', 'shop', run])));
  expect(logs.length).toBeGreaterThan(2);
  expect(logs.join('').match(/^.*\bwarn.*$/gim)).toBeNull();

  await server.powerOff();
  await untilStatus(second, server, 'Down');
  for (const [line] of page.matchAll(/(?<=flotilla )volume promote \S+/g))
    await second.ok([...line.split(' '), '--yes'], { timeoutMs: 180_000 });
  const visit = `${laptop.name}$ curl --resolve shop.test:443:${second.address} https://shop.test`;
  await followText(
    `\n\n    ${visit}/orders\n    teapot: shipped\n    ${visit}/prices\n    A teapot costs 20\n`,
    lab,
  );
}, 900_000);

test('the shop has the same client for PostgreSQL as examples/fullstack, because each example must work alone', () => {
  expect(readPage('examples/shop/postgres.js')).toBe(readPage('examples/fullstack/app/postgres.js'));
});
