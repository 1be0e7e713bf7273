import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test, vi } from 'vitest';
import { program } from '../../src/cli/program.ts';
import { fc } from '../property.ts';
import { answered } from './answered.ts';

vi.setConfig({ testTimeout: 60_000 });

const dir = mkdtempSync(join(tmpdir(), 'flotilla-completion-'));
const file = join(dir, 'other.yaml');
writeFileSync(file, 'name: shop\nservices: {web: {image: a}, db: {image: b, profiles: [x]}}');
afterAll(() => rmSync(dir, { recursive: true }));

/** No daemon is reachable. The last word is for the shell. */
async function completed(words: readonly string[]): Promise<string> {
  const text = await answered(program, null, ['__complete', ...words]);
  return text.replaceAll(/\t.*/g, '').trim().replaceAll('\n', ' ');
}

test.for([
  ['doc', 'doctor :4'],
  ['help doc', 'doctor :4'],
  ['--log-level ps imag', 'images image :4'],
  ['node prom', 'promote :4'],
  ['node list --qu', '--quiet :4'],
  ['store keys rot', 'rotate :4'],
  ['store verify --di', '--dir :4'],
  ['compose -f up up --remove-o', '--remove-orphans :4'],
  ['compose --file=up dow', 'down :4'],
  ['compose -f ', ':0'],
  ['compose --progress p', 'plain :4'],
  ['compose --progress=p', '--progress=plain :4'],
  ['compose -f FILE logs -f ', 'web db :4'],
  ['compose -fFILE up --scale w', 'web= :6'],
  ['compose --file=FILE cp d', 'db: :2'],
  ['compose -f FILE exec web --us', ':0'],
  ['compose -f - up ', ':4'],
  ['run -itw --rm --privi', '--privileged :4'],
  ['run --blkio', ':4'],
  ['stop ', ':4'],
  ['volume create ', ':0'],
  ['swarm join-token w', 'worker :4'],
  ['nonsense ', ':4'],
] as const)('`%s` gives `%s`', async ([line, expected]) => {
  const words = line.split(' ').map((word) => word.replace('FILE', file));
  expect((await completed(words)).split(' ').sort()).toEqual(expected.split(' ').sort());
});

test('any words get an answer', async () => {
  const word = fc.constantFrom(
    'compose',
    'run',
    'store',
    'image',
    'ls',
    'up',
    '-f',
    '-',
    '--',
    '--x=',
    '-it',
    '',
    'constructor',
    'help',
  );
  await fc.assert(
    fc.property(fc.array(word, { maxLength: 5 }), async (words) => {
      expect(await completed(words)).toMatch(/:\d$/);
    }),
  );
});
