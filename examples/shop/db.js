import { Database } from './postgres.js';

export const db = new Database({
  host: 'db',
  port: 5432,
  user: 'postgres',
  database: 'postgres',
  password: process.env.DB_PASSWORD,
});
