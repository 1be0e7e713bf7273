import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { decideDown } from '../../../src/cluster/decide/commands.ts';
import { decideRollback, summarizeRevisions } from '../../../src/cluster/decide/rollback.ts';
import { writeProject } from '../../../src/deploy/revisions/write-project.ts';
import { compose, directory, rig, stored } from './rig.ts';
import { recordOf } from '../../../src/cluster/state/records.ts';
import { typedFileRecords } from '../../../src/model/revisions/revision-source.ts';

vi.setConfig({ testTimeout: 120_000 });

describe('the variables of an application', () => {
  const files = {
    'compose.yaml': compose({ environment: { A: '$A', B: '$B', C: '$C', D: '${D:-}' } }),
    '.env': 'A=dotenv\nB=dotenv\nC=dotenv\nD=dotenv\n',
    'prod.env': 'A=file\nB=file\n',
  };

  test('rank below the shell and --env-file, and above .env', async () => {
    const shop = rig();
    shop.state.variables = stored({ A: 'own', B: 'own', C: 'own' });
    await shop.up({ cwd: directory(files), env: { A: 'shell' } });
    expect(shop.services()['web'].spec.environment).toEqual({
      A: 'shell',
      B: 'own',
      C: 'own',
      D: 'dotenv',
    });
    await shop.up({ cwd: directory(files), env: { A: 'shell' }, envFile: ['prod.env'] });
    expect(shop.services()['web'].spec.environment).toEqual({ A: 'shell', B: 'file', C: 'own', D: '' });
  });

  test.for(['', 'raw'])('rank above .env as an env file, with the format %j', async (format) => {
    const shop = rig();
    const env_file = [{ path: '.env', ...(format && { format }) }];
    shop.state.variables = stored({ A: 'a "b" $c', NEW: 'own' });
    await shop.up({
      cwd: directory({ 'compose.yaml': compose({ env_file }), '.env': 'A=dotenv\nB=dotenv' }),
    });
    expect(shop.services()['web'].spec.environment).toEqual({ A: 'a "b" $c', B: 'dotenv', NEW: 'own' });
    shop.state.variables = {};
    await shop.again({});
    expect(shop.services()['web'].spec.environment).toEqual({ A: 'dotenv', B: 'dotenv' });
  });

  test('of a revision come from the shell, unless they describe that shell', async () => {
    const shop = rig();
    const names = ['DOCKER_TAG', 'SSH_PORT', 'COMPOSE_COLOR', 'USER', 'HOSTNAME'];
    const all = (value: string) => Object.fromEntries(names.map((name) => [name, value]));
    const environment = Object.fromEntries(names.map((name) => [name, `$${name}`]));
    await shop.up({ cwd: directory({ 'compose.yaml': compose({ environment }) }), env: all('1') });
    const events = await shop.again({
      cwd: directory({ 'more.env': 'HOSTNAME=3\nDOCKER_TAG=3\n' }),
      env: { ...all('2'), HOSTNAME: undefined, LANG: 'unused' },
      envFile: ['more.env'],
    });
    expect(shop.services()['web'].spec.environment).toEqual({ ...all('2'), USER: '1', HOSTNAME: '3' });
    expect(events.filter((one) => one.kind === 'warning')).toEqual([
      { kind: 'warning', message: expect.stringContaining('USER of your shell is not used') },
    ]);
  });

  test('replace what a revision has from a shell if they are set later', async () => {
    const shop = rig();
    await shop.up({ cwd: directory(files), env: { A: 'shell', B: 'shell', UNUSED: 'private' } });
    expect(JSON.stringify(shop.revision())).not.toContain('private');
    shop.state.variables = stored({ A: 'own' });
    await shop.again({ env: { C: 'now' } });
    expect(shop.services()['web'].spec.environment).toEqual({
      A: 'own',
      B: 'shell',
      C: 'now',
      D: 'dotenv',
    });
  });

  test('are a missing .env, as they are at each deployment', async () => {
    const shop = rig();
    const dir = directory({ 'compose.yaml': compose({ env_file: '.env' }) });
    await expect(shop.push(dir)).rejects.toMatchObject({
      reasons: [{ hint: expect.stringContaining('flotilla env set shop') }],
    });
    shop.state.variables = stored({ KEY: 'pa$$ "word"' });
    await shop.push(dir);
    expect(shop.services()['web'].spec.environment).toEqual({ KEY: 'pa$$ "word"' });
    shop.state.variables = stored({ KEY: 'new' });
    await shop.again();
    expect(shop.services()['web'].spec.environment).toEqual({ KEY: 'new' });
  });

  test("limit a deployment to the permits if it uses one of a deployer's", async () => {
    const shop = rig();
    shop.state.variables = { A: { value: '/', isOfDeployer: true } };
    await shop.up({ cwd: directory(files), env: { A: 'shell' } });
    await shop.up({ cwd: directory(files) });
    await shop.again({ env: { A: 'shell' } });
    expect(shop.state.sent.map((one) => one.isConfined)).toEqual([undefined, true, true]);
  });
});

describe('an edit', () => {
  const built = {
    'compose.yaml': compose({ image: undefined, build: { context: '.', args: { V: '${V:-one}' } } }),
    Dockerfile: 'FROM busybox\n',
  };

  const ways = {
    editor: (shop) => shop.edit((text) => text.replace('one', 'two')),
    'a variable in the editor': (shop) => ((shop.state.variables = stored({ V: 'two' })), shop.edit()),
    '`up` without files': (shop) => shop.again({ env: { V: 'two' } }),
  };

  test.for(Object.keys(ways).flatMap((way) => [true, false].map((hasDirectory) => [way, hasDirectory])))(
    'of `build` is built, or refused before anything changes: %s, directory: %s',
    async ([way, hasDirectory]) => {
      const shop = rig();
      await shop.up({ cwd: directory(built) });
      shop.state.hasDirectory = hasDirectory;
      const error = await ways[way](shop).then(
        () => null,
        (thrown) => thrown,
      );
      expect(error?.reasons[0].code).toBe(hasDirectory ? undefined : 'CLI_BUILD_CHANGED');
      expect(shop.state.builds.map((one) => one.args.V)).toEqual(
        hasDirectory ? ['one', 'two'] : ['one'],
      );
      expect(shop.state.sent).toHaveLength(hasDirectory ? 2 : 1);
    },
  );

  test('of `build` is not lost by a deployment that builds nothing', async () => {
    const shop = rig();
    await shop.up({ cwd: directory(built) });
    shop.state.hasDirectory = true;
    shop.state.variables = stored({ V: 'two' });
    await shop.again({}, { build: false });
    await shop.again();
    expect(shop.state.builds.map((one) => one.args.V)).toEqual(['one', 'two']);
  });

  test("of a pushed `build` is refused, and `source` says that it can't write the context", async () => {
    const shop = rig();
    await shop.push(directory(built));
    await expect(ways.editor(shop)).rejects.toMatchObject({
      reasons: [
        { code: 'CLI_BUILD_CHANGED', hint: expect.stringMatching(/in the repository.*git sync shop/) },
      ],
    });
    const { warnings } = await writeProject(shop.revision(), { projectName: 'shop', dir: directory() });
    expect(warnings).toEqual([
      'the revision has no build context for service web; you only need that to build its image again',
    ]);
  });

  test('can mount a file that it adds, but none that the revision lacks', async () => {
    const shop = rig({ isCluster: false });
    await shop.up({ cwd: directory({ 'compose.yaml': compose({ volumes: [] }), 'a.conf': 'on disk' }) });
    const mount = (text: string): string => text.replace('[]', '["./a.conf:/a.conf:ro"]');
    await expect(shop.edit(mount)).rejects.toMatchObject({ reasons: [{ code: 'CLI_FILE_UNREADABLE' }] });
    await shop.edit(mount, { 'a.conf': 'typed' });
    await shop.again();
    expect(readFileSync(join(await shop.exportAndUp(), 'a.conf'), 'utf8')).toBe('typed');
  });

  test('reads no file of the host without the directory', async () => {
    const shop = rig();
    const other = join(directory({ 'other.env': 'A=1' }), 'other.env');
    await shop.up({ cwd: directory({ 'compose.yaml': compose({ env_file: [] }) }) });
    await expect(shop.edit((text) => text.replace('[]', `["${other}"]`))).rejects.toMatchObject({
      reasons: [{ code: 'SPEC_FILE_NOT_FOUND' }],
    });
  });
});

test('revisions share their files, a rollback restores its own, and `down` removes them all', async () => {
  const shop = rig();
  const cwd = directory({ 'compose.yaml': compose({ env_file: 'a.env', user: '$N' }), 'a.env': 'A=1' });
  for (let N = 1; N <= 13; N += 1) await shop.up({ cwd, env: { N: `${N}` } });
  expect(shop.records()).toHaveLength(2 + 10);
  shop.rollBack();
  expect(shop.revision()).toMatchObject({ number: 14, source: { given: { N: '12' } }, lacks: [] });
  shop.world.decide((view) =>
    decideDown(view, {
      projectName: 'shop',
      services: [],
      fileServices: null,
      removeOrphans: true,
    } as never),
  );
  shop.world.settle();
  expect(shop.records()).toEqual([]);
});

test("a deployer's revision gets nothing from the shell of an admin", async () => {
  const shop = rig();
  shop.state.variables = { A: { value: '1', isOfDeployer: true } };
  await shop.up({
    cwd: directory({ 'compose.yaml': compose({ environment: { A: '$A', B: '${TOKEN:-none}' } }) }),
  });
  expect(await shop.again({ env: { TOKEN: 'private' } })).toContainEqual({
    kind: 'warning',
    message: expect.stringContaining('TOKEN of your shell'),
  });
  expect(shop.services()['web'].spec.environment).toEqual({ A: '1', B: 'none' });
});

describe("within a deployer's limits, one machine copies the files that an admin has mounted in place", () => {
  async function mounted() {
    const shop = rig({ isCluster: false });
    const web = { environment: { V: '${V:-0}' }, volumes: ['./site.conf:/site.conf:ro'] };
    const cwd = directory({ 'compose.yaml': compose(web), 'site.conf': 'listen 80' });
    for (const V of ['1', '2']) await shop.up({ cwd, env: { V } });
    const copied = () => Object.keys(shop.services()['web'].refs.configs);
    expect(copied()).toEqual([]);
    return { shop, cwd, copied };
  }

  test('for a rollback', async () => {
    const { shop, cwd, copied } = await mounted();
    const rollback = { projectName: 'shop', number: null, usesCopies: true };
    shop.world.decide((view) => decideRollback(view, rollback, shop.world.idGenerator).changes);
    expect(shop.services()['web'].spec.environment).toEqual({ V: '1' });
    expect(copied()).toEqual([`${cwd}/site.conf#0`]);
  });

  test.for(['the directory', 'the revision'])(
    "for an admin's `up` from %s with a deployer's variable",
    async (from) => {
      const { shop, cwd, copied } = await mounted();
      shop.state.variables = { V: { value: '3', isOfDeployer: true } };
      await (from === 'the directory' ? shop.up({ cwd }) : shop.again());
      expect(copied()).toEqual([`${cwd}/site.conf#0`]);
    },
  );
});

test('a revision of an earlier release still lacks its files after it was deployed again', async () => {
  const shop = rig();
  await shop.up({ cwd: directory({ 'compose.yaml': compose({}) }), variables: {}, isLeaderOlder: true });
  await shop.again();
  expect(shop.revision().lacks).toEqual([expect.stringContaining('its compose files')]);
});

test('a revision keeps its source through a newer image, and says when a service was changed without it', async () => {
  const shop = rig();
  await shop.up({ cwd: directory({ 'compose.yaml': compose({}) }) });
  const { loadedFrom: _, ...plain } = shop.state.sent[0];
  const images = { web: { id: 'newer', digest: null } };
  shop.world.up({ ...plain, images });
  expect(shop.revision()).toMatchObject({ number: 2, isAmended: false, lacks: [] });
  const services = { web: { ...plain.project.services.web, user: 'other' } };
  shop.world.up({ ...plain, images, serviceHashes: {}, project: { ...plain.project, services } });
  expect(shop.revision()).toMatchObject({ number: 3, isAmended: true, source: { isStack: false } });
});

test('typed text outlives `down`', async () => {
  const shop = rig();
  await shop.up({ cwd: directory({ 'compose.yaml': compose({ user: 'one' }) }) });
  await shop.edit(undefined, { '.env': 'A=1' });
  await shop.edit((text) => text.replace('one', 'two'));
  await shop.again();
  shop.world.decide((view) =>
    decideDown(view, {
      projectName: 'shop',
      services: [],
      fileServices: null,
      removeOrphans: true,
    } as never),
  );
  shop.world.settle();
  expect(recordOf(shop.world.view, typedFileRecords, 'shop').value).toMatchObject([
    { text: expect.stringContaining('two') },
    { text: 'A=1' },
  ]);
});

test('a file that is too large is left out, and the revision says so', async () => {
  const shop = rig();
  const cwd = directory({ 'compose.yaml': compose({ env_file: 'a.env' }) });
  writeFileSync(join(cwd, 'a.env'), `#${'x'.repeat(1_100_000)}\n`);
  expect(await shop.up({ cwd })).toContainEqual({
    kind: 'warning',
    message: expect.stringContaining('too large'),
  });
  expect(shop.revision().lacks).toEqual([expect.stringContaining('a.env')]);
  await expect(shop.again()).rejects.toMatchObject({
    reasons: [{ message: expect.stringContaining('too large to keep') }],
  });
});

test('an older leader gets no new keys, and its revision can be deployed and written all the same', async () => {
  const shop = rig({ isOlder: true });
  const web = {
    volumes: ['./html:/www:ro', 'data:/data'],
    secrets: ['key'],
    environment: { A: 'a$$b' },
  };
  const top = { secrets: { key: { file: 'key.txt' } }, volumes: { data: {} } };
  const cwd = directory({
    'compose.yaml': compose(web, top),
    'html/index.html': 'hello',
    'key.txt': 'secret',
  });
  await shop.up({ cwd });
  rmSync(cwd, { recursive: true });
  const { specHash } = shop.services()['web'];
  expect(await shop.again()).toContainEqual({
    kind: 'warning',
    message: expect.stringContaining('lacks its compose files'),
  });
  expect(readFileSync(join(await shop.exportAndUp(), 'html/index.html'), 'utf8')).toBe('hello');
  expect(shop.services()['web'].specHash).toBe(specHash);
  expect(
    shop.state.sent.flatMap(Object.keys).filter((key) => /loadedFrom|redeploy|isConfined/.test(key)),
  ).toEqual([]);
});

test('a new repository leaves the override file out, and one of version 0.2.0 keeps it with a warning', async () => {
  const files = { 'compose.yaml': compose({}), 'compose.override.yaml': compose({ user: 'laptop' }) };
  const outcome = async (skipsOverride: boolean) => {
    const shop = rig();
    const events = await shop.push(directory(files), { skipsOverride });
    const isWarned = events.some(
      (one) => one.kind === 'warning' && one.message.includes('override.yaml'),
    );
    return [shop.services()['web'].spec.user, isWarned];
  };
  expect([await outcome(true), await outcome(false)]).toEqual([
    [undefined, false],
    ['laptop', true],
  ]);
});

test.for(['edit', 'again'] as const)(
  '%s runs no completed migration again, unless it is named',
  async (way) => {
    const shop = rig();
    shop.world.behaviours['migrate'] = { exits: 0 };
    await shop.push(
      directory({ 'compose.yaml': compose({}, { services: { migrate: { image: 'migrate' } } }) }),
    );
    await shop[way]();
    expect(shop.state.plans.at(-1).steps).toEqual([]);
    await shop.again({}, { deployment: { services: ['migrate'] } });
    expect(shop.state.plans.at(-1).steps).toEqual([{ action: 'start', container: 'shop-migrate-1' }]);
  },
);

test('an edit after a rollback keeps the commit that runs, and other files have none', async () => {
  const shop = rig();
  const files = (user) => directory({ 'compose.yaml': compose({ user }) });
  await shop.push(files('good'), { commit: 'a'.repeat(40) });
  await shop.push(files('bad'), { commit: 'b'.repeat(40) });
  shop.rollBack();
  await shop.edit((text) => text.replace('good', 'edited'));
  expect(shop.revision()).toMatchObject({ number: 4, commit: 'a'.repeat(40) });
  await shop.up({ cwd: files('other') });
  expect(shop.revision().commit).toBeUndefined();
});

test.for(['short', 'long'.repeat(40)])(
  'plans and the history hide a secret variable (%#)',
  async (value) => {
    const shop = rig();
    const cwd = directory({
      'compose.yaml': compose({ env_file: '.env', command: ['serve', '--key=${STRIPE}'] }),
    });
    for (const version of ['1', '2']) {
      shop.state.variables = {
        STRIPE: { value: version + value, isSecret: true },
        ...stored({ LEVEL: version }),
      };
      await shop.up({ cwd });
    }
    const lines = ['command: changed', 'environment.LEVEL: 1 → 2', 'environment.STRIPE: changed'];
    expect(shop.state.plans.at(-1).services[0].reasons).toEqual(lines);
    expect(summarizeRevisions(shop.world.view, 'shop')[0].changes).toEqual(
      lines.map((one) => `web: ${one}`),
    );
  },
);

describe('a push', () => {
  const hintsOf = (run) => run.catch((error) => error.reasons.map((one) => one.hint));

  test('names the set of variables that lacks one', async () => {
    const shop = rig();
    const dir = directory({
      'compose.yaml': compose(
        { env_file: '.env', user: '${WHO:?}' },
        { services: { test: { image: 'test' } } },
      ),
    });
    expect(await hintsOf(shop.push(dir))).toEqual([
      'store its variables: flotilla env set shop --env-file FILE',
      'flotilla env set shop WHO=VALUE',
    ]);
    shop.state.variables = stored({ WHO: 'me' });
    expect(await hintsOf(shop.push(dir, { testService: 'test' }))).toEqual([
      'flotilla env set shop --for tests WHO=VALUE',
    ]);
  });

  test('brings the files of writable paths, and warns of a mounted file that the commit lacks', async () => {
    const volumes = ['./html:/html:ro', './app.ini:/app.ini', './data:/data', './gone.conf:/gone.conf'];
    const dir = directory({
      'compose.yaml': compose({ volumes }),
      'html/a': '',
      'app.ini': '',
      'data/.gitkeep': '',
    });
    const { push, state } = rig();
    const warnings = (await push(dir)).flatMap((one) => one.diagnostics ?? []);
    expect(warnings.map((one) => one.message)).toEqual([
      expect.stringContaining('has no file ./gone.conf'),
    ]);
    expect(Object.keys(state.sent.at(-1).files)).toEqual(
      ['html', 'app.ini#fill', 'data#fill', 'gone.conf#fill'].map((one) => `${dir}/${one}`),
    );
  });
});

test("`up` names the stored variables that replace values of the caller's .env", async () => {
  const { state, up, again, push } = rig();
  state.variables = stored({ OTHER: 'a', SAME: 'a', SHELL: 'a', UNUSED: 'a', ABSENT: 'a' });
  const cwd = directory({
    'compose.yaml': compose({ command: '$OTHER $SAME $SHELL $ABSENT' }),
    '.env': 'OTHER=b\nSAME=a\nSHELL=b\nUNUSED=b\n',
  });
  expect(JSON.stringify(await up({ cwd, env: { SHELL: 'c' } }))).toContain('over your .env: OTHER (');
  expect(JSON.stringify([await again(), await push(cwd)])).not.toContain('your .env');
});
