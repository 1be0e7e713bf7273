import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { cacheDir, makeWheels, npmCache, pythonPrefix } from './package-index.ts';

export type Project = {
  /** A shell script that writes the directory `app`. */
  readonly generator: string;
  readonly port: number;
  /** A path → a text of its answer. The first one gets the load. */
  readonly pages: Readonly<Record<string, string>>;
  /** What the next push changes: a file, and a text in it. The page at `path` then has the word `changed`. */
  readonly change: Readonly<Record<'file' | 'from' | 'to' | 'path', string>>;
};

const express = 'npx -y express-generator@4 --view=pug --git app && cd app && npm install';

export const projects: Readonly<Record<string, Project>> = {
  express: {
    generator: express,
    port: 3000,
    pages: { '/': 'Welcome to Express' },
    change: { file: 'routes/index.js', from: 'Express', to: 'changed', path: '/' },
  },
  django: {
    generator: 'mkdir app && "$PYTHON/bin/django-admin" startproject mysite app',
    port: 8000,
    pages: { '/admin/login/': 'Django administration', '/static/admin/css/base.css': 'body' },
    change: {
      file: 'mysite/urls.py',
      from: 'urlpatterns = [',
      to: 'admin.site.site_header = "changed"\nurlpatterns = [',
      path: '/admin/login/',
    },
  },
  flask: {
    generator: `mkdir app && cd app
      printf '[project]\\nname = "app"\\ndependencies = ["flask"]\\n' >pyproject.toml
      printf 'from flask import Flask\\napp = Flask(__name__)\\napp.get("/")(lambda: "Hello")\\n' >app.py`,
    port: 8000,
    pages: { '/': 'Hello' },
    change: { file: 'app.py', from: 'Hello', to: 'changed', path: '/' },
  },
  html: {
    generator: 'mkdir app && echo Hello >app/index.html && echo About >app/about.html',
    port: 8080,
    pages: { '/': 'Hello', '/about': 'About' },
    change: { file: 'index.html', from: 'Hello', to: 'changed', path: '/' },
  },
  vite: {
    generator: 'npx -y create-vite app --template react-ts --no-interactive && cd app && npm install',
    port: 8080,
    pages: { '/': '<title>app', '/a/route': '<title>app' },
    change: { file: 'index.html', from: 'app', to: 'changed', path: '/' },
  },
  next: {
    // The other templates download fonts during the build.
    generator: 'npx -y create-next-app app --yes --empty --disable-git --use-npm',
    port: 3000,
    pages: { '/': 'Hello' },
    change: { file: 'app/page.tsx', from: 'Hello', to: 'changed', path: '/' },
  },
};

/** The directory of a project, as its generator has left it. It is made once, and its packages are in the index. */
export async function generatedProject(name: string): Promise<string> {
  const dir = join(cacheDir, name);
  if (['django', 'flask'].includes(name)) await makeWheels();
  if (existsSync(dir)) return dir;
  const cwd = `${dir}.new`;
  rmSync(cwd, { recursive: true, force: true });
  mkdirSync(cwd, { recursive: true });
  const env = {
    ...process.env,
    CI: '1',
    NEXT_TELEMETRY_DISABLED: '1',
    PYTHON: name === 'django' ? await pythonPrefix() : '',
    npm_config_cache: npmCache,
    npm_config_audit: 'false',
    npm_config_update_notifier: 'false',
    npm_config_omit_lockfile_registry_resolved: 'true',
  };
  await promisify(execFile)('sh', ['-ec', projects[name].generator], { cwd, env });
  rmSync(join(cwd, 'app/node_modules'), { recursive: true, force: true });
  renameSync(join(cwd, 'app'), dir);
  rmSync(cwd, { recursive: true });
  return dir;
}
