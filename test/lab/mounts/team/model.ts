import { isDeepStrictEqual } from 'node:util';
import type { Code, Database, Traits } from './project.ts';

/** What a visitor gets from an application. `rows` is a text if they can't be read, and then says why. */
export type Seen = {
  readonly version: string;
  readonly mounted: string;
  readonly key: string;
  readonly password: string;
  readonly secondPassword: string;
  /** Each is `SERVICE TARGET`, and then `=VOLUME` for a volume. */
  readonly mounts: readonly string[];
  readonly domains: readonly string[];
  readonly rows: readonly string[] | string;
};

/** The README of the labs lists the laws. */
export type Breach = {
  readonly law: 1 | 2 | 3 | 4 | 5 | 6 | 7;
  readonly what: string;
  readonly detail: string;
};

type Backup = Pick<
  Model,
  'candidates' | 'database' | 'rows' | 'keys' | 'password' | 'secondPassword'
> & { readonly history: readonly Code[] };
type Settings = Pick<Model, 'storedKey' | 'password' | 'secondPassword' | 'domains' | 'volumes'>;

/** What the user of one application may expect. */
export class Model {
  /** The files that the user has. */
  written: Code = {
    version: 'v0',
    mounted: 'm0',
    database: { major: 17, suffix: '' },
    required: [],
    hasSidecars: false,
  };
  /** One of these runs. There are several after a rollback whose target the user can't know. */
  candidates: readonly Code[] = [];
  /** The one with the rows. */
  database: Database = this.written.database;
  rows: readonly string[] = [];
  domains: readonly string[] = [];
  /** The directories that `volume add` has given a volume. */
  volumes: readonly string[] = [];
  storedKey = 'live';
  /** The containers have one of these. A restore may bring back that of the backup. */
  keys: readonly string[] = [];
  /** The stored one. undefined: it is generated, and has not been seen yet. */
  password: string | undefined;
  /** The stored one of the second user. undefined: the database has no such user. */
  secondPassword: string | undefined;
  backup: Backup | undefined;
  hasStoreBackup = false;
  /** Those of the last backup, be it of the application or of the store. */
  #savedSettings: Settings | undefined;
  readonly #traits: Traits;
  #history = new Set<Code>();
  /** What ran before the last change of the code, if that was a deployment. */
  #previous: Code | undefined;
  /** Restored files have another password than the stored one. */
  hasFormerLogin = false;
  /** The same for the second user, whose password is also in a dump. */
  hasFormerSecondLogin = false;

  constructor(traits: Traits) {
    this.#traits = traits;
  }

  get isDeployed(): boolean {
    return this.candidates.length > 0;
  }

  get isApplyHarmless(): boolean {
    return !this.hasFormerLogin && !this.hasFormerSecondLogin;
  }

  get isDeployHarmless(): boolean {
    return this.isApplyHarmless && this.#keepsDatabase(this.written);
  }

  /** `isInPlace`: the mounted file is the user's own, which a rollback doesn't write. */
  isRollbackHarmless(isInPlace: boolean): boolean {
    const [target, present] = [this.#previous, this.candidates[0]];
    if (target === undefined || !this.isApplyHarmless) return false;
    if (isInPlace && target.mounted !== present.mounted) return false;
    return this.#keepsDatabase(target) || target.version !== present.version;
  }

  deploy(): void {
    if (!isDeepStrictEqual(this.candidates, [this.written]))
      this.#previous = this.candidates.length === 1 ? this.candidates[0] : undefined;
    this.candidates = [this.written];
    this.#history.add(this.written);
    this.apply();
  }

  apply(): void {
    this.keys = [this.storedKey];
  }

  rollBack(): void {
    this.candidates = this.#previous === undefined ? [...this.#history] : [this.#previous];
    this.forgetPrevious();
    this.apply();
  }

  /** Nobody knows whether an interrupted rollback has happened. */
  forgetCode(): void {
    this.candidates = [...this.#history];
    this.keys = [...this.keys, this.storedKey];
    this.forgetPrevious();
  }

  forgetPrevious(): void {
    this.#previous = undefined;
  }

  backUp(): void {
    const { candidates, database, rows, keys, password, secondPassword } = this;
    this.backup = {
      candidates,
      database,
      rows,
      keys,
      password,
      secondPassword,
      history: [...this.#history],
    };
    this.saveSettings();
  }

  saveSettings(): void {
    const { storedKey, password, secondPassword, domains, volumes } = this;
    this.#savedSettings = { storedKey, password, secondPassword, domains, volumes };
  }

  /** The server is lost, with all that no backup has. */
  loseServer(): void {
    Object.assign(this, this.#savedSettings, { hasStoreBackup: false });
  }

  restore(): void {
    const { candidates, database, rows, keys, password, secondPassword, history } = this.backup;
    Object.assign(this, { candidates, database, rows, keys: [...keys, this.storedKey] });
    const isDump = !this.#traits.isOnPath && !candidates.some((one) => one.hasSidecars);
    this.hasFormerLogin = !isDump && password !== this.password;
    this.hasFormerSecondLogin = secondPassword !== this.secondPassword;
    this.#history = new Set(history);
    this.forgetPrevious();
  }

  /** Laws 2 and 3. */
  breachIn(seen: Seen, isInPlace: boolean): Breach | null {
    const { rows, version, mounted, key, domains, mounts } = seen;
    if (typeof rows === 'string') return { law: 2, what: "the rows can't be read", detail: rows };
    const codeText = (one: Pick<Code, 'version' | 'mounted'>): string =>
      isInPlace ? one.version : `${one.version} ${one.mounted}`;
    const list = (all: readonly string[]): string => all.toSorted().join(' ');
    const checks = [
      [2, 'other rows', list(rows), [list(this.rows)]],
      [2, 'other domains', list(domains), [list(this.domains)]],
      [
        2,
        'other volumes',
        list(mounts.flatMap((one) => /\/files\d+(?==)/.exec(one) ?? [])),
        [list(this.volumes)],
      ],
      [3, 'other code', codeText({ version, mounted }), this.candidates.map(codeText)],
      [3, 'another variable', key, this.keys],
    ] as const;
    for (const [law, what, found, right] of checks)
      if (!right.includes(found))
        return { law, what, detail: `"${found}" instead of "${right.join('" or "')}"` };
    return null;
  }

  #keepsDatabase({ database }: Code): boolean {
    return this.#traits.database === 'added' || database.suffix === this.database.suffix;
  }
}
