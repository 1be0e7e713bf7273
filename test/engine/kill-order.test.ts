import { expect, test } from 'vitest';
import { oomScoresOf } from '../../src/engine/container/kill-order.ts';
import { fc } from '../property.ts';

const scoresOf = (claims, usualScore = 0) =>
  oomScoresOf(
    claims.map(([reservedBytes, heldBytes]) => ({ reservedBytes, heldBytes })),
    { totalBytes: 700, usualScore },
  );

test.for([
  [
    'without reservations, no score changes',
    [
      [0, 600],
      [0, 0],
    ],
    0,
    [0, 0],
  ],
  [
    'the neighbour of a reservation goes first',
    [
      [300, 300],
      [0, 0],
    ],
    0,
    [0, 479],
  ],
  [
    'a container beyond its reservation is like the others',
    [
      [300, 301],
      [0, 0],
    ],
    0,
    [479, 479],
  ],
  [
    'no score is below that of the daemon',
    [
      [300, 1],
      [0, 0],
    ],
    200,
    [200, 679],
  ],
  [
    'builds keep the highest score',
    [
      [700, 1],
      [0, 0],
    ],
    0,
    [0, 999],
  ],
])('%s', ([, claims, usualScore, expected]) => {
  expect(scoresOf(claims, usualScore)).toEqual(expected);
});

test('the kernel prefers any other process to one within its reservation', async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.nat(690), fc.nat(690))), (claims) => {
      const scores = scoresOf(claims);
      const isWithin = ([reserved, held]) => reserved > 0 && held <= reserved;
      const within = claims.flatMap((one, at) => (isWithin(one) ? one[1] + scores[at] * 0.7 : []));
      // These may consist of many tiny processes.
      const others = claims.flatMap((one, at) => (isWithin(one) ? [] : scores[at] * 0.7));
      expect(Math.max(...within)).toBeLessThan(Math.min(...others));
    }),
  );
});
