import type { GitSettings } from '../../api/git.ts';
import type { Senders } from './uploads/senders.ts';
import { secretSpellings } from '../../model/revisions/secret-spellings.ts';

/** What only the leader's memory has. */
export type GitRuns = {
  readonly senders: Senders;
  readonly logOf: (project: string, number: number) => RunLog | undefined;
  /** Why polling fails. */
  readonly problemOf: (project: string) => string | undefined;
  /** Why commits get no status at their git host. */
  readonly statusProblemOf: (project: string) => string | undefined;
  /** By application: why polling has failed at least twice in a row. */
  readonly lastingProblems: () => ReadonlyMap<string, string>;
  /** Makes the previews of a repository follow its branches soon. */
  readonly lookAtBranches: (project: string) => void;
};

const lineCharsMax = 2000;
const liveLinesMax = 5000;
const storedCharsMax = 32_000;

/** The output of a run that is in progress, without its secrets. */
export class RunLog {
  readonly #secrets: string[] = [];
  #spellings: readonly string[] = [];
  readonly #lines: string[] = [];
  #dropped = 0;

  constructor({ secrets = {}, logins = [], token, statusToken, sshKey, webhookSecret }: GitSettings) {
    const all = [...Object.values(secrets), token, statusToken, sshKey, webhookSecret];
    this.addSecrets(all);
    this.addLogins(logins);
  }

  addLogins(logins: GitSettings['logins'] = []): void {
    this.addSecrets(logins.flatMap((one) => [one.password, one.identityToken]));
  }

  addSecrets(secrets: readonly (string | null | undefined)[]): void {
    this.#secrets.push(...secrets.flatMap((one) => one ?? []));
    this.#spellings = secretSpellings(this.#secrets);
  }

  hide(text: string): string {
    return this.#spellings.reduce((shown, secret) => shown.replaceAll(secret, '***'), text);
  }

  add(text: string): void {
    for (const line of this.hide(text).split('\n')) this.#lines.push(line.slice(0, lineCharsMax));
    if (this.#lines.length > 2 * liveLinesMax)
      this.#dropped += this.#lines.splice(0, this.#lines.length - liveLinesMax).length;
  }

  /** The lines from this position on, and the position after them. */
  from(position: number): { readonly lines: readonly string[]; readonly next: number } {
    return {
      lines: this.#lines.slice(Math.max(0, position - this.#dropped)),
      next: this.#dropped + this.#lines.length,
    };
  }

  /** Its end, for the store. */
  tail(): string {
    const text = this.#lines.join('\n');
    return text.length <= storedCharsMax
      ? text
      : text.slice(-storedCharsMax).replace(/^.*/, '(earlier lines are not kept)');
  }
}
