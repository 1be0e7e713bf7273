import { expect, test } from 'vitest';
import { pieceBytes, PieceWriter } from '../../src/wire/piece-writer.ts';
import { fc } from '../property.ts';

const part = fc
  .tuple(
    fc.constantFrom('a', 'b', 'ä', '😀'),
    fc.constantFrom(0, 1, 500, 9_000, 20_000, pieceBytes, 70_000),
  )
  .map(([character, count]) => character.repeat(count));

test('messages arrive whole and in order, and little more than one piece is under way', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.array(part, { minLength: 1, maxLength: 6 }), { maxLength: 5 }),
      (messages) => {
        const underWay: { piece: Buffer; isLast: boolean; onWritten: () => void }[] = [];
        const writer = new PieceWriter(
          (piece, isLast, onWritten) => void underWay.push({ piece, isLast, onWritten }),
        );
        for (const parts of messages) writer.write(parts);
        const [received, pieces]: [string[], Buffer[]] = [[], []];
        for (let [one] = underWay; one !== undefined; [one] = underWay) {
          expect(underWay.reduce((sum, { piece }) => sum + piece.length, 0)).toBeLessThan(
            1.25 * pieceBytes,
          );
          underWay.shift();
          pieces.push(Buffer.from(one.piece));
          if (one.isLast) received.push(Buffer.concat(pieces.splice(0)).toString());
          one.onWritten();
        }
        expect(received).toEqual(messages.map((parts) => parts.join('')));
        expect(writer.waitingLength).toBe(0);
      },
    ),
    { numRuns: 50 },
  );
});
