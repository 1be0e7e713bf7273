// main.ts MIRROR [NAME,…]: takes real projects from a fresh repository to HTTPS, PostgreSQL and a proved backup, with
// five commands that change something. VERBOSE=1 shows all output.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { patiently } from '../apps/application.ts';
import { print, timed } from '../demo-print.ts';
import { openLab } from '../lab.ts';
import { type Project, projects } from './projects.ts';
import { openWorld, type World } from './world.ts';
import { printTotals } from '../../totals.ts';

type Repository = Awaited<ReturnType<World['repository']>>;

/** One application in the lab. */
class Story {
  readonly #world: World;
  readonly #name: string;
  readonly #project: Project;
  readonly #repository: Repository;

  constructor(world: World, { name, project, repository }) {
    this.#world = world;
    this.#name = name;
    this.#project = project;
    this.#repository = repository;
    world.resolve(`${name}.test`);
  }

  /** The domain is added while the first run is still building. */
  async deployWithInit(): Promise<string> {
    const { flotilla, laptop } = this.#world;
    const { dir, url, commit } = this.#repository;
    const name = this.#name;
    await flotilla(['init', '--with', 'postgres'], { on: laptop, cwd: dir });
    await commit();
    await flotilla(['git', 'add', name, url]);
    const target = `--service web --port ${this.#project.port}`;
    await flotilla(`ingress add ${name} ${name}.test ${target}`.split(' '), { mayWarn: true });
    await flotilla(['git', 'logs', '--follow', name]);
    await this.#verifyPages();
    return 'init, git add, ingress add: HTTPS answers';
  }

  async deployWithoutFiles(): Promise<string> {
    const { flotilla } = this.#world;
    const name = this.#name;
    await this.#repository.commit();
    await flotilla(['git', 'add', name, this.#repository.url]);
    assert.match(await flotilla(['git', 'logs', '--follow', name]), /dockerfile_inline/);
    await flotilla(['database', 'add', name, 'postgres']);
    await flotilla(['ingress', 'add', name, `${name}.test`]);
    await this.#verifyPages();
    return 'git add, database add, ingress add: HTTPS answers';
  }

  async addRedis(): Promise<string> {
    const { flotilla } = this.#world;
    const exec = (line: string) => flotilla(`compose -p ${this.#name} exec -T ${line}`.split(' '));
    await flotilla(['database', 'add', this.#name, 'redis']);
    const url = (await exec('web printenv REDIS_URL')).trim();
    assert.match(
      await exec(`redis env -u REDISCLI_AUTH redis-cli --no-auth-warning -u ${url} ping`),
      /^PONG/,
    );
    return 'database add: Redis answers';
  }

  async backUp(): Promise<string> {
    const { flotilla } = this.#world;
    const name = this.#name;
    await this.#sql("create table words (word text); insert into words values ('first')");
    const check = 'db: psql -U app -tAc "table words" | grep first';
    await flotilla([
      'backup',
      'schedule',
      name,
      '--cron',
      '0 0 29 2 *',
      '--application',
      name,
      '--init',
      '--check',
      check,
    ]);
    await flotilla(['backup', 'run', name]);
    return 'backup schedule, backup run: the restore is proved';
  }

  async pushAgain(): Promise<string> {
    const { flotilla, underLoad, visit } = this.#world;
    const { file, from, to, path } = this.#project.change;
    const source = join(this.#repository.dir, file);
    writeFileSync(source, readFileSync(source, 'utf8').replaceAll(from, to));
    await this.#repository.commit();
    const url = `https://${this.#name}.test`;
    const [page] = Object.keys(this.#project.pages);
    const answers = await underLoad(`${url}${page}`, () => flotilla(['git', 'sync', this.#name]));
    assert.deepEqual(
      answers.filter((one) => one !== 'ok'),
      [],
    );
    assert.match(await visit(`${url}${path}`), /changed/);
    assert.equal(await this.#sql('table words'), 'first');
    return `the next push keeps the domain and the rows: ${answers.length} requests, 0 failed`;
  }

  async runInDocker(): Promise<string> {
    const { laptop, shell } = this.#world;
    const docker = await this.#world.docker();
    const compose = async (line: string) => {
      const words = ['compose', '--project-directory', this.#repository.dir, ...line.split(' ')];
      const { code, stdout, stderr } = await docker.run(words, { timeoutMs: 1_200_000 });
      assert.equal(code, 0, stdout + stderr);
      assert.doesNotMatch(stderr, /level=warning|WARN:/);
      return stdout;
    };
    await compose('up -d --wait');
    const { port, change } = this.#project;
    assert.match(await shell(laptop, `curl -fsS http://localhost:${port}${change.path}`), /changed/);
    assert.notEqual((await compose('exec -T web id -u')).trim(), '0');
    await compose('stop web');
    // 137 would mean that the server was killed, because it had not got the signal.
    assert.match(await compose('ps -a --format {{.ExitCode}} web'), /^(?:0|143)$/m);
    await compose('down -v');
    return 'Docker Compose runs the same files';
  }

  async preview(): Promise<string> {
    const { flotilla, resolve, visit } = this.#world;
    const name = this.#name;
    resolve('cart.preview.test');
    await this.#repository.git('branch', 'cart');
    await flotilla(`git update ${name} --previews cart --preview-domain preview.test`.split(' '));
    await patiently(() => visit('https://cart.preview.test/'), 600_000);
    const preview = `${name}_git-preview-cart`;
    await flotilla(['git', 'logs', '--follow', preview]);
    assert.notEqual(await this.#databaseUrl(preview), await this.#databaseUrl(name));
    assert.equal(await this.#sql("select to_regclass('words') is null", preview), 't');
    await flotilla(['git', 'update', name, '--no-previews']);
    return 'a preview has a host, a database and a password of its own';
  }

  /** The empty server first generates a password of its own, which the restore has to replace. */
  async restore(): Promise<string> {
    const { flotilla, heir } = this.#world;
    const name = this.#name;
    const run = (line: string) => flotilla(line.split(' '), { on: heir, mayWarn: true });
    await run(`git add ${name} ${this.#repository.url}`);
    await run(`git logs --follow ${name}`);
    await run(`compose -p ${name} restore`);
    await run(`permit add ${name} domain=${name}.test`);
    await run(`git sync ${name}`);
    assert.equal(await this.#sql('table words', name, heir), 'first');
    assert.equal(await this.#databaseUrl(name, heir), await this.#databaseUrl(name));
    assert.match(await run('ingress ls'), new RegExp(`${name}\\.test`));
    await run(`git rm ${name}`);
    await run(`compose -p ${name} down`);
    return 'another server restores the rows, the password and the domain, and its next push keeps them';
  }

  async #verifyPages(): Promise<void> {
    for (const [path, text] of Object.entries(this.#project.pages)) {
      const page = await patiently(
        () => this.#world.visit(`https://${this.#name}.test${path}`),
        120_000,
      );
      assert.ok(page.includes(text), page);
    }
  }

  async #databaseUrl(name: string, on = this.#world.server): Promise<string> {
    return (
      await on.ok(['compose', '-p', name, 'exec', '-T', 'web', 'printenv', 'DATABASE_URL'])
    ).trim();
  }

  /** Connects as the application does. */
  async #sql(statement: string, name = this.#name, on = this.#world.server): Promise<string> {
    const psql = ['psql', await this.#databaseUrl(name, on), '-v', 'ON_ERROR_STOP=1', '-tAc', statement];
    return (await on.ok(['compose', '-p', name, 'exec', '-T', 'db', ...psql])).trim();
  }
}

const usual = ['deployWithInit', 'backUp', 'pushAgain', 'runInDocker'] as const;
const scenes = {
  express: { project: 'express', steps: [...usual, 'restore'] },
  // Here, the database and the domain are only in the override file.
  bare: {
    project: 'express',
    steps: ['deployWithoutFiles', 'backUp', 'pushAgain', 'preview', 'restore'],
  },
  django: { project: 'django', steps: usual },
  flask: { project: 'flask', steps: ['deployWithInit', 'addRedis'] },
  html: { project: 'html', steps: ['deployWithoutFiles'] },
  vite: { project: 'vite', steps: usual },
  next: { project: 'next', steps: usual },
};

const [mirror, only = ''] = process.argv.slice(2);
const chosen = only === '' ? Object.keys(scenes) : only.split(',');
for (const name of chosen)
  assert.ok(name in scenes, `there is no scene ${name}; there are ${Object.keys(scenes).join(', ')}`);
const lab = await openLab({ nodes: 4, mirror });
process.once('SIGINT', () => void lab.close().then(() => process.exit(130)));
let failed = 0;
try {
  const world = await openWorld(lab, mirror);
  for (const name of chosen) {
    print(name);
    try {
      const { project, steps } = scenes[name];
      const repository = await world.repository(name, project);
      const story = new Story(world, { name, project: projects[project], repository });
      for (const step of steps) await timed(() => story[step]());
    } catch (error) {
      failed += 1;
      const logs = await world.server.run(['compose', '-p', name, 'logs', '--tail', '15']);
      print(`FAILED ${name}: ${error.stack}\n${logs.stdout}`);
    }
    for (const line of [`git rm ${name}`, `compose -p ${name} down`])
      await world.server.run(line.split(' '));
  }
  world.close();
} finally {
  await lab.close();
}
process.exit(printTotals(chosen.length - failed, failed));
