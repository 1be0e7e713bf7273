import { expect, test } from 'vitest';
import { run, server } from './run.ts';

test('a run only shows the generated file when it has changed', async () => {
  const { compose: former, notes } = await run(server);
  expect(notes).toContain('services:');
  expect((await run({ ...server, 'a.js': '// new' }, { former })).notes).toBe('');
  expect((await run(server, { former, port: 81 })).notes).toContain('services:');
});

test('only the first run offers the compose file that --dir leaves out', async () => {
  const files = { ...server, 'docker-compose.yml': 'services: {db: {image: postgres}}' };
  const { compose: former, notes } = await run(files, { dir: '.' });
  expect(notes).toContain('--file docker-compose.yml');
  expect((await run(files, { former, dir: '.' })).notes).toMatch(/so it is left out\n$/);
});
