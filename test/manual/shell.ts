import type { ChildProcess } from 'node:child_process';
import { appendFileSync, cpSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Ran, runProcess } from '../run-process.ts';
import { type Command, hasLines } from './tutorial.ts';

const examples = join(import.meta.dirname, '..', '..', 'examples');

/** A reader is slower than a test, so commands that only look are repeated until they show the result. */
const lookingCommand =
  /^curl (?!-X)|^flotilla (\w+ )?(-p \w+ )?(ls|ps|logs|status)\b| redis-cli --raw get /;

/** `dir` is the reader's home directory. */
type Place = {
  readonly name: string;
  readonly dir: string;
  readonly start: (argv: string[], options: { cwd: string }) => ChildProcess;
  readonly log: (lines: number) => string;
};

/** A reader's shell with a copy of examples/. It keeps the working directory and the exported variables. */
export class Shell {
  readonly #machine: Place;
  readonly #commandMsMax: number;
  #exports = '';
  cwd: string;

  constructor(machine: Place, commandMsMax: number = 180_000) {
    this.#machine = machine;
    this.#commandMsMax = commandMsMax;
    this.cwd = machine.dir;
    cpSync(examples, join(machine.dir, 'examples'), { recursive: true });
    // Without a terminal, curl would print its progress.
    appendFileSync(join(machine.dir, '.curlrc'), 'silent\nshow-error\n');
  }

  async check(command: Command): Promise<string> {
    const endMs = performance.now() + (lookingCommand.test(command.text) ? this.#commandMsMax : 0);
    for (let pauseMs = 50; ; pauseMs = Math.min(pauseMs * 1.5, this.#commandMsMax / 200)) {
      const { code, stdout } = await this.#run(command.text);
      if (code === command.exitCode && hasLines(stdout, command.output)) return stdout;
      if (performance.now() > endMs)
        throw new Error(
          `${this.#machine.name}$ ${command.text}\nexited with ${code} and printed:\n${stdout}\n` +
            `The page shows:\n${command.output.join('\n')}\n\n${this.#machine.log(15)}`,
        );
      await sleep(pauseMs);
    }
  }

  async #run(text: string): Promise<Ran> {
    const script = `${this.#exports}\n{ ${text}\n} 2>&1; code=$?; { pwd; export -p; } >&2; exit $code`;
    const ran = await runProcess(() => this.#machine.start(['sh', '-c', script], { cwd: this.cwd }), {
      timeoutMs: this.#commandMsMax,
    });
    const [cwd = '', ...exports] = ran.stderr.split('\n');
    if (cwd.startsWith('/')) {
      this.cwd = cwd;
      this.#exports = exports.join('\n');
    }
    return ran;
  }
}
