import { derived } from '../base/derived.ts';

const printedBy = derived((_err: object) => new Set<string>());

/** Whether the command has yet to print this warning. It then counts as printed. */
export function isNewWarning({ err }: { readonly err: object }, warning: string): boolean {
  const printed = printedBy(err);
  const isNew = !printed.has(warning);
  printed.add(warning);
  return isNew;
}
