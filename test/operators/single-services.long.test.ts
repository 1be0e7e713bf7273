import { expect, test, vi } from 'vitest';
import { deploy, image, published } from './stack-scene.ts';

vi.setConfig({ testTimeout: 120_000 });

test('updates and scaling at the same time all apply', async () => {
  const { run } = await published('worker');
  await run(`service create --name web ${image}`);
  const updates = ['A', 'B', 'C'].map((name) => `service update -d --env-add ${name}=1 web`);
  await Promise.all([...updates, 'service scale -d web=2'].map((line) => run(line)));
  const [{ Spec }] = JSON.parse(await run('service inspect web'));
  expect(Spec.TaskTemplate.ContainerSpec.Env.toSorted()).toEqual(['A=1', 'B=1', 'C=1']);
  expect(Spec.Mode.Replicated.Replicas).toBe(2);
});

test('updates that wait all succeed, unless a later one undoes their change', async () => {
  const { run, attempt } = await published('worker');
  await run(`service create --name web ${image}`);
  await Promise.all(['A', 'B', 'C'].map((name) => run(`service update --env-add ${name}=1 web`)));
  const ends = await Promise.all(
    [2, 3].map((value) => attempt(`service update --env-add A=${value} web`)),
  );
  const [{ Spec }] = JSON.parse(await run('service inspect web'));
  const won = [2, 3].filter((_, index) => ends[index]?.startsWith('ok')).map((value) => `A=${value}`);
  expect(Spec.TaskTemplate.ContainerSpec.Env.toSorted()).toEqual([...won, 'B=1', 'C=1']);
});

test('of two commands that create a service at the same time, one fails', async () => {
  const { run, attempt } = await published('worker');
  const names = ['A', 'B'];
  const ends = await Promise.all(
    names.map((name) => attempt(`service create -d -e ${name}=1 --name web ${image}`)),
  );
  const made = names.filter((_, index) => ends[index]?.startsWith('ok'));
  const [{ Spec }] = JSON.parse(await run('service inspect web'));
  expect(Spec.TaskTemplate.ContainerSpec.Env).toEqual(made.map((name) => `${name}=1`));
});

test("`service create` refuses the names that Docker's API refuses, and invalid ones", async () => {
  const { run, attempt } = await published();
  await run(deploy);
  const create = (name: string) => attempt(`service create --name ${name} ${image}`);
  expect(await create('app')).toContain('the name app is taken by an application');
  expect(await create('app_web')).toContain('service app_web already exists');
  expect(await create('a.b')).toContain('"a.b" is not a valid name');
  expect(await run('service ls --format {{.Name}}')).toBe('app_web');
});

test('a service gets a network of its own unless it names one, and loses it with `service rm`', async () => {
  const { run } = await published();
  await run('network create front');
  await run(`service create --name web ${image}`);
  await run(`service create --name proxy --network front ${image}`);
  const networks = () => run('network ls --filter type=custom --format {{.Name}}');
  expect(await networks()).toBe('front\nweb_default');
  await run('service rm web proxy');
  expect(await networks()).toBe('front');
});

test('adding a limit that the file has already replaces no container', async () => {
  const { run, write, running } = await published();
  write({ web: { image, ulimits: { nofile: 512 } } });
  await run(deploy);
  const before = running().map((one) => one.id);
  await run('service update --ulimit-add nofile=512 app_web');
  expect(running().map((one) => one.id)).toEqual(before);
});

test('a published port leads to its last target', async () => {
  const { run, write } = await published();
  write({ web: { image, ports: ['8094:80', '8094:8080'] } });
  expect(await run('compose up -d')).toContain('ignoring 8094:80');
  await run(deploy);
  expect((await run('service ls')).match(/8094->\d+/g)).toEqual(['8094->8080']);
  await run('service update --publish-add 8094:81 app_web');
  expect((await run('service ls')).match(/8094->\d+/g)).toEqual(['8094->81']);
});

test('a stack with the name of a service says that it takes the service over, and does not prune it', async () => {
  const { run, running } = await published();
  await run(`service create --name app ${image}`);
  expect(await run(`${deploy} --prune`)).toContain('the existing service app becomes part');
  expect(running().map((one) => one.service)).toContain('app');
  expect(await run(deploy)).not.toContain('becomes part');
});

test('a stack warns of a service that has the name of one of its own, and the hint removes that', async () => {
  const { run, attempt } = await published();
  await run(`service create --name app_web --label com.docker.stack.namespace=app ${image}`);
  const [, hint] = /also called app_web[^]*?flotilla (service rm \w+)/.exec(await attempt(deploy)) ?? [];
  await run(hint);
  expect(await run('service ls --format {{.Name}}')).toBe('app_web');
  expect(await run('stack services app --format {{.Name}}')).toBe('app_web');
  expect(await attempt(deploy)).not.toContain('also called');
});

test('`down -v` of a service keeps a volume that another one has through `volumes_from`', async () => {
  const { run, write } = await published();
  const services = { web: { image, volumes: ['data:/data'] }, worker: { image, volumes_from: ['web'] } };
  write(services, { volumes: { data: {} } });
  await run('compose up -d');
  expect(await run('compose down -v web')).toContain('volume app_data stays');
  expect(await run('volume ls -q')).toContain('app_data');
});

test('the correction of a failed deployment is warned of its renamed volume, too', async () => {
  const { run, attempt, write, release } = await published();
  const depends_on = { init: { condition: 'service_completed_successfully' } };
  const declare = (key: string, init: string) =>
    write(
      { init: { image: init }, web: { image, depends_on, volumes: [`${key}:/data`] } },
      { volumes: { [key]: {} } },
    );
  release(1, 'good', 'finishes');
  release(2, 'bad', 'crashes');
  declare('data', 'good:latest');
  await run('compose up -d');
  declare('files', 'bad:latest');
  expect(await attempt('compose up -d --atomic')).toMatch(/^failed/);
  declare('files', 'good:latest');
  expect(await run('compose up -d')).toContain('its data stays in volume app_data');
});

test('a task that has failed for good is no longer meant to run', async () => {
  const { run, release, world } = await published();
  release(1, 'task', 'crashes');
  await run('service create -d --name task --restart-condition none task:latest');
  await world.pass(10_000);
  expect(await run('service ps -q -f desired-state=running task')).toBe('');
  expect(await run("service ps --format '{{.DesiredState}}' task")).toBe('Shutdown');
});

test('`up` of a service without containers ignores a service that waits for its volumes', async () => {
  const { run, attempt, write } = await published();
  const none = { replicas: 0 };
  const worker = { image, volumes_from: ['web'], deploy: none };
  write({ web: { image, deploy: none }, worker });
  await run('compose up -d');
  expect(await attempt('compose scale worker=1')).toContain('container missing');
  write({ web: { image, deploy: none, environment: { VERSION: '2' } }, worker });
  expect(await attempt('compose up -d web')).not.toMatch(/^failed/);
});

test('a network may be given by its ID', async () => {
  const { run } = await published();
  const [front, back] = [await run('network create front'), await run('network create back')];
  const networks = () => run('service inspect --pretty web');
  await run(`service create --name web --network ${front} ${image}`);
  expect(await networks()).toContain('Networks:\tfront\n');
  const flags = `--network-rm ${front.slice(0, 12)} --network-add name=${back},alias=www`;
  expect(await run(`service update ${flags} web`)).not.toMatch(/warn/i);
  expect(await networks()).toContain('Networks:\tback\n');
});

test.for([
  [0, { volumes_from: ['db'] }, 'cannot share volume with service db: container missing'],
  [
    0,
    { network_mode: 'service:db' },
    'cannot share network namespace with service db: container missing',
  ],
  [1, { pid: 'service:db' }, 'cannot share pid namespace with service db: container stopped'],
])('`create` with %i containers of db and %j does not wait for ever', async ([scale, more, reason]) => {
  const { run, attempt, write, running } = await published();
  write({ db: { image, scale }, web: { image, ...more } });
  const text = await attempt('compose create');
  expect(text).toMatch(/^failed/);
  expect(text).toContain(reason);
  write({ db: { image }, web: { image, ...more } });
  await run('compose up -d db web');
  expect(running()).toHaveLength(2);
  await run('compose stop');
  await run('compose create');
});

test('a service without a file uses a volume that exists, and only a file is told to declare it', async () => {
  const { run, write, mounts } = await published();
  await run('volume create --label kept=1 data');
  const mount = '--mount type=volume,src=data,dst=/data';
  expect(await run(`service create --name one ${mount} ${image}`)).not.toContain('external');
  expect(await run('service update --env-add A=1 one')).not.toContain('external');
  expect(mounts()).toEqual(['1 n1 data']);
  write({ web: { image, volumes: ['data:/data'] } }, { volumes: { data: { name: 'data' } } });
  expect(await run(deploy)).toContain('volume data exists and belongs to no project');
  write({ web: { image, volumes: ['own:/data'] } }, { volumes: { own: {} } });
  await run(deploy);
  const said = await run(`service create --name two --mount src=app_own,dst=/data ${image}`);
  expect([said.includes('belongs to app'), said.includes('external')]).toEqual([true, false]);
});
