import { isOpen, type Run, runText } from '../../model/schedules/schedules.ts';
import { spanText } from './human.ts';
import { type Columns, formatRows, type Row } from './rows.ts';

export const timetableColumns: Columns = { Next: 'NEXT RUN', Last: 'LAST RUN' };

/** The last two columns of `job ls` and `backup ls`. */
export function timetableCells(
  { nextMs, runs: [last] }: { readonly nextMs: number | null; readonly runs: readonly Run[] },
  nowMs: number,
): Row {
  return {
    Next: nextMs === null ? '' : `in ${spanText(Math.max(0, nextMs - nowMs)).toLowerCase()}`,
    Last: last === undefined ? '' : `${spanText(nowMs - last.timeMs)} ago: ${runText(last)}`,
  };
}

const columns: Columns = {
  Time: 'TIME',
  Trigger: 'TRIGGER',
  Duration: 'DURATION',
  Container: 'CONTAINER',
  Result: 'RESULT',
};

/** `job history` and `backup history`. */
export function runsText(
  runs: readonly Run[],
  { format, nowMs }: { readonly format: string; readonly nowMs: number },
): string {
  const rows = runs.map((run) => {
    const endMs = isOpen(run) ? nowMs : run.endedMs;
    const { startedMs } = run;
    return {
      Time: `${new Date(run.timeMs).toISOString().slice(0, 19)}Z`,
      Trigger: run.trigger,
      Duration:
        startedMs === undefined || endMs === undefined
          ? ''
          : `${(Math.max(0, endMs - startedMs) / 1000).toFixed(1)}s`,
      Container: run.container ?? '',
      Result: runText(run),
      State: run.state,
    };
  });
  const shown = Object.keys(columns).filter(
    (one) => one !== 'Container' || rows.some((row) => row.Container !== ''),
  );
  return formatRows(format, { columns: { ...columns, State: 'STATE' }, shown, rows });
}
