import { expect, test } from 'vitest';
import { deployment, service } from '../cluster/world.ts';
import { cluster } from './one-node.ts';

const scope = (...services: string[]) => ({ projectName: 'shop', services, stopGraceMs: null });

/** `app` is in a namespace of `vpn`, and the named services are stopped. */
async function stopped(names: string[], fields: object = { network_mode: 'service:vpn' }) {
  const { control } = cluster().manager;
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
  return { control, file, reach };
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
