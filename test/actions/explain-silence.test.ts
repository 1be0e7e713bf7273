import { expect, test } from 'vitest';
import { EventQueue } from '../../src/actions/event-queue.ts';
import { explainingSilence } from '../../src/actions/projects/explain-silence.ts';
import type { ChangeEvent } from '../../src/model/progress.ts';

test('a silent change says what it waits for, once for each reason, and loses no event', async () => {
  const queue = new EventQueue<ChangeEvent>(10);
  const reasons = ['db is starting', 'db is starting', '', 'db is unhealthy'];
  // Each timer fires at once, as long as there are reasons.
  const after = (_: number, fire: () => void) => {
    if (reasons.length > 0) fire();
    return () => undefined;
  };
  const events = explainingSilence(queue, { after }, () => reasons.shift() ?? '');
  expect((await events.next()).value).toMatchObject({ message: 'still waiting: db is starting' });
  expect((await events.next()).value).toMatchObject({ message: 'still waiting: db is unhealthy' });
  await queue.push({ kind: 'done' });
  queue.end(new Error('failed'));
  expect((await events.next()).value).toEqual({ kind: 'done' });
  await expect(events.next()).rejects.toThrow('failed');
});

test('a mistake is told after three seconds, and only once', async () => {
  const delays: number[] = [];
  const after = (ms: number, fire: () => void) => {
    delays.push(ms);
    fire();
    return () => undefined;
  };
  const mistake = { kind: 'warning', code: 'INGRESS_PORT_CLOSED', message: 'port 80' } as const;
  const events = explainingSilence(
    new EventQueue<ChangeEvent>(1),
    { after },
    () => 'web',
    () => [mistake],
  );
  expect([(await events.next()).value, delays]).toEqual([mistake, [3_000]]);
  expect((await events.next()).value).toMatchObject({ message: 'still waiting: web' });
  expect(delays).toHaveLength(10);
});
