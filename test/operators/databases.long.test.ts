import { describe, expect, test, vi } from 'vitest';
import { scene } from './scene.ts';
import { differingVariables, variablesToAdd } from '../../src/actions/app-backups/plan.ts';
import { variablesOf } from '../../src/actions/revisions/variables.ts';
import { deployCommit } from '../../src/deploy/commit/deploy-commit.ts';
import { storeOverride } from '../../src/api/overrides.ts';
import { publish } from './registry.ts';
import { clientOn } from './releases/fake-process.ts';
import { applicationData } from '../../src/cluster/decide/locations/application-data.ts';

vi.mock('../../src/actions/projects/source-process.ts', () => import('./releases/fake-process.ts'));
vi.setConfig({ testTimeout: 240_000 });

const web = { image: 'web:latest' };
const db = {
  image: 'db:latest',
  environment: { PASSWORD: '${DB_PASSWORD:?}' },
  'x-generate': ['DB_PASSWORD'],
  volumes: ['data:/data'],
};

async function shop(services: object, more: object = { volumes: { data: {} } }) {
  const parts = await scene();
  for (const name of ['web', 'db']) parts.release(1, name);
  for (const [name, tag] of Object.entries({ postgres: '17-trixie', mariadb: '11.4', redis: '8' }))
    publish(parts.cluster.registry, { name, tag, version: 1, behaviour: 'serves', volumes: [] });
  parts.write(services, more);
  const { queries } = parts.cluster.leader.daemon.parts;
  return {
    ...parts,
    queries,
    variables: () => variablesOf(queries, { project: 'app' }),
    deployed: () => applicationData(queries.view(), 'app').deployment.project.services,
  };
}

describe('a variable of x-generate', () => {
  test('is generated once, as a secret, and not by a plan', async () => {
    const { run, attempt, variables, deployed, ids } = await shop({
      db,
      web: { ...web, env_file: '.env' },
    });
    expect(await attempt('compose up --plan')).toContain('+ service db');
    expect(variables()).toEqual({});
    const output = await run('compose up -d');
    const { value, isSecret } = variables().DB_PASSWORD;
    expect([value.length, isSecret, output.includes(value)]).toEqual([64, true, false]);
    expect([deployed().db.environment.PASSWORD, deployed().web.environment.DB_PASSWORD]).toEqual([
      value,
      value,
    ]);
    const before = ids();
    await run('compose up -d');
    expect(ids()).toEqual(before);
  });

  test('is not generated over existing data', async () => {
    const { run, attempt, variables } = await shop({ db });
    for (const line of ['compose up -d', 'compose down', 'env rm app DB_PASSWORD']) await run(line);
    expect(await attempt('compose up -d')).toMatch(
      /^failed[^]*the data in volume app_data may need the earlier value/,
    );
    expect(variables()).toEqual({});
  });

  test('leaves other required variables to the user', async () => {
    const { attempt, variables } = await shop({ db: { ...db, hostname: '${NAME:?}' } });
    const output = await attempt('compose up -d');
    expect([/^failed[^]*NAME/.test(output), output.includes('variable DB_PASSWORD')]).toEqual([
      true,
      false,
    ]);
    expect(variables()).toEqual({});
  });

  test('gives way to that of a backup, unless somebody has set it', async () => {
    const { run, queries } = await shop({ db });
    await run('compose up -d');
    const production = { DB_PASSWORD: { value: 'saved' } };
    const backup = { deployment: { project: { name: 'app' } }, variables: { production } };
    const plan = () =>
      [variablesToAdd, differingVariables].map((one) => one({ context: { queries } }, backup));
    expect(plan()).toEqual([{ production }, []]);
    await run('env set app DB_PASSWORD=mine');
    expect(plan()).toEqual([{ production: {} }, ['DB_PASSWORD']]);
  });
});

describe('a database that a command adds', () => {
  test.for(['postgres', 'mariadb'])('outlasts deployments, with its password: %s', async (kind) => {
    const { run, variables, deployed } = await shop({ web }, {});
    await run('compose up -d');
    expect(await run(`database add app ${kind}`)).not.toContain('warning');
    await run('database add app redis');
    const { DB_PASSWORD, REDIS_PASSWORD } = variables();
    await run('compose up -d --remove-orphans');
    expect(Object.keys(deployed()).sort()).toEqual(['db', 'redis', 'web']);
    expect(deployed().web.environment).toEqual({
      DATABASE_URL: expect.stringContaining(`app:${DB_PASSWORD.value}@db:`),
      REDIS_URL: expect.stringContaining(`${REDIS_PASSWORD.value}@redis:`),
    });
  });

  test.for([
    ['of its own', {}, ['back']],
    ['that is external', { external: true }, ['default']],
  ] as const)('can be reached by a service with a network %s', async ([, back, expected]) => {
    const { run, deployed } = await shop(
      { web: { ...web, networks: ['back'] } },
      { networks: { back } },
    );
    if ('external' in back) await run('network create back');
    await run('compose up -d');
    await run('database add app postgres');
    expect(Object.keys(deployed().db.networks)).toEqual(expected);
    expect(Object.keys(deployed().web.networks).sort()).toEqual([...new Set(['back', ...expected])]);
  });

  test.for([
    [{ web: { ...web, network_mode: 'none' } }, '', 'could not reach the database'],
    [{ web, db: web }, '', 'has a service db already'],
    [{ web, other: web }, '', 'several services: other, web'],
    [{ web }, ' --service wbe', 'no such service: wbe'],
    [{ web: { ...web, environment: { DATABASE_URL: 'elsewhere' } } }, '', 'has DATABASE_URL already'],
  ] as const)('is refused for %j%s', async ([services, flags, text]) => {
    const { run, attempt } = await shop(services, {});
    await run('compose up -d');
    expect(await attempt(`database add app postgres${flags}`)).toMatch(new RegExp(`^failed[^]*${text}`));
  });
});

test('a push deploys the override file that was stored while it ran', async () => {
  const { world, machines, deployed } = await shop({ web }, {});
  const client = clientOn(machines[0], new AbortController().signal);
  const job = {
    projectName: 'app',
    dir: '/srv/a',
    commit: 'c'.repeat(40),
    files: ['compose.yaml'],
    profiles: [],
  };
  const push = async () => {
    const settings = { testService: null, variables: {}, testVariables: {} };
    const events = deployCommit({ ...job, ...settings }, { client, logins: async () => [] });
    await events.next();
    const body = { text: 'services: {web: {hostname: late}}', replaces: null };
    await client.call(storeOverride, { project: 'app', body });
    await Array.fromAsync(events);
  };
  await Promise.all([push(), world.pass(60_000)]);
  expect(deployed().web.hostname).toBe('late');
});
