import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { judge } from '../../differential/stories/judge.ts';
import { failureText } from '../../differential/stories/report.ts';
import { flotillaStage } from '../../differential/stories/stages.ts';

const dir = join(import.meta.dirname, '../../differential/stories/kept');

test.for(readdirSync(dir))('the story %s has the result that Docker had', async (file) => {
  const { kind, steps, reference } = JSON.parse(readFileSync(join(dir, file), 'utf8'));
  await using opened = new AsyncDisposableStack();
  const { failures, compared } = await judge(await flotillaStage(opened, kind), steps, reference);
  expect(failures.map((one) => failureText([one]))).toEqual([]);
  expect(compared).toBeGreaterThan(1);
});
