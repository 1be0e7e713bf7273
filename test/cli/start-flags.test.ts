import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { cachedDataVersionTag } from 'node:v8';
import { expect, test } from 'vitest';

const path = join(import.meta.dirname, '..', '..', 'bin', 'flotilla');
const launcher = readFileSync(path, 'utf8');

test('Node accepts the compiled code of its own modules with the flags of the command', () => {
  const flags = /exec .*"\$node" (.*) -- .*flotilla\.cjs/.exec(launcher)?.[1]?.split(' ') ?? [];
  expect(flags).not.toEqual([]);
  const tag = execFileSync(
    process.execPath,
    [...flags, '-p', "require('node:v8').cachedDataVersionTag()"],
    { encoding: 'utf8', env: {} },
  );
  expect(Number(tag)).toBe(cachedDataVersionTag());
});

test('a flag that Node.js does not know is left out, and the others stay', () => {
  const script = join(import.meta.dirname, '../../packaging/known-flags.sh');
  const flags = ['--max-semi-space-size=2', '--dropped-by-v8=2', '--v8-pool-size=1'];
  const printed = execFileSync(script, [process.execPath, ...flags, '--', '-', 'two words'], {
    input: 'console.log(JSON.stringify([process.execArgv, process.argv.at(-1)]))',
    encoding: 'utf8',
  });
  expect(JSON.parse(printed)).toEqual([['--max-semi-space-size=2', '--v8-pool-size=1'], 'two words']);
});

test('a chosen Node.js that is too old is skipped with a warning', () => {
  const { stdout, stderr, status } = spawnSync(path, ['version'], {
    encoding: 'utf8',
    env: { ...process.env, FLOTILLA_NODEJS: '/bin/false' },
  });
  expect(stderr).toBe(
    'flotilla: warning: FLOTILLA_NODEJS (/bin/false) is not Node.js 26 or later, so it is not used\n',
  );
  expect(stdout).toContain('(Node.js v26.');
  expect(status).toBe(0);
});
