import { describe, expect, test } from 'vitest';
import { hasMicromamba } from '../programs.ts';
import { partOf, timeout, useShop } from './guide-shop.ts';

// Each page continues from the state that the pages before it have left, as it does for a reader.
describe.skipIf(!hasMicromamba)("the guide's commands on one server", { timeout }, () => {
  const { follow, machines } = useShop(2);

  test('deploy a repository that only has a Dockerfile, and roll it back', async () => {
    await follow(partOf('deploy', { to: 'Remove an application' }));
  });

  test.for(['domains', 'variables', 'vendor', 'monitoring'])('print what %s.md shows', async (name) => {
    await follow(partOf(name));
  });

  test('add a database, and change the password of another', async () => {
    const password = () => machines()[0].ok(['exec', 'shop-web-1', 'printenv', 'DB_PASSWORD']);
    const before = await password();
    await follow(partOf('databases'));
    expect(await password()).not.toBe(before);
  });

  test('remove an application', async () => {
    await follow(`    laptop$ cd ~/blog\n\n${partOf('deploy', { from: 'Remove an application' })}`);
    expect(await machines()[0].ok(['volume', 'ls', '-q'])).not.toContain('blog');
  });
});
