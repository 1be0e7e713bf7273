import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runComposeCalls } from './compose-calls.ts';
import { readStackLines } from './load-sets.ts';
import { casesRoot, hasSets } from './set.ts';

test.skipIf(!hasSets('stacks', 'stacks-expected/compose-calls'))(
  'at least 98 % of the containers of real projects are as Docker Compose creates them',
  { timeout: 300_000 },
  () => {
    const folder = join(casesRoot(), 'stacks-expected/compose-calls');
    const cases = readdirSync(folder).flatMap((name) => readStackLines(join(folder, name)));
    const results = runComposeCalls(cases, join(casesRoot(), 'stacks'));
    const others = results.filter((one) => !one.ok);
    // docs/internals/conformance.md has the reasons: keys that are refused, templates, and `network_mode: bridge`.
    const intended = /^refused: .* is not supported|^environment: .*\{\{\.Node|^networks: expected \{\}/;
    expect(others.filter(({ why = '' }) => !intended.test(why))).toEqual([]);
    expect(others.length / results.length).toBeLessThanOrEqual(0.02);
  },
);
