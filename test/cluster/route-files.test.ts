import { expect, test } from 'vitest';
import { readLogins, readPage } from '../../src/cluster/lower/route-files.ts';
import { passwordLines } from '../ingress/routed.ts';
import { fc } from '../property.ts';

const data = (content: string | Buffer) => ({ dataBase64: Buffer.from(content).toString('base64') });
const [ada = '', bob = '', eve = ''] = passwordLines;

test.for([
  ['as htpasswd writes it', `${ada}\n${bob}\n`],
  ['with the empty lines of `htpasswd -n`', `${ada}\n\n${bob}\n\n`],
  ['from Windows', `\uFEFF${ada}\r\n${bob}`],
  ['from PowerShell', Buffer.from(`\uFEFF${ada}\r\n${bob}\r\n`, 'utf16le')],
  ['with comments and blanks', `# Staff\n  ${ada}:Ada Lovelace \n${bob}\t\n`],
])('a password file %s is read', ([, text = '']) => {
  expect(readLogins(data(text)).content?.map(({ user, hash }) => `${user}:${hash}`)).toEqual([ada, bob]);
});

test.for([
  ['ada:$apr1$QwFYiUq6$0IsjU/ea3R/QOGuu8Gzpo/', "Apache's MD5"],
  ['ada:{SHA}0nofEXcSAJSXFLGvmfBIpBb11vQ=', 'no complete hash'],
  ['ada:UuK0OKELC0EB2', 'no complete hash'],
  ['ada:hunter2', 'no complete hash'],
  [ada.slice(0, -1), 'no complete hash'],
  [eve.slice(0, -1), 'no complete hash'],
  ['ada:$2y$12$rUtYU1cfblqKmQFXFMveGOh9ZIviDv1L.R9OpwF3CGQ7B2JWSBMLS', 'a cost above 10'],
  [eve.replace('6000', '100001'), 'more than 100000 rounds'],
  [ada.split('$').join('$$'), '`$$` in place of `$`'],
  ['hunter2', 'is not NAME:HASH'],
  [`a ${ada}`, 'needs a name'],
  [bob, 'repeats a user'],
])('the line %s is refused without being shown: %s', ([line = '', words = '']) => {
  const { fault } = readLogins(data(`${bob}\n${line}\n`));
  expect(fault).toEqual({
    message: expect.stringContaining(words),
    hint: expect.stringContaining('htpasswd -nB'),
  });
  expect(fault?.message).toContain('line 2 ');
  expect(fault?.message).not.toContain(line.slice(-7));
});

test('a file without users, or in an unknown encoding, is refused', () => {
  expect(readLogins(data('# Nobody\n')).fault?.message).toBe('has no user');
  expect(readLogins(data(Buffer.from(ada, 'utf16le'))).fault?.hint).toBe('save it as UTF-8');
});

test("no login has a character with a meaning in HAProxy's files", async () => {
  const place = fc.tuple(fc.constantFrom(...passwordLines), fc.nat(70), fc.nat(1));
  await fc.assert(
    fc.property(
      place,
      fc.constantFrom(...`\n\r\t #"'\\%;{}\u2028a`.split('')),
      ([line, at, cut], piece) => {
        for (const { user, hash } of readLogins(data(line.slice(0, at) + piece + line.slice(at + cut)))
          .content ?? [])
          expect(`${user}:${hash}`).toMatch(/^[\w.@]+:[\w$./=]+$/);
      },
    ),
    { numRuns: 2_000 },
  );
});

test('a page is text of at most 64 kB', () => {
  expect(readPage(data('é'.repeat(32_768))).content).toHaveLength(32_768);
  for (const content of ['', 'x'.repeat(65_537), Buffer.from('é', 'latin1')])
    expect(readPage(data(content)).content).toBeNull();
});
