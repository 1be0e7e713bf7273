import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { refusalOf } from '../../src/base/refusal.ts';
import { deploy } from '../../src/deploy/deploy.ts';
import { runOneOff } from '../../src/deploy/one-off.ts';
import { ProjectError } from '../../src/deploy/project-error.ts';
import { checkout, cluster, collect, daemon, fail } from './fake-daemon.ts';

describe('the files of a deployment', () => {
  const mailer = { image: 'a', env_file: 'missing.env' };

  test.for([
    [['tool'], false],
    [['needy'], true],
    [[], true],
  ])(
    'with the services %j, a missing env file of another one is an error: %s',
    async ([services, isError]) => {
      const source = checkout({
        tool: { image: 'a' },
        mailer,
        needy: { image: 'a', depends_on: ['mailer'] },
      });
      const { error } = await collect(deploy(source, { deployment: { services } }, daemon().client));
      expect(error?.reasons.map((one) => one.code)).toEqual(
        isError ? ['SPEC_FILE_NOT_FOUND'] : undefined,
      );
    },
  );

  test('a secret sees the variables of the include that defines it', async () => {
    const part = (name) =>
      JSON.stringify({
        services: { [name]: { image: 'a', secrets: [name] } },
        secrets: { [name]: { environment: 'WORD' } },
      });
    const source = checkout(
      {},
      {
        'compose.yaml': 'include: [{path: a/compose.yaml, env_file: a/values.env}, b/compose.yaml]',
        'a/compose.yaml': part('a'),
        'a/values.env': 'WORD=first',
        'b/compose.yaml': part('b'),
        'b/.env': 'WORD=second',
      },
    );
    const { client, bodies } = daemon();
    await collect(deploy(source, {}, client));
    expect(bodies('upProject')[0].deployment.secretData).toEqual({
      a: btoa('first'),
      b: btoa('second'),
    });
  });
});

describe('the events of a deployment', () => {
  test('follow its steps, and can be written as JSON', async () => {
    const source = checkout({ web: { build: '.', environment: ['A=$UNSET'] } });
    const { events, kinds } = await collect(deploy(source, {}, daemon(cluster).client));
    expect(kinds).toEqual([
      'diagnostics',
      'loaded',
      'building',
      'build-progress',
      'built',
      'share',
      'ready',
      'change',
    ]);
    expect(events[4]).toEqual({ kind: 'built', images: ['shop-web'] });
    expect(JSON.parse(JSON.stringify(events))).toEqual(events);
  });

  test('quote only the files that a diagnostic points to', async () => {
    const source = checkout(
      { web: { image: 'a$UNSET', env_file: 'secret.env' } },
      { 'secret.env': 'KEY=1' },
    );
    const { events } = await collect(deploy(source, {}, daemon().client));
    expect(Object.keys(events[0].sources)).toEqual([join(source.cwd, 'compose.yaml')]);
  });

  test('a caller that stops at `ready` changes nothing', async () => {
    const { client, bodies } = daemon();
    for await (const event of deploy(checkout({ web: { image: 'a' } }), {}, client))
      if (event.kind === 'ready') break;
    expect(bodies('upProject')).toEqual([]);
  });

  test('a plan builds and copies nothing, and is requested once', async () => {
    const { client, bodies } = daemon(cluster);
    const { kinds } = await collect(deploy(checkout({ web: { build: '.' } }), { mode: 'plan' }, client));
    expect(kinds).toEqual(['loaded', 'plan']);
    expect(bodies('planProject')).toMatchObject([
      { deployment: { project: { services: { web: { image: 'shop-web' } } } } },
    ]);
  });

  test('a failed build has the output of its step; builds that need it are skipped, and others finish', async () => {
    const source = checkout({
      app: { build: { context: '.', additional_contexts: { base: 'service:base' } } },
      base: { build: '.' },
      other: { build: '.' },
    });
    const { client, bodies } = daemon({
      *buildImage({ body }) {
        if (body.references[0] !== 'shop-base') return yield { kind: 'built', image: 'sha256:1' };
        yield { kind: 'step', id: 1, title: 'RUN make', state: 'started' };
        yield { kind: 'output', id: 1, text: 'no rule\n' };
        yield { kind: 'step', id: 1, title: 'RUN make', state: 'failed' };
        fail('ENGINE_BUILD_FETCH')();
      },
    });
    const { events, error } = await collect(deploy(source, {}, client));
    expect(error).toMatchObject({ code: 'ENGINE_BUILD_FETCH' });
    expect(events.filter((one) => one.kind === 'build-failed')).toMatchObject([
      { service: 'base', error, trace: { step: { title: 'RUN make', output: ['no rule'] } } },
    ]);
    expect(
      bodies('buildImage')
        .map((one) => one.references[0])
        .sort((a, b) => a.localeCompare(b)),
    ).toEqual(['shop-base', 'shop-other']);
    expect(bodies('upProject')).toEqual([]);
  });

  test('a caller that stops reading ends the builds', async () => {
    let isEnded = false;
    const { client } = daemon({
      async *buildImage(_, signal) {
        const aborted = new Promise((resolve) => signal.addEventListener('abort', resolve));
        yield { kind: 'step', id: 1, title: 'RUN sleep 1000', state: 'started' };
        await aborted;
        isEnded = true;
      },
    });
    for await (const event of deploy(checkout({ web: { build: '.' } }), {}, client))
      if (event.kind === 'build-progress') break;
    expect(isEnded).toBe(true);
  });
});

describe('a rejected project', () => {
  test('has all errors of its files with their positions', async () => {
    const source = checkout({ web: { image: 'a', prots: [], voluems: [] } });
    const { error } = await collect(deploy(source, {}, daemon().client));
    expect(error).toBeInstanceOf(ProjectError);
    expect(error).toMatchObject({ code: 'CLI_INVALID_PROJECT', reasons: [{ line: 5 }, { line: 6 }] });
  });

  test("is not built, and has the positions of the daemon's reasons", async () => {
    const reason = {
      severity: 'error',
      code: 'ENGINE_MOUNT_SOURCE',
      message: 'no',
      line: 0,
      column: 0,
      path: 'services.web.ports[0]',
    };
    const { client } = daemon({ planProject: () => Promise.reject(refusalOf([reason])) });
    const source = checkout({ web: { build: '.', ports: ['80:80'] } });
    const { error, kinds } = await collect(deploy(source, {}, client));
    expect(kinds).toEqual(['loaded']);
    expect(error.reasons).toMatchObject([{ file: join(source.cwd, 'compose.yaml'), line: 6 }]);
  });
});

describe('the files of a project', () => {
  const services = { web: { build: '.', volumes: ['./site:/site:ro', './missing:/missing:ro'] } };
  const files = { 'site/index.html': 'hello' };

  test('are packed and sent once on a cluster', async () => {
    const { client, bodies } = daemon(cluster);
    const source = checkout(services, files);
    await collect(deploy(source, {}, client));
    const [checked, sent] = ['planProject', 'upProject'].map(
      (name) => bodies(name)[0].deployment.files[join(source.cwd, 'site')],
    );
    expect(sent.parts).toEqual([expect.stringMatching(/^H4sI/)]);
    expect(checked).toEqual({ digest: sent.digest, parts: [''] });
    expect(bodies('compareProjectFiles').map((one) => one.path)).toEqual([join(source.cwd, 'missing')]);
  });

  test('are not packed on a single node', async () => {
    const { client, bodies } = daemon();
    await collect(deploy(checkout(services, files), {}, client));
    expect(bodies('upProject')[0].deployment.files).toBeUndefined();
  });

  test('are the same for a one-off container, so that its dependencies stay as they are', async () => {
    const { client, bodies } = daemon(cluster);
    const source = checkout({ ...services, job: { image: 'a', depends_on: ['web'] } }, files);
    await collect(deploy(source, {}, client));
    await collect(runOneOff(source, { service: 'job' }, client));
    expect(Object.keys(bodies('runService')[0].deployment.files)).toHaveLength(1);
    expect(bodies('runService')[0].deployment.files).toEqual(bodies('upProject')[0].deployment.files);
  });

  test('are read again by the next deployment of the same source', async () => {
    const { client, bodies } = daemon();
    const source = checkout({ web: { image: 'web:$TAG' } }, { '.env': 'TAG=1' });
    await collect(deploy(source, {}, client));
    writeFileSync(join(source.cwd, '.env'), 'TAG=2');
    await collect(deploy(source, {}, client));
    expect(bodies('upProject').map((one) => one.deployment.project.services.web.image)).toEqual([
      'web:1',
      'web:2',
    ]);
  });
});

test("a one-off container has the caller's changes, but not the ports and the restart policy of its service", async () => {
  const { client, bodies } = daemon();
  const web = {
    image: 'a',
    command: ['serve'],
    restart: 'always',
    ports: ['80:80'],
    environment: { A: '1', B: '1' },
  };
  const options = {
    service: 'web',
    replaced: { entrypoint: ['sh'] },
    added: { environment: { B: '2' } },
  };
  await collect(runOneOff(checkout({ web }), options, client));
  const { project, run } = bodies('runService')[0].deployment;
  const service = project.services[run.service];
  expect(service).toMatchObject({
    entrypoint: ['sh'],
    command: null,
    ports: [],
    environment: { A: '1', B: '2' },
  });
  expect(service.restart).toBeUndefined();
  expect(service.container_name).toMatch(/^shop-web-run-[0-9a-f]{12}$/);
});

test("a one-off container's mounts and capabilities take precedence over those of the file", async () => {
  const { client, bodies } = daemon();
  const web = {
    image: 'a',
    volumes: ['/a:/data', '/b:/b'],
    cap_add: ['SYS_ADMIN'],
    cap_drop: ['cap_chown'],
  };
  const volumes = [{ type: 'bind', source: '/other', target: '/data' }];
  const added = { volumes, cap_add: ['CHOWN'], cap_drop: ['SYS_ADMIN'] };
  await collect(runOneOff(checkout({ web }), { service: 'web', added }, client));
  const { project, run } = bodies('runService')[0].deployment;
  expect(project.services[run.service]).toMatchObject({
    ...added,
    volumes: [{ source: '/b' }, ...volumes],
  });
});

test("`-v` of a one-off container names an existing volume, unless it is a key of the application's", async () => {
  const existing = ['shop_rows', 'cache', 'shop_cache'];
  const { client, bodies } = daemon({ listVolumes: () => existing.map((name) => ({ name })) });
  const volumes = ['shop_rows', 'cache', 'new'].map((source) => ({
    type: 'volume',
    source,
    target: `/${source}`,
  }));
  await collect(
    runOneOff(checkout({ web: { image: 'a' } }), { service: 'web', added: { volumes } }, client),
  );
  expect(bodies('runService')[0].deployment.project.volumes).toEqual({
    shop_rows: { name: 'shop_rows', external: true },
  });
});

test("a build gets the proxies of Docker's configuration, unless its own arguments differ", async () => {
  const { client, bodies } = daemon();
  const source = checkout(
    { web: { build: { context: '.', args: { NO_PROXY: 'own' } } } },
    { Dockerfile: 'FROM a' },
  );
  await collect(
    deploy(
      { ...source, proxyVariables: { HTTP_PROXY: 'http://proxy.test', NO_PROXY: 'all' } },
      {},
      client,
    ),
  );
  expect(bodies('buildImage')[0].args).toEqual({ HTTP_PROXY: 'http://proxy.test', NO_PROXY: 'own' });
});

test('a one-off container leaves routes, canaries and autoscaling to its service', async () => {
  const { client, bodies } = daemon();
  const keys = {
    'x-ingress': [{ host: 'shop.localhost', port: 80 }],
    'x-canary': { share: '10%' },
    'x-autoscale': { min: 2, max: 4, requests_per_second: 10 },
  };
  const source = checkout({ web: { image: 'a', ...keys } });
  await collect(runOneOff(source, { service: 'web', hasServicePorts: true }, client));
  const { project, run } = bodies('runService')[0].deployment;
  expect(Object.keys(project.services[run.service]).filter((key) => key in keys)).toEqual([]);
  expect(project.services.web).toMatchObject(keys);
});

describe('while no daemon runs', () => {
  const attempt = async (web, variables = {}) => {
    const { client, bodies } = daemon({ readVariables: () => variables });
    const { error } = await collect(deploy(checkout({ web }), {}, { ...client, isStopped: true }));
    return [error?.reasons.map((one) => one.code), bodies('readVariables').length];
  };

  test('none is started for an error that no variable can correct', async () => {
    expect(await attempt({ image: 'a:$TAG', prots: [] })).toEqual([['SPEC_UNKNOWN_KEY'], 0]);
    expect(await attempt({ image: 'a', depends_on: ['db'] })).toEqual([['SPEC_UNDEFINED'], 0]);
  });

  test("the application's variables still count", async () => {
    const variables = { IMAGE: { value: 'a' } };
    for (const web of [{ image: '${IMAGE:?}' }, { image: '$IMAGE' }, { image: 'a', env_file: '.env' }])
      expect(await attempt(web, variables)).toEqual([undefined, 1]);
  });
});

test('an ordinary `up` reads what is stored, and then makes one call', async () => {
  const { client, calls } = daemon();
  await collect(deploy(checkout({ web: { image: 'a' } }), {}, client));
  expect(calls.map((one) => one.name)).toEqual(['readVariables', 'readOverride', 'upProject']);
});
