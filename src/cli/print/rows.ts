import { compileTemplate, type Methods } from './go-template.ts';
import { formatTable } from './table.ts';

/** The columns of a list: field name in templates → column header. */
export type Columns = Readonly<Record<string, string>>;
export type Row = Readonly<Record<string, string>>;

export type RowsOptions = {
  readonly columns: Columns;
  /** The fields of the default table; absent: all. */
  readonly shown?: readonly string[];
  readonly rows: readonly Row[];
  /** The fields that are lists, with one list for each row. Only templates see them. */
  readonly lists?: Readonly<Record<string, readonly (readonly object[])[]>>;
  /** The labels of each row, for `{{.Label "name"}}`. */
  readonly labels?: readonly Labels[];
};

type Labels = Readonly<Record<string, string>>;

/**
 * Formats a list for `--format`, like Docker: `table`, `json` (one object per line), `table TEMPLATE` or
 * `TEMPLATE`.
 * Errors: CLI_TEMPLATE.
 */
export function formatRows(
  format: string,
  { columns, shown = Object.keys(columns), rows, lists = {}, labels }: RowsOptions,
): string {
  // A shell passes `\t` on unchanged.
  const requested = format.trim().replace(/\\t/g, '\t').replace(/\\n/g, '\n');
  const isTable = isTableFormat(format);
  const source = isTable ? requested.slice('table'.length).trim() : requested;
  if (source === '')
    return formatTable(
      shown.map((field) => columns[field] ?? field),
      rows.map((row) => shown.map((field) => row[field] ?? '')),
    );
  if (requested === 'json') return rows.map((row) => `${JSON.stringify(sorted(row))}\n`).join('');
  const template = compileTemplate(source);
  const listsAt = (index: number | null): object =>
    Object.fromEntries(
      Object.entries(lists).map(([field, all]) => [field, index === null ? [] : all[index]]),
    );
  const texts = rows.map((row, index) =>
    template({ ...row, ...listsAt(index) }, undefined, methodsOf(labels?.[index])),
  );
  if (!isTable) return texts.map((text) => `${text}\n`).join('');
  const headers = template(
    { ...columns, ...listsAt(null) },
    undefined,
    labels === undefined ? {} : { Label: headerOfLabel },
  );
  return formatTable(
    headers.split('\t'),
    texts.map((text) => text.split('\t')),
  );
}

/** Whether a `--format` prints a table, with a header and aligned columns. */
export function isTableFormat(format: string): boolean {
  return /^\s*(?:$|table(?:\s|\\[tn]|$))/.test(format);
}

/** The list as the options of a command ask: by `--format`, or with `--quiet` only the field `key` of each row. */
export function listText(
  { format, quiet }: Readonly<Record<string, unknown>>,
  list: RowsOptions & { readonly key?: string },
): string {
  const { rows, key = 'ID' } = list;
  return quiet === true
    ? rows.map((row) => `${row[key] ?? ''}\n`).join('')
    : formatRows(String(format), list);
}

function methodsOf(labels: Labels | undefined): Methods {
  return labels === undefined
    ? {}
    : { Label: (name) => (Object.hasOwn(labels, name) ? (labels[name] ?? '') : '') };
}

/** `com.example.cost-center` → `cost center`, as in Docker. */
function headerOfLabel(name: string): string {
  return (name.split('.').at(-1) ?? '').replace(/[-_]/g, ' ');
}

/** Sorts the keys, like Go. */
function sorted(row: Row): Row {
  return Object.fromEntries(Object.entries(row).toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

export function labelsText(labels: Labels): string {
  return Object.entries(labels)
    .map(([name, value]) => `${name}=${value}`)
    .sort()
    .join(',');
}
