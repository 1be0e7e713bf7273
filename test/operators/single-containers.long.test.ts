import { describe, expect, test, vi } from 'vitest';
import { scene } from './scene.ts';
import { files } from './memory-files.ts';
import { publish } from './registry.ts';
import { deploy, image, published } from './stack-scene.ts';

vi.setConfig({ testTimeout: 120_000 });

/** A site behind a migration. `release(2, 'crashes')` deploys a version whose migration fails. */
async function site(line: string, replicas = 1) {
  const one = await scene();
  const release = (
    version: number,
    behaviour: 'finishes' | 'crashes',
    command = line,
  ): Promise<string> => {
    const tag = `${version}`;
    publish(one.cluster.registry, { name: 'init', tag, version, behaviour, volumes: [] });
    publish(one.cluster.registry, { name: 'web', tag, version, behaviour: 'serves', volumes: [] });
    const depends_on = { init: { condition: 'service_completed_successfully' } };
    one.write({
      init: { image: `init:${tag}` },
      web: { image: `web:${tag}`, depends_on, deploy: { replicas } },
    });
    return one.attempt(command);
  };
  return { ...one, release };
}

describe.for([1, 2])('with %i replicas behind a failed migration', (replicas) => {
  test('`start` starts a container that has waited for it', async () => {
    const { release, run, versions } = await site('compose up -d', replicas);
    expect(await release(1, 'crashes')).toMatch(/^failed/);
    await run('start app-web-1');
    expect(versions()).toContain(1);
  });

  test.for(['rm -f', 'kill'])('after `%s`, a stack serves in its former version', async (verb) => {
    const { release, run, versions, world } = await site(deploy, replicas);
    await release(1, 'finishes');
    expect(await release(2, 'crashes')).toMatch(/^failed/);
    await run(`${verb} app-web-1`);
    await world.pass(10_000);
    expect(versions()).toEqual(Array(replicas).fill(1));
    expect(await release(3, 'finishes')).toMatch(/^ok/);
    expect(versions()).toEqual(Array(replicas).fill(3));
  });

  test('`start` and `restart` of a former container succeed', async () => {
    const { release, run, versions } = await site('compose up -d', replicas);
    await release(1, 'finishes');
    await release(2, 'crashes');
    for (const verb of ['stop', 'start', 'restart']) await run(`${verb} app-web-1`);
    expect(versions()).toEqual(Array(replicas).fill(1));
  });
});

test('`compose start` fails if a container still waits for an unhealthy dependency', async () => {
  const { machines, write, attempt, release } = await scene();
  release(1);
  machines[0].behaviourOf = () => 'sickens';
  const depends_on = { db: { condition: 'service_healthy' } };
  write({ db: { image, healthcheck: { test: ['CMD', 'true'] } }, web: { image, depends_on } });
  await attempt('compose up -d');
  expect(await attempt('compose start')).toMatch(/^failed[^]*app-db-1 is unhealthy/);
});

test('`up --exit-code-from` ignores the exits of containers that it replaces or removes', async () => {
  const { run, write, release } = await published();
  await run('compose up -d');
  write({ web: { image, deploy: { replicas: 1 } } });
  release(2, 'web', 'finishes');
  expect(await run('compose up --pull always --exit-code-from web')).toContain('exited with code 0');
});

test('`up --exit-code-from` fails if a failed migration has kept its service from running', async () => {
  const { attempt, write, release } = await scene();
  release(1, 'init', 'crashes');
  release(1, 'tests', 'finishes');
  const depends_on = { init: { condition: 'service_completed_successfully' } };
  write({ init: { image: 'init' }, tests: { image: 'tests', depends_on } });
  expect(await attempt('compose up --exit-code-from tests')).toMatch(/^failed/);
});

test("`service update --secret-add` finds a secret of the stack's file", async () => {
  const { run, write } = await published();
  files.set('/srv/a/token', 'x');
  write(
    { api: { image, secrets: ['token'] }, web: { image } },
    { secrets: { token: { file: './token' } } },
  );
  await run(deploy);
  await run('service update --secret-add app_token app_web');
  await run('service update --force app_web');
  const format = '{{range .Spec.TaskTemplate.ContainerSpec.Secrets}}{{.SecretName}}{{end}}';
  expect(await run(`service inspect -f '${format}' app_web`)).toBe('app_token');
});

test("`service update --secret-add` says when a key of the stack's file hides a name", async () => {
  const { run, write } = await published();
  files.set('/srv/a/token', 'x');
  write(
    { web: { image, secrets: ['token'] } },
    { secrets: { token: { file: './token', name: 'second' } } },
  );
  await run(deploy);
  expect(await run('service update --secret-rm second --secret-add token app_web')).toContain(
    'token means the secret second',
  );
});

test('`service update --rollback` names the flags that it ignores', async () => {
  const { run, write } = await published();
  write({ web: { image } });
  await run(deploy);
  await run('service update --env-add A=1 app_web');
  expect(await run('service update --rollback --env-add A=2 app_web')).toContain('have no effect');
  expect(await run('service update --rollback --replicas many app_web')).toContain('have no effect');
  expect(await run('service update --rollback app_web')).not.toContain('have no effect');
});

test('a second file of a stack leaves the other services on their network, and calls them no orphans', async () => {
  const { run, write, ids } = await published();
  write({ db: { image } });
  await run(deploy);
  const before = ids();
  write({ web: { image } }, { networks: { default: { name: 'shared' } } });
  expect(await run(deploy)).not.toContain('WARN');
  expect(ids()).toEqual([...before, expect.any(String)]);
});

test('`start-first` is no danger to the volume of a job', async () => {
  const { run, write, release } = await published();
  release(1, 'web', 'finishes');
  const job = { mode: 'replicated-job', update_config: { order: 'start-first' } };
  write({ web: { image, volumes: ['data:/data'], deploy: job } }, { volumes: { data: {} } });
  expect(await run(deploy)).not.toContain('WARN');
});

test.for(['was scaled to 0', 'has exited'])(
  '`create` starts nothing in a service that %s',
  async (how) => {
    const { run, write, running, machines, world } = await published();
    write({ web: { image, deploy: { replicas: how === 'has exited' ? 1 : 0 } } });
    await run('compose up -d');
    for (const { id } of running()) machines[0].engine.exit(id, 1);
    await world.pass(1_000);
    write({ web: { image, environment: { A: '1' }, deploy: { replicas: 1 } } });
    await run('compose create');
    await world.pass(5_000);
    expect(running()).toHaveLength(0);
    await run('compose start');
    expect(running()).toHaveLength(1);
  },
);

test('`stack rm` succeeds if the stack is gone already', async () => {
  const { run } = await published();
  await run(deploy);
  await run('stack rm app');
  expect(await run('stack rm app')).toContain('No resource found');
});

test('`down --remove-orphans SERVICE` also removes the orphans', async () => {
  const { run, write, running } = await published();
  const services = () =>
    running()
      .map((one) => one.service)
      .sort();
  write({ api: { image }, db: { image }, old: { image }, web: { image } });
  await run('compose up -d');
  write({ api: { image }, db: { image }, web: { image } });
  await run('compose down api');
  expect(services()).toEqual(['db', 'old', 'web']);
  await run('compose down --remove-orphans web');
  expect(services()).toEqual(['db']);
});

test('`down -v SERVICE` keeps the volumes if the file has errors', async () => {
  const { run, write, machines } = await published();
  const web = { image, volumes: ['data:/data'] };
  write({ web }, { volumes: { data: {} } });
  await run('compose up -d');
  write({ web: { ...web, colour: 'red' } }, { volumes: { data: { external: true, name: 'app_data' } } });
  expect(await run('compose down -v web')).toContain('named volumes stay');
  expect((await machines[0].engine.volumes.list()).map((one) => one.name)).toEqual(['app_data']);
});

test('`up` in a second checkout only warns of the files in the first', async () => {
  const { run, write, machines, mounts } = await published();
  write({ web: { image, volumes: ['.:/app'] } });
  await run('compose up -d');
  machines[0].binds.get('/srv/a').add({ name: 'index.html', modifiedMs: 2e12 });
  files.set('/srv/b/compose.yaml', files.get('/srv/a/compose.yaml'));
  expect(await run('compose up -d', machines[0], '/srv/b')).toMatch(/WARN.*\/srv\/a/);
  expect(mounts()).toEqual(['1 n1 /srv/b']);
});

test('`service scale` starts a replica that was stopped', async () => {
  const { write, release, run, versions } = await scene();
  release(1);
  write({ web: { image: 'web:latest', deploy: { replicas: 2 } } });
  await run(deploy);
  await run('stop app-web-1');
  await run('service scale app_web=1');
  expect(versions()).toEqual([1]);
});

test('removing a placement preference that a service lacks replaces no container', async () => {
  const { write, release, run, ids } = await scene();
  release(1);
  write({ web: { image: 'web:latest' } });
  await run(deploy);
  const before = ids();
  await run('service update --placement-pref-rm spread=node.labels.zone app_web');
  expect(ids()).toEqual(before);
});

test.for(['crashed', 'stopped'])(
  '`depends_on.restart` applies if a %s dependency is replaced',
  async (state) => {
    const { write, release, run, running, machines, world } = await scene();
    const { engine } = machines[0];
    const idOf = (name: string) => running().find((one) => one.service === name).id;
    const web = {
      image: 'web:latest',
      depends_on: { db: { condition: 'service_started', restart: true } },
    };
    release(1);
    write({ db: { image: 'web:latest' }, web });
    await run('compose up -d');
    const { pid } = engine.containers.get(idOf('web'));
    if (state === 'crashed') engine.exit(idOf('db'), 1);
    else await run('compose stop db');
    await world.pass(1_000);
    write({ db: { image: 'web:latest', environment: { A: 'b' } }, web });
    await run('compose up -d');
    expect(engine.containers.get(idOf('web')).pid).not.toBe(pid);
  },
);

test('`create` starts nothing that a failed first deployment has left waiting', async () => {
  const { release, run, running } = await site('compose up -d');
  expect(await release(1, 'crashes')).toMatch(/^failed/);
  await release(2, 'finishes', 'compose create');
  expect(running()).toEqual([]);
  await run('compose start');
  expect(running().map((one) => one.service)).toEqual(['web']);
});

test('`up -V web` keeps the anonymous volume of a dependency that it replaces', async () => {
  const { write, release, run } = await scene();
  const db = { image: 'web:latest', volumes: ['/data'] };
  const web = { ...db, depends_on: ['db'] };
  const volumeOf = (name: string) => run(`inspect -f {{range.Mounts}}{{.Name}}{{end}} app-${name}-1`);
  release(1);
  write({ db, web });
  await run('compose up -d');
  const before = [await volumeOf('db'), await volumeOf('web')];
  write({ db: { ...db, environment: { A: 'b' } }, web });
  await run('compose up -d -V web');
  expect(await volumeOf('db')).toBe(before[0]);
  expect(await volumeOf('web')).not.toBe(before[1]);
});

test.for([
  ['--exit-code-from tests', 'unless-stopped'],
  ['--exit-code-from tests --abort-on-container-failure', 'on-failure'],
])('`up %s` ends with the first failure, despite the restart policy %s', async ([flags, restart]) => {
  const { attempt, write, release, running } = await scene();
  release(1, 'tests', 'crashes-late');
  write({ tests: { image: 'tests:latest', restart } });
  const output = await attempt(`compose up ${flags}`);
  expect([output.split('\n')[0], output.match(/exited with code 1/g)?.length]).toEqual(['failed', 1]);
  expect(running()).toEqual([]);
});

test("`service inspect` has the names of a stack's objects, and not their keys", async () => {
  const { run, write } = await published();
  files.set('/srv/a/token', 'x');
  write(
    { web: { image, secrets: ['token'], volumes: ['data:/data'] } },
    { secrets: { token: { file: './token' } }, volumes: { data: {} } },
  );
  await run(deploy);
  const [{ Spec }] = JSON.parse(await run('service inspect app_web'));
  const { Mounts, Secrets } = Spec.TaskTemplate.ContainerSpec;
  expect([Mounts[0].Source, Secrets[0].SecretName]).toEqual(['app_data', 'app_token']);
  expect(
    (await run('service inspect --pretty app_web')).match(/(?<=Source:\s+|Networks:\s+)\w+/g),
  ).toEqual(['app_data', 'app_token', 'app_default']);
});

test('the hint helps if `volume rm` is refused for a service without containers', async () => {
  const { run, attempt, write } = await published();
  write({ web: { image, volumes: ['data:/data'] } }, { volumes: { data: {} } });
  await run(deploy);
  await run('service scale app_web=0');
  expect(await attempt('volume rm app_data')).toContain('with `flotilla service rm`');
  await run('service rm app_web');
  await run('volume rm app_data');
});

test('`up --exit-code-from` ignores former tests that end while their successor waits', async () => {
  const { run, attempt, write, release } = await scene();
  const depends_on = { web: { condition: 'service_started' } };
  const slowly = { update_config: { delay: '10s', order: 'start-first' }, replicas: 2 };
  release(1, 'web');
  release(1, 'tests', 'crashes-late');
  write({ web: { image: 'web:latest', deploy: slowly }, tests: { image: 'tests:latest', depends_on } });
  await run('compose up -d');
  release(2, 'web');
  release(2, 'tests', 'finishes');
  expect(await attempt('compose up --pull always --exit-code-from tests tests')).toMatch(
    /^ok[^]*exited with code 1[^]*exited with code 0/,
  );
});
