import { execFileSync } from 'node:child_process';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { AppError } from '../../src/base/app-error.ts';
import { storeLink } from '../../src/cli/application/links.ts';
import { initCommand } from '../../src/cli/commands/init.ts';
import { loadProject } from '../../src/deploy/load-project.ts';
import { sourceFolder } from '../../src/deploy/source-folder.ts';
import { generate } from '../../src/init/generate.ts';
import { hasOptionValue } from '../../src/init/handed-file.ts';

function project(files: Record<string, string | Uint8Array>) {
  const cwd = mkdtempSync(join(tmpdir(), 'init-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(join(cwd, name, '..'), { recursive: true });
    writeFileSync(join(cwd, name), text);
  }
  const initIn = async (context: object, args: string[]) => {
    let text = '';
    const out = { write: (more) => void (text += more) };
    await initCommand.run(args, { cwd, env: {}, out, err: out, stdin: { isTTY: false }, ...context });
    return text;
  };
  const init = (...args: string[]) => initIn({}, args);
  return { cwd, init, initIn, read: (name: string) => readFileSync(join(cwd, name), 'utf8') };
}

const server = { 'package.json': '{"scripts": {"start": "node a.js"}}' };

test.for(['postgres,redis', 'mariadb'])('the files with %s load without a warning', async (kinds) => {
  const { cwd, init, read } = project(server);
  await init('--with', kinds);
  const first = await loadProject({ cwd, env: {} }, { services: [] }).next();
  expect(first.done).toBe(true);
  const password = /^DB_PASSWORD=(\w{64})$/m.exec(read('.env'))[1];
  expect(first.value.deployment.project.services.web.environment.DATABASE_URL).toContain(
    `:${password}@db:`,
  );
  expect(readdirSync(cwd).filter((name) => read(name).includes(password))).toEqual(['.env']);
  expect([statSync(join(cwd, '.env')).mode & 0o777, read('.gitignore')]).toEqual([0o600, '.env\n']);
});

test('existing files only get the lines that they lack', async () => {
  const { init, read } = project({
    Dockerfile: 'FROM a\n',
    '.env': 'DB_PASSWORD=mine',
    '.gitignore': '.env/\ndist',
    '.dockerignore': '.git\n',
  });
  expect(await init('--with', 'postgres', '--with', 'redis')).toContain('has no EXPOSE');
  expect(read('.env')).toMatch(/^DB_PASSWORD=mine\nREDIS_PASSWORD=\w+\n$/);
  expect(['Dockerfile', '.gitignore', '.dockerignore'].map(read)).toEqual([
    'FROM a\n',
    '.env/\ndist\n.env\n',
    '.git\n.env\n',
  ]);
});

test('a .env that is in git gets no password', async () => {
  const { cwd, init, read } = project({ ...server, '.env': 'TITLE=Shop\n' });
  execFileSync('sh', ['-c', 'git init -q && git add .env'], { cwd, env: { PATH: process.env['PATH'] } });
  expect(await init('--with', 'postgres')).toContain('warning: .env is in git');
  expect(read('.env')).toBe('TITLE=Shop\n');
});

test('.env stays out of a generated image, also without a password of ours', async () => {
  const { init, read } = project({ ...server, '.env': 'KEY=1', '.dockerignore': 'node_modules' });
  await init();
  expect(read('.dockerignore').split('\n')).toContain('.env');
});

test("PowerShell's requirements.txt is read", async () => {
  const list = Buffer.from('\ufeffFlask==3.1\r\npsycopg2==2.9\r\n', 'utf16le');
  const { init, read } = project({ 'requirements.txt': list, 'app.py': 'app = Flask(__name__)\r\n' });
  await init();
  expect(read('Dockerfile')).toContain('libpq5');
});

test.for([
  [{ ...server, 'docker-compose.yml': '' }, '--with postgres', 'docker-compose.yml exists'],
  [
    { ...server, 'compose.yaml': 'services: {a: {image: redis}}' },
    '--port 1',
    'does not build this project',
  ],
  [server, '--dir ../other', 'inside the repository'],
  [server, '--volume /app', 'would hide the code'],
  [server, '--with mongo', 'postgres, mariadb, redis'],
  [server, '--with postgres,mariadb', 'both be the service db'],
  [server, '--port 70000', 'from 1 to 65535'],
  [{ 'index.html': '' }, '--port 81', '--port is for servers'],
] as const)('%j with %s is refused, and nothing is written', async ([files, line, text]) => {
  const { cwd, init } = project(files);
  await expect(init(...line.split(' '))).rejects.toThrow(text);
  expect(readdirSync(cwd).sort()).toEqual(Object.keys(files).sort());
});

/** A checkout of `shop`, whose server has generated a file with these options. null: the server can't be reached. */
function linked(options: object | null) {
  const { cwd, initIn, read } = project({
    ...server,
    'a.js': 'process.env.DB_HOST',
    'site/index.html': '',
  });
  const env = { HOME: project({}).cwd };
  storeLink(env, { directory: cwd, server: null, application: 'shop' });
  const { compose } = generate(sourceFolder(cwd), { ...options, isOneFile: true, suggest: String });
  const path = '/shop/compose.generated.yaml';
  const source = { configFiles: [path], files: { [path]: Buffer.from(compose).toString('base64') } };
  const call = async () => ({ files: [], options: {}, revision: { source } });
  const daemon = async () =>
    options === null
      ? Promise.reject(new AppError({ code: 'CLI_REMOTE', message: 'no route' }))
      : { call };
  return { compose, read, init: (...args: string[]) => initIn({ env, daemon }, args) };
}

const remembered = { databases: ['postgres'], volumes: ['db.json'], migrateCommand: 'a $B', port: 4000 };

test('in a linked checkout, it writes the file that runs, and keeps its files out of the image', async () => {
  const { init, read, compose } = linked(remembered);
  expect(await init()).not.toContain('warning');
  expect(read('compose.yaml')).toBe(compose.replace(/# inputs.*\n/, ''));
  expect(read('.dockerignore')).toBe('.dockerignore\ncompose.yaml\ncompose.override.yaml\n');
  expect([4000, 'a $B', 3000, 'a'].map((one) => hasOptionValue(compose, one))).toEqual([
    true,
    true,
    false,
    false,
  ]);
});

test('it says what another file than the running one lacks', async () => {
  expect(await linked(remembered).init('--port', '80')).toMatch(
    /shop would lose .*DB_HOST, .*the mount "web-app-db.json:.*the command .*"a \$\$B"/,
  );
  expect(await linked(null).init()).toMatch(
    /^warning: .*not the one that shop was deployed with.*no route/,
  );
});

test('for another directory than that of the linked application, it asks for -p', async () => {
  const output = await linked(remembered).init('--dir', 'site');
  expect(output).toContain('is not built from site; deploy the new file with -p');
  expect(output).not.toMatch(/--file|add shop/);
});
