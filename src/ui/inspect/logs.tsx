import { useVirtualizer } from '@tanstack/react-virtual';
import { Download, Pause, Play, WrapText } from 'lucide-react';
import { type ReactNode, useLayoutEffect, useMemo, useRef, useState } from 'react';
import { counted } from '../../base/units.ts';
import { type LogEntry, logLinesMax } from '../data/log-buffer.ts';
import { download } from '../parts/download.ts';
import { ProblemNote } from '../parts/notes.tsx';
import { useParameter } from '../parts/page.tsx';
import { type LogSource, useLog } from './log-stream.ts';
import { clockText, dayText } from '../data/format.ts';

const lineHeight = 20;
const tails = [1000, 10_000, logLinesMax];

export function Logs({ source }: { readonly source: LogSource }): ReactNode {
  const [search, setSearch] = useParameter('search');
  const [tailText, setTail] = useParameter('lines');
  const tail = tails.find((one) => String(one) === tailText) ?? 1000;
  const [of, setOf] = useParameter('of');
  const log = useLog('project' in source ? { ...source, isPrevious: of === 'replaced' } : source, tail);
  const [paused, setPaused] = useState<readonly LogEntry[] | null>(null);
  const [wrap, setWrap] = useParameter('wrap');
  const isWrapped = wrap === '' ? matchMedia('(max-width: 860px)').matches : wrap === 'on';
  const entries = paused ?? log.entries;
  const word = search.toLowerCase();
  const shown = useMemo(
    () =>
      word === ''
        ? entries
        : entries.filter(
            (one) => one.text.toLowerCase().includes(word) || one.container.toLowerCase() === word,
          ),
    [entries, word],
  );
  const isLive = !('project' in source) || source.period === undefined;
  const silence = isLive ? 'No output yet.' : 'No output in this period.';
  const name = 'container' in source ? source.container : (source.service ?? source.project);
  const save = (): void =>
    download(
      `${name}.log`,
      shown.map((one) => `${new Date(one.timeMs).toISOString()} ${one.container} ${one.text}\n`),
    );
  return (
    <>
      <div className="toolbar log-tools">
        <input
          type="search"
          aria-label="Search the log"
          placeholder="Search"
          value={search}
          onChange={(event) => setSearch(event.target.value)}
        />
        {isLive && 'project' in source && (
          <select
            aria-label="Containers"
            value={of}
            onChange={(event) => {
              setOf(event.target.value);
              setPaused(null);
            }}
          >
            <option value="">Current containers</option>
            <option value="replaced">Replaced containers</option>
          </select>
        )}
        {isLive && (
          <select
            aria-label="Earlier lines of each container"
            value={tail}
            onChange={(event) => setTail(event.target.value)}
          >
            {tails.map((one) => (
              <option key={one} value={one}>
                Last {one.toLocaleString('en')}
              </option>
            ))}
          </select>
        )}
        <span className="muted count">{counted(shown.length, 'line')}</span>
        <button aria-pressed={isWrapped} onClick={() => setWrap(isWrapped ? 'off' : 'on')}>
          <WrapText /> Wrap
        </button>
        {isLive && (
          <button onClick={() => setPaused(paused === null ? entries : null)}>
            {paused === null ? <Pause /> : <Play />} {paused === null ? 'Pause' : 'Resume'}
          </button>
        )}
        <button onClick={save}>
          <Download /> Download
        </button>
      </div>
      {log.problem !== null && <ProblemNote problem={log.problem} />}
      <Lines
        key={String(isWrapped)}
        isWrapped={isWrapped}
        entries={shown}
        word={word}
        emptyText={log.isLoading ? 'Loading…' : word === '' ? silence : 'No line contains this.'}
        hasNames={!('container' in source)}
        isFollowing={isLive && paused === null}
        onScrollUp={() => setPaused(entries)}
      />
    </>
  );
}

type LinesProps = {
  readonly entries: readonly LogEntry[];
  readonly word: string;
  readonly emptyText: string;
  readonly hasNames: boolean;
  readonly isWrapped: boolean;
  readonly isFollowing: boolean;
  readonly onScrollUp: () => void;
};

function Lines(props: LinesProps): ReactNode {
  const { entries, word, emptyText, hasNames, isWrapped, isFollowing, onScrollUp } = props;
  const element = useRef<HTMLDivElement>(null);
  const names = useRef(new Map<string, number>()).current;
  const list = useVirtualizer({
    count: entries.length,
    getScrollElement: () => element.current,
    estimateSize: () => lineHeight,
    overscan: 20,
  });
  const height = list.getTotalSize();
  const lastTop = useRef(0);
  useLayoutEffect(() => {
    if (isFollowing) element.current?.scrollTo({ top: element.current.scrollHeight });
  }, [entries, height, isFollowing]);
  const items = list.getVirtualItems();
  for (const { index } of items) {
    const container = entries[index]?.container ?? '';
    if (!names.has(container)) names.set(container, names.size % 6);
  }
  const nameWidth = `${Math.min(32, Math.max(0, ...[...names.keys()].map((one) => one.length)))}ch`;
  return (
    <div
      ref={element}
      className={isWrapped ? 'card log wrapped' : 'card log'}
      role="log"
      aria-label="Output"
      aria-live="off"
      tabIndex={0}
      onScroll={({ currentTarget: { scrollHeight, scrollTop, clientHeight } }) => {
        // The end also moves away when wrapped lines turn out to be higher than estimated.
        const isUp = scrollTop < lastTop.current;
        lastTop.current = scrollTop;
        if (isFollowing && isUp && scrollHeight - scrollTop - clientHeight > 3 * lineHeight)
          onScrollUp();
      }}
    >
      {entries.length === 0 && <p className="muted">{emptyText}</p>}
      <div style={{ height, paddingTop: items[0]?.start ?? 0 }}>
        {items.map(({ index }) => {
          const entry = entries[index];
          if (entry === undefined) return null;
          const day = dayText(entry.timeMs, { hasYear: true });
          const before = entries[index - 1];
          return (
            <div key={index} data-index={index} ref={list.measureElement}>
              {(before === undefined || dayText(before.timeMs, { hasYear: true }) !== day) && (
                <div className="day">{day}</div>
              )}
              <div className={`line ${entry.stream}`}>
                <time title={new Date(entry.timeMs).toISOString()}>
                  {clockText(entry.timeMs, { hasSeconds: true })}
                </time>
                {hasNames && (
                  <b
                    className={`series-${names.get(entry.container) ?? 0}`}
                    style={{ minWidth: nameWidth }}
                  >
                    {entry.container}
                  </b>
                )}
                <span>{coloured(entry, word)}</span>
              </div>
            </div>
          );
        })}
      </div>
    </div>
  );
}

/** The text in its colours, with the first match of the search marked. */
function coloured({ text, styles = [] }: LogEntry, word: string): ReactNode {
  const at = word === '' ? -1 : text.toLowerCase().indexOf(word);
  const match = at < 0 ? [] : [at, at + word.length];
  const cuts = [...new Set([0, ...match, ...styles.map((one) => one.from)])].sort((a, b) => a - b);
  return cuts.map((from, index) => {
    const part = text.slice(from, cuts[index + 1]);
    if (at >= 0 && from >= at && from < at + word.length) return <mark key={from}>{part}</mark>;
    const classes = styles.findLast((one) => one.from <= from)?.classes ?? '';
    return classes === '' ? (
      part
    ) : (
      <span key={from} className={classes}>
        {part}
      </span>
    );
  });
}
