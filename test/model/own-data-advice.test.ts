import { expect, test } from 'vitest';
import { type OwnData, ownDataAdvice } from '../../src/model/data/own-data.ts';

const services = {
  web: { build: { dockerfile_inline: 'FROM a' } },
  worker: { 'x-settings-of': 'web' },
} as never;
const at = (path: string, form = 'directory', serviceName = 'web') =>
  ({ path, form, serviceName, projectName: 'shop' }) as OwnData;
const hints = (...found: OwnData[]) => [
  ...new Set(found.map((one) => ownDataAdvice(one, { found, services }))),
];
const move = 'to move the present files into volumes: flotilla';

test('one command has all directories of a service and its workers', () => {
  expect(
    hints(at('/b'), at('/a'), at('/a'), at('/c', 'directory', 'worker'), at('/d', 'directory', 'api')),
  ).toEqual([
    `${move} volume add /a /b /c -p shop --service web`,
    `${move} volume add /d -p shop --service api`,
  ]);
});

test('a single file needs a build, which takes the directories, too', () => {
  expect(hints(at('/a.json', 'file'), at('/b'), at('/c.json', 'file'))).toEqual([
    `${move} git update shop --volume /a.json --volume /b --volume /c.json`,
  ]);
});

test('a directory with code gets no volume, and waits for the others', () => {
  expect(hints(at('/a'), at('/app', 'mixed'))).toEqual([
    `${move} volume add /a -p shop --service web`,
    expect.stringContaining(
      'first give the other paths volumes (flotilla volume add /a -p shop --service web), then',
    ),
  ]);
});

test('the files of a removed container are not promised', () => {
  expect(ownDataAdvice(at('/a'), { found: [at('/b')] }, { isGone: true })).toBe(
    'first run: flotilla volume add /a /b -p shop --service web',
  );
});
