import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { RunOptions } from '../../run-process.ts';
import type { Docker } from '../docker.ts';
import type { Lab } from '../lab.ts';
import type { Machine } from '../machine.ts';

/** A new lab, whose last machine has Docker. */
export type Site = { readonly lab: Lab; readonly machine: Machine; readonly docker: Docker };
export type Scene = {
  readonly nodes?: number;
  readonly flags?: string[];
  readonly run: (site: Site) => Promise<void>;
};

export const slow = { timeoutMs: 300_000 };

/** Returns the directory. */
export function writeFiles({ machine }: Site, name: string, files: Record<string, string>): string {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(machine.dir, name, path)), { recursive: true });
    writeFileSync(join(machine.dir, name, path), text);
  }
  return join(machine.dir, name);
}

/** Runs `import-docker`, and returns all that it prints. With `refusal`, it has to fail in that way. */
export async function importDocker(
  { machine }: Site,
  words: string,
  options: RunOptions & { refusal?: RegExp } = {},
): Promise<string> {
  const ran = await machine.run(['import-docker', ...words.split(' ').filter(Boolean)], {
    ...slow,
    ...options,
  });
  const text = ran.stderr + ran.stdout;
  if (process.env['VERBOSE']) console.log(`$ flotilla import-docker ${words}\n${text}`);
  assert.equal(ran.code === 0, options.refusal === undefined, `import-docker ${words}\n${text}`);
  if (options.refusal) assert.match(text, options.refusal);
  return text;
}

/** The output of a shell command in the first container whose name matches. */
export async function inside(
  engine: Pick<Machine, 'ok'>,
  name: string,
  command: string,
): Promise<string> {
  const [id = name] = (await engine.ok(['ps', '-q', '--filter', `name=${name}`])).split('\n');
  return (await engine.ok(['exec', id, 'sh', '-c', command])).trim();
}
