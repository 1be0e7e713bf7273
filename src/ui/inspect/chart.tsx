import { type ReactNode, useEffect, useRef } from 'react';
import UPlot from 'uplot';
import 'uplot/dist/uPlot.min.css';
import type { Episode } from '../../model/history/story.ts';
import type { Period } from './period.ts';
import { clockText, dateText, dayText } from '../data/format.ts';

export type Scale = {
  readonly title: string;
  readonly format: (value: number) => string;
  /** The least that the axis shows, so that noise looks small. */
  readonly top: number;
};

type Props = {
  readonly scale: Scale;
  readonly lines: readonly { readonly name: string; readonly colour?: string | undefined }[];
  /** The times in seconds, and then the values of each line. */
  readonly data: UPlot.AlignedData;
  readonly summary: string;
  readonly height: number;
  readonly period?: Period;
  readonly marks?: readonly Episode[];
  readonly onSelect?: (period: Period) => void;
};

/** A canvas can't follow the theme, so these suit both. */
export const colours: readonly string[] = [
  '#3b82f6',
  '#14a38b',
  '#d9822b',
  '#a667e8',
  '#e0569b',
  '#7f9a1f',
];
export const red = '#e5484d';
const grey = '#7c8796';
const tickMinutes = [1, 2, 5, 10, 15, 30, 60, 120, 180, 360, 720, 1440, 2880, 5760, 10_080];

/** Lines over time. All charts of a page share their cursor. */
export function Chart(props: Props): ReactNode {
  const { scale, lines, data, summary } = props;
  const element = useRef<HTMLDivElement>(null);
  const plot = useRef<UPlot>(null);
  const latest = useRef(props);
  latest.current = props;
  useEffect(() => {
    const target = element.current;
    if (target === null) return undefined;
    const made = new UPlot(
      optionsOf(() => latest.current, target.clientWidth),
      latest.current.data,
      target,
    );
    const observer = new ResizeObserver(() =>
      made.setSize({ width: target.clientWidth, height: made.height }),
    );
    observer.observe(target);
    plot.current = made;
    return () => {
      observer.disconnect();
      made.destroy();
    };
  }, [scale, lines.map((one) => one.name).join()]);
  useEffect(() => plot.current?.setData(data), [data]);
  return (
    <figure className="card chart" aria-label={scale.title}>
      <figcaption>
        {scale.title}
        <strong>{summary}</strong>
      </figcaption>
      <div ref={element} />
    </figure>
  );
}

function optionsOf(props: () => Props, width: number): UPlot.Options {
  const {
    scale: { format, top },
    lines,
    height,
    onSelect,
  } = props();
  const axis = {
    font: `11px ${getComputedStyle(document.body).fontFamily}`,
    gap: 10,
    stroke: grey,
    grid: { stroke: `${grey}28`, width: 1 },
    ticks: { show: false },
  };
  const range = (_: UPlot, min: number, max: number): [number, number] => {
    const { period } = props();
    return period ? [period.since / 1000, period.until / 1000] : [Math.min(min, max - 300), max];
  };
  const select = (plot: UPlot): void => {
    const msAt = (x: number): number => Math.round(plot.posToVal(plot.select.left + x, 'x') * 1000);
    if (plot.select.width > 0) props().onSelect?.({ since: msAt(0), until: msAt(plot.select.width) });
    plot.setSelect({ left: 0, top: 0, width: 0, height: 0 }, false);
  };
  return {
    width,
    height,
    cursor: {
      y: false,
      drag: { x: onSelect !== undefined, setScale: false, dist: 4 },
      sync: { key: 'page', filters: { pub: (type) => type !== 'mousedown' && type !== 'mouseup' } },
    },
    hooks: { setSelect: [select], drawAxes: [(plot) => drawMarks(plot, props().marks ?? [])] },
    scales: { x: { range }, y: { range: (_, _min, max) => [0, Math.max(top, max * 1.15)] } },
    axes: [
      {
        ...axis,
        size: 30,
        space: 60,
        incrs: tickMinutes.map((one) => one * 60),
        values: (_, all) => all.map(tickText),
      },
      { ...axis, size: 68, space: 24, values: (_, all) => all.map(format) },
    ],
    series: [
      { value: (_, seconds: number | null) => (seconds === null ? '' : dateText(seconds * 1000)) },
      ...lines.map(({ name, colour }, index) => ({
        label: name,
        stroke: colour ?? colours[index] ?? grey,
        fill: `${colour ?? colours[index] ?? grey}14`,
        width: 1.5,
        points: { size: 4, filter: singlePoints },
        value: (_: UPlot, value: number | null) => (value === null ? '' : format(value)),
      })),
    ],
  };
}

/** A value between two gaps has no line. */
function singlePoints({ data }: UPlot, line: number): number[] {
  const values = Array.from(data[line] ?? []);
  return values.flatMap((one, index) =>
    one != null && (values[index - 1] ?? values[index + 1]) == null ? index : [],
  );
}

function tickText(seconds: number): string {
  const date = new Date(seconds * 1000);
  return (date.getHours() + date.getMinutes() === 0 ? dayText : clockText)(date.getTime());
}

function drawMarks(plot: UPlot, marks: readonly Episode[]): void {
  const { ctx, bbox } = plot;
  const xOf = (ms: number): number =>
    Math.min(bbox.left + bbox.width, Math.max(bbox.left, plot.valToPos(ms / 1000, 'x', true)));
  ctx.save();
  for (const { kind, timeMs, endMs } of marks) {
    ctx.fillStyle = `${red}14`;
    ctx.fillRect(xOf(timeMs), bbox.top, xOf(endMs) - xOf(timeMs), bbox.height);
    const colour = kind === 'deployment' ? grey : red;
    ctx.fillStyle = `${colour}50`;
    ctx.fillRect(xOf(timeMs), bbox.top, devicePixelRatio, bbox.height);
    ctx.fillStyle = colour;
    ctx.fillRect(xOf(timeMs), bbox.top, 2 * devicePixelRatio, 8 * devicePixelRatio);
  }
  ctx.restore();
}
