import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type InputOptions, type OutputOptions, rolldown, type RolldownOutput } from 'rolldown';
import { replaceBuild } from './replace-build.ts';
import { buildUi } from './ui.ts';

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
  'mount-worker': 'src/engine/volume/mount-worker.ts',
  'layer-worker': 'src/engine/image/layer-worker.ts',
};

/**
 * A process that each build starts. CommonJS, because Node's loader for ES modules takes 20 ms, and in one file.
 */
const buildWorker = { 'file-worker': 'src/engine/build/file-worker.ts' };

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
    // Each by itself: chunks that it shared with the daemon would make that load more.
    for (const worker of [
      { 'source-worker': 'src/cli/source-worker.ts' },
      { 'acme-worker': 'src/manager/certificates/acme-worker.ts' },
    ])
      await write(
        { input: inputOf(worker) },
        { dir, format: 'esm', entryFileNames: '[name].js', codeSplitting: false },
      );
    await buildUi(join(dir, 'ui'));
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
    },
    {
      dir,
      format: 'cjs',
      entryFileNames: 'command/[name]-[hash].cjs',
      chunkFileNames: 'command/[name]-[hash].cjs',
      codeSplitting: { groups },
      // Node reads a file faster if all of it is ASCII.
      minify: { compress: true, mangle: false, codegen: { removeWhitespace: true, asciiOnly: true } },
    },
  );
  const main = output.find((one) => one.type === 'chunk' && one.isEntry)?.fileName ?? '';
  writeFileSync(join(dir, 'command.txt'), main);
  await write(
    { input: inputOf({ flotilla: 'src/cli/start.ts' }) },
    { dir, format: 'cjs', entryFileNames: '[name].cjs', codeSplitting: false },
  );
}

/**
 * Finding and reading a file takes 0.2 ms, so what the frequent commands load is combined. Each group has the modules
 * that match and all that they import, unless an earlier group has them.
 */
const groups = [
  {
    name: 'common',
    test: /src\/(?:cli\/(?:run|daemon-client|filters|refuse-flags)|base\/(?:base64|clean-path|compare-text|duration|units)|api\/progress|model\/service-kinds)\.ts$/,
  },
  {
    name: 'lists',
    test: /src\/(?:api\/(?:containers|container-texts|services)|cli\/print\/(?:rows|container-rows))\.ts$/,
  },
  { name: 'short-syntax', test: /src\/spec\/short\/(?:device|extra-hosts|port|volume)\.ts$/ },
  { name: 'changes', test: /src\/(?:api\/runs|cli\/registry-logins)\.ts$/ },
  { name: 'run', test: /src\/cli\/commands\/run\.ts$/ },
  { name: 'project-files', test: /src\/deploy\/read-project\.ts$/ },
  { name: 'project', test: /src\/cli\/compose\/project-name\.ts$/ },
];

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
