import { scene } from './scene.ts';
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';

const golden = `${import.meta.dirname}/../golden/up-events.txt`;

// Scripts read these lines, so each kind of call keeps them in their order. `make golden` rewrites the file.
test('each kind of deployment reports the same events in the same order', async () => {
  const { world, attempt, write, release, join } = await scene();
  const transcript: string[] = [];
  const play = async (...lines: string[]): Promise<void> => {
    for (const line of lines) {
      const printed = (await attempt(line))
        .replaceAll(/ +$|^ +\d+\.\d+ +/gm, '')
        .replaceAll(/\b[0-9a-f]{12,}\b/g, 'ID');
      transcript.push(`$ ${line}\n${printed}\n`);
      await world.pass(15_000);
    }
  };
  const services = (version: number) => ({
    db: { image: 'db:latest', volumes: ['data:/data'], environment: { V: version } },
    web: { image: 'web:latest', depends_on: ['db'], environment: { V: version } },
  });
  const deploy = async (version: number, data: object, ...lines: string[]): Promise<void> => {
    write(services(version), { volumes: { data } });
    await play(...lines);
  };
  release(1, 'db');
  release(1, 'web');
  await deploy(
    1,
    {},
    'compose up --plan',
    'compose --dry-run up -d',
    'compose create',
    'compose up -d --wait',
  );
  await play('compose up -d', 'compose pause web', 'compose up -d', 'compose unpause web');
  await deploy(2, {}, 'compose --dry-run up --atomic', 'compose up --atomic');
  await play('compose --dry-run rollback', 'compose rollback --wait');

  release(2, 'web', 'crashes');
  await deploy(3, {}, 'compose up -d --wait --pull always', 'compose rollback 1');
  await deploy(1, {}, 'compose up --atomic --pull always');

  release(3, 'web');
  await join('worker');
  await deploy(
    4,
    { 'x-standby': { every: '1m', failover: 'auto' } },
    'compose up --plan',
    'compose up -d --wait --pull always',
  );
  await play('service update --env-add A=1 app_web');

  if (process.env['GOLDEN'] === 'write') writeFileSync(golden, transcript.join('\n'));
  expect(transcript.join('\n')).toBe(readFileSync(golden, 'utf8'));
}, 120_000);
