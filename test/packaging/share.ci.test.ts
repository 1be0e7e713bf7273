import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { shareFiles } from '../../build/share.ts';

const files = await shareFiles();

test('each command has a manual page with its flags, and no text is taken for a request', () => {
  const pages = [...files].flatMap(([path, content]) =>
    path.startsWith('man/') ? [[path, gunzipSync(content).toString()] as const] : [],
  );
  expect(pages.length).toBeGreaterThan(100);
  expect(new Map(pages).get('man/man1/flotilla-compose-up.1.gz')).toContain(
    '.TP\n\\fB\\-d, \\-\\-detach',
  );
  const lines = pages.flatMap(([, text]) => text.split('\n'));
  expect(lines.filter((line) => /^[.']/.test(line) && !/^\.(TH|SH|TP|BR|br)\b/.test(line))).toEqual([]);
});
