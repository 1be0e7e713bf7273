import { describe, expect, test } from 'vitest';
import { buildCommand } from '../../src/cli/commands/build.ts';
import { rmCommand } from '../../src/cli/commands/rm.ts';
import { refuseGlobalFlags } from '../../src/cli/compose/not-yet.ts';
import { withoutPulls } from '../../src/cli/print/progress.ts';
import { notYet, unknownCommand } from '../../src/cli/unknown-command.ts';
import type { ChangeEvent, ProgressEvent } from '../../src/model/progress.ts';
import { answered } from './answered.ts';

describe('an unknown command', () => {
  test.for([
    ['up', 'CLI_UNKNOWN_COMMAND', 'did you mean `flotilla compose up`?'],
    ['imagse', 'CLI_UNKNOWN_COMMAND', 'did you mean `flotilla images`?'],
    ['xyzzy', 'CLI_UNKNOWN_COMMAND', 'run flotilla help to list the commands'],
    ['constructor', 'CLI_UNKNOWN_COMMAND', 'run flotilla help to list the commands'],
  ] as const)('%s', ([word, code, hint]) => {
    const error = unknownCommand('flotilla', word, {
      known: ['compose', 'images', 'ps'],
      refused: notYet,
    });
    expect(error.code).toBe(code);
    expect(error.hint).toContain(hint);
  });
});

describe('flags that would change the behaviour are never ignored', () => {
  test("--dry-run is rejected by commands that don't support it", () => {
    expect(() => refuseGlobalFlags({ dryRun: true }, 'exec')).toThrow('is not supported yet');
    expect(() => refuseGlobalFlags({ dryRun: true }, 'down')).not.toThrow();
  });

  test.for([
    ['--cache-from', 'type=gha'],
    ['--cache-to', 'type=s3,bucket=b'],
    ['--cache-to', 'type=registry,ref=r/c,compression=zstd'],
  ] as const)('`build %s %s` is refused by name', async ([flag, value]) => {
    await expect(answered(buildCommand, null, [flag, value, '.'])).rejects.toMatchObject({
      code: 'CLI_NOT_YET',
      message: expect.stringContaining(`${flag} ${value}`),
    });
  });

  test('`build -t` rejects an invalid name before the build, as the user wrote it', async () => {
    await expect(answered(buildCommand, null, ['-t', 'UPPER', '.'])).rejects.toMatchObject({
      code: 'CLI_USAGE',
      message: "invalid image name 'UPPER': the repository's name 'UPPER' must be lowercase",
    });
  });

  test('an option of Docker is refused by name', async () => {
    await expect(answered(rmCommand, null, ['-l', 'box'])).rejects.toThrow(
      '`rm --link` is not supported yet',
    );
  });
});

test('quiet pulls hide the progress of images and layers, but not their errors', () => {
  const line = (id: string, status: ProgressEvent['status'], parentId?: string): ChangeEvent => ({
    kind: 'progress',
    id,
    status,
    text: 'x',
    ...(parentId === undefined ? {} : { parentId }),
  });
  const seen: string[] = [];
  const printer = withoutPulls({
    event: (event) => void seen.push(event.kind === 'progress' ? event.id : event.kind),
    finish: () => undefined,
  });
  for (const event of [
    line('Image a', 'working'),
    line('12ab', 'working', 'Image a'),
    line('Image b', 'error'),
    line('Container c', 'done'),
    { kind: 'done' } as const,
  ])
    printer.event(event);
  expect(seen).toEqual(['Image b', 'Container c', 'done']);
});
