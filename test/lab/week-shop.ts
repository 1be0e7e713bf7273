// The repository of `make lab-week`: an ordinary application that was written for Docker Compose, plus one route.

export const shopHost = 'shop.example.com';

const composeFile = `x-app: &app
  build: .
  init: true
  env_file: .env

services:
  db:
    image: postgres:15
    restart: unless-stopped
    environment:
      POSTGRES_PASSWORD: \${DB_PASSWORD:?}
      POSTGRES_HOST_AUTH_METHOD: password
    volumes: [data:/var/lib/postgresql/data]
    healthcheck: {test: pg_isready -h 127.0.0.1 -U postgres, interval: 5s, start_period: 3m, start_interval: 1s}
  migrate:
    <<: *app
    command: node migrate.js
    depends_on: {db: {condition: service_healthy}}
  web:
    <<: *app
    command: node web.js
    restart: unless-stopped
    deploy: {replicas: 2}
    ports: ["9100:9100"]
    x-ingress: [{host: ${shopHost}, port: 3000, tls: "off"}]
    depends_on: {migrate: {condition: service_completed_successfully}}
  worker:
    <<: *app
    command: node worker.js
    mem_limit: 128m
    stop_grace_period: 20m
    restart: unless-stopped
    depends_on: {migrate: {condition: service_completed_successfully}}

jobs:
  report:
    <<: *app
    command: node report.js
    triggers: {schedule: ["* * * * *"]}

volumes:
  data:
`;

/** It is meant for laptops. On a server, it would publish the database and be refused for its mount. */
const overrideFile = `services:
  db:
    ports: ["5432:5432"]
  web:
    volumes: [".:/app"]
    environment: {GREETING: laptop}
`;

/** One statement over a new connection, in PostgreSQL's own protocol. Returns the first column of each row. */
const database = `module.exports = (statement) => new Promise((resolve, reject) => {
  const socket = require('net').connect(5432, 'db').on('error', reject).on('close', () => reject(new Error('closed')));
  const send = (kind, text) => {
    const [body, length] = [Buffer.from(text + '\\0'), Buffer.alloc(4)];
    length.writeInt32BE(body.length + 4);
    socket.write(Buffer.concat([Buffer.from(kind), length, body]));
  };
  send('', '\\0\\x03\\0\\0user\\0postgres\\0lock_timeout\\0' + '5s\\0');
  let [rest, isAsked, rows] = [Buffer.alloc(0), false, []];
  socket.on('data', (chunk) => {
    for (rest = Buffer.concat([rest, chunk]); rest.length > 4 && rest.length > rest.readInt32BE(1); ) {
      const [kind, body] = [rest.toString('latin1', 0, 1), rest.subarray(5, rest.readInt32BE(1) + 1)];
      rest = rest.subarray(body.length + 5);
      if (kind === 'R' && body.readInt32BE() === 3) send('p', process.env.DB_PASSWORD);
      if (kind === 'D') rows.push(body.toString('utf8', 6, 6 + body.readInt32BE(2)));
      if (kind === 'E') return reject(new Error(/\\0M([^\\0]*)/.exec(body)[1])), socket.end();
      if (kind === 'Z' && isAsked) return resolve(rows), socket.end('X\\0\\0\\0\\x04');
      if (kind === 'Z') (isAsked = true), send('Q', statement);
    }
  });
});
`;

/** Only a version with errors answers with 500. A failure of the database is a 507. */
const web = `const [query, { version, flaw }] = [require('./db'), require('./release.json')];
if (flaw === 'crashes') throw new Error('a module is missing');
if (/^crashes-after/.test(flaw)) setTimeout(() => require('assert').fail('out of handles'), flaw.slice(-2) * 1000);
let count = 0;
const server = require('http').createServer(async (request, response) => {
  request.resume();
  await new Promise((resolve) => setTimeout(resolve, 150));
  if (flaw === 'only-errors') return console.error('no such template'), response.writeHead(500).end();
  if (flaw === 'needs-database' && !(await query('select 1').catch(() => null))) return response.writeHead(507).end();
  if (request.method === 'GET') return response.end(version + ' ' + process.env.GREETING);
  if (flaw === 'errors' && count++ % 2 === 0) return response.writeHead(500).end();
  query('insert into orders default values returning id').then(
    ([id]) => response.end(version + ' ' + id),
    (error) => (console.error(error), response.writeHead(507).end()),
  );
});
// Meanwhile, a worker that crashes fails often enough to be moved to another node.
setTimeout(() => server.listen(3000), flaw === 'worker-crashes' ? 12_000 : 0);
`;

/** A signal starts an export, which keeps all that it reads. With small steps alone, it would stall at its limit. */
const worker = `const ship = () => require('./db')('update orders set is_shipped = true where not is_shipped');
setInterval(() => ship().catch((error) => console.error(error.message)), 1000);
process.on('SIGUSR2', () => {
  console.log('exporting all orders');
  const pages = [];
  setInterval(() => pages.push(Buffer.alloc(pages.length < 30 ? 2e6 : 1e9, 'x')), 1000);
});
if (require('./release.json').flaw === 'worker-crashes') setTimeout(() => require('assert').fail('no queue'), 2500);
process.on('SIGTERM', () => {
  if (!require('fs').existsSync('/tmp/invoicing')) process.exit();
  setTimeout(() => require('./db')('insert into invoices default values').then(() => process.exit()), 45_000);
});
`;

export function release(
  version: string,
  flaw:
    | 'crashes'
    | 'worker-crashes'
    | 'errors'
    | 'only-errors'
    | `crashes-after-${10 | 40}`
    | 'needs-database'
    | null = null,
): Record<string, string> {
  return { 'release.json': JSON.stringify({ version, flaw }) };
}

export const shopFiles: Record<string, string> = {
  '.gitignore': '.env\n',
  '.env': '# Not committed.\nDB_PASSWORD="production\'s secret"\nGREETING=hello\nMAIL_KEY=first-key\n',
  'compose.yaml': composeFile,
  'compose.override.yaml': overrideFile,
  Dockerfile: 'FROM node:26\nWORKDIR /app\nCOPY *.js *.json ./\n',
  'db.js': database,
  'web.js': web,
  'migrate.js': `require('./db')(\`
    create table if not exists orders (id serial primary key, is_shipped boolean default false);
    create table if not exists reports (orders integer);
    create table if not exists invoices (id serial);
    create table if not exists migrations (version text);
    insert into migrations values ('\${require('./release.json').version}')\`);\n`,
  'worker.js': worker,
  'report.js': `require('./db')('insert into reports select count(*) from orders');\n`,
  ...release('monday'),
};
