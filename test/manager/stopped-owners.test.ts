import { expect, test } from 'vitest';
import { dependsOn, deployment, service } from '../cluster/world.ts';
import { cluster } from './one-node.ts';

const scope = (...services: string[]) => ({ projectName: 'shop', services, stopGraceMs: null });

/** `app` is in a namespace of `vpn`, and the named services are stopped. */
async function stopped(names: string[], fields: object = { network_mode: 'service:vpn' }) {
  const { manager, sim } = cluster();
  const { control } = manager;
  const file = (more = {}, options = {}) =>
    deployment({ vpn: service(), app: service({ ...fields, ...more }) }, { options });
  const reach = async (goal, change) => {
    const { services, revision: fromRevision } = await change;
    const { signal } = new AbortController();
    await Array.fromAsync(
      control.progress({ projectName: 'shop', services, fromRevision, goal, signal }),
    );
  };
  await reach('started', control.deploy(file()));
  await reach('stopped', control.stop(scope(...names)));
  return { control, file, reach, sim };
}

const alone = { services: ['app'], noDeps: true };
const refusal = {
  code: 'ENGINE_NAMESPACE',
  message: 'cannot join network namespace of a non running container: container shop-vpn-1 is exited',
  hint: 'flotilla start shop-vpn-1',
};

test.for(['service:vpn', 'container:shop-vpn-1'])(
  'start, restart and up start nothing in the network of a stopped one: %s',
  async (mode) => {
    const { control, file } = await stopped(['app', 'vpn'], { network_mode: mode });
    await expect(control.start({ ...scope('app'), isAlone: true })).rejects.toMatchObject(refusal);
    await expect(control.restart({ ...scope('app'), withDependents: true })).rejects.toMatchObject(
      refusal,
    );
    await expect(control.check(file({}, alone))).rejects.toMatchObject(refusal);
  },
);

test('the same holds for the namespace of processes', async () => {
  const { control } = await stopped(['app', 'vpn'], { pid: 'service:vpn' });
  await expect(control.start({ ...scope('app'), isAlone: true })).rejects.toThrow(
    /failed to join PID namespace: container \w+ is not running/,
  );
});

test('a command may start both', async () => {
  const { control, file, reach } = await stopped(['app', 'vpn']);
  await expect(control.check(file())).resolves.toBeDefined();
  await reach('restarted', control.restart({ ...scope(), withDependents: true }));
});

test('a running container is left alone, but is not replaced', async () => {
  const { control, file } = await stopped(['vpn']);
  await expect(control.check(file({}, alone))).resolves.toBeDefined();
  await expect(control.check(file({ command: ['new'] }, alone))).rejects.toMatchObject(refusal);
});

test('restart starts a stopped container once, after the owner of its network', async () => {
  const { control, reach, sim } = await stopped(['app']);
  const services = {
    db: service(),
    vpn: service({ depends_on: dependsOn({ db: 'service_started' }) }),
    app: service({ network_mode: 'service:vpn' }),
  };
  await reach('started', control.deploy(deployment(services)));
  await reach('stopped', control.stop(scope('app')));
  const before = sim.log.length;
  await reach('restarted', control.restart({ ...scope(), withDependents: true }));
  expect(sim.log.slice(before).filter((line) => line.endsWith('started'))).toEqual(
    ['db', 'vpn', 'app'].map((name) => `shop-${name}-1 started`),
  );
});

test('start and restart name a removed owner, and the command that helps', async () => {
  const { control, file, reach } = await stopped(['app', 'vpn']);
  await reach('removed', control.remove({ ...scope('vpn'), isStopping: true, removeVolumes: false }));
  const lost = { code: 'ENGINE_NAMESPACE', hint: expect.stringContaining('flotilla compose up -d app') };
  const restart = { ...scope('vpn'), fileServices: ['app', 'vpn'], withDependents: true };
  await expect(control.restart(restart)).rejects.toMatchObject(lost);
  await expect(control.start(scope())).rejects.toMatchObject(lost);
  await reach('started', control.deploy(file({}, { services: ['app'] })));
  await reach('restarted', control.restart(restart));
});

test('only the end of a restore starts a service beside the stopped container that it names', async () => {
  const { control } = await stopped(['app', 'vpn'], { network_mode: 'container:shop-vpn-1' });
  await expect(control.start(scope('app'))).rejects.toMatchObject(refusal);
  await expect(control.start({ ...scope('app'), isRestore: true })).resolves.toMatchObject({
    services: ['app'],
  });
});
