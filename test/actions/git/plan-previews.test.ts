import { expect, test } from 'vitest';
import {
  ownerOfImage,
  projectReserving,
  parentInName,
  permitHolderOf,
  previewProjectOf,
} from '../../../src/model/confine/names.ts';
import { hostPattern } from '../../../src/model/ingress/routes.ts';
import { matchesName } from '../../../src/model/git-names.ts';
import { planPreviews } from '../../../src/actions/git/previews/plan-previews.ts';
import { fc } from '../../property.ts';

const branch = fc.string({
  unit: fc.constantFrom(...'a A - _ / . ü'.split(' '), 'x'.repeat(30)),
  minLength: 1,
  maxLength: 4,
});

const roomFor = (room: number) => ({ room, isTaken: () => false });

test('a pattern matches what the same regular expression matches', async () => {
  const text = (...units: string[]) => fc.string({ unit: fc.constantFrom(...units), maxLength: 6 });
  await fc.assert(
    fc.property(text('a', '/', '*'), text('a', '/', 'b'), (pattern, name) => {
      const expected = new RegExp(`^${pattern.replaceAll('*', '.*')}$`).test(name);
      expect(matchesName([pattern], name)).toBe(expected);
    }),
    { numRuns: 2000 },
  );
});

test('a label is the readable form of its branch', () => {
  const { added } = planPreviews([], ['feature/Login_form', 'feature/login-form', 'ü'], roomFor(10));
  expect(added.map((one) => one.label)).toEqual([
    'feature-login-form',
    expect.stringMatching(/^feature-login-form-[\da-f]{6}$/),
    expect.stringMatching(/^branch-[\da-f]{6}$/),
  ]);
});

test('previews follow their branches within the bound, and none makes room for another', async () => {
  const rounds = fc.array(fc.uniqueArray(branch, { maxLength: 6 }), { maxLength: 5 });
  await fc.assert(
    fc.property(rounds, fc.integer({ min: 1, max: 4 }), (all, room) => {
      let present = planPreviews([], [], roomFor(room)).added;
      for (const wanted of all.flatMap((one) => [one, one])) {
        const { added, removed, waiting } = planPreviews(present, wanted, roomFor(room));
        const labels = [...present, ...added].map((one) => one.label);
        expect(labels.length).toBeLessThanOrEqual(room);
        expect(new Set(labels).size).toBe(labels.length);
        expect(removed.filter((one) => wanted.includes(one.branch))).toEqual([]);
        if (removed.length === 0 && waiting.length > 0) expect(labels.length).toBe(room);
        present = [...present.filter((one) => !removed.includes(one)), ...added];
        expect([...present.map((one) => one.branch), ...waiting].sort()).toEqual(wanted.toSorted());
        for (const label of labels) {
          expect(`${label}.example.com`).toMatch(hostPattern);
          expect(parentInName(previewProjectOf('shop', label))).toBe('shop');
        }
      }
    }),
  );
});

test('a lower bound removes the newest previews', () => {
  const { added } = planPreviews([], ['a', 'b', 'c'], roomFor(3));
  expect(planPreviews(added, ['a', 'b', 'c'], roomFor(2))).toEqual({
    added: [],
    removed: [added[2]],
    waiting: ['c'],
  });
});

test('a preview owns its names, and has none of the permits of production', () => {
  const [cart, other] = [previewProjectOf('shop', 'cart'), previewProjectOf('shop', 'cart-web')];
  const projects = ['shop', cart, other];
  expect(ownerOfImage(`${cart}/web`, projects)).toBe(cart);
  expect(ownerOfImage('shop-web', projects)).toBe('shop');
  expect(projectReserving(`${cart}_data`, projects)).toBe(cart);
  expect([cart, 'shop', 'shop_git-test'].map(permitHolderOf)).toEqual([
    'shop_git-preview',
    'shop',
    'shop',
  ]);
});
