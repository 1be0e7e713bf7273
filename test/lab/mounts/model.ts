import type { Mount } from './layout.ts';
import { type File, isTopFile, lookOf, type Write } from './probe.ts';

/** What is wrong with a version. `isUndone`: its services have `failure_action: rollback`. */
export type Flaw =
  | { readonly kind: 'migration' }
  | {
      readonly kind: 'crash';
      readonly service: string;
      readonly order: 'stop-first' | 'start-first' | undefined;
      readonly isUndone: boolean;
    };

/** One version of the project. Another `version` replaces all containers. */
export type Code = {
  readonly version: number;
  readonly files: ReadonlyMap<string, File>;
  readonly isRenamed: boolean;
  readonly flaw?: Flaw;
};

/** `password` is null if the server has generated it. `domains` has the name of the service for each host. */
export type Settings = {
  readonly password: string | null;
  readonly domains: Readonly<Record<string, string>>;
};

export type Revision = { readonly number: number; readonly code: Code; readonly settings: Settings };

/** The service of a layout that a story renames, and that gets the domains. */
export const renamedService = 'c';

export function nameOf(service: string, { isRenamed }: Code): string {
  return isRenamed && service === renamedService ? `${service}2` : service;
}

/** What runs is one version of the code, with the settings, on the data. It doesn't matter how they have arrived. */
export class Model {
  code: Code = { version: 0, files: new Map(), isRenamed: false };
  /** Those of the containers. They only differ from the stored ones after `compose rollback`, or after a refusal. */
  settings: Settings = { password: null, domains: {} };
  stored: Settings = this.settings;
  /** By path: what containers have written, and the server's own files. null: a container has deleted the file. */
  readonly data: Map<string, File | null> = new Map();

  /** A deployment is refused if a domain leads to a service that its code lacks. */
  static fits(code: Code, { domains }: Settings, services: readonly string[]): boolean {
    return Object.values(domains).every((name) => services.some((one) => nameOf(one, code) === name));
  }

  write({ mount, name, action, word }: Write): void {
    const path = name === '' ? mount.path : `${mount.path}/${name}`;
    const { words = [], isExecutable = false } = this.#files().get(path) ?? {};
    if (action === 'delete') this.data.set(path, null);
    if (action === 'append') this.data.set(path, { words: [...words, word], isExecutable });
  }

  /** The next container gets a new anonymous volume. */
  empty({ path }: Mount): void {
    for (const one of this.data.keys()) if (one.startsWith(`${path}/`)) this.data.delete(one);
  }

  /** By their names in the mount. The empty name is the mount itself. */
  filesIn({ path, isShallow }: Mount): Map<string, File> {
    const within = [...this.#files()]
      .filter(([file]) => `${file}/`.startsWith(`${path}/`))
      .map(([file, content]) => [file.slice(path.length + 1), content] as const);
    return new Map(within.filter(([name]) => !isShallow || name === '' || isTopFile(name)));
  }

  look(mount: Mount): string {
    return lookOf(this.filesIn(mount));
  }

  #files(): Map<string, File> {
    const all = new Map([...this.code.files, ...this.data]);
    return new Map([...all].filter(([, file]) => file !== null));
  }
}
