import { anything, mapOf, named, object, optional, text, type ValueOf } from '../../base/shape.ts';

export type FixAction = ValueOf<typeof fixActionShape>;
export const fixActionShape = named(
  'FixAction',
  'A command that a fix names, as a call of this API. `operation` is the ID of the operation, and `input` has its ' +
    'parameters and its `body`. `label` names a button. `loss` says what the call gives up: ask before you make it.',
  object({ operation: text, input: mapOf(anything), command: text, label: text, loss: optional(text) }),
);

/** Advice, with the commands in it as data. */
export type Fix = { readonly text: string; readonly actions: readonly FixAction[] };

/** A tag for templates. An action appears in the text as its command. */
export function advice(
  words: TemplateStringsArray,
  ...parts: readonly (string | FixAction | Fix)[]
): Fix {
  const fixes = parts.map(fixOf);
  return {
    text: words.map((one, index) => one + (fixes[index]?.text ?? '')).join(''),
    actions: fixes.flatMap((one) => one.actions),
  };
}

export function fixOf(part: string | FixAction | Fix): Fix {
  if (typeof part === 'string') return { text: part, actions: [] };
  return 'command' in part ? { text: part.command, actions: [part] } : part;
}
