import { expect, test, vi } from 'vitest';
import './scene.ts';
import { deploy, published, web } from './stack-scene.ts';
import { runCommand } from './command.ts';

vi.setConfig({ testTimeout: 120_000 });

test.for([
  [deploy, 'flotilla stack deploy'],
  ['service update --image bad:latest app_web', 'flotilla service update'],
])('the hint after a failed `%s` names that command', async ([line, command]) => {
  const { cluster, machines, run, release, write } = await published();
  const healthcheck = { test: ['CMD', 'true'] };
  write(web(2, { healthcheck }));
  await run(deploy);
  release(2, 'bad', 'crashes');
  write(web(2, { healthcheck, image: 'bad:latest' }));
  let output = '';
  const onLine = (text: string) => void (output += text);
  const call = { machine: machines[0], cwd: '/srv/a', line, msMax: 200_000, onLine };
  const onError = (error) => onLine(error.hint);
  expect(await runCommand(cluster, { ...call, onError })).toBe('failed');
  expect(output).toContain(`run \`${command}\` again`);
});

test('a drain only says that services wait if the node has their data', async () => {
  const { run, write } = await published('worker');
  const deployed = { replicas: 1, placement: { constraints: ['node.role==worker'] } };
  write(
    { web: { image: 'web:latest', volumes: ['data:/data'], deploy: deployed } },
    { volumes: { data: {} } },
  );
  await run(deploy);
  expect(await run('node update --availability drain n2')).toContain('wait for it');
  await run('stack rm app');
  await run('node update --availability active n2');
  const output = await run('node update --availability drain n2');
  expect([output.includes('volume app_data'), output.includes('wait for it')]).toEqual([true, false]);
});

test('`config ls` says which version of a config is in use', async () => {
  const { run, write } = await published();
  for (const content of ['one', 'two']) {
    write({ web: { image: 'web:latest', configs: ['site'] } }, { configs: { site: { content } } });
    await run('stack deploy --detach=false -c compose.yaml app');
  }
  const [, id] = /app_site has 2 versions. In use: (\w+)$/.exec(await run('config ls'));
  expect(await run(`config inspect --pretty ${id}`)).toMatch(/two$/);
  expect(await run('config ls -q')).not.toContain('versions');
});

test('`service ls` counts completed jobs as Swarm does', async () => {
  const { run, write, release, world } = await published();
  release(1, 'once', 'finishes');
  const job = (mode: string) => ({ image: 'once:latest', deploy: { mode } });
  write({ each: job('global-job'), one: job('replicated-job') });
  await run(deploy);
  await world.pass(10_000);
  expect((await run('service ls --format {{.Replicas}}')).split('\n')).toEqual([
    '0/0 (1/1 completed)',
    '0/1 (1/1 completed)',
  ]);
});
