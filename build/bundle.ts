import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type OutputOptions, rolldown, type RolldownOutput } from 'rolldown';
import { writeBinaryLocks } from './binary-locks.ts';
import { clientPackage } from './client-package.ts';
import { licensesOf } from './licenses.ts';
import { workerFiles } from '../src/os/worker-files.ts';
import { replaceBuild } from './replace-build.ts';
import { buildUi } from './ui.ts';

const root = join(import.meta.dirname, '..');

/**
 * The other processes and threads, which the daemon finds beside itself, by name. Each is one file: chunks that they
 * shared with the daemon would make all of them load more.
 */
const programs = [['store-ops.js', 'daemon/store-ops.ts'], ...Object.values(workerFiles)] as const;

const bundledModules = new Set<string>();

/** Bundles into dist/. Meanwhile, the previous build can be used. */
export async function bundle(): Promise<void> {
  const dist = join(root, 'dist');
  mkdirSync(join(root, '.cache'), { recursive: true });
  const dir = mkdtempSync(join(root, '.cache', 'build-'));
  try {
    // Hides the checkout's `"type": "module"`. NOTE: it names no type itself, because it stays for one more build, and
    // the files of an older version are ES modules.
    writeFileSync(join(dir, 'package.json'), '{}\n');
    await bundleCommand(dir);
    await write('src/daemon/main.ts', {
      dir,
      entryFileNames: 'daemon.js',
      chunkFileNames: 'chunks/[name]-[hash].cjs',
      codeSplitting: { groups: [{ name: 'node', tags: ['$initial'] }] },
    });
    for (const [name, source] of programs)
      await write(`src/${source}`, { dir, entryFileNames: name, codeSplitting: false });
    await buildUi(join(dir, 'ui'));
    const ofUi = readFileSync(join(dir, 'ui', 'licenses.md'), 'utf8');
    writeFileSync(join(dir, 'licenses.md'), `${licensesOf(bundledModules)}\n${ofUi}`);
    writeBinaryLocks(root, join(dir, 'binaries'));
    writeFileSync(join(dir, 'client.tar.gz'), clientPackage(root, dir));
    replaceBuild(dir, dist);
  } finally {
    rmSync(dir, { recursive: true });
  }
}

/** The command, with one chunk per subcommand, so that it only loads what it needs. */
async function bundleCommand(dir: string): Promise<void> {
  const { output } = await write('src/cli/main.ts', {
    dir,
    entryFileNames: 'command/[name]-[hash].cjs',
    chunkFileNames: 'command/[name]-[hash].cjs',
    codeSplitting: { groups },
  });
  const main = output.find((one) => one.type === 'chunk' && one.isEntry)?.fileName ?? '';
  writeFileSync(join(dir, 'command.txt'), main);
  await write('src/cli/start.ts', { dir, entryFileNames: 'flotilla.cjs', codeSplitting: false });
}

/**
 * Finding and reading a file takes 0.2 ms, so what the frequent commands load is combined. Each group has the modules
 * that match and all that they import, unless an earlier group has them.
 */
const groups = [
  {
    name: 'common',
    test: /src\/(?:cli\/(?:run|daemon-client|filters|refuse-flags)|base\/(?:base64|clean-path|compare-text|duration|shorten|units)|api\/image-transfers|model\/(?:(?:confine|services)\/names|services\/service-kinds))\.ts$/,
  },
  {
    name: 'lists',
    test: /src\/(?:api\/(?:containers|container-texts|services)|cli\/print\/(?:rows|container-rows))\.ts$/,
  },
  {
    name: 'short-syntax',
    test: /src\/spec\/short\/(?:device|extra-hosts|port|shell-words|volume)\.ts$/,
  },
  {
    name: 'changes',
    test: /src\/(?:api\/runs|model\/data\/mount-kinds|cli\/(?:registry-logins|run-change|option-key|print\/modes))\.ts$/,
  },
  { name: 'run', test: /src\/cli\/commands\/run\.ts$/ },
  // `build` needs these, but not the loader of compose files.
  {
    name: 'diagnostics',
    test: /src\/(?:cli\/(?:project-diagnostics|follow-deploy)|base\/(?:boolean|cidr|cycles|nearest))\.ts$/,
  },
  // `logs` and `exec` look for the link of a checkout, and read no compose file.
  { name: 'checkouts', test: /src\/(?:spec\/discover|os\/compose-host)\.ts$/ },
  { name: 'project-files', test: /src\/cli\/compose\/settings\.ts$/ },
  { name: 'project', test: /src\/deploy\/load-project\.ts$/ },
  { name: 'sent-files', test: /src\/api\/project-files\.ts$/ },
];

async function write(source: string, output: OutputOptions): Promise<RolldownOutput> {
  const build = await rolldown({
    input: join(root, source),
    platform: 'node',
    // koffi loads a native addon from its own directory.
    external: [/^node:/, 'koffi'],
    logLevel: 'warn',
    // Such as a use of `import.meta` that CommonJS has no equivalent for, and that would only fail when it runs.
    onLog: (_level, log, report) => report('error', log),
  });
  const written = await build.write({
    // Node's loader for ES modules takes 20 ms, and loads all that a built-in module would only load on demand: for
    // `node:http`, that is 14 MB of `fetch` and WebAssembly.
    format: 'cjs',
    strict: true,
    // V8 keeps the text of a file, with two bytes for each character if one of them needs that. Functions
    // keep their names, for stack traces.
    minify: {
      compress: { keepNames: { function: true, class: true } },
      mangle: { keepNames: true },
      codegen: { removeWhitespace: true, asciiOnly: true },
    },
    ...output,
  });
  for (const one of written.output)
    if (one.type === 'chunk') for (const id of one.moduleIds) bundledModules.add(id);
  await build.close();
  return written;
}
