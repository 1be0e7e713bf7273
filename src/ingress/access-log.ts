import type { Clock } from '../base/clock.ts';
import { readTextIfThere, writeFileWhole } from '../os/files.ts';
import { ask } from './master-socket.ts';
import type { NewLines } from './proxy.ts';

const earlierLengthMax = 2 * 1024 * 1024;
const againMs = 500;
/** Several lines, because two requests in one millisecond may look the same. */
const endLength = 1_000;

/**
 * A worker logs to a ring in its own memory, which costs no system call and needs no daemon. A reload starts a new
 * ring, so the lines of the former ones are kept in a file.
 */
export class AccessLog {
  readonly #path: string;
  readonly #socketPath: string;
  readonly #clock: Clock;
  #turn: Promise<unknown> = Promise.resolve();

  constructor(options: { readonly dir: string; readonly socketPath: string; readonly clock: Clock }) {
    this.#path = `${options.dir}/earlier.log`;
    this.#socketPath = options.socketPath;
    this.#clock = options.clock;
  }

  /** Runs a reload, and keeps the lines from before it. */
  async around(reload: () => Promise<void>): Promise<void> {
    await this.#inTurn(async () => {
      const text = await this.#read();
      await reload();
      const cut =
        text.length > earlierLengthMax ? text.indexOf('\n', text.length - earlierLengthMax) + 1 : 0;
      await writeFileWhole(this.#path, text.slice(cut));
    });
  }

  async *lines(following: AbortSignal | null): AsyncGenerator<readonly string[]> {
    let last = await this.after('');
    yield last.lines;
    while (following?.aborted === false) {
      await this.#clock.sleep(againMs);
      last = await this.after(last.mark);
      yield last.lines;
    }
  }

  /** The mark is the end of the last reading. If that is gone, the ring has only new lines. */
  async after(mark: string): Promise<NewLines> {
    const [earlier, current] = await this.#inTurn(() => Promise.all([this.#earlier(), this.#current()]));
    const text = `${earlier}${current}`;
    const at = mark === '' ? 0 : text.lastIndexOf(mark);
    const lines = linesOf(at < 0 ? current : text.slice(at + mark.length));
    return {
      lines,
      mark: lines.length === 0 ? mark : text.slice(-endLength),
      hasGap: at < 0 || mark === '',
    };
  }

  /** During a reload, ring and file don't belong together. */
  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#turn.then(work);
    this.#turn = result.catch(() => undefined);
    return result;
  }

  async #read(): Promise<string> {
    return `${await this.#earlier()}${await this.#current()}`;
  }

  async #earlier(): Promise<string> {
    return (await readTextIfThere(this.#path)) ?? '';
  }

  /** Without the empty line that ends every answer. */
  async #current(): Promise<string> {
    const text = (await ask(this.#socketPath, '@1 show events access').catch(() => '')).trimEnd();
    return text === '' ? '' : `${text}\n`;
  }
}

function linesOf(text: string): string[] {
  return text.split('\n').slice(0, -1);
}
