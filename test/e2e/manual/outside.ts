import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { Lab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { startPebble } from '../../lab/pebble.ts';
import { s3Command, s3Login, s3Port } from '../../lab/s3-server.ts';
import { startGitea } from '../gitea.ts';
import { needDebian } from '../programs.ts';
import { checkout, giveOwnSystem, ok, serveSsh, trustSsh } from '../install/packages.ts';

export type Outside = Awaited<ReturnType<typeof startOutside>>;

const hosts = ['shop', 'ops', 'wiki', 'blog', 'staging', 'store', 'www.store', 'feature-cart.preview'];

/**
 * Starts what the guide expects outside the servers: a git host, a CA, an S3 server and a chat. The first machine of
 * the lab is the guide's `server`, and the last one is its `laptop`. Call this before the first command of the lab.
 */
export async function startOutside(lab: Lab) {
  await needDebian('git=git', 'ssh=openssh-client', 'curl=curl', 'pebble=pebble');
  await needDebian('restic=restic', 'rsync=rsync', 'openssl=openssl');
  // The mirror only has Debian's version.
  const server = lab.machines[0];
  const laptop = lab.machines.at(-1);
  await startS3(laptop);
  const pebble = await startPebble(lab, laptop);
  for (const host of hosts) pebble.resolve(`${host}.test`, server.address);
  const gitea = await startGitea();
  const chat = await startChat();
  const gitHost = lab.relay(gitea.port);
  const chatHost = lab.relay(chat.port);

  await connectBySsh(laptop, server);

  // What a reader already has: a token, a configured git, and a curl that trusts the CA.
  writeFileSync(join(laptop.dir, 'token.txt'), gitea.token);
  writeFileSync(join(laptop.dir, '.git-credentials'), `http://team:${gitea.token}@${gitHost}\n`);
  writeFileSync(
    join(laptop.dir, '.gitconfig'),
    '[user]\nname = Team\nemail = team@example.com\n[credential]\nhelper = store\n',
  );
  writeFileSync(join(laptop.dir, '.curlrc'), `cacert = ${pebble.rootFile}\n`);

  /** Replaces the machines, addresses and keys of a page with those of the lab. */
  const adapt = (page: string): string =>
    page
      .replaceAll('root@192.0.2.10', `root@${server.address}`)
      .replaceAll('server$', () => `${server.name}$`)
      .replaceAll(/server(?=\d)/g, 'node')
      .replaceAll('laptop$', () => `${laptop.name}$`)
      .replaceAll('https://git.example.com/acme', `http://${gitHost}/team`)
      .replaceAll('https://s3.example.com', `http://${laptop.address}:${s3Port}`)
      .replaceAll('YOUR_KEY_ID', s3Login.AWS_ACCESS_KEY_ID)
      .replaceAll('YOUR_SECRET_KEY', s3Login.AWS_SECRET_ACCESS_KEY)
      .replaceAll(/https:\/\/(hooks\.slack\.com|monitor\.example\.com)/g, `http://${chatHost}`)
      .replaceAll('(slack)', '(webhook)')
      .replaceAll('.example.com', '.test');
  const close = async (): Promise<void> => {
    chat.close();
    await gitea.close();
  };
  return { adapt, gitea, pebble, messages: chat.messages, close };
}

/** The server has the command of the checkout, which `setup` keeps. test/e2e/install tests the installation. */
async function connectBySsh(laptop: Machine, server: Machine): Promise<void> {
  await needDebian('/usr/sbin/sshd=openssh-server', 'sudo=sudo');
  const key = join(laptop.dir, 'key');
  for (const machine of [laptop, server]) giveOwnSystem(machine);
  await ok(
    server,
    `ssh-keygen -q -t ed25519 -N '' -f ${key}; ln -s ${checkout}/bin/flotilla /usr/local/bin`,
  );
  await serveSsh(server, key);
  await trustSsh(laptop, key);
}

/** The server ends with its machine. It is ready long before a page gets to its backups. */
async function startS3(machine: Machine): Promise<void> {
  const dir = join(machine.dir, 's3');
  const server = machine.start(await s3Command(dir, machine.address), { cwd: dir });
  for (const output of [server.stdout, server.stderr]) output.resume();
}

/** Stands in for the chat and for the monitoring service, and keeps the messages that it gets. */
async function startChat() {
  const messages: unknown[] = [];
  const server = createServer((request, response) => {
    void text(request).then((body) => {
      if (body !== '') messages.push(JSON.parse(body));
      return response.end();
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  return { port, messages, close: () => server.close().closeAllConnections() };
}
