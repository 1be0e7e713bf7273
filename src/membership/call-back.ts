import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { AppError } from '../base/app-error.ts';
import { type Clock, timeout } from '../base/clock.ts';
import { addressText, type NodeAddress } from '../wire/node-tls.ts';
import { managerAddress } from './addresses.ts';

// Before the leader admits a manager, it connects to that machine, which answers with a word that it has announced.

const answerMsMax = 4_000;

export async function awaitCallBack(listenAddress: string, word: string): Promise<Disposable> {
  const server = createServer((socket) =>
    socket.on('error', () => undefined).end(word, () => socket.destroy()),
  );
  await once(server.listen(managerAddress(listenAddress)), 'listening');
  return { [Symbol.dispose]: () => void server.close() };
}

/**
 * The address that a joining manager should advertise: its own, or else the one that its request has come from.
 * `isChosen`: the user has given the address, so it isn't replaced. Errors: DAEMON_NODE_UNREACHABLE.
 */
export async function callBack(
  node: {
    readonly address: string;
    readonly origin: string;
    readonly word: string;
    readonly isChosen: boolean;
  },
  clock: Clock,
): Promise<string> {
  const own = managerAddress(node.address);
  const seen = { ...own, host: node.origin };
  const isElsewhere = seen.host !== own.host;
  const answersThere = isElsewhere && answers(seen, node.word, clock);
  if (await answers(own, node.word, clock)) return node.address;
  if ((await answersThere) && !node.isChosen) return addressText(seen);
  throw new AppError({
    code: 'DAEMON_NODE_UNREACHABLE',
    message: `this machine can't join as a manager, because the leader can't reach it at ${node.address}`,
    hint: (await answersThere)
      ? `run the same command with --advertise-addr ${addressText(seen)}`
      : `open port ${own.port} of this machine (with ufw: sudo ufw allow ${own.port})` +
        (isElsewhere ? `, let the router at ${seen.host} forward that port to it,` : '') +
        ' and try again; a worker needs no open TCP port: flotilla swarm join-token worker on a manager',
  });
}

async function answers(address: NodeAddress, word: string, clock: Clock): Promise<boolean> {
  using signal = timeout(clock, answerMsMax);
  const socket = connect({ ...address, signal });
  return await once(socket, 'data', { signal })
    .then(
      ([bytes]) => String(bytes) === word,
      () => false,
    )
    .finally(() => socket.on('error', () => undefined).destroy());
}
