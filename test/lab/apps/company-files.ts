// Two projects as they are written for Docker Compose, by path. They share a network and the uploads.

/** `PUT /WORD` stores a word in SQLite and as an upload, and `GET` lists the words in SQLite. */
const server = `const { DatabaseSync } = require('node:sqlite');
const db = new DatabaseSync('/data/site.db');
db.exec('pragma journal_mode = wal; create table if not exists words (word text)');
require('node:http').createServer(({ method, url }, response) => {
  if (method === 'PUT') {
    db.prepare('insert into words values (?)').run(url.slice(1));
    require('node:fs').writeFileSync('/uploads' + url, url.slice(1));
  }
  response.end(db.prepare('select word from words').all().map((row) => row.word).join('\\n'));
}).listen(3000);
`;

export const companyFiles: Readonly<Record<string, string>> = {
  '/srv/shop/.env': 'DB_PASSWORD=example\n',
  '/srv/shop/server.js': server,
  '/srv/shop/Dockerfile': 'FROM node\nCOPY server.js /\nCMD ["node", "/server.js"]\n',
  '/srv/shop/.dockerignore': 'pgdata\ndata\n',
  '/srv/shop/compose.yaml': `services:
  db:
    image: postgres:15
    restart: always
    environment: {POSTGRES_PASSWORD: "\${DB_PASSWORD}", PGDATA: /var/lib/postgresql/data/15}
    volumes: ["./pgdata:/var/lib/postgresql/data"]
    healthcheck: {test: pg_isready -h 127.0.0.1, interval: 2s, start_period: 5m}
  cache:
    image: redis
    restart: always
  web:
    build: .
    restart: always
    init: true
    depends_on: {db: {condition: service_healthy}}
    networks: {default: {}, proxy: {aliases: [shop]}}
    volumes: ["./data:/data", "/srv/uploads:/uploads"]
networks: {proxy: {external: true}}
`,
  '/srv/edge/compose.yaml': `services:
  proxy:
    image: nginx
    restart: always
    ports: ["8080:80"]
    networks: [proxy]
    volumes: ["./conf.d:/etc/nginx/conf.d:ro", "./site:/site:ro", "/srv/uploads:/uploads"]
networks: {proxy: {external: true}}
`,
  '/srv/edge/site/index.html': 'welcome',
  '/srv/edge/conf.d/sites.conf': `resolver 127.0.0.11 valid=1s;
server { server_name www.test; root /site; }
server { server_name files.test; root /uploads; autoindex on; }
server { server_name shop.test; set $shop http://shop:3000; location / { proxy_pass $shop; } }
`,
};
