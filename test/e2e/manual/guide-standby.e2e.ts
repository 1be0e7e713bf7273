import { describe, test } from 'vitest';
import { hasMicromamba } from '../programs.ts';
import { partOf, timeout, useShop } from './guide-shop.ts';

describe.skipIf(!hasMicromamba)("the guide's commands on three servers", { timeout }, () => {
  const { follow, growAndLoseServer, expectDataOn } = useShop(3);

  test('survive the loss of the first one with standby copies', async () => {
    await growAndLoseServer('Take a server out');
    await follow(partOf('servers', { from: 'With standby copies', to: 'With only a backup' }));
    await expectDataOn(1);
  });
});
