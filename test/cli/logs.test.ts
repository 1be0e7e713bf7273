import { expect, test } from 'vitest';
import { logsCommand } from '../../src/cli/commands/logs.ts';
import { inspect } from '../../src/actions/containers/inspect-container.ts';
import type { Queries } from '../../src/manager/queries.ts';
import { plainSpec } from '../engine/plain-spec.ts';
import { fakeEngine } from '../fakes/fake-engine.ts';
import { answered } from './answered.ts';

const line = (stream: string, text: string, isPartial: boolean, isUnfinished?: boolean): string =>
  `${JSON.stringify({ stream, timeMs: 0, time: '2026-01-02T03:04:05Z', text, isPartial, isUnfinished })}\n`;
const lines = Buffer.from(
  [
    line('stdout', 'long ', true),
    line('stdout', 'line', false),
    line('stderr', 'name: ', false, true),
    line('stdout', 'end', false, true),
  ].join(''),
);

test('logs adds no line break that the container has not written', async () => {
  expect(await answered(logsCommand, () => lines, ['web'])).toBe('long line\nname: end');
});

test('logs -t prints a time at the beginning of each line', async () => {
  const time = '2026-01-02T03:04:05Z';
  expect(await answered(logsCommand, () => lines, ['-t', 'web'])).toBe(
    `${time} long line\n${time} name: ${time} end`,
  );
});

// Source: docker logs, Engine 28: `configured logging driver does not support reading`.
test.for([[['web']], [['-f', 'web']]])('logs %j says that a container has no log', async ([args]) => {
  const engine = fakeEngine({ clock: { nowMs: () => 0 } });
  engine.addImage('web');
  const logging = { driver: 'none', maxSizeBytes: 0, maxFiles: 0 } as const;
  const info = await engine.containers.create('c'.repeat(64), plainSpec({ image: 'web', logging }));
  // NOTE: it belongs to no service.
  const queries = { taskOfContainer: () => null, get: () => null } as unknown as Queries;
  const details = await inspect({ engine, queries }, info);
  const answer = (target: string): unknown => (target.includes('/logs') ? Buffer.alloc(0) : details);
  await expect(answered(logsCommand, answer, args ?? [])).rejects.toMatchObject({ code: 'CLI_NO_LOG' });
});
