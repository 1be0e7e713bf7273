import type { History } from '../../api/history.ts';
import { listedSize } from '../../base/units.ts';
import { differentFirst, isRequest } from '../../model/history/incident.ts';
import {
  type Measure,
  peakOf,
  ratesPer,
  sumOf,
  totalOf,
  type Values,
} from '../../model/history/series.ts';
import {
  type Episode,
  missingText,
  periodAround,
  responseTimeText,
  storyOf,
} from '../../model/history/story.ts';
import { plainLine } from './plain-text.ts';
import type { FitAdvice } from './status-text.ts';
import { formatTable } from './table.ts';

const requestsMax = 10;

/** The load, what has happened, and examples of bad requests. Times are local, as in the flags. */
export function historyText(
  history: History,
  project: string | undefined,
  fit: FitAdvice = String,
): string {
  const story = storyOf(history);
  const rows = story.map(({ timeMs, endMs, text }) => [
    timeText(timeMs),
    endMs > timeMs ? timeText(endMs) : '',
    text,
  ]);
  const notes = [
    ...history.missing.map(missingText),
    ...(history.isPartial ? ['Some events are left out. Choose a shorter period to see all.'] : []),
    ...(project === undefined ? [] : logsHint(project, story).map(fit)),
  ];
  return [
    `From ${timeText(history.startMs)} to ${timeText(history.untilMs)}:\n`,
    loadTable(history, project === undefined),
    table(['FROM', 'LAST SEEN', 'WHAT HAPPENED'], rows) || 'No events were recorded.\n',
    requestTable(history),
    notes.map((line) => `${plainLine(line)}\n`).join(''),
  ]
    .filter((part) => part !== '')
    .join('\n');
}

function loadTable(history: History, isOfNodes: boolean): string {
  const rows = Array.from(
    Map.groupBy(history.series, (one) => one.name),
    ([name, series]) => {
      const of = (measure: Measure): Values => totalOf(series, measure);
      const load = [
        name,
        `${Math.round(peakOf(ratesPer(100, of('cpuMs'), history)))}%`,
        listedSize(peakOf(of('memoryBytes'))),
      ];
      if (isOfNodes) return [...load, listedSize(peakOf(of('diskBytes')))];
      const requests = sumOf(of('requests'));
      const times = [sumOf(of('durationMs')) / requests, peakOf(of('slowestMs'))].map(responseTimeText);
      const traffic = [String(requests), String(sumOf(of('failed'))), ...times];
      return [
        ...load,
        of('ioBytes').length === 0 ? '-' : listedSize(sumOf(of('ioBytes'))),
        ...traffic.map((one) => (requests > 0 ? one : '-')),
      ];
    },
  );
  const more = isOfNodes ? ['PEAK DISK'] : ['DISK I/O', 'REQUESTS', 'FAILED', 'MEAN TIME', 'SLOWEST'];
  return table([isOfNodes ? 'NODE' : 'SERVICE', 'PEAK CPU', 'PEAK MEMORY', ...more], rows);
}

/** Equal requests have one row. The most frequent failures come first. */
function requestTable({ incidents }: History): string {
  const groups = Map.groupBy(
    differentFirst(incidents.filter(isRequest)),
    (one) => `${one.method} ${one.host}${one.path} ${one.status}`,
  );
  const rows = [...groups.values()]
    .slice(0, requestsMax)
    .flatMap((same) =>
      same
        .slice(0, 1)
        .map(({ timeMs, method, host, path, status }) => [
          timeText(timeMs),
          timeText(peakOf(same.map((one) => one.timeMs))),
          String(status || '-'),
          responseTimeText(peakOf(same.map((one) => one.durationMs))),
          `${method} ${host}${path}`,
        ]),
    );
  return table(['FROM', 'TO', 'STATUS', 'SLOWEST', 'FAILED AND SLOW REQUESTS'], rows);
}

function logsHint(project: string, story: readonly Episode[]): string[] {
  const bad =
    story.find((one) => one.kind === 'requests') ?? story.find((one) => one.kind !== 'deployment');
  if (bad === undefined) return [];
  const { since, until } = periodAround(bad);
  return [
    `To read the logs around ${timeText(bad.timeMs)}:`,
    `    flotilla logs -p ${project} -t --since ${timeText(since)} --until ${timeText(until)}`,
  ];
}

function table(titles: readonly string[], rows: readonly (readonly string[])[]): string {
  return rows.length === 0
    ? ''
    : formatTable(
        titles,
        rows.map((row) => row.map(plainLine)),
      ).replace(/ +$/gm, '');
}

function timeText(ms: number): string {
  return new Date(ms - new Date(ms).getTimezoneOffset() * 60_000).toISOString().slice(0, 19);
}
