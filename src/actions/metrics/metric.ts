export type Labels = Readonly<Record<string, string>>;

/** A counter if its name ends in `_total`, otherwise a gauge. All samples have the same label names. */
export type Metric = {
  readonly name: string;
  readonly help: string;
  readonly samples: readonly (readonly [Labels, number])[];
};

/** A metric's name without the prefix, its help, and its value for one row; null: that row has none. */
export type Column<Row> = readonly [
  name: string,
  help: string,
  value: (row: Row) => number | boolean | null,
];

/** One metric for each column, with a sample for each row. */
export function metricsOf<Row>(
  rows: readonly Row[],
  labelsOf: (row: Row) => Labels,
  columns: readonly Column<Row>[],
): Metric[] {
  return columns.map(([name, help, valueOf]) => ({
    name: `flotilla_${name}`,
    help,
    samples: rows.flatMap((row) => {
      const value = valueOf(row);
      return value === null ? [] : [[labelsOf(row), Number(value)] as const];
    }),
  }));
}

export function seconds(ms: number | null | undefined): number | null {
  return ms === null || ms === undefined ? null : ms / 1000;
}
