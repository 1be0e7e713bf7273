import { expect, test } from 'vitest';
import { RunLog } from '../../../src/actions/git/run-log.ts';
import { shellWord } from '../../../src/base/shell-word.ts';
import { dotenvText } from '../../../src/model/revisions/variables.ts';
import { fc } from '../../property.ts';

test('a secret is hidden however Flotilla has quoted it', async () => {
  const middle = fc.string({ unit: fc.constantFrom("'", '"', '\\', '$', '\t', '\n', ' ', 'a') });
  await fc.assert(
    fc.property(middle, (text) => {
      const KEY = `first${text}second`;
      const log = new RunLog({ secrets: { KEY } });
      for (const line of [KEY, shellWord(KEY), dotenvText({ KEY }), JSON.stringify(KEY)]) log.add(line);
      expect(log.tail()).not.toMatch(/first|second/);
    }),
  );
});
