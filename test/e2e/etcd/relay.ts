import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';
import { freePort, ownHost } from '../../fakes/own-host.ts';

/** A network between one manager and etcd that a test can interrupt. */
export type Relay = {
  readonly endpoint: string;
  /** Holds back the bytes in one direction, also of later connections. */
  readonly hold: (direction: 'requests' | 'responses') => void;
  /** Ends the manager's side of all connections. Requests that are held back still arrive after `release`. */
  readonly hangUp: () => void;
  readonly release: () => void;
};

export async function startRelay(target: string): Promise<Relay> {
  const [host = '', port] = target.split(':');
  const [fronts, backs] = [new Set<Socket>(), new Set<Socket>()];
  const held = new Map<string, (() => void)[]>();
  const pass = (direction: string, source: Socket, sink: Socket): void => {
    const later = (step: () => void): unknown => held.get(direction)?.push(step) ?? step();
    source.setNoDelay(true).on('error', () => undefined);
    source
      .on('data', (chunk) => later(() => sink.write(chunk)))
      .on('close', () => later(() => sink.end()));
  };
  const server = createServer((front) => {
    const back = connect(Number(port), host);
    fronts.add(front);
    backs.add(back);
    pass('requests', front, back);
    pass('responses', back, front);
  });
  const ownPort = await freePort();
  await once(server.listen(ownPort, ownHost), 'listening');
  onTestFinished(() => {
    server.close();
    for (const socket of [...fronts, ...backs]) socket.destroy();
  });
  return {
    endpoint: `${ownHost}:${ownPort}`,
    hold: (direction) => void held.set(direction, []),
    hangUp: () => fronts.forEach((socket) => socket.destroy()),
    release: () => {
      const steps = [...held.values()].flat();
      held.clear();
      for (const step of steps) step();
    },
  };
}
