import type { Clock } from '../base/clock.ts';
import { readTextIfThere, writeFileWhole } from '../os/files.ts';
import { ask, send } from './master-socket.ts';

const earlierLengthMax = 2 * 1024 * 1024;
const againMs = 200;
const show = '@1 show events access';

/**
 * A worker logs to a ring in its own memory, which costs no system call and needs no daemon. A reload starts a new
 * ring, so the lines of the former ones are kept in a file.
 */
export class AccessLog {
  readonly #path: string;
  readonly #socketPath: string;
  readonly #clock: Clock;

  constructor(options: { readonly dir: string; readonly socketPath: string; readonly clock: Clock }) {
    this.#path = `${options.dir}/earlier.log`;
    this.#socketPath = options.socketPath;
    this.#clock = options.clock;
  }

  /** Runs a reload, and keeps the lines from before it. */
  async around(reload: () => Promise<void>): Promise<void> {
    const text = `${await this.#earlier()}${await this.#current()}`;
    await reload();
    const cut =
      text.length > earlierLengthMax ? text.indexOf('\n', text.length - earlierLengthMax) + 1 : 0;
    await writeFileWhole(this.#path, text.slice(cut));
  }

  async *lines(following: AbortSignal | null): AsyncGenerator<readonly string[]> {
    yield linesOf(await this.#earlier());
    if (following === null) return yield linesOf(await this.#current());
    let last = '';
    while (!following.aborted) {
      for await (const lines of this.#follow(following, last)) {
        last = lines.at(-1) ?? last;
        yield lines;
      }
      await this.#clock.sleep(againMs);
    }
  }

  /** Ends with the connection. `last`: the last line of the one before, which may have had the same ring. */
  async *#follow(signal: AbortSignal, last: string): AsyncGenerator<readonly string[]> {
    const socket = send(this.#socketPath, `${show} -w`, { isEnded: false });
    const end = (): void => void socket.destroy();
    signal.addEventListener('abort', end);
    let rest = '';
    let isRepeated = last !== '' && (await this.#current()).includes(last);
    try {
      for await (const chunk of socket) {
        const text = `${rest}${String(chunk)}`;
        const cut = text.lastIndexOf('\n') + 1;
        rest = text.slice(cut);
        const lines = linesOf(text.slice(0, cut));
        const start = isRepeated ? lines.indexOf(last) + 1 : 0;
        if (isRepeated && start === 0) continue;
        isRepeated = false;
        yield lines.slice(start);
      }
    } catch {
      // The proxy is reloading, or not running.
    } finally {
      signal.removeEventListener('abort', end);
      end();
    }
  }

  async #earlier(): Promise<string> {
    return (await readTextIfThere(this.#path)) ?? '';
  }

  #current(): Promise<string> {
    return ask(this.#socketPath, show).catch(() => '');
  }
}

/** The ring also has HAProxy's own messages. */
function linesOf(text: string): string[] {
  return text.split('\n').filter((line) => /^\d+\.\d+ /.test(line));
}
