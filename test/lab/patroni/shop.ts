import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

// The repository of `make lab-patroni`: a small application that includes examples/patroni.

const examples = join(import.meta.dirname, '../../../examples');
export const shopPort = 8080;

const composeFile = `include: [patroni/compose.yaml]
x-app: &app
  build: app
  init: true
  environment: {DB_PASSWORD: "\${DB_PASSWORD}"}
services:
  migrate:
    <<: *app
    command: node migrate.js
    depends_on: {db: {condition: service_healthy}, pg: {condition: service_healthy}}
  web:
    <<: *app
    command: node web.js
    restart: unless-stopped
    ports: [{target: 3000, published: "${shopPort}", mode: host}]
    deploy: {replicas: 3, placement: {max_replicas_per_node: 1}}
    depends_on: {migrate: {condition: service_completed_successfully}}
`;

/** Each statement has a connection of its own. */
const query = `import { Database } from './postgres.js';
export function query(text, values) {
  const db = new Database({ host: 'db', port: 5432, user: 'app', database: 'app', password: process.env.DB_PASSWORD });
  return db.query(text, values).finally(() => db.close());
}
`;

const web = `import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { query } from './query.js';
createServer(({ method, url }, response) => {
  if (method === 'GET') return response.end(readFileSync('version.txt'));
  query('insert into orders values ($1)', [url.slice(1)]).then(
    () => response.end(),
    () => response.writeHead(503).end(),
  );
}).listen(3000);
`;

/** The files of the example. The lab's registry has an image with the packages that its Dockerfile installs. */
export function exampleFiles(): Record<string, string> {
  const dir = join(examples, 'patroni');
  const files = readdirSync(dir).map((name) => {
    const text = readFileSync(join(dir, name), 'utf8');
    return [
      `patroni/${name}`,
      name === 'Dockerfile' ? text.replace(/^FROM [^]*?\n\n/m, 'FROM patroni\n') : text,
    ];
  });
  return Object.fromEntries(files);
}

export const shopFiles: Record<string, string> = {
  ...exampleFiles(),
  'compose.yaml': composeFile,
  'app/Dockerfile': 'FROM node:26\nWORKDIR /app\nCOPY . .\n',
  'app/package.json': '{"type": "module"}\n',
  'app/postgres.js': readFileSync(join(examples, 'shop/postgres.js'), 'utf8'),
  'app/query.js': query,
  'app/web.js': web,
  'app/migrate.js': `import { query } from './query.js';
await query('create table if not exists orders (id text primary key)');\n`,
  'app/version.txt': 'first',
};
