import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { runCompose } from '../../src/cli/compose/program.ts';
import { runIn } from '../../src/cli/run.ts';
import { AppError } from '../../src/base/app-error.ts';
import { inspect } from '../../src/actions/containers/inspect-container.ts';
import { plainSpec } from '../engine/plain-spec.ts';
import { fakeEngine } from '../fakes/fake-engine.ts';
import { answered } from './answered.ts';

const cwd = mkdtempSync(join(tmpdir(), 'flotilla-words-'));
afterAll(() => rmSync(cwd, { recursive: true }));

// The words of Docker Compose 2.40.
test.for([
  ['image: x, depends_on: [b]', 'service "a" depends on undefined service "b"'],
  ['image: x, depends_on: [a]', 'dependency cycle detected: a'],
  ['image: x, networks: [back]', 'service "a" refers to undefined network back'],
  ['image: x, volumes: ["data:/data"]', 'service "a" refers to undefined volume data'],
  ['image: x, env_file: none', '/none not found'],
  ['image: x, foo: 1', "services.a additional properties 'foo' not allowed"],
  ['image: x$TAG', 'The "TAG" variable is not set. Defaulting to a blank string.'],
  ['tty: true', 'service "a" has neither an image nor a build context specified'],
])('called `docker`, the command answers {%s} with: %s', async ([keys, words]) => {
  writeFileSync(join(cwd, 'compose.yaml'), `services: {a: {${keys}}}`);
  const compose = {
    run: (args, context) => runCompose(args, { ...context, cwd, isCalledDocker: true }),
  };
  const printed: string[] = [];
  await answered(compose, {}, ['config'], printed).catch(() => undefined);
  expect(printed.join('')).toContain(words);
});

/** The exit code, followed by the output. */
async function called(name: 'docker' | 'flotilla', line: string, answer: unknown = {}): Promise<string> {
  let exitCode = 0;
  const command = {
    run: async (args, context) => {
      exitCode = await runIn({ ...context, cwd, isCalledDocker: name === 'docker' }, args);
    },
  };
  const printed = await answered(command, answer, line.split(' '));
  return `${exitCode} ${printed}`;
}

const missing = (): never => {
  throw new AppError({ code: 'DAEMON_CONTAINER_NOT_FOUND', message: 'no' });
};

test.for([
  ['ps --bogus', 3, /^125 .*unknown flag: --bogus/],
  ['compose up --bogus', 3, /^1 .*unknown flag: --bogus/],
  ['compose up -d --attach a', 3, /^1 .*cannot be combined/],
  ['bogus', 3, /^1 .*unknown command: docker bogus/],
  ['container inspect web', 1, /^1 .*No such container: web/],
  ['image inspect web', 1, /^1 .*No such image: web:latest/],
  ['volume inspect web', 1, /^1 .*get web: no such volume/],
] as const)(
  "called `docker`, %s has Docker's exit code and words",
  async ([line, ownCode, expected]) => {
    expect(await called('docker', line, missing)).toMatch(expected);
    expect(await called('flotilla', line, missing)).toMatch(new RegExp(`^${ownCode} `));
  },
);

test("called `docker`, inspect has the fields of Docker's API", async () => {
  const engine = fakeEngine({ clock: { nowMs: () => 0 } });
  engine.addImage('web');
  const info = await engine.containers.create('c'.repeat(64), plainSpec({ image: 'web' }));
  const queries = { taskOfContainer: () => null, get: () => null } as never;
  const line = 'inspect -f {{.Config.AttachStdin}},{{.HostConfig.BlkioWeight}},{{.ExecIDs}} web';
  expect(await called('docker', line, await inspect({ engine, queries }, info))).toBe('0 false,0,[]\n');
});

test('config lists names although an env file is missing', async () => {
  writeFileSync(join(cwd, 'compose.yaml'), 'services: {a: {image: x, env_file: none}}');
  expect(await called('flotilla', 'compose config --services')).toBe('0 a\n');
  expect(await called('flotilla', 'compose config --images')).toBe('0 x\n');
});

test('logs leaves out a service with `attach: false` unless it is named, and takes --index 0 for all', async () => {
  writeFileSync(join(cwd, 'compose.yaml'), 'services: {a: {image: x}, b: {image: x, attach: false}}');
  const asked: string[] = [];
  const answer = (target: string) => (asked.push(new URL(target, 'http://x').search), Buffer.alloc(0));
  await called('flotilla', 'compose logs', answer);
  await called('flotilla', 'compose logs --index 0 b', answer);
  const logs = asked.filter((one) => one.includes('service='));
  expect(logs.map((one) => one.match(/(?:service|index)=\w+/g))).toEqual([['service=a'], ['service=b']]);
});
