import type { ErrorFact } from '../../base/error-fact.ts';
import type { Project, Service } from '../project.ts';

/** Where an application can run. */
export type Target = 'laptop' | 'cluster';

export const targets: readonly Target[] = ['laptop', 'cluster'];

/**
 * How a target treats a key:
 * - honoured: it has the effect that the Compose specification describes;
 * - bound: it has its effect, but ties the service to one node;
 * - resolved: it is handled before containers are created, or has no meaning there;
 * - ignored: it has no effect, the application runs without it, and a warning says so;
 * - refused: the application is not started; `reason` says why and `hint` what to do instead.
 */
export type Verdict =
  | { readonly kind: 'honoured'; readonly note?: string }
  | { readonly kind: 'bound'; readonly reason: string; readonly isPreference?: boolean }
  | { readonly kind: 'resolved'; readonly by: string }
  | { readonly kind: 'ignored'; readonly reason: string; readonly option?: string }
  | {
      readonly kind: 'refused';
      readonly reason: string;
      readonly fact?: ErrorFact | undefined;
      readonly hint: string;
      /** Whether the value has no meaning anywhere, as opposed to one that is not supported. */
      readonly isInvalid?: boolean;
    };

/** The context of a value, for rules that need it. */
export type Place = {
  readonly target: Target;
  readonly project: Project;
  /** The service that contains the value; null outside of services. */
  readonly service: Service | null;
  /** The object or list that contains the value. */
  readonly parent: unknown;
};

/** Decides which values of a partially supported key are supported. */
export type ValueRule = {
  /** For the documentation: which values are supported. */
  readonly words: string;
  readonly check: (value: unknown, place: Place) => Verdict;
};

/** A key as a path: `deploy.resources.limits`; `*` stands for any name and `[]` for any item of a list. */
export type KeyRow = {
  readonly key: string;
  readonly laptop: Verdict;
  readonly cluster: Verdict;
  readonly values?: ValueRule;
};

export const honoured: Verdict = { kind: 'honoured' };

export function refused(reason: string, hint: string): Verdict {
  return { kind: 'refused', reason, hint };
}

/** For values that the Compose specification doesn't know either. */
export function invalid(reason: string, hint: string): Verdict {
  return { kind: 'refused', reason, hint, isInvalid: true };
}

export function bound(reason: string): Verdict {
  return { kind: 'bound', reason };
}

export function prefersHome(reason: string): Verdict {
  return { kind: 'bound', reason, isPreference: true };
}

export function resolved(by: string): Verdict {
  return { kind: 'resolved', by };
}

export function ignored(reason: string): Verdict {
  return { kind: 'ignored', reason };
}

/** Supported on both targets. */
export function supported(...keys: readonly string[]): KeyRow[] {
  return keys.map((key) => ({ key, laptop: honoured, cluster: honoured }));
}

/** Supported on both, with a remark. */
export function noted(note: string, ...keys: readonly string[]): KeyRow[] {
  return keys.map((key) => ({
    key,
    laptop: { kind: 'honoured', note },
    cluster: { kind: 'honoured', note },
  }));
}

/** Handled before containers are created, on both targets. */
export function handledBy(by: string, ...keys: readonly string[]): KeyRow[] {
  return keys.map((key) => ({ key, laptop: resolved(by), cluster: resolved(by) }));
}

/** Handled before containers are created on a laptop; on a cluster, it has its effect. */
export function handledOnLaptopBy(by: string, ...keys: readonly string[]): KeyRow[] {
  return keys.map((key) => ({ key, laptop: resolved(by), cluster: honoured }));
}

/** Refused on both, for the same reason. */
export function unsupported(reason: string, hint: string, ...keys: readonly string[]): KeyRow[] {
  return keys.map((key) => ({ key, laptop: refused(reason, hint), cluster: refused(reason, hint) }));
}

/** Supported on a laptop; on a cluster, it ties the service to a node. */
export function pinned(reason: string, ...keys: readonly string[]): KeyRow[] {
  return keys.map((key) => ({ key, laptop: honoured, cluster: bound(reason) }));
}

/** Supported with some values only. */
export function restricted(values: ValueRule, ...keys: readonly string[]): KeyRow[] {
  return keys.map((key) => ({ key, laptop: honoured, cluster: honoured, values }));
}

/** A fixed set of values, or values with one of a few prefixes. */
export function oneOf(words: readonly string[], reason: string, hint: string): ValueRule {
  return {
    words: words.map((word) => `\`${word}\``).join(' '),
    check: (value) =>
      words.includes(String(value)) ? honoured : refused(`${shown(value)}: ${reason}`, hint),
  };
}

/** Adds the fact to a refusal for which Docker has words of its own. */
export function withBadValue(verdict: Verdict, key: string, value: unknown): Verdict {
  if (verdict.kind !== 'refused') return verdict;
  return { ...verdict, fact: { kind: 'bad-value', key, value: String(value), reason: verdict.reason } };
}

/** The same for all refusals of a rule. */
export function namingBadValue(key: string, { words, check }: ValueRule): ValueRule {
  return { words, check: (value, place) => withBadValue(check(value, place), key, value) };
}

/** Values for which `fits` is true; the others are refused for the same reason. */
export function matching(
  words: string,
  fits: (value: unknown, place: Place) => boolean,
  [reason, hint]: readonly [reason: string, hint: string],
): ValueRule {
  return {
    words,
    check: (value, place) =>
      fits(value, place)
        ? honoured
        : refused(typeof value === 'object' ? reason : `${shown(value)}: ${reason}`, hint),
  };
}

function shown(value: unknown): string {
  return typeof value === 'string' ? value : (JSON.stringify(value) ?? String(value));
}
