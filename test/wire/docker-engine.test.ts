import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { afterAll, expect, test } from 'vitest';
import { conflictsInDocker } from '../../src/actions/machine-survey/in-docker.ts';
import type { Claims } from '../../src/model/machine-survey.ts';
import { realClock } from '../../src/os/real-clock.ts';
import { dockerEngine } from '../../src/wire/docker-engine/client.ts';
import { findDockerSocket, ownerOfSocket } from '../../src/wire/docker-engine/socket.ts';
import { composed, type FakeDocker, fakeDocker } from '../fakes/fake-docker.ts';

const dir = mkdtempSync(`${tmpdir()}/survey-`);
const [socket, source] = [`${dir}/docker.sock`, `${dir}/data`];
mkdirSync(source);
symlinkSync(source, `${dir}/link`);
afterAll(() => rmSync(dir, { recursive: true }));

const engine = dockerEngine(socket, realClock);
const twin = composed('app', 'db', { Source: source });
const stopped = { ...twin, State: 'exited' };
const onVolume = composed('app', 'db', { Type: 'volume', Name: 'app_data', Source: `${dir}/_data` });

async function survey(
  state: Partial<FakeDocker>,
  claims: Partial<Claims>,
): ReturnType<typeof conflictsInDocker> {
  await using docker = await fakeDocker(socket);
  Object.assign(docker, state);
  const all = { projects: [], volumes: [], writes: [], subnets: [], ...claims };
  return await conflictsInDocker(engine, all, new AbortController().signal);
}

test.for<[string, object, boolean[], string?]>([
  ['the same service is harmful', twin, [true]],
  ['so is one under another project name', composed('old', 'db', { Source: source }), [true]],
  ['so is one behind a symlink', composed('app', 'db', { Source: `${dir}/link` }), [true]],
  ['so is one behind a bound volume', onVolume, [true]],
  ['so is one that the next boot starts', stopped, [true], 'always'],
  ['one that stays stopped is no conflict', stopped, [], 'unless-stopped'],
  ['an imported one is no conflict', stopped, []],
  ['a reader is no conflict', composed('app', 'db', { Source: source, RW: false }), []],
  ['a similar path is no conflict', composed('app', 'db', { Source: `${source}2` }), []],
  ['another service may be intended', composed('app', 'backup', { Source: source }), [false]],
  ['a directory above may be intended', composed('app', 'db', { Source: dir }), [false]],
])('writers: %s', async ([, container, expected, restart = 'no']) => {
  const found = await survey(
    {
      containers: [container],
      restart,
      volumes: [{ Name: 'app_data', Options: { o: 'bind', device: source } }],
    },
    { writes: [{ projectName: 'app', service: 'db', image: 'busybox:1', source, target: '/data' }] },
  );
  expect(found.map((one) => one.isHarmful)).toEqual(expected);
});

test.for<[string, object[], string[], string]>([
  ['a volume', [onVolume], ['app_data'], 'import-docker app'],
  ['a volume without a container', [], ['app_data'], 'docs/migrating.md'],
  ['a running application', [twin], [], 'import-docker app'],
])('%s of the same name causes one warning', async ([, containers, volumes, fix]) => {
  const found = await survey(
    { containers, volumes: [{ Name: 'app_data', Options: null }] },
    { projects: ['app'], volumes },
  );
  expect(found).toMatchObject([{ isHarmful: false, fix: expect.stringContaining(fix) }]);
});

test('a call to a Docker that hangs ends', async () => {
  await using docker = await fakeDocker(socket);
  docker.isHanging = true;
  await expect(engine.call('GET', '/volumes', { msMax: 20 })).rejects.toMatchObject({
    code: 'DOCKER_NO_ANSWER',
  });
});

test("DOCKER_HOST names the socket, and Flotilla's own is not Docker's", async () => {
  expect(findDockerSocket(`unix://${socket}`)).toBeNull();
  await using _ = await fakeDocker(socket);
  expect(findDockerSocket(`unix://${socket}`)).toBe(socket);
  writeFileSync(`${dir}/docker-read.sock`, '');
  expect(ownerOfSocket(socket)).toBe('flotilla');
});

test.for([
  ['redis', true],
  ['php', false],
] as const)('two containers of %s with different names on one directory', async ([image, isHarmful]) => {
  const found = await survey(
    { containers: [{ ...composed('old', 'cache', { Source: source }), Image: image }] },
    { writes: [{ projectName: 'app', service: 'kv', image: `${image}:7`, source, target: '/data' }] },
  );
  expect(found).toMatchObject([{ isHarmful }]);
});
