#!/usr/bin/env node
// Starts the command of the client package, as bin/flotilla does for a complete installation.
const { statSync } = require('node:fs');
const { join } = require('node:path');

const main = join(__dirname, '..', 'dist', 'flotilla.cjs');
const args = process.argv.slice(2);

/** @param {string} message */
function fail(message) {
  process.stderr.write(`flotilla: ${message}\n`);
  process.exit(1);
}

if (Number.parseInt(process.versions.node, 10) < 26)
  fail(`this needs Node.js 26 or later, not ${process.version}`);
// NOTE: Node.js has taken this option for its own, and has emptied the pipe.
for (const [index, word] of args.entries()) {
  const file = word === '--env-file' ? args[index + 1] : /^--env-file=(.+)/.exec(word)?.[1];
  if (file !== undefined && statSync(file, { throwIfNoEntry: false })?.isFIFO() === true)
    fail('in the client package, --env-file takes no pipe; save the variables in a file');
}
// With compiler threads, Node.js may hang at exit: see bin/flotilla.
if (process.platform !== 'win32')
  process.execve(
    process.execPath,
    [process.execPath, '--no-concurrent-recompilation', '--', main, ...args],
    process.env,
  );
process.argv[1] = main;
require(main);
