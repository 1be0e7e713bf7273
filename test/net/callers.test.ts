import { expect, test } from 'vitest';
import type { Ip } from '../../src/base/cidr.ts';
import type { CheckedService } from '../../src/net/checked-state.ts';
import { createCallerList } from '../../src/net/element-rules.ts';
import { seededRandom } from '../fakes/seeded-random.ts';

const ip = (value: number): Ip => ({ family: 4, value: BigInt(value) });
const places = (values: number[]) => values.map((one) => ({ ip: ip(one), ip6: null }));
const service = (own: number, callers: number[], members = callers) =>
  ({
    ip: ip(own),
    ip6: null,
    callers: places(callers),
    members: places(members),
  }) as unknown as CheckedService;

test('the list of callers stays the same object if only a health has changed', () => {
  const callersOf = createCallerList();
  const other = service(200, [2]);
  const before = callersOf([service(100, [1]), other]);
  expect(before).toHaveLength(2);
  expect(callersOf([service(100, [1], []), other])).toBe(before);
});

test('after any changes, the list of callers equals a new one', () => {
  const random = seededRandom(1);
  const pick = (count: number) => Math.floor(random.float() * count);
  const callersOf = createCallerList();
  const all: (CheckedService | null)[] = Array.from({ length: 6 }, () => null);
  for (let step = 0; step < 500; step += 1) {
    const at = pick(all.length);
    const callers = Array.from({ length: pick(3) }, () => 10 * at + pick(3));
    all[at] = pick(5) === 0 ? null : service(100 + 2 * at + pick(2), callers);
    const services = all.filter((one) => one !== null);
    expect(callersOf(services)).toEqual(createCallerList()(services));
  }
});
