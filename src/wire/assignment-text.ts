import type { Assignment } from '../model/assignment.ts';

/** Lists whose items many nodes get. */
const sharedLists: ReadonlySet<string> = new Set<keyof Assignment>([
  'networks',
  'services',
  'nodes',
  'remoteTasks',
  'routed',
]);
/** With a comma before each. */
const texts = new WeakMap<object, string>();

/** The JSON of the message for an assignment, in parts. What many nodes get is only encoded once. */
export function assignmentText(assignment: Assignment): string[] {
  const parts = ['{"kind":"assignment","assignment":{'];
  for (const [key, value] of Object.entries<unknown>(assignment)) {
    if (value === undefined) continue;
    parts.push(`${parts.length === 1 ? '' : ','}"${key}":`);
    if (sharedLists.has(key) && Array.isArray(value)) addList(parts, value);
    else parts.push(JSON.stringify(value));
  }
  parts.push('}}');
  return parts;
}

function addList(parts: string[], list: readonly object[]): void {
  const first = parts.push('[');
  for (const item of list) parts.push(parts.length === first ? textOf(item).slice(1) : textOf(item));
  parts.push(']');
}

function textOf(item: object): string {
  const known = texts.get(item);
  if (known !== undefined) return known;
  const text = ['', JSON.stringify(item)].join();
  texts.set(item, text);
  return text;
}
