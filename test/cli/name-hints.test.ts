import { expect, test } from 'vitest';
import { AppError } from '../../src/base/app-error.ts';
import { warnIfUnknown } from '../../src/cli/compose/project-name.ts';
import { withNameHint } from '../../src/cli/name-hint.ts';
import { unknownCommand } from '../../src/cli/unknown-command.ts';

const services = [{ projectName: 'shop', serviceName: 'web' }];
const daemon = async () => ({ call: async ({ path }) => (path === '/v1/services' ? services : []) });

test.for([
  ['logs', ['-f', 'web'], 'web is a service of shop: flotilla logs -p shop web'],
  ['logs', ['shop'], 'shop is an application: flotilla logs -p shop'],
  ['restart', ['shop'], 'shop is an application: flotilla restart -p shop'],
  ['exec', ['shop', 'sh'], 'shop is an application: flotilla exec -p shop web'],
  ['history', ['web'], 'web is a service of shop: flotilla app history -p shop'],
  ['logs', ['other'], undefined],
  ['rename', ['shop'], undefined],
] as const)('%s %j gets the hint %s', async ([commandName, words, hint]) => {
  const code = commandName === 'history' ? 'DAEMON_IMAGE_NOT_FOUND' : 'DAEMON_CONTAINER_NOT_FOUND';
  const error = new AppError({ code, message: 'no such thing' });
  const hinted = (await withNameHint(error, { commandName, daemon } as never, words)) as AppError;
  expect(hinted.hint ?? undefined).toBe(hint);
});

test.for([
  ['restore', ['shop'], '`flotilla backup restore -p shop`'],
  ['restore', [], '`flotilla backup restore`'],
  ['apps', [], '`flotilla status`'],
  ['db', [], '`flotilla database`'],
  ['releases', [], '`flotilla app history`'],
  ['prune', [], '`flotilla system prune`'],
] as const)('the unknown command %s %j names %s', ([name, rest, expected]) => {
  expect(unknownCommand('flotilla', name, { known: [], rest }).hint).toContain(expected);
});

test('a misspelled application gets a warning with the nearest name', async () => {
  const said: string[] = [];
  const context = { daemon, err: { write: (text: string) => void said.push(text) } } as never;
  for (const name of ['shop', 'shpo']) await warnIfUnknown(context, { name, serviceNames: null });
  expect(said).toEqual(['warning: no application is named shpo; did you mean shop?\n']);
});
