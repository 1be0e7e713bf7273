import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { AppError } from '../../src/base/app-error.ts';
import { program } from '../../src/cli/program.ts';
import { commandTree } from '../../src/cli/run.ts';
import { answered } from './answered.ts';

function below(command: Command, words: readonly string[] = []): [readonly string[], Command][] {
  return command.commands.flatMap((one) => {
    const path = [...words, one.name()];
    return [[path, one], ...below(one, path)];
  });
}

const all = below(await commandTree());
const find = (name: string) => all.find(([words]) => words.join(' ') === name)?.[1];

test('the tree has groups, aliases, arguments and hidden options', () => {
  expect(all.length).toBeGreaterThan(170);
  expect(find('container ls')?.aliases()).toEqual(['list', 'ps']);
  expect(find('compose config')?.aliases()).toEqual(['convert']);
  expect(find('secret create')?.registeredArguments.map((one) => one.name())).toEqual([
    'secret',
    'file|-',
  ]);
  expect(find('run')?.options.find((one) => one.long === '--blkio-weight')?.hidden).toBe(true);
  expect(find('daemon')?.options.map((one) => one.long)).toEqual([
    '--log-file',
    '--ready-fd',
    '--check-config',
    '--check-network',
    '--remove-network',
  ]);
});

test('each command of the tree can be called by each of its names, and its help has the same options', async () => {
  for (const [words, command] of all) {
    if (command.description() === '') continue;
    for (const name of [command.name(), ...command.aliases()]) {
      const printed: string[] = [];
      const args = [...words.slice(0, -1), name, '--help'];
      await expect(answered(program, null, args, printed)).rejects.toMatchObject({ exitCode: 0 });
      for (const { flags, hidden } of command.options)
        if (!hidden) expect(printed.join(''), args.join(' ')).toContain(flags);
    }
  }
});

test('each flag with a value can be given twice, or refuses the value as bad input', () => {
  const crashes = [];
  for (const [words, command] of all)
    for (const { long } of command.options.filter(
      (one) => one.required && one.parseArg && !one.argChoices,
    )) {
      try {
        command.parseOptions([`${long}=1`, `${long}=2`]);
      } catch (error) {
        if (!(error instanceof AppError)) crashes.push(`${words.join(' ')} ${long}: ${String(error)}`);
      }
    }
  expect(crashes).toEqual([]);
  expect(find('build')?.opts()).toMatchObject({ cacheFilter: ['1', '2'] });
});
