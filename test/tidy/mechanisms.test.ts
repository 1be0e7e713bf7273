import { expect, test } from 'vitest';
import { sourceFiles } from './rooms.ts';

// The page runs in a browser, and has no injected clock.
const files = sourceFiles().filter((file) => !file.path.startsWith('ui/'));
const filesWith = (pattern: RegExp): string[] =>
  files
    .filter((file) => pattern.test(file.text))
    .map((file) => file.path)
    .sort();

test('deadlines come from timeout() in base/clock.ts', () => {
  expect(filesWith(/AbortSignal\.timeout/)).toEqual([]);
  // These timers start later than the signal that they abort, or start again and again.
  const restarted = [
    'actions/logs/read-output.ts',
    'engine/logs/drivers/forwarder.ts',
    'manager/planner.ts',
    'membership/call-deadlines.ts',
    'membership/managers.ts',
  ];
  const handMade = filesWith(/(?:\.after\(\s*[^,\n]+,|setTimeout\()\s*\(\) =>\s*[\w.#]+\.abort\(/);
  expect(handMade.filter((path) => !restarted.includes(path))).toEqual(['base/clock.ts']);
});

test('only os/worker-files.ts knows where the files of workers are', () => {
  expect(filesWith(/import\.meta\.url/)).toEqual([
    'os/libc.ts',
    'os/worker-files.ts',
    'server/web/page-files.ts',
  ]);
});

test('only base/compare-text.ts makes a collator, and no file loads the tables of Intl at its start', () => {
  expect(filesWith(/Intl\.Collator|numeric: true/)).toEqual(['base/compare-text.ts']);
  expect(filesWith(/^(?:export )?(?:const|let) .*new Intl\./m)).toEqual([]);
});

test('isWithin is written once', () => {
  expect(filesWith(/`\$\{[\w.]+\}\/`\.startsWith\(`/)).toEqual([]);
});

test('only model/data/mount-kinds.ts decides what a mount of a compose file is', () => {
  // These parse, check, print or convert the field itself.
  const formats = [
    'spec/',
    'docker/',
    'dockerfile/',
    'cli/run/mount-flag.ts',
    'cli/commands/import-docker/',
    'cluster/lower/mounts.ts',
    'engine/container/placed-mounts.ts',
    'model/support/values.ts',
  ];
  const guesses = filesWith(/\btype(?:'\])? [=!]== 'bind'|'bind'[^\n]*\.includes\([\w.]*type\)/);
  expect(guesses.filter((path) => !formats.some((one) => path.startsWith(one)))).toEqual([
    'model/data/mount-kinds.ts',
  ]);
});

test.for([
  ['app-backups', /'\.\.\/(?:volume-data|recovery)\//],
  ['volume-data', /'\.\.\/(?:app-backups|recovery)\//],
  ['data-steps', /'\.\.\/(?:app-backups|volume-data|recovery|docker-import|standby)\//],
] as const)('actions/%s imports no other command on data', ([folder, pattern]) => {
  expect(filesWith(pattern).filter((path) => path.startsWith(`actions/${folder}/`))).toEqual([]);
});

test("only a user's command, or an operation with a stored record, stores a stop; all others take a hold", () => {
  expect(filesWith(/\bcontrol\.stop\(/)).toEqual([
    'actions/app-backups/end-restore.ts',
    'actions/app-backups/restore.ts',
    'actions/containers/container-commands.ts',
    'actions/containers/start-standalone.ts',
    'actions/databases/through-dump.ts',
    'actions/docker-import/undo.ts',
    'actions/projects/projects.ts',
    'actions/recovery/recover.ts',
  ]);
});
