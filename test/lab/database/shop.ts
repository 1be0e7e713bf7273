import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { eventually } from '../../e2e/product/world.ts';
import { runProcess } from '../../run-process.ts';
import { print } from '../demo-print.ts';
import type { Lab } from '../lab.ts';
import { Site, stepMsMax } from '../patroni/site.ts';
import { startVisitor, type Visitor } from '../patroni/visitor.ts';

export const home = join(import.meta.dirname, '../../..');

/** Each statement has a connection of its own. */
const query = `import { Database } from './postgres.js';
const { hostname: host, port, username: user, password, pathname } = new URL(process.env.DATABASE_URL);
export function query(text, values) {
  const db = new Database({ host, port: Number(port || 5432), user, password, database: pathname.slice(1) });
  return db.query(text, values).finally(() => db.close());
}
`;

/** An order is a file and a row. */
const web = `import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { query } from './query.js';
createServer(({ method, url }, response) => {
  if (method === 'GET') return response.end();
  writeFileSync('uploads' + url, url);
  query('insert into orders values ($1)', [url.slice(1)]).then(
    () => response.end(),
    () => response.writeHead(503).end(),
  );
}).listen(3000);
`;

const files = {
  Dockerfile:
    'FROM node:26\nWORKDIR /app\nCOPY . .\nRUN mkdir uploads\nEXPOSE 3000\nCMD ["node", "web.js"]\n',
  'package.json': '{"type": "module"}\n',
  'postgres.js': readFileSync(join(home, 'examples/shop/postgres.js'), 'utf8'),
  'query.js': query,
  'web.js': web,
  'sql.js': `import { query } from './query.js';
for (const row of await query(process.argv[2])) console.log(Object.values(row).join());\n`,
};

/** The application of `make lab-database`, with its checkout and its visitor. It has no compose file. */
export class Shop {
  readonly lab: Lab;
  readonly site: Site;
  readonly visitor: Visitor;
  readonly #checkout: string;

  /** `dir`: gets the checkout and the backups. */
  constructor(lab: Lab, dir: string) {
    this.lab = lab;
    this.site = new Site(lab.machines.slice(0, 1), dir);
    this.visitor = startVisitor(lab, 'https://shop.localhost');
    this.#checkout = join(dir, 'shop');
    this.write(files);
  }

  write(more: Readonly<Record<string, string>>): void {
    for (const [path, text] of Object.entries(more)) {
      mkdirSync(dirname(join(this.#checkout, path)), { recursive: true });
      writeFileSync(join(this.#checkout, path), text);
    }
  }

  /** Runs a line of a shell in the checkout, and returns its output. Errors: if it fails. */
  async type(line: string): Promise<string> {
    const start = () => this.site.desk.start(['sh', '-ec', line], { cwd: this.#checkout });
    // The rehearsal of a backup starts a second Patroni, which can take ten minutes on a busy host.
    const { code, stdout, stderr } = await runProcess(start, { timeoutMs: 2 * stepMsMax });
    if (process.env['VERBOSE'] === '1')
      print(
        `$ ${line}  # ended after ${Math.round(process.uptime())} s\n${stdout.slice(-2_000)}${stderr}`,
      );
    assert.equal(code, 0, `${line}\n${stdout}\n${stderr}`);
    return stdout;
  }

  /** Runs a statement with the login that the application has. */
  async sql(text: string): Promise<string> {
    return (await this.site.run('compose -p shop exec -T web node sql.js', text)).trim();
  }

  async majorVersion(): Promise<string> {
    return (await this.sql('show server_version')).slice(0, 2);
  }

  /** Waits until the visitor can write through every node, and looks for all that was ever confirmed. */
  async requireAllOrders(title: string): Promise<void> {
    await this.visitor.untilWriting(this.site.members);
    const ids = this.visitor.ids();
    const lists = {
      rows: await this.sql('select id from orders'),
      files: await this.site.run('compose -p shop exec -T web ls uploads'),
    };
    for (const [kind, text] of Object.entries(lists)) {
      const stored = new Set(text.split('\n'));
      const { length } = ids.filter((id) => !stored.has(id));
      assert.equal(length, 0, `after ${title}, ${length} of ${ids.length} confirmed ${kind} are lost`);
    }
    print(
      `ok ${title}: all ${ids.length} rows and files are there after ${Math.round(process.uptime())} s`,
    );
  }

  async untilNoProblem(): Promise<void> {
    const status = () => this.site.look('status');
    await eventually(status, (text) => text.includes('No problems'), 240_000);
  }
}
