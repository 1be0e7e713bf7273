import { describe, expect, test, vi } from 'vitest';
import { scene } from './scene.ts';
import { deploy } from '../../src/deploy/deploy.ts';
import { files } from './memory-files.ts';
import { clientOn } from './releases/fake-process.ts';
import { summarizeRevisions } from '../../src/cluster/decide/rollback.ts';

vi.mock('../../src/actions/projects/source-process.ts', () => import('./releases/fake-process.ts'));
vi.mock('../../src/cli/open-input.ts', async (real) => ({
  ...(await real()),
  readTextInput: async (path) => files.get(path),
}));
vi.setConfig({ testTimeout: 240_000 });

const web = (environment: object = {}) => ({ image: 'web:latest', environment });
const db = {
  ...web({ PASSWORD: '${PASSWORD:?}' }),
  'x-generate': ['PASSWORD'],
  volumes: ['data:/data'],
};

async function shop(...roles: 'manager'[]) {
  const parts = await scene(...roles);
  parts.release(1);
  parts.release(1, 'broken', 'crashes');
  const queries = () => parts.cluster.leader.daemon.parts.queries;
  return {
    ...parts,
    queries,
    up: (services: object, flags = '--atomic') => {
      parts.write(services, { volumes: { data: {} } });
      return parts.attempt(`compose up ${flags}`);
    },
    override: (services: object) => {
      files.set('/srv/override.yaml', JSON.stringify({ services }));
      return parts.run('override set app /srv/override.yaml');
    },
    dotenv: (text: string | null) =>
      text === null ? files.delete('/srv/a/.env') : files.set('/srv/a/.env', text),
    /** The variables of each service. */
    state: () =>
      Object.fromEntries(
        queries()
          .services('app')
          .map((one) => [one.name, one.spec.environment]),
      ),
  };
}

describe('a rollback', () => {
  test('passes over changes of the settings, and keeps them', async () => {
    const { up, run, release, override, state, running, queries, machines } = await shop('manager');
    await run('env set app KEY=old');
    await up({ web: web({ CODE: '1', KEY: '$KEY' }) });
    release(2);
    await up({ web: web({ CODE: '2', KEY: '$KEY' }), extra: web() }, '--atomic --pull always');
    await run('env set app KEY=new');
    await run('env apply app');
    await override({ cache: web({ OF: 'override' }) });
    await run('rollback -p app', machines[1]);
    expect(state()).toEqual({ web: { CODE: '1', KEY: 'new' }, cache: { OF: 'override' } });
    expect(running().find((one) => one.service === 'web').version).toBe(1);
    expect(summarizeRevisions(queries().view(), 'app').slice(0, 4)).toMatchObject([
      { restores: 1, result: 'succeeded' },
      { hasNewCode: false, newSettings: ['the override file'] },
      { hasNewCode: false, newSettings: ['KEY'] },
      { hasNewCode: true, newSettings: [] },
    ]);
    expect(
      JSON.stringify(summarizeRevisions(queries().view(), 'app', { isViewer: true })[2].newSettings),
    ).not.toContain('KEY');
  });

  test('reaches the former code after more changes of the settings than the history holds', async () => {
    const { up, run, state, queries } = await shop();
    await run('env set app KEY=0');
    for (const CODE of ['1', '2']) await up({ web: web({ CODE, KEY: '$KEY' }) });
    for (let key = 1; key <= 11; key += 1) {
      await run(`env set app KEY=${key}`);
      await run('env apply app');
    }
    const numbers = summarizeRevisions(queries().view(), 'app').map((one) => one.number);
    expect(numbers).toEqual([13, 12, 11, 10, 9, 8, 7, 6, 5, 1]);
    await run('rollback -p app');
    expect(state()).toEqual({ web: { CODE: '1', KEY: '11' } });
  });

  test.for(['--atomic', '-d --wait'])(
    'reaches the code that worked after eleven failures of `up %s`, a correction and a new setting',
    async (flags) => {
      const { up, run, state } = await shop();
      await run('env set app KEY=old');
      await up({ web: web({ CODE: 'first', KEY: '$KEY' }) });
      for (let attempt = 1; attempt <= 11; attempt += 1) {
        const broken = { image: 'broken:latest', environment: { CODE: `${attempt}` } };
        expect(await up({ web: broken }, flags)).not.toMatch(/^ok/);
      }
      await up({ web: web({ CODE: 'corrected', KEY: '$KEY' }) });
      await run('env set app KEY=new');
      await run('env apply app');
      await run('rollback -p app');
      expect(state()).toEqual({ web: { CODE: 'first', KEY: 'new' } });
    },
  );

  test('can go back further than the running code after eleven failed deployments', async () => {
    const { up, run, state } = await shop();
    for (const CODE of ['1', '2']) await up({ web: web({ CODE }) });
    for (let attempt = 1; attempt <= 11; attempt += 1)
      await up({ web: { image: 'broken:latest', environment: { CODE: `bad ${attempt}` } } });
    expect(state()).toEqual({ web: { CODE: '2' } });
    await run('rollback -p app 1');
    expect(state()).toEqual({ web: { CODE: '1' } });
  });

  test('a new variable that comes with new code counts as a setting, if the former code reads .env', async () => {
    const { up, run } = await shop();
    await run('env set app A=1');
    await up({ web: { ...web({ V: '1' }), env_file: '.env' } });
    await run('env set app B=2');
    await up({ web: { ...web({ V: '2' }), env_file: '.env' } });
    expect(await run('app history -p app')).toMatch(/new code\s+changed settings: B\n/);
  });

  test('keeps a generated password that only a .env has, and takes the other variables back', async () => {
    const { up, run, dotenv, state } = await shop();
    const services = { db, web: { image: 'web:latest', env_file: '.env' } };
    for (const text of ['PASSWORD=old\nV=1', 'PASSWORD=old\nV=2', 'PASSWORD=new\nV=2']) {
      dotenv(text);
      await up(services);
    }
    expect(await run('rollback -p app')).toContain('their values of revision 1 back: V ');
    expect(state()).toEqual({ db: { PASSWORD: 'new' }, web: { PASSWORD: 'new', V: '1' } });
  });

  test('changes nothing if the settings do not fit the code, or if there is no other code', async () => {
    const { up, attempt, override, state } = await shop();
    await up({ web: web() });
    await override({ web: { environment: { A: '1' } } });
    expect(await attempt('rollback -p app')).toMatch(/^failed[^]*no earlier code/);
    await up({ web: web(), worker: web() });
    await override({ worker: { environment: { A: '1' } } });
    const before = state();
    expect(await attempt('rollback -p app')).toMatch(/^failed[^]*CLUSTER_SETTINGS_UNFIT/);
    expect(state()).toEqual(before);
  });

  test('goes no further back after a deployment that was undone by itself', async () => {
    const { up, run, state } = await shop();
    await up({ web: web({ CODE: '1' }) });
    await up({ web: web({ CODE: '2' }) });
    expect(await up({ web: { image: 'broken:latest' } })).toMatch(/^failed/);
    expect(await run('rollback -p app')).toContain('to go back further: flotilla rollback -p app 1');
    expect(state()).toEqual({ web: { CODE: '2' } });
  });

  test('says so if a stored variable chooses the image', async () => {
    const { up, run, release } = await shop();
    release(1, 'other');
    for (const name of ['web', 'other']) {
      await run(`env set app NAME=${name}`);
      await up({ web: { image: '${NAME}:latest' } });
    }
    expect(await run('rollback -p app 1')).toContain(
      'web gets other:latest and not its image of revision 1',
    );
  });

  test('goes further back the second time, and not to the code that it has undone', async () => {
    const { up, run, state } = await shop();
    for (const CODE of ['1', '2', '3']) await up({ web: web({ CODE }) });
    for (const CODE of ['2', '1']) {
      await run('rollback -p app');
      expect(state()).toEqual({ web: { CODE } });
    }
  });

  test('returns to a change that was made without the files', async () => {
    const { up, run, state } = await shop();
    await up({ web: web({ CODE: '1' }) });
    await run('service update --env-add CODE=2 app_web');
    await up({ web: web({ CODE: '3' }) });
    await run('rollback -p app');
    expect(state()).toEqual({ web: { CODE: '2' } });
  });
});

describe('a variable of x-generate', () => {
  test('keeps its running value for a pipeline, and then for a colleague', async () => {
    const { up, dotenv, state } = await shop();
    for (const text of ['PASSWORD=ann', null, 'PASSWORD=bob']) {
      dotenv(text);
      expect(await up({ db })).toMatch(/^ok/);
      expect(state()).toEqual({ db: { PASSWORD: 'ann' } });
    }
  });

  test('is only changed with a warning if its service has data', async () => {
    const { up, dotenv } = await shop();
    dotenv('PASSWORD=ann');
    await up({ db });
    expect(await up({ db })).not.toContain('warning');
    dotenv('PASSWORD=bob');
    expect(await up({ db })).toMatch(
      /your .env changes PASSWORD.*flotilla env set app --secret PASSWORD/,
    );
    dotenv('PASSWORD=eve');
    expect(await up({ db: { ...db, volumes: [] } })).not.toContain('changes PASSWORD');
  });
});

describe('the daemon', () => {
  test.for([
    ['its source', {}],
    ['no source', { isLeaderOlder: true }],
  ])('merges the override file into a deployment that lacks it, and has %s', async ([, more]) => {
    const { up, write, override, state, machines, world } = await shop();
    await up({ web: web({ CODE: '1' }) });
    await override({ web: { environment: { OF: 'override' } }, cache: web({ A: '1' }) });
    write({ web: web({ CODE: '$V' }) });
    const source = { cwd: '/srv/a', env: { V: '2' }, file: ['compose.yaml'], variables: {}, ...more };
    const client = clientOn(machines[0], new AbortController().signal);
    const events = deploy(source, { deployment: { removeOrphans: true } }, client);
    await Promise.all([Array.fromAsync(events), world.pass(60_000)]);
    expect(state()).toEqual({ web: { CODE: '2', OF: 'override' }, cache: { A: '1' } });
  });

  test('names a new value that `environment` overrides, once', async () => {
    const { up, run, dotenv } = await shop();
    dotenv(null);
    await run('env set app OTHER=first');
    await up({ web: { ...web({ URL: 'own' }), env_file: '.env' } });
    await run('env set app URL=managed OTHER=second');
    expect((await run('env apply app')).match(/new value of \w+/g)).toEqual(['new value of URL']);
    expect(await run('env ls app')).toMatch(/^OTHER +second *\nURL +managed +overridden/m);
    expect(await run('env apply app')).not.toContain('warning');
  });

  test('reports settings that the running revision lacks', async () => {
    const { up, run, attempt, override } = await shop();
    await run('env set app KEY=old');
    await up({ web: web({ KEY: '$KEY' }) });
    await override({ cache: web() });
    await run('env set app UNUSED=1');
    expect(await attempt('status app')).not.toContain('runs without');
    expect(await run('compose rollback')).toMatch(/removes service cache.*flotilla rollback -p app 1/);
    expect(await attempt('status app')).toContain('runs without the stored override file');
    await run('env apply app');
    await run('env set app KEY=new');
    expect(await attempt('status app')).toContain('runs without the stored values');
    await run('env apply app');
    expect(await attempt('status app')).not.toContain('runs without');
  });
});
