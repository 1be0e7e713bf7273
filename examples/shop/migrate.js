import { db } from './db.js';

// The previous version of the shop has to work with the new tables, and each statement has to be safe to repeat.
await db.query('create table if not exists orders (id serial primary key, item text not null)');
await db.query("alter table orders add if not exists state text not null default 'open'");
db.close();
