// Follows docs/guide/getting-started.md as the current user, who has no root. Prints a line for run.sh after each command.
import { spawn } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { Shell } from '../manual/shell.ts';
import { stepsOf } from '../manual/tutorial.ts';

const home = homedir();
const log = join(home, '.local/share/flotilla/daemon.log');
const page = readFileSync(join(import.meta.dirname, '../../docs/guide/getting-started.md'), 'utf8');
const shell = new Shell(
  {
    name: 'vm',
    dir: home,
    start: ([program = '', ...args], options) => spawn(program, args, options),
    log: (lines) =>
      existsSync(log) ? readFileSync(log, 'utf8').split('\n').slice(-lines).join('\n') : '',
  },
  1_200_000,
);

// As the page tells such a reader.
for (const step of stepsOf(page.replaceAll('https://mine.localhost', 'https://mine.localhost:7443'))) {
  if (step.kind === 'file') writeFileSync(join(shell.cwd, step.name), step.text);
  else
    await shell.check(step).then(
      () => console.log(`vm: ok ${step.text}`),
      (error) => console.log(`vm: FAILED ${error}`),
    );
}
