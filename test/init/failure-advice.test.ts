import { expect, test } from 'vitest';
import { AppError } from '../../src/base/app-error.ts';
import { buildAdvice, failureAdvice, unusedVariablesAdvice } from '../../src/init/failure-advice.ts';

const general = ['--port PORT', '--start-command COMMAND'];

test.for([
  ['nothing answers on port 3000; the container listens on 8000, 9229', general],
  ['sqlite3.OperationalError: no such table: user', ['--migrate-command COMMAND']],
  ['error: relation "orders" does not exist', ['--migrate-command COMMAND']],
  ["EACCES: permission denied, mkdir '/etc/todos'", ['--volume /etc/todos']],
  ["[Errno 13] Permission denied: '/srv/notes/all.json'", ['--volume /srv/notes']],
  ["EACCES: permission denied, open '/etc/app.conf'", general],
  ["EACCES: permission denied, open '/a.db'", general],
  ["ENOENT: no such file or directory, open '/app/dist/index.html'", general],
  ["Error: Cannot find module 'webpack'", ['--start-command COMMAND']],
  ["ModuleNotFoundError: No module named 'a'", ['--start-command COMMAND']],
  ['Error: Invalid environment variables', []],
  ["code: '42P01'", ['--migrate-command COMMAND']],
] as const)('%s suggests %j', ([failure, flags]) => {
  const advice = failureAdvice(failure, { suggest: (one) => `<${one}>` });
  expect(advice.map((one) => /<(.*)>/.exec(one)[1])).toEqual(flags);
});

test('a stored variable that reaches no service is named, without its value', () => {
  const project = { services: { web: { environment: { MODE: 'other', URL: 'db://a"b@db' } } } };
  const used = { MODE: { value: 'live' }, PASSWORD: { value: 'a"b' }, COMPOSE_PROFILES: { value: 'x' } };
  expect(unusedVariablesAdvice(project, used)).toEqual([]);
  const [advice] = unusedVariablesAdvice(project, { ...used, SECRET_KEY: { value: 'horse' } });
  expect(advice).toMatch(/^no service gets these stored variables: SECRET_KEY\. (?!.*horse)/);
});

test('a refused TLS connection is not blamed on the port', () => {
  expect(
    failureAdvice('Error: The server does not support SSL connections', { suggest: String }),
  ).toEqual([expect.stringMatching(/turn `ssl` off.*sslmode=disable/)]);
});

test('a migration that is set is not asked for', () => {
  const [advice] = failureAdvice('no such table: a', { suggest: String, hasMigration: true });
  expect(advice).toMatch(/^(?!.*--migrate-command).*--volume PATH/);
});

test("only a failed step of the repository's Dockerfile suggests a generated one", () => {
  const advice = (code, build) =>
    buildAdvice(new AppError({ code, message: 'a' }), { services: { web: { build } } });
  expect(advice('ENGINE_BUILD_FILES', {})).toEqual([expect.stringContaining('remove or rename')]);
  expect(advice('ENGINE_BUILD_RUN', { dockerfile_inline: 'FROM a' })).toEqual([]);
  expect(advice('WIRE_LOST', {})).toEqual([]);
});

test("a missing default driver is blamed on the database's URL", () => {
  expect(failureAdvice("ModuleNotFoundError: No module named 'MySQLdb'", { suggest: String })).toEqual([
    expect.stringContaining('DATABASE_URL=DRIVER:'),
  ]);
});
