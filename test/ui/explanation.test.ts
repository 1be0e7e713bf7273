import { expect, test } from 'vitest';
import { paragraphsOf } from '../../src/ui/data/explanation.ts';

test('indented lines belong to the sentence before them', () => {
  expect(paragraphsOf(['it exited', 'its output:', '  started', '    at main'])).toEqual([
    { text: 'it exited', output: [] },
    { text: 'its output:', output: ['started', '  at main'] },
  ]);
});
