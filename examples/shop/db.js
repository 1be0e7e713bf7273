import { Database } from './postgres.js';

export const db = new Database({
  host: 'db',
  port: 5432,
  user: 'app',
  database: 'app',
  password: process.env.DB_PASSWORD,
});
