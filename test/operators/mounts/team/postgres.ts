import { existsSync, mkdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs';

export type Answer = { readonly code: number; readonly output: string };
type Content = {
  readonly passwords: Readonly<Record<string, string>>;
  readonly rows: readonly string[];
};

/** A PostgreSQL server with one table. As the real one, it writes to its files at each start. */
export class Postgres {
  readonly #dir: string;
  readonly #nowMs: () => number;

  constructor(dir: string, nowMs: () => number) {
    this.#dir = dir;
    this.#nowMs = nowMs;
  }

  /** Only the first start reads the password. false: the files are of another version. */
  start({ PG_MAJOR: major, POSTGRES_PASSWORD: password }: Record<string, string>): boolean {
    if (!existsSync(`${this.#dir}/PG_VERSION`)) {
      mkdirSync(this.#dir, { recursive: true });
      this.#write('PG_VERSION', major);
      this.#write('content', JSON.stringify({ passwords: { app: password }, rows: [] }));
    }
    this.#change({});
    return readFileSync(`${this.#dir}/PG_VERSION`, 'utf8') === major;
  }

  accepts(user: string, password: string): boolean {
    return password === this.#content.passwords[user];
  }

  /** As with the recipe, the first user keeps the password of its container. */
  dump({ hasUsers }: { readonly hasUsers: boolean }): string {
    const users = Object.entries(this.#content.passwords)
      .filter(([user]) => hasUsers && user !== 'app')
      .map(([user, password]) => `create user ${user} password '${password}'`);
    const insertions = this.#content.rows.map((one) => `insert into orders values ('${one}')`);
    return ['truncate orders', ...insertions, ...users].join('\n');
  }

  /** In: one statement on each line. */
  run(statements: string): Answer {
    let output = '';
    for (const line of statements.split('\n')) {
      const [[verb, noun, user], value] = [line.split(' '), line.split("'")[1]];
      if (verb === 'select') output += this.#content.rows.map((one) => `${one}\n`).join('');
      else if (verb === 'insert') this.#change({ rows: [...this.#content.rows, value] });
      else if (verb === 'truncate') this.#change({ rows: [] });
      else if (noun === 'user')
        this.#change({ passwords: { ...this.#content.passwords, [user]: value } });
      else if (verb !== 'create' && line !== '') return { code: 1, output: `syntax error: ${line}` };
    }
    return { code: 0, output };
  }

  get #content(): Content {
    return JSON.parse(readFileSync(`${this.#dir}/content`, 'utf8'));
  }

  #change(change: Partial<Content>): void {
    this.#write('content', JSON.stringify({ ...this.#content, ...change }));
  }

  #write(name: string, text: string): void {
    const [path, time] = [`${this.#dir}/${name}`, new Date(this.#nowMs())];
    writeFileSync(path, text);
    for (const one of [path, this.#dir]) utimesSync(one, time, time);
  }
}
