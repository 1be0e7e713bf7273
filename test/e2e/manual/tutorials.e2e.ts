import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { followPage, followText, labOfTest, readPage } from './follow-page.ts';

test.for(['docs/guide/getting-started.md', 'docs/updates.md', 'docs/builds.md'])(
  'the commands of %s print what the page shows, and leave no container behind',
  { timeout: 300_000 },
  async (page) => {
    const [machine] = await followPage(page);
    expect(await machine?.ok(['ps', '-a', '-q'])).toBe('');
  },
);

test('the commands of docs/cluster.md publish a port on every node of a cluster', async () => {
  const lab = await labOfTest(3);
  const { machines } = lab;
  const [creation] = readPage('docs/guide/servers.md').split('\n## ');
  await followText(creation.replaceAll('server$', 'node1$$').replaceAll(/server(?=\d)/g, 'node'), lab);
  await followText(readPage('docs/cluster.md'), lab);
  for (const machine of machines)
    expect(
      machine.shell(`curl -s --retry 5 --retry-connrefused http://${machine.address}:8081`),
    ).toContain('Hello from Flotilla');
}, 300_000);

test("the README's compose file is served with HTTPS", async () => {
  const lab = await labOfTest(1);
  const [, file, commands] = /```yaml\n([^`]+)```[^]*?\n\n((?: {4}.*\n)+)/.exec(readPage('README.md'));
  writeFileSync(join(lab.machines[0].dir, 'compose.yaml'), file);
  await followText(`\n\n${commands.replaceAll(/^ {4}/gm, '    $$ ')}    …Welcome to nginx…\n`, lab);
}, 300_000);
