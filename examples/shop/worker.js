import { setTimeout as sleep } from 'node:timers/promises';
import { db } from './db.js';

for (;;) {
  await db.query("update orders set state = 'shipped' where state = 'open'").catch(console.error);
  await sleep(1000);
}
