import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { startPebble } from '../../lab/pebble.ts';
import { untilStatus } from '../../lab/standby-lab.ts';
import { startGitea } from '../gitea.ts';
import { hasMicromamba, needDebian, noMicromamba } from '../programs.ts';
import { followText, labOfTest, readPage } from './follow-page.ts';

/** Stands in for the chat, and keeps the messages that it gets. */
async function startReceiver() {
  const messages: unknown[] = [];
  const server = createServer((request, response) => {
    void text(request).then((body) => {
      messages.push(JSON.parse(body));
      return response.end();
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return { port: (server.address() as AddressInfo).port, messages };
}

test('the commands of docs/tutorial.md take an empty server to production', async ({ skip }) => {
  skip(!hasMicromamba, noMicromamba);
  await needDebian('git=git', 'ssh=openssh-client', 'curl=curl', 'pebble=pebble');
  await needDebian('restic=restic', 'rsync=rsync');
  const lab = await labOfTest(4);
  const [server, second, , laptop] = lab.machines;
  const gitea = await startGitea();
  onTestFinished(gitea.close);
  await gitea.repository('shop');
  const receiver = await startReceiver();
  const pebble = await startPebble(lab, laptop);
  for (const host of ['shop.test', 'ops.test']) pebble.resolve(host, server.address);

  // What a reader already has: a token, a configured git, and a curl that trusts the CA.
  const gitHost = lab.relay(gitea.port);
  writeFileSync(join(server.dir, 'token.txt'), gitea.token);
  writeFileSync(join(laptop.dir, '.git-credentials'), `http://team:${gitea.token}@${gitHost}\n`);
  writeFileSync(
    join(laptop.dir, '.gitconfig'),
    '[user]\nname = Team\nemail = team@example.com\n[credential]\nhelper = store\n',
  );
  writeFileSync(join(laptop.dir, '.curlrc'), `cacert = ${pebble.rootFile}\n`);

  const page = readPage('docs/tutorial.md')
    .replaceAll('server$', () => `${server.name}$`)
    .replaceAll(/server(?=\d\$)/g, 'node')
    .replaceAll('laptop$', () => `${laptop.name}$`)
    .replaceAll(/\b(shop|ops)\.example\.com/g, '$1.test')
    .replaceAll('https://git.example.com/acme', `http://${gitHost}/team`)
    .replaceAll('/mnt/backup', server.dir)
    .replaceAll('https://hooks.slack.com', `http://${lab.relay(receiver.port)}`)
    .replace('(slack)', '(webhook)');
  await followText(page, lab);

  expect(pebble.issued()).toHaveLength(2);
  expect(receiver.messages).toContainEqual(
    expect.objectContaining({ notices: [expect.objectContaining({ event: 'test' })] }),
  );
  expect(await server.ok(['volume', 'ls', '-q'])).toBe('shop_data\nshop_uploads\n');

  const runs = (await server.ok(['git', 'runs', 'shop'])).matchAll(/^\d+/gm);
  const logs = await Promise.all([...runs].map(([run]) => server.ok(['git', 'logs', 'shop', run])));
  expect(logs.length).toBeGreaterThan(2);
  expect(logs.join('').match(/^.*\bwarn.*$/gim)).toBeNull();

  await server.powerOff();
  await untilStatus(second, server, 'Down');
  for (const [line] of page.matchAll(/(?<=flotilla )volume promote \S+/g))
    await second.ok([...line.split(' '), '--yes'], { timeoutMs: 180_000 });
  const visit = `${laptop.name}$ curl --resolve shop.test:443:${second.address} https://shop.test`;
  await followText(
    `\n\n    ${visit}/orders\n    teapot: shipped\n    ${visit}/prices\n    A teapot costs 20\n`,
    lab,
  );
}, 900_000);

test('the shop has the same client for PostgreSQL as examples/fullstack, because each example must work alone', () => {
  expect(readPage('examples/shop/postgres.js')).toBe(readPage('examples/fullstack/app/postgres.js'));
});
