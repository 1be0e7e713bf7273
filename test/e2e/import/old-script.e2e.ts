import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { importDocker, inside, type Site, writeFiles } from '../../lab/import/site.ts';
import { useRealDocker } from './real-docker.ts';

let site: Site;
useRealDocker((made) => void (site = made));

const timeout = 300_000;

/** Starts an application in Docker with one row, and returns its directory. */
async function startInDocker(name: string, volume: string = 'db:/db'): Promise<string> {
  const cwd = writeFiles(site, name, {
    'compose.yaml': `services:
  app: {image: busybox, init: true, command: sleep 1d, volumes: ["${volume}", "./files:/files"]}
volumes: {db: {}}`,
  });
  await site.docker.ok(['compose', 'up', '-d'], { cwd });
  await write(site.docker, name, 'old');
  return cwd;
}

/** Returns all rows. */
function write(engine: Site['docker'] | Site['machine'], name: string, row: string): Promise<string> {
  return inside(engine, `${name}-app`, `echo ${row} >>/db/rows; echo $(cat /db/rows)`);
}

async function expectAdviceToStop(name: string): Promise<void> {
  const status = async (): Promise<string> =>
    (await site.machine.run(['status'])).stdout.replaceAll(/\s+/g, ' ');
  await expect.poll(status, { timeout: 60_000, interval: 500 }).toContain(`docker stop ${name}-app-1`);
  expect(await status()).not.toContain(`import-docker ${name}`);
}

test(
  'an old script fails after an import, and a second import needs the flag',
  { timeout },
  async () => {
    const { machine, docker } = site;
    const cwd = await startInDocker('blog');
    for (const words of ['blog', '--finish blog']) {
      await importDocker(site, words);
      for (const args of [
        ['compose', 'up', '-d'],
        ['start', 'blog-app-1'],
      ])
        expect((await docker.run(args, { cwd })).code).not.toBe(0);
    }
    await write(machine, 'blog', 'new');
    await docker.ok(['rm', 'blog-app-1']);
    await docker.ok(['compose', 'up', '-d'], { cwd });
    await write(docker, 'blog', 'stale');
    await expectAdviceToStop('blog');
    await importDocker(site, 'blog', { refusal: /NEWER_DATA.*blog was imported on/ });
    expect(await write(machine, 'blog', 'newer')).toBe('old new newer');
    expect(await importDocker(site, '--replace-newer blog')).not.toContain('newest data');
    expect(await write(machine, 'blog', 'last')).toBe('old stale last');
  },
);

test('without a record of the move, the age of the containers shows it', { timeout }, async () => {
  const { machine, docker } = site;
  const cwd = await startInDocker('wiki');
  await docker.ok(['compose', 'down'], { cwd });
  await machine.ok(['compose', 'up', '-d'], { cwd });
  await write(machine, 'wiki', 'new');
  // Docker lists the time at which a container was created in whole seconds.
  await sleep(1000);
  await docker.ok(['compose', 'up', '-d'], { cwd });
  await write(docker, 'wiki', 'stale');
  await expectAdviceToStop('wiki');
  await importDocker(site, 'wiki', { refusal: /NEWER_DATA.*Flotilla had wiki before/ });
});

test.for([
  ['named', 'db:/db'],
  ['anonymous', '/db'],
])(
  'a %s volume that was written later is kept, in both directions',
  { timeout },
  async ([name, volume]) => {
    const { machine, docker } = site;
    const cwd = await startInDocker(name, volume);
    await docker.ok(['compose', 'stop'], { cwd });
    await machine.ok(['compose', 'up', '-d'], { cwd });
    await write(machine, name, 'trial');
    await docker.ok(['compose', 'start'], { cwd });
    await importDocker(site, name, { refusal: /NEWER_DATA.*is newer in Flotilla/ });
    await write(docker, name, 'later');
    await importDocker(site, name);
    await importDocker(site, `--undo ${name}`);
    await importDocker(site, name);
    await docker.ok(['network', 'disconnect', '-f', 'moved-to-flotilla', `${name}-app-1`]);
    await docker.ok(['start', `${name}-app-1`]);
    await write(docker, name, 'lost');
    const refused = await importDocker(site, `--undo ${name}`, {
      refusal: /NEWER_DATA.*written in Docker/,
    });
    expect(refused).not.toContain('newest data');
    await importDocker(site, `--undo --replace-newer ${name}`);
    expect(await write(docker, name, 'last')).toBe('old later last');
  },
);
