import { execFileSync, spawnSync } from 'node:child_process';
import { pyprojectOf } from '../../src/init/python-manifests.ts';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { generate } from '../../src/init/generate.ts';
import { folderOf } from './folder.ts';

const made = (files, options = {}) =>
  generate(folderOf({ 'requirements.txt': 'flask', ...files }), { suggest: (one) => one, ...options });
const flask = 'app = Flask(__name__)\n';

test.for([
  [{ 'run.py': flask, 'web/app.py': flask }, / web.app:app$/],
  [{ 'mock.py': flask, 'wsgi.py': 'app = create_app("a")' }, / wsgi:app$/],
  [{ 'app.py': 'def create_app(a: dict[str, int] | None = None):\n  Flask()' }, /'app:create_app/],
  [{ 'todo.py': flask }, /^gunicorn .* todo:app$/],
  [{ 'shop/__init__.py': 'def create_app(config=None):\n  Flask()' }, / 'shop:create_app\(\)'$/],
  [
    {
      'shop/__init__.py': 'def create_app(name: type[A] | None):\n  Flask()',
      'site.py': 'app = create_app("a")',
    },
    / site:app$/,
  ],
  [
    { 'requirements.txt': 'fastapi', 'app/main.py': 'app = get_application()' },
    /^uvicorn .* app.main:app$/,
  ],
  [{ 'src/main.py': 'from .db import a\napp = FastAPI()' }, / src.main:app$/],
  [{ 'src/main.py': 'from db import a\napp = FastAPI()' }, / main:app$/],
] as const)('%j is started by %s', ([files, start]) => {
  expect(made(files).start).toMatch(start);
});

test('Flask runs in one process', () => {
  expect(made({ 'app.py': flask }).start).not.toContain('--workers');
});

test("Django's uploads get a warning until the user has decided whether they are public", () => {
  const files = {
    'manage.py': "('DJANGO_SETTINGS_MODULE', 'a.settings')",
    'a/settings.py': 'MEDIA_ROOT = "m"',
  };
  expect(made(files, { variablesOf: 'shop' }).warnings.join()).toContain(
    'env set shop DJANGO_PUBLIC_MEDIA=1',
  );
  expect(made(files, { variables: ['DJANGO_PUBLIC_MEDIA'] }).warnings).toEqual([]);
});

const hasPython = spawnSync('python3', ['-V']).status === 0;

test.runIf(hasPython)("Django's sources are not published as uploads", () => {
  const cwd = mkdtempSync(join(tmpdir(), 'media-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  writeFileSync(join(cwd, 'manage.py'), '');
  const { dockerfile } = made({ 'manage.py': "('DJANGO_SETTINGS_MODULE', 'a.settings')" });
  const [guard] = /^if .*DJANGO_PUBLIC_MEDIA.*(?:\n .*)+/m.exec(dockerfile);
  const middlewareFor = (root) =>
    execFileSync('python3', {
      input: `import os\nMIDDLEWARE, MEDIA_ROOT = [], "${root}"\n${guard}\nprint(MIDDLEWARE)`,
      env: { ...process.env, DJANGO_PUBLIC_MEDIA: '1' },
      cwd,
      stdio: 'pipe',
    }).toString();
  expect(() => middlewareFor('.')).toThrow('would publish the sources');
  expect(middlewareFor('media')).toContain('public_media');
});

test('Django runs in the directory of manage.py', () => {
  const { start } = made({ 'src/manage.py': "('DJANGO_SETTINGS_MODULE', 'a.settings')" });
  expect(start).toMatch(/^env -C src\/ python manage.py collectstatic .* && env -C src\/ gunicorn /);
});

test("Django's committed database gets a warning that says how to get an account", () => {
  const { warnings } = made(
    { 'manage.py': "('DJANGO_SETTINGS_MODULE', 'a.settings')", 'db.sqlite3': '' },
    { owner: 'shop' },
  );
  expect(warnings).toEqual([expect.stringContaining('-p shop web python manage.py createsuperuser')]);
});

test('`dynamic` in a pyproject.toml may hold tables', () => {
  const folder = folderOf({ 'pyproject.toml': '[project]\ndynamic = [{a = 1}, "dependencies"]' });
  expect(pyprojectOf(folder).dependencies).toBe('dynamic');
});
