import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { type InputOptions, type OutputOptions, rolldown, type RolldownOutput } from 'rolldown';
import { errorCodes } from '../src/base/error-codes.ts';
import { replaceBuild } from './replace-build.ts';

const root = join(import.meta.dirname, '..');

/**
 * Entry points of long-running processes: the daemon, and each worker thread. The daemon finds workers beside
 * itself, by name.
 */
const daemons: Readonly<Record<string, string>> = {
  daemon: 'src/daemon/main.ts',
  'store-ops': 'src/daemon/store-ops.ts',
  'wal-worker': 'src/manager/store/wal-worker.ts',
  'heartbeat-worker': 'src/wire/heartbeat-worker.ts',
  'name-server': 'src/net/dns/name-server.ts',
  'layer-worker': 'src/engine/image/layer-worker.ts',
};

/**
 * A process that each build starts. CommonJS, because Node's loader for ES modules takes 20 ms, and in one file.
 */
const buildWorker = { 'file-worker': 'src/engine/build/file-worker.ts' };

/** Parts of Node that take milliseconds to load and that many commands never use. */
const lazyBuiltins = [
  'child_process',
  'crypto',
  'fs/promises',
  'http',
  'module',
  'net',
  'os',
  'timers/promises',
  'tty',
  'util',
  'worker_threads',
];

/** Bundles into dist/. Meanwhile, the previous build can be used. */
export async function bundle(): Promise<void> {
  const dist = join(root, 'dist');
  mkdirSync(join(root, '.cache'), { recursive: true });
  const dir = mkdtempSync(join(root, '.cache', 'build-'));
  try {
    await bundleCommand(dir);
    await write(
      { input: inputOf(daemons) },
      {
        dir,
        format: 'esm',
        entryFileNames: '[name].js',
        chunkFileNames: 'chunks/[name]-[hash].js',
      },
    );
    await write(
      { input: inputOf(buildWorker) },
      { dir, format: 'cjs', entryFileNames: '[name].cjs', codeSplitting: false },
    );
    replaceBuild(dir, dist);
  } finally {
    rmSync(dir, { recursive: true });
  }
}

/**
 * The command, with one chunk per subcommand, so that it only loads what it needs. CommonJS, because Node's
 * loader for ES modules takes 20 ms, and importing `node:fs` as a module also loads its streams.
 */
async function bundleCommand(dir: string): Promise<void> {
  const { output } = await write(
    {
      input: inputOf({ main: 'src/cli/main.ts' }),
      plugins: [
        withoutUnused,
        { name: 'lazy-builtins', renderChunk: (code) => ({ code: lazily(code), map: null }) },
      ],
    },
    {
      dir,
      format: 'cjs',
      entryFileNames: 'command/[name]-[hash].cjs',
      chunkFileNames: 'command/[name]-[hash].cjs',
      codeSplitting: { groups: together.map(({ name, test }) => ({ name, test })) },
    },
  );
  const main = output.find((one) => one.type === 'chunk' && one.isEntry)?.fileName ?? '';
  await write(
    {
      input: inputOf({ flotilla: 'src/cli/start.ts' }),
      plugins: [
        {
          name: 'main-file',
          renderChunk: (code) => ({ code: code.replace('command/MAIN', main), map: null }),
        },
      ],
    },
    { dir, format: 'cjs', entryFileNames: '[name].cjs', codeSplitting: false },
  );
}

/**
 * What the command never uses: the shape of a complete application, which it only sends, the shapes of a run's
 * messages, which have a frame each, and the descriptions of error codes, which are for docs/errors.md. Only
 * `store` needs the codes, and a table of them takes a millisecond to create.
 */
const withoutUnused = {
  name: 'without-unused',
  load: (id: string): string | null => {
    if (id.endsWith('/src/model/deployment-shape.ts'))
      return 'export const deploymentShape = undefined, standaloneShape = undefined;';
    if (id.endsWith('/src/base/error-codes.ts'))
      return `const codes = '${Object.keys(errorCodes).join(' ')}';
        export const isErrorCode = (text) => codes.split(' ').includes(text);`;
    return null;
  },
  transform: (code: string, id: string): string | null =>
    id.endsWith('/src/api/runs.ts')
      ? code.replace(/^import \{ (registryLogin|changeEvent) \} from .*$/gm, 'const $1 = undefined;')
      : null,
};

/**
 * Modules that the same commands load are combined into one file, because finding, reading and checking a
 * file takes 0.2 ms. The first matching group applies.
 */
const together: readonly { readonly name: string; readonly test: RegExp }[] = [
  {
    name: 'common',
    test: /src\/(?:cli\/(?:compose\/options|context|daemon-client|declaration|docker-config|filters|parse-command|refuse-flags|switches|print\/(?:error|plain-text|table|human))|wire\/http-client|api\/(?:client|operation|json-lines)|base\/(?:app-error|assert|compare-text|error-envelope|limits|parsed|record|shape|units)|os\/plain-file)\.ts$/,
  },
  // Most commands parse common arguments themselves, and only need commander for the others.
  { name: 'commander', test: /node_modules\/commander\// },
  // What `run` loads before it sends its request, and afterwards.
  {
    name: 'run',
    test: /src\/(?:api\/runs|base\/(?:csv|image-reference)|cli\/(?:absolute-path|detach-keys|env-file|read-pairs|registry-logins|commands\/run|run\/(?!follow-run)[^/]*)|os\/sync-files|spec\/short\/[^/]*)\.ts$/,
  },
  {
    name: 'attached',
    test: /src\/(?:cli\/(?:stream-session|print\/(?:modes|progress)|run\/follow-run)|os\/raw-terminal|wire\/frames)\.ts$/,
  },
  { name: 'compose', test: /src\/cli\/compose\/(?:program|settings)\.ts$/ },
  // NOTE: this group comes first, so that commands that only call the daemon don't load the compose file
  // parser.
  {
    name: 'calls',
    test: /src\/(?:api\/(?:containers|images|log-parameters|progress|projects|swarm)|cli\/print\/log-lines)\.ts$/,
  },
  { name: 'project', test: /src\/cli\/(?:compose\/(?:load-project|up)|project-diagnostics)\.ts$/ },
];

function lazily(code: string): string {
  let isUsed = false;
  const replaced = code.replaceAll(
    /\brequire\((["'`])node:([a-z_/]+)\1\)/g,
    (call: string, _quote: string, name: string) => {
      if (!lazyBuiltins.includes(name)) return call;
      isUsed = true;
      return `lazyBuiltin("node:${name}")`;
    },
  );
  return isUsed
    ? `const lazyBuiltin = (name) => new Proxy({}, { get: (_, key) => process.getBuiltinModule(name)[key] });\n${replaced}`
    : code;
}

async function write(input: InputOptions, output: OutputOptions): Promise<RolldownOutput> {
  const build = await rolldown({
    platform: 'node',
    // koffi loads a native addon from its own directory.
    external: [/^node:/, 'koffi'],
    logLevel: 'warn',
    ...input,
  });
  const written = await build.write({
    minify: { compress: true, mangle: false, codegen: true },
    ...output,
  });
  await build.close();
  return written;
}

function inputOf(entries: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(entries)
      .filter(([, file]) => existsSync(join(root, file)))
      .map(([name, file]) => [name, join(root, file)]),
  );
}
