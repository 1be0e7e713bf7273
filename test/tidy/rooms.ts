import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join, relative } from 'node:path';

export const root: string = join(import.meta.dirname, '..', '..');

/**
 * The permitted imports, as in the table of docs/internals/architecture.md. `cluster/lower` and `cluster/restart` are
 * parts of a room that others may use.
 */
export const mayImport: Readonly<Record<string, readonly string[]>> = {
  base: [],
  model: ['base'],
  raft: ['base'],
  os: ['base'],
  trust: ['base'],
  signing: ['base', 'model'],
  spec: ['base', 'model'],
  graph: ['base', 'model'],
  dockerfile: ['base', 'model'],
  kubernetes: ['base', 'model'],
  init: ['base', 'model', 'spec', 'dockerfile'],
  cluster: ['base', 'model', 'graph', 'spec/hash'],
  api: ['base', 'model'],
  rpc: ['os'],
  docker: ['base', 'model', 'api', 'rpc/protobuf', 'rpc/method'],
  wire: ['base', 'model', 'os'],
  net: ['base', 'model', 'os'],
  ingress: ['base', 'model', 'os'],
  engine: ['base', 'model', 'os', 'net'],
  manager: ['base', 'model', 'raft', 'cluster', 'os', 'trust', 'wire', 'rpc'],
  agent: ['base', 'model', 'cluster/lower', 'cluster/restart', 'os', 'wire', 'net', 'ingress', 'engine'],
  membership: ['base', 'model', 'api', 'os', 'trust', 'wire', 'net', 'manager'],
  actions: [
    'base',
    'model',
    'graph',
    'api',
    'dockerfile',
    'os',
    'trust',
    'wire',
    'net',
    'ingress',
    'engine',
    'manager',
    'agent',
    'membership',
    'signing',
    'cluster',
  ],
  server: ['base', 'model', 'api', 'docker', 'os', 'trust', 'wire', 'rpc', 'membership', 'actions'],
  daemon: [
    'base',
    'model',
    'api',
    'os',
    'trust',
    'wire',
    'net',
    'ingress',
    'engine',
    'manager',
    'agent',
    'membership',
    'actions',
    'server',
  ],
  deploy: ['base', 'model', 'api', 'spec', 'graph', 'dockerfile', 'init', 'os'],
  cli: [
    'base',
    'model',
    'api',
    'spec',
    'graph',
    'dockerfile',
    'init',
    'os',
    'wire',
    'docker',
    'deploy',
    'signing',
    'kubernetes',
  ],
  ui: ['base', 'model', 'api', 'spec/print', 'spec/dotenv'],
};

/** Third-party packages, and the only rooms that may import each of them. */
export const packageOwner: Readonly<Record<string, string>> = {
  yaml: 'spec engine',
  protobufjs: 'rpc',
  ws: 'wire',
  commander: 'cli',
  koffi: 'os',
  croner: 'manager',
  '@sigstore': 'signing',
  '@noble': 'signing',
  'openid-client': 'server',
  '@prometheus-io': 'server',
  'acme-client': 'manager',
  nodemailer: 'actions',
  semver: 'init',
  'smol-toml': 'init',
  ...Object.fromEntries(
    '@codemirror @dagrejs @lezer @tanstack @xterm codemirror diff lucide-react react react-dom uplot wouter'
      .split(' ')
      .map((name) => [name, 'ui']),
  ),
};

export const brains: readonly string[] = [
  'spec',
  'graph',
  'dockerfile',
  'cluster',
  'raft',
  'kubernetes',
  'init',
];

export type SourceFile = {
  readonly path: string;
  readonly room: string;
  readonly text: string;
  readonly imports: readonly string[];
};

export function sourceFiles(): SourceFile[] {
  return walk(join(root, 'src'))
    .filter((path) => /\.tsx?$/.test(path))
    .map((absolute) => {
      const path = relative(join(root, 'src'), absolute);
      const text = readFileSync(absolute, 'utf8');
      return { path, room: path.split('/')[0] ?? '', text, imports: importsOf(text) };
    });
}

/** Module names after `from` or in `import('…')`, including type-only imports. */
export function importsOf(text: string): string[] {
  const found = text.matchAll(
    /(?:^|\n)\s*(?:import|export)\s[^'"`;]*?from\s*['"]([^'"]+)['"]|import\(\s*['"]([^'"]+)['"]\s*\)|(?:^|\n)\s*import\s+['"]([^'"]+)['"]/g,
  );
  return Array.from(found, (match) => match[1] ?? match[2] ?? match[3] ?? '');
}

/** The file without comments and the contents of strings, for searching identifiers. */
export function codeOnly(text: string): string {
  return text
    .replace(/\/\*[\s\S]*?\*\//g, ' ')
    .replace(/(^|[^:'"`\\])\/\/[^\n]*/g, '$1')
    .replace(/'(?:[^'\\\n]|\\.)*'|"(?:[^"\\\n]|\\.)*"/g, "''");
}

export function walk(dir: string): string[] {
  return readdirSync(dir)
    .sort()
    .flatMap((name) => {
      const path = join(dir, name);
      if (name === 'node_modules' || name === 'generated') return [];
      return statSync(path).isDirectory() ? walk(path) : [path];
    });
}
