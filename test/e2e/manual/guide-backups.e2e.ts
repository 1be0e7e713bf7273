import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { hasMicromamba } from '../programs.ts';
import { partOf, timeout, useShop } from './guide-shop.ts';

// Each page continues from the state that the pages before it have left, as it does for a reader.
describe.skipIf(!hasMicromamba)("the guide's jobs, backups, staging and team", { timeout }, () => {
  const { follow, addKeysOf, expectDataOn, machines, caFile } = useShop(2);
  let backupPassword = '';

  test('schedule a job', async () => {
    addKeysOf(partOf('jobs'));
    await follow(partOf('jobs'));
  });

  test('back up to S3, and restore', async () => {
    const printed = await follow(
      partOf('backups', { to: 'When all servers are lost' }).replace(/--at '.*'/, '--at 0s'),
    );
    backupPassword = /not shown again: (\S+)/.exec(printed)[1];
    expect(readFileSync(join(machines()[2].dir, 'orders.sql'), 'utf8')).toContain('teapot');
    await expectDataOn(0);
  });

  test('run staging, tests and a preview beside production', async () => {
    addKeysOf(partOf('staging'));
    await follow(partOf('staging'));
    await expectDataOn(0);
  });

  test('give access to a team', async () => {
    await follow(`\n\n    laptop$ export NODE_EXTRA_CA_CERTS=${caFile()}\n\n${partOf('team')}`);
  });

  test('bring everything back on a new server, and then deploy what was pushed since the backup', async () => {
    await machines()[0].powerOff();
    await follow('\n\n    laptop$ echo Later > greeting.txt && git commit -qam Later && git push -q\n');
    await follow(
      partOf('backups', { from: 'When all servers are lost' }).replace('YOUR_PASSWORD', backupPassword),
    );
    const visit = `curl --resolve shop.test:443:${machines()[1].address} https://shop.test`;
    await follow(`\n\n    laptop$ ${visit}\n    Later\n`);
    await expectDataOn(1);
  });
});
