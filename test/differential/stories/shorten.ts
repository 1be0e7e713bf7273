import type { Step } from '../steps.ts';
import { serviceNames } from './edits.ts';
import { isEdit } from './workspace.ts';

/**
 * Leaves out the steps without which a story still fails, and never the last one. A try plays the whole story, so
 * large groups go first: all about one service, all between the first command and the last edits, all keys.
 */
export async function shorten(
  steps: readonly Step[],
  fails: (steps: readonly Step[]) => Promise<boolean>,
): Promise<readonly Step[]> {
  const all = [...steps.keys()].slice(0, -1);
  const where = (pattern: RegExp): number[] => all.filter((index) => pattern.test(steps[index]));
  const commands = all.filter((index) => !isEdit(steps[index]));
  const groups = [
    commands.slice(1),
    commands.slice(1, -1),
    ...serviceNames.map((name) => where(new RegExp(`[ _]${name}(?:[ .=]|$)`))),
    all.filter((index) => index < commands[0] && /^set \w+\./.test(steps[index])),
    ...[...commands.toReversed(), ...all.toReversed().filter((index) => !commands.includes(index))].map(
      (index) => [index],
    ),
  ];
  let dropped = new Set<number>();
  const without = (indexes: Set<number>): Step[] => steps.filter((_, index) => !indexes.has(index));
  for (const group of groups) {
    const more = dropped.union(new Set(group));
    if (more.size > dropped.size && (await fails(without(more)))) dropped = more;
  }
  return without(dropped);
}
