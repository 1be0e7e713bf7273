import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { Shell } from '../../manual/shell.ts';
import { stepsOf } from '../../manual/tutorial.ts';

const root = join(import.meta.dirname, '..', '..', '..');

/**
 * Runs the commands of a page as they are written, on new machines with a copy of examples/, and compares their
 * exit codes and output with the page. Returns the machines, which run until the end of the test.
 */
export async function followPage(path: string, nodes: number = 1): Promise<readonly Machine[]> {
  const lab = await labOfTest(nodes);
  await followText(readPage(path), lab);
  return lab.machines;
}

export function readPage(path: string): string {
  return readFileSync(join(root, path), 'utf8');
}

/** New machines, which run until the end of the test. */
export async function labOfTest(nodes: number): Promise<Lab> {
  const lab = await openLab({ nodes, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  onTestFinished(() => lab.close(), 60_000);
  return lab;
}

/** A page abbreviates these texts, and a reader pastes the one that was printed last. */
const pasted = [/flotilla swarm join --token .*/g, /FLTKU-1-\S+/g];

/**
 * Like `followPage`, for a test that prepares the machines, or replaces the addresses in a page. Returns all that
 * the commands have printed.
 */
export async function followText(page: string, lab: Lab): Promise<string> {
  const steps = stepsOf(page);
  expect(steps).not.toEqual([]);
  const shells = new Map(lab.machines.map((machine) => [machine.name, new Shell(machine)]));
  let shell = shells.get('node1');
  let printed = '';
  for (const step of steps) {
    if (step.kind === 'command') shell = shells.get(step.machine || 'node1');
    if (shell === undefined) throw new Error(`the page needs more machines than ${shells.size}`);
    if (step.kind === 'file') {
      writeFileSync(join(shell.cwd, step.name), step.text);
      continue;
    }
    let { text } = step;
    for (const pattern of pasted) text = text.replace(pattern, printed.match(pattern)?.at(-1) ?? '$&');
    printed += await shell.check({ ...step, text });
  }
  return printed;
}
