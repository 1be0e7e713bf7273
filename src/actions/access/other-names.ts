import { AppError, isAppError } from '../../base/app-error.ts';
import { isErrorFact } from '../../base/error-fact.ts';
import { isRecord } from '../../base/record.ts';
import type { Scope } from './scope.ts';

// Messages name who is in the way, such as the service that has a port. A user only learns that there is someone.

/** The keys of responses that have sentences of the daemon. */
const sentenceKeys = new Set([
  'message',
  'hint',
  'detail',
  'details',
  'obstacle',
  'lines',
  'brief',
  'changes',
  'warnings',
  'Error',
]);
/** Maps whose keys and values are the user's own. */
const opaqueKeys = new Set([
  'labels',
  'Labels',
  'attributes',
  'spec',
  'previousSpec',
  'project',
  'Config',
]);

export function withoutOthers(value: unknown, scope: Scope, isSentence: boolean = false): unknown {
  if (typeof value === 'string' && isSentence) return sentenceWithoutOthers(value, scope);
  if (Array.isArray(value)) {
    const items = value.map((one) => withoutOthers(one, scope, isSentence));
    return items.every((one, index) => one === value[index]) ? value : items;
  }
  if (!isRecord(value)) return value;
  // Most responses have no sentence, and are not copied.
  let shown = value;
  for (const key in value) {
    const one = opaqueKeys.has(key)
      ? value[key]
      : withoutOthers(value[key], scope, sentenceKeys.has(key));
    if (one !== value[key]) shown = { ...shown, [key]: one };
  }
  return shown['message'] === value['message'] ? shown : withScreenedFact(shown, scope);
}

/** A fact repeats parts of its message, so it must not have a name that the message has lost. */
function withScreenedFact({ fact, ...rest }: Readonly<Record<string, unknown>>, scope: Scope): unknown {
  if (!isErrorFact(fact)) return rest;
  const { kind, ...given } = fact;
  const fields = Object.entries<string>(given).map(
    ([key, one]) => [key, sentenceWithoutOthers(one, scope)] as const,
  );
  const isSafe = fields.every(([, one]) => String(rest['message']).includes(one));
  return isSafe ? { ...rest, fact: { kind, ...Object.fromEntries(fields) } } : rest;
}

export function errorWithoutOthers(error: unknown, scope: Scope): unknown {
  if (!isAppError(error)) return error;
  // NOTE: only texts are replaced.
  return new AppError(withoutOthers(error.toJSON(), scope) as ReturnType<AppError['toJSON']>);
}

/** The forms are those of `ownerText`, `endCommand` and `userNames`. */
function sentenceWithoutOthers(sentence: string, scope: Scope): string {
  const { queries } = scope.context;
  const isProject = (name: string): boolean => !scope.has(name) && queries.get('project', name) !== null;
  const isContainer = (name: string): boolean =>
    queries.tasks(null).some((one) => one.containerName === name && !scope.has(one.projectName));
  const replacing = (isOther: (name: string) => boolean, text: string) => (all: string, name: string) =>
    isOther(name) ? text : all;
  return sentence
    .replace(/flotilla compose -p ([\w-]+) \w+(?: [\w.-]*\w)?/g, replacing(isProject, 'ask an admin'))
    .replace(
      /flotilla (?:app \w+|backup \w+|logs|restart) -p ([\w-]+)(?: [\w.-]*\w)?/g,
      replacing(isProject, 'ask an admin'),
    )
    .replace(/flotilla (?:stop|rm -f) ([\w.-]*\w)/g, replacing(isContainer, 'ask an admin'))
    .replace(
      /(?:\bthe )?(?:service \S+ of )?application ([\w-]+)/g,
      replacing(isProject, 'another application'),
    )
    .replace(/(?<=by |, )([\w-]+) \([^)]*\)/g, replacing(isProject, 'another application'))
    .replace(/(?:\bthe )?container ([\w.-]*\w)/g, replacing(isContainer, 'another container'))
    .replace(
      /(?<=in use by (?:[\w. -]+, ){0,50})([\w.-]*\w)/g,
      replacing(isContainer, 'another container'),
    );
}
