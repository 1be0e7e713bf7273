import type { ChangeEvent, ProgressEvent } from '../../model/progress.ts';
import type { Output } from '../context.ts';
import { plainText } from './plain-text.ts';

export type ProgressMode = 'tty' | 'plain' | 'json' | 'quiet';

/** Prints progress events. `finish` restores the terminal. */
export type ProgressPrinter = {
  readonly event: (event: ChangeEvent) => void;
  readonly finish: () => void;
  /** Lets `write` print above the lines that are redrawn. */
  readonly aside?: (write: () => void) => void;
};

type ProgressPrinterOptions = {
  readonly mode: ProgressMode;
  readonly out: Output;
  readonly title: string;
  readonly isColoured: boolean;
  readonly nowMs: () => number;
  readonly isDryRun: boolean;
};

export function createProgressPrinter(options: ProgressPrinterOptions): ProgressPrinter {
  switch (options.mode) {
    case 'quiet':
      return plainly({ event: (event) => printWarning(options.out, event), finish: () => undefined });
    case 'plain':
      return plainly(plainPrinter(options.out, options.isDryRun));
    case 'json':
      return {
        event: (event) => options.out.write(`${JSON.stringify(jsonLine(event, options.isDryRun))}\n`),
        finish: () => undefined,
      };
    case 'tty':
      return plainly(ttyPrinter(options));
  }
}

/** `--dry-run`: prints the last progress of each object. */
export function printDone(printer: ProgressPrinter, ids: readonly string[], text: string): void {
  for (const id of new Set(ids)) printer.event({ kind: 'progress', id, status: 'done', text });
  printer.finish();
}

/** Escapes names and messages, which come from files and registries. JSON needs no escaping. */
function plainly(printer: ProgressPrinter): ProgressPrinter {
  const firstParents = new Map<string, string>();
  return {
    ...printer,
    event: (event) => {
      if (event.kind === 'progress' && event.parentId !== undefined) {
        // A layer shared by several images is printed once, under the first.
        const parent = firstParents.get(event.id) ?? event.parentId;
        firstParents.set(event.id, parent);
        if (parent !== event.parentId && event.status !== 'error') return;
      }
      if (event.kind === 'warning') printer.event({ ...event, message: plainText(event.message) });
      else if (event.kind === 'progress')
        printer.event({
          ...event,
          id: plainText(event.id),
          ...(event.details === undefined ? {} : { details: plainText(event.details) }),
        });
      else printer.event(event);
    },
  };
}

/** Hides the progress of image pulls, but not their errors. */
export function withoutPulls(printer: ProgressPrinter): ProgressPrinter {
  return {
    ...printer,
    event: (event) =>
      event.kind === 'progress' &&
      event.status !== 'error' &&
      (event.parentId ?? event.id).startsWith('Image ')
        ? undefined
        : printer.event(event),
  };
}

/** Hides the warning about orphans. */
export function withoutOrphans(printer: ProgressPrinter): ProgressPrinter {
  return {
    ...printer,
    event: (event) =>
      event.kind === 'warning' && event.code === 'CLUSTER_ORPHANS' ? undefined : printer.event(event),
  };
}

function printWarning(out: Output, event: ChangeEvent): void {
  if (event.kind === 'warning') out.write(`${warningText(event)}\n`);
}

function plainPrinter(out: Output, isDryRun: boolean): ProgressPrinter {
  const last = new Map<string, string>();
  return {
    event: (event) => {
      printWarning(out, event);
      if (event.kind !== 'progress') return;
      // Download progress would print thousands of lines; only changes of state are printed.
      const text = plainLine(event, event.currentBytes === undefined ? (event.details ?? '') : '');
      if (last.get(event.id) === text) return;
      last.set(event.id, text);
      out.write(`${isDryRun ? ' DRY-RUN MODE - ' : ''}${text}\n`);
    },
    finish: () => undefined,
  };
}

const composeWords =
  /^((Creat|Start|Restart|Stopp|Remov|Kill|Paus|Unpaus)(ing|ed)|Recreated?|Running|Waiting|Healthy|Exited|Error)$/;

/** NOTE: Docker Compose 2 prints two spaces before the state of these objects, and scripts match on them. */
function plainLine({ id, text }: ProgressEvent, details: string): string {
  return /^(?:Container|Network|Volume) /.test(id) && composeWords.test(text)
    ? ` ${id}  ${text} ${details}`.trimEnd()
    : ` ${id} ${text} ${details}`;
}

function jsonLine(event: ChangeEvent, isDryRun: boolean): unknown {
  if (event.kind === 'warning') return { warning: true, code: event.code, message: event.message };
  if (event.kind === 'done') return { done: true };
  return {
    ...(isDryRun ? { 'dry-run': true } : {}),
    id: event.id,
    parent_id: event.parentId,
    status: event.status,
    text: event.text,
    details: event.details,
    current: event.currentBytes,
    total: event.totalBytes,
    percent:
      event.currentBytes === undefined || event.totalBytes === undefined || event.totalBytes === 0
        ? undefined
        : Math.floor((event.currentBytes / event.totalBytes) * 100),
  };
}

type Line = { readonly first: number; event: ProgressEvent; doneAt: number | null };

const spinner = '⠋⠙⠹⠸⠼⠴⠦⠧⠇⠏';
const marks = { done: ['✔', '32'], warning: ['!', '33;1'], error: ['✘', '31;1'] } as const;

/**
 * Redraws the lines in place every 100 ms. The block is never taller than the terminal, since the cursor
 * can't move to lines that have scrolled away. The final drawing contains every line.
 * NOTE: lines are erased one by one: if the block begins at the top of the screen, erasing everything below
 * makes tmux append it to its history, once for each drawing.
 */
function ttyPrinter(options: {
  readonly out: Output;
  readonly title: string;
  readonly isColoured: boolean;
  readonly nowMs: () => number;
}): ProgressPrinter {
  const { out } = options;
  const lines = new Map<string, Line>();
  let drawn = 0;
  let tick = 0;
  let timer: NodeJS.Timeout | null = null;
  const toTop = (): string => (drawn === 0 ? '' : `\u001b[${drawn}A\r`);
  const draw = (isLast: boolean): void => {
    const columns = Math.max(1, out.columns());
    const roots = [...lines.values()].filter((line) => line.event.parentId === undefined);
    const done = roots.filter((line) => line.event.status !== 'working').length;
    // Leaves room for the header, the "more" line and the line of the cursor.
    const shown = isLast ? roots : mostRelevant(roots, Math.max(1, out.rows() - 3));
    const text = [
      `[+] ${options.title} ${done}/${roots.length}`.slice(0, columns),
      ...shown.map((line) =>
        lineText(line, lines, { columns, nowMs: options.nowMs(), tick, isColoured: options.isColoured }),
      ),
    ];
    if (roots.length > shown.length)
      text.push(` ... ${roots.length - shown.length} more`.slice(0, columns));
    const block = text.map((line) => `\u001b[K${line}\n`).join('');
    const rest = text.length < drawn ? '\u001b[J' : '';
    out.write(
      `${timer === null ? '' : '\u001b[?25l'}${toTop()}${block}${rest}${isLast ? '\u001b[?25h' : ''}`,
    );
    drawn = text.length;
  };
  const onTick = (): void => {
    tick += 1;
    draw(false);
  };
  const aside = (write: () => void): void => {
    if (drawn > 0) out.write(`${toTop()}${'\u001b[K\n'.repeat(drawn)}${toTop()}`);
    drawn = 0;
    write();
    if (lines.size > 0) draw(false);
  };
  return {
    aside,
    event: (event) => {
      if (event.kind === 'warning')
        aside(() => out.write(`${paint('33;1', warningText(event), options.isColoured)}\n`));
      if (event.kind !== 'progress') return;
      const known = lines.get(event.id);
      const nowMs = options.nowMs();
      if (known === undefined)
        lines.set(event.id, { first: nowMs, event, doneAt: event.status === 'working' ? null : nowMs });
      else {
        known.event = event;
        known.doneAt = event.status === 'working' ? null : nowMs;
      }
      timer ??= setInterval(onTick, 100);
    },
    finish: () => {
      if (timer !== null) clearInterval(timer);
      timer = null;
      if (lines.size > 0) draw(true);
      lines.clear();
    },
  };
}

/**
 * Picks at most `max` lines, in their order: errors and work in progress first, then the latest that are
 * done.
 */
function mostRelevant(lines: readonly Line[], max: number): readonly Line[] {
  if (lines.length <= max) return lines;
  const rank = (line: Line): number =>
    ({ error: 0, warning: 0, working: 1, done: 2 })[line.event.status];
  const wanted = new Set(
    lines.toSorted((a, b) => rank(a) - rank(b) || (b.doneAt ?? 0) - (a.doneAt ?? 0)).slice(0, max),
  );
  return lines.filter((line) => wanted.has(line));
}

function lineText(
  line: Line,
  all: ReadonlyMap<string, Line>,
  at: {
    readonly columns: number;
    readonly nowMs: number;
    readonly tick: number;
    readonly isColoured: boolean;
  },
): string {
  const { event } = line;
  const [mark, colour] =
    event.status === 'working' ? [spinner[at.tick % spinner.length] ?? ' ', '36'] : marks[event.status];
  const timerText = `${(((line.doneAt ?? at.nowMs) - line.first) / 1000).toFixed(1)}s`;
  const bars =
    event.status === 'working'
      ? layerBars([...all.values()].filter((one) => one.event.parentId === event.id))
      : '';
  // The timer is dropped if the terminal is too narrow.
  const hasClock = at.columns - timerText.length - 6 >= 12;
  const room = Math.max(1, hasClock ? at.columns - timerText.length - 6 : at.columns - 4);
  const short = `${event.id}${bars} ${event.text}`;
  const long = (event.details ?? '') === '' ? short : `${short} ${event.details}`;
  const fitting = [long, short, `${event.id} ${event.text}`].find((body) => body.length <= room);
  const body =
    fitting ??
    `${event.id.slice(0, Math.max(3, room - event.text.length - 4))}... ${event.text}`.slice(0, room);
  const timed = hasClock ? `${body.padEnd(room)} ${paint('34', timerText, at.isColoured)}` : body;
  return ` ${paint(colour, mark, at.isColoured)} ${timed}`;
}

const braille = '⠀⡀⣀⣄⣤⣦⣶⣷⣿';

/** Draws one cell per layer, filled as it downloads, and the total size. */
function layerBars(children: readonly Line[]): string {
  const sized = children.filter((line) => line.event.totalBytes !== undefined);
  if (children.length === 0) return '';
  const cells = children.map((line) => {
    if (line.event.status !== 'working') return braille.at(-1);
    const part = (line.event.currentBytes ?? 0) / Math.max(1, line.event.totalBytes ?? 1);
    return braille[Math.min(braille.length - 1, Math.floor(part * (braille.length - 1)))];
  });
  const sum = (pick: (event: ProgressEvent) => number | undefined): number =>
    sized.reduce((total, line) => total + (pick(line.event) ?? 0), 0);
  const bytes =
    sized.length === 0
      ? ''
      : ` ${megabytes(sum((event) => event.currentBytes))} / ${megabytes(sum((event) => event.totalBytes))}`;
  return ` [${cells.join('')}]${bytes}`;
}

function megabytes(bytes: number): string {
  return `${(bytes / 1e6).toFixed(1)}MB`;
}

function paint(code: string, text: string, isColoured: boolean): string {
  return isColoured ? `\u001b[${code}m${text}\u001b[0m` : text;
}

function warningText({ code, message }: { readonly code: string; readonly message: string }): string {
  return code === '' ? `WARN ${message}` : `WARN ${code}: ${message}`;
}
