import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { seededRandom } from '../fakes/seeded-random.ts';
import { describe as describeWorld, runSchedule } from './schedule.ts';
import { World } from './world.ts';

/** SEED=n replays one history; otherwise, a few hundred run. */
const first = Number(process.env['SEED'] ?? 1);
const count = process.env['SEED'] === undefined ? Number(process.env['SEEDS'] ?? 250) : 1;

describe('random histories of small clusters', () => {
  test('keep all guarantees, and make progress once the faults end', () => {
    const broken: string[] = [];
    for (let seed = first; seed < first + count; seed += 1) {
      try {
        runSchedule({ seed, steps: 2000 });
      } catch (error) {
        broken.push(`SEED=${seed}: ${error instanceof Error ? error.message : String(error)}`);
      }
    }
    expect(broken).toEqual([]);
  }, 60_000);

  test('are equal for the same seed', () => {
    const tell = (): string => describeWorld(runSchedule({ seed: 17, steps: 1500 }));
    expect(tell()).toBe(tell());
  });

  test('reach rare branches', () => {
    const room = join(import.meta.dirname, '..', '..', 'src', 'raft');
    const named = readdirSync(room)
      .filter((name) => name.endsWith('.ts'))
      .flatMap((name) =>
        Array.from(
          readFileSync(join(room, name), 'utf8').matchAll(
            /s\.mark\((?:\w+ \? )?'([\w-]+)'(?: : '([\w-]+)')?/g,
          ),
          (match) => [match[1] ?? '', match[2] ?? ''],
        ),
      );
    const reached = new Set<string>();
    for (let seed = 1; seed <= 200; seed += 1)
      for (const mark of runSchedule({ seed, steps: 2000 }).marks) reached.add(mark);
    // A change without effect requires two concurrent changes, which the core rejects; only a bug could cause
    // this.
    const expected = named.flat().filter((name) => name !== '' && name !== 'conf-change-without-effect');
    expect(expected.length).toBeGreaterThan(20);
    expect(expected.filter((name) => !reached.has(name))).toEqual([]);
  });
});

describe('a clone', () => {
  test('has the same state, behaves the same, and does not affect the original', () => {
    const world = new World({ seed: 3, voters: ['a', 'b', 'c'] });
    world.get('a').core.campaign();
    world.settle();
    world.propose('a');
    const a = world.get('a');
    const copy = a.core.clone(a.storage.clone(), seededRandom(1));
    expect(copy.inspect()).toEqual(a.core.inspect());
    const before = a.core.inspect();
    copy.propose([new Uint8Array([1])]);
    copy.ready();
    expect(a.core.inspect()).toEqual(before);
    const message = {
      kind: 'heartbeat-response',
      from: 'b',
      to: 'a',
      term: 1,
      clusterId: 'world',
      round: 0,
    } as const;
    const again = a.core.clone(a.storage.clone(), seededRandom(1));
    again.step(message);
    a.core.step(message);
    expect(again.ready()).toEqual(a.core.ready());
  });
});
