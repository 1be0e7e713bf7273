import { expect, test, vi } from 'vitest';
import { deploySourceJob } from '../../../src/deploy/deploy-source.ts';
import { readRevision } from '../../../src/api/revisions.ts';
import { AppError } from '../../../src/base/app-error.ts';
import { deploy } from '../../../src/deploy/deploy.ts';
import { deployCommit } from '../../../src/deploy/commit/deploy-commit.ts';
import { publish } from '../registry.ts';
import { scene } from '../scene.ts';
import { clientOn } from './fake-process.ts';

vi.mock('../../../src/os/files.ts', async (real) => ({
  ...(await real()),
  ...(await import('../memory-files.ts')),
}));
vi.mock('../../../src/os/sync-files.ts', async (real) => ({
  ...(await real()),
  ...(await import('../memory-files.ts')),
}));
vi.mock('../../../src/os/plain-file.ts', async (real) => ({
  ...(await real()),
  ...(await import('../memory-files.ts')),
}));
vi.setConfig({ testTimeout: 120_000 });

const registry = 'private.test';
const logins = async () => [{ registry, username: 'me', password: 'secret' }];
const source = { cwd: '/srv/a', env: {}, projectName: 'app', file: ['compose.yaml'] };

/** Two nodes, and a registry that refuses each request without the login. */
async function withPrivateRegistry() {
  const one = await scene('worker');
  for (const name of ['web', 'other'].map((path) => `${registry}/${path}`))
    for (const version of [1, 2])
      publish(one.cluster.registry, {
        name,
        tag: `${version}`,
        version,
        behaviour: 'serves',
        volumes: [],
      });
  const refused: string[] = [];
  for (const machine of one.machines) {
    for (const call of ['pull', 'probe', 'pin']) {
      const real = machine.engine.images[call];
      machine.engine.images[call] = async (request) => {
        if ((await request.credentials?.(registry))?.user === 'me') return real(request);
        refused.push(`${machine.name} ${call} ${request.reference}`);
        throw new AppError({ code: 'ENGINE_PULL_DENIED', message: 'no login' });
      };
    }
    one.cluster.restart(machine);
  }
  await one.world.pass(6_000);
  const client = clientOn(one.machines[0], new AbortController().signal);
  const finish = async (work: Promise<unknown>) => {
    let isDone = false;
    const ended = work.finally(() => (isDone = true));
    ended.catch(() => undefined);
    while (!isDone) await one.world.pass(1_000, () => isDone);
    return ended;
  };
  const run = (events: AsyncIterable<unknown>) => finish(Array.fromAsync(events));
  const edit = async (mode: string, from: string, to: string) => {
    const { revision } = await finish(client.call(readRevision, { project: 'app' }));
    const [path] = revision.source.configFiles;
    const text = Buffer.from(revision.source.files[path], 'base64').toString().replace(from, to);
    const job = { projectName: 'app', dir: '/srv/a', mode, files: [{ path, text }], revision };
    return run(
      deploySourceJob({ ...job, variables: {}, profiles: [], env: {} }, client, async () => []),
    );
  };
  one.write({ web: { image: `${registry}/web:1`, pull_policy: 'always', deploy: { mode: 'global' } } });
  return { ...one, client, refused, run, edit };
}

test('logins reach each pull and plan of `up`, and stay for the editor and `up` without files', async () => {
  const { client, refused, run, edit, versions } = await withPrivateRegistry();
  for (const mode of ['plan', 'dry-run', 'change']) await run(deploy(source, { mode, logins }, client));
  expect(versions()).toEqual([1, 1]);
  for (const mode of ['plan', 'deploy']) await edit(mode, 'web:1', 'web:2');
  expect(versions()).toEqual([2, 2]);
  const options = { deployment: { pull: 'always', forceRecreate: true } };
  await run(deploy({ cwd: '/nowhere', env: {}, projectName: 'app' }, options, client));
  expect(refused).toEqual([]);
  // Whoever may edit an application must not get other images with the login of whoever has deployed it.
  await expect(edit('deploy', 'web:2', 'other:1')).rejects.toMatchObject({
    reasons: [{ code: 'ENGINE_PULL_DENIED' }],
  });
});

test('logins reach each pull and plan of a push', async () => {
  const { client, refused, run, versions } = await withPrivateRegistry();
  const job = {
    projectName: 'app',
    dir: '/srv/a',
    commit: 'c'.repeat(40),
    files: ['compose.yaml'],
    profiles: [],
  };
  await run(
    deployCommit({ ...job, testService: null, variables: {}, pushesImages: true }, { client, logins }),
  );
  expect([versions(), refused]).toEqual([[1, 1], []]);
});
