import { shorten } from '../base/shorten.ts';
import { unsetVariable } from './environment.ts';
import type { Diagnostic } from '../base/diagnostic.ts';
import { limits } from '../base/limits.ts';
import type { Origins, Position } from './source/origins.ts';
import type { Dict, List } from './source/values.ts';

export type Finding = Pick<Diagnostic, 'code' | 'message' | 'fact'> & {
  readonly hint?: string | undefined;
  readonly file?: string | undefined;
  readonly line?: number;
  readonly column?: number;
  readonly length?: number;
  readonly path?: string | undefined;
};

/** The position of a diagnostic in the model: a child of a container, by key or index. */
export type Location = {
  readonly container: Dict | List;
  readonly key: string | number;
  readonly part?: 'key' | 'value';
  readonly path?: string;
};

/** Some checks require that a service has one of these keys: an invalid one counts. */
const sourceKeys: readonly string[] = ['image', 'build', 'provider', 'extends'];

/** Collects the diagnostics of all phases, and knows what salvage.ts has removed from the model. */
export class Report {
  readonly #found: Diagnostic[] = [];
  readonly #seen = new Set<string>();
  /** Paths of errors that have not been dealt with; null stands for one without a path. */
  #open: (string | null)[] = [];
  /** What was removed from the model or changed, and whether it was an unknown key. */
  readonly #takenOut: { readonly path: string; readonly isUnknownKey: boolean }[] = [];
  readonly #unknownKeys = new Set<string>();
  /** A missing part may have contained any name. */
  areNamesUnsure = false;
  /** Services may lack what they should have inherited. */
  areBasesUnsure = false;
  /** Variables that have been reported. */
  readonly unsetVariables: Set<string> = new Set();
  readonly origins: Origins;
  /** The remaining budget of limits that apply to all files together. */
  readonly left: { ports: number; characters: number } = {
    ports: limits.composePortsMax,
    characters: limits.composeTextMax,
  };
  #errors = 0;

  constructor(origins: Origins) {
    this.origins = origins;
  }

  get hasErrors(): boolean {
    return this.#errors > 0;
  }

  /** Errors that would mislead the next phase unless they are dealt with. */
  get hasOpenErrors(): boolean {
    return this.#open.length > 0;
  }

  /** Returns and clears the paths of these errors; null if there are too many, or one has no path. */
  takeOpenErrors(): readonly string[] | null {
    const open = this.#open;
    this.#open = [];
    if (this.isFull) return null;
    const paths = open.filter((path) => path !== null);
    for (const path of paths)
      this.#takenOut.push({ path: plainPath(path), isUnknownKey: this.#unknownKeys.has(path) });
    return paths.length === open.length ? paths : null;
  }

  /** The limit has been reached: further diagnostics are dropped. */
  get isFull(): boolean {
    return this.#found.length >= limits.diagnosticsMax;
  }

  get diagnostics(): readonly Diagnostic[] {
    return this.#found;
  }

  error(finding: Finding): void {
    this.#add('error', finding);
  }

  warn(finding: Finding): void {
    this.#add('warning', finding);
  }

  /** Warns about a variable that an env file uses, once per variable. */
  warnUnset(name: string, position: { readonly file: string; readonly line: number }): void {
    if (this.unsetVariables.has(name)) return;
    this.unsetVariables.add(name);
    this.add(unsetVariable(name, position));
  }

  /** Reports an error in a child of a container of the model. */
  errorAt(location: Location, finding: Finding): void {
    this.error({ ...this.place(location), ...finding });
  }

  warnAt(location: Location, finding: Finding): void {
    this.warn({ ...this.place(location), ...finding });
  }

  place(location: Location): Partial<Position> & { readonly path?: string } {
    const position = this.origins.at(location.container, location.key, location.part ?? 'value');
    return { ...position, ...(location.path === undefined ? {} : { path: location.path }) };
  }

  add(diagnostic: Diagnostic): void {
    this.#add(diagnostic.severity, diagnostic);
  }

  /** Whether an error may only be a consequence of a removed part: it is reported once that is fixed. */
  #isFollowUp({ code, path }: Finding): boolean {
    const isReference = code === 'SPEC_UNDEFINED' || code === 'GRAPH_CYCLE';
    if (isReference && this.areNamesUnsure) return true;
    if (path === undefined) return false;
    const own = plainPath(path);
    const isService = /^(services|jobs)\.[^.]+$/.test(own);
    if (isService && this.areBasesUnsure) return true;
    return this.#takenOut.some((one) => {
      if (own === one.path || own.startsWith(`${one.path}.`)) return true;
      if (isReference || !one.path.startsWith(`${own}.`)) return false;
      return (
        !isService ||
        one.isUnknownKey ||
        sourceKeys.includes(one.path.slice(own.length + 1).split('.')[0] ?? '')
      );
    });
  }

  #add(severity: Diagnostic['severity'], finding: Finding): void {
    const { file, line = 0, column = 0, length, path } = finding;
    if (severity === 'error') {
      if (this.#takenOut.length > 0 && this.#isFollowUp(finding)) return;
      this.#errors += 1;
      if (this.#open.length <= limits.diagnosticsMax)
        this.#open.push(path === undefined || path === '' ? null : path);
      if (path !== undefined && finding.code === 'SPEC_UNKNOWN_KEY') this.#unknownKeys.add(path);
    }
    const message = shorten(finding.message, limits.diagnosticTextMax);
    const hint =
      finding.hint === undefined ? undefined : shorten(finding.hint, limits.diagnosticTextMax);
    const key = `${severity}\0${finding.code}\0${message}\0${file ?? ''}\0${line}\0${column}`;
    if (this.#seen.has(key) || this.#found.length >= limits.diagnosticsMax) return;
    this.#seen.add(key);
    this.#found.push({
      severity,
      code: finding.code,
      message,
      ...(hint === undefined ? {} : { hint }),
      ...(finding.fact && message === finding.message && { fact: finding.fact }),
      ...(file === undefined ? {} : { file }),
      line,
      column,
      ...(length === undefined ? {} : { length }),
      ...(path === undefined ? {} : { path }),
    });
  }
}

/** Normalizes a path: list items are written as `[0]`, `.[0]`, `.[]` or `.0`. */
function plainPath(path: string): string {
  return path.replace(/\.?\[(\d*)\]/g, '.$1');
}
