// What the token of a user adds to a call, and how long a stream outlives its token, on a real daemon.
import { createClient } from '../../src/api/client.ts';
import { containerLogs, inspectContainer } from '../../src/api/containers.ts';
import { listServices } from '../../src/api/services.ts';
import { createUser, revokeUserToken } from '../../src/api/users.ts';
import { Secret } from '../../src/base/secret.ts';
import { usersMax } from '../../src/manager/users.ts';
import { httpTransport } from '../../src/wire/http-client.ts';
import { makeWorld } from '../e2e/product/world.ts';
import { type Bench, type BenchLine, line, median } from './harness.ts';

const input = `services: {web: {image: busybox, network_mode: none, stop_grace_period: 0s, command: [sh, -c, "echo hello; sleep 600"]}}`;

async function measure(socketPath: string, runs: number): Promise<BenchLine[]> {
  const send = httpTransport({ socketPath });
  const root = createClient(send);
  let last = { id: '', token: '' };
  // As many users as there can be; the token of the last one takes longest to find.
  for (let index = 0; index < usersMax; index += 1) {
    const name = `user${String(index).padStart(4, '0')}`;
    last = await root.call(createUser, {
      body: { name, role: 'viewer', projects: ['shop'], lifetimeMs: 3_600_000 },
    });
  }
  const viewer = createClient((request) => send({ ...request, authorization: new Secret(last.token) }));
  const calls = {
    inspect: (client: typeof root) => client.call(inspectContainer, { name: 'shop-web-1' }),
    'service ls': (client: typeof root) => client.call(listServices, {}),
  };
  const lines: BenchLine[] = [];
  for (const [name, call] of Object.entries(calls)) {
    const timeOf = async (client: typeof root): Promise<number> => {
      const startMs = performance.now();
      await call(client);
      return performance.now() - startMs;
    };
    const addedMs: number[] = [];
    for (let count = 0; count < 300 * runs; count += 1)
      addedMs.push((await timeOf(viewer)) - (await timeOf(root)));
    lines.push(
      line({
        name: `access: a viewer's token adds to ${name}`,
        unit: 'ms',
        ours: median(addedMs),
        bar: '<= 1.5',
        goal: '<= 1',
      }),
    );
  }
  const logs = viewer
    .events(containerLogs, { name: 'shop-web-1', follow: true })
    [Symbol.asyncIterator]();
  await logs.next();
  const startMs = performance.now();
  await root.call(revokeUserToken, { id: last.id });
  await logs.next().catch(() => undefined);
  return [
    ...lines,
    line({
      name: 'access: a stream outlives its token',
      unit: 'ms',
      ours: performance.now() - startMs,
      bar: '<= 2000',
    }),
  ];
}

export const benches: readonly Bench[] = [
  {
    name: 'access',
    needsRoot: true,
    run: async ({ runs }) => {
      const world = await makeWorld();
      try {
        await world.ok(['compose', '-p', 'shop', '-f', '-', 'up', '-d'], { input });
        return await measure(`${world.dir}/run/flotilla.sock`, runs);
      } finally {
        await world.close();
      }
    },
  },
];
