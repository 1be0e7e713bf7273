import { describe, expect, test } from 'vitest';
import {
  decideRemove,
  decideRestart,
  decideStart,
  decideStop,
} from '../../src/cluster/decide/commands.ts';
import { assignedTask } from '../../src/cluster/view/assignment.ts';
import { decideContainerUpdate } from '../../src/cluster/decide/container-update.ts';
import { withCopies } from '../../src/cluster/decide/docker-clients/copies.ts';
import { runningImage } from '../../src/cluster/decide/docker-clients/kept-copies.ts';
import { applicationData } from '../../src/cluster/decide/locations/application-data.ts';
import { storedRevision } from '../../src/cluster/decide/revisions/stored-revision.ts';
import { decideDownWithGuests } from '../../src/cluster/decide/docker-clients/take-over.ts';
import { decideNetworkRemove } from '../../src/cluster/decide/resources.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { allRouted } from '../../src/cluster/view/ingress.ts';
import { isStandalone } from '../../src/model/standalone.ts';
import { fc } from '../property.ts';
import { deployment, service } from './world.ts';
import { all, deployed, Machine } from './tool-machine.ts';

test('removed containers get no replacements, until `up` creates them and replaces no others', async () => {
  await fc.assert(
    fc.property(fc.shuffledSubarray([1, 2, 3]), (slots) => {
      const { machine, shop } = deployed({ web: service({ scale: 3 }) });
      const ids = () => [1, 2, 3].map((slot) => machine.id(`shop-web-${slot}`));
      const before = ids();
      for (const slot of slots) machine.remove(`shop-web-${slot}`);
      expect(ids()).toEqual(before.map((id, index) => (slots.includes(index + 1) ? '' : id)));
      machine.deploy(shop);
      expect(machine.show()).toBe([1, 2, 3].map((slot) => `web-${slot} running/running`).join('\n'));
      expect(ids().map((id) => !before.includes(id))).toEqual(
        [1, 2, 3].map((slot) => slots.includes(slot)),
      );
    }),
    { numRuns: 20 },
  );
});

describe("a tool's copy", () => {
  const orders = fc.array(fc.constantFrom('remove first', 'stop first', 'start first'), {
    minLength: 1,
    maxLength: 3,
  });
  const web = service({ 'x-ingress': [{ host: 'shop.test', port: 80, tls: 'off' }] });

  test.for([
    ['busybox', 3, 'copy'],
    ['docker.io/library/busybox:latest', 3, 'copy'],
    ['busybox:other', 3, 'deployment'],
    ['busybox', 1, 'deployment'],
  ])('of %s, chosen at %i, leaves backups with the image of the %s', ([image, chosenMs, id]) => {
    const machine = new Machine({ daemonVersion: '0.2.0' });
    machine.deploy({
      ...deployment({ web }),
      images: { web: { id: 'deployment', digest: null, chosenMs: 2 } },
    });
    const create = machine.inspect('shop-web-1', { image });
    machine.remove('shop-web-1');
    create({ id: 'copy', digest: null, chosenMs });
    machine.start('shop-web-1');
    expect(runningImage(machine.view, machine.service('web'))?.id).toBe(id);
    expect(applicationData(machine.view, 'shop').images.web.id).toBe(id);
    expect(storedRevision(machine.view, 'shop', null)?.imagesByName).toEqual({ busybox: id });
  });

  test('is the container of its service, with the same addresses, routes and history', async () => {
    await fc.assert(
      fc.property(orders, (hows) => {
        const { machine, shop } = deployed({ web, other: service() });
        machine.run((view) => decideRestart(view, { ...all, withDependents: true }));
        const { id, addresses, previous } = machine.service('web') ?? {};
        const other = machine.task('shop-other-1');
        for (const how of hows) {
          const before = machine.task('shop-web-1');
          machine.replace('shop-web-1', how);
          if (how === 'remove first')
            expect(machine.task('shop-web-1')?.attachments[0]?.ip).toBe(before?.attachments[0]?.ip);
        }
        const copy = machine.task('shop-web-1');
        expect(copy).toMatchObject({ serviceId: id, slot: 1, status: { state: 'running' } });
        expect(machine.service('web')).toMatchObject({ id, addresses, previous });
        expect(allRouted(machine.view)).toMatchObject([
          { routes: [{ servers: [{ taskId: copy?.id }] }] },
        ]);
        expect(allOf(machine.view, 'service').filter((one) => isStandalone(one.projectName))).toEqual(
          [],
        );
        machine.deploy(shop);
        expect([machine.task('shop-web-1'), machine.task('shop-other-1')]).toEqual([copy, other]);
        machine.run((view) => decideStop(view, all));
        expect(machine.show()).toBe('other-1 stopped/exited\nweb-1 stopped/exited');
        machine.run(
          (view) => decideRemove(view, { ...all, isStopping: false, removeVolumes: false }).changes,
        );
        expect(machine.show()).toBe('');
      }),
      { numRuns: 20 },
    );
  });

  test('is replaced when the service changes', () => {
    const { machine, shop } = deployed({ web });
    machine.replace('shop-web-1', 'remove first');
    const copy = machine.id('shop-web-1');
    machine.deploy(deployment({ web: { ...web, user: 'web' } }));
    expect([machine.show(), machine.id('shop-web-1') === copy]).toEqual([
      'web-1 running/running',
      false,
    ]);
    machine.replace('shop-web-1', 'stop first');
    const second = machine.id('shop-web-1');
    machine.deploy(shop);
    expect([machine.show(), machine.id('shop-web-1') === second]).toEqual([
      'web-1 running/running',
      false,
    ]);
  });

  test('that was never started is started by `compose start`', () => {
    const { machine } = deployed({ web });
    const create = machine.inspect('shop-web-1');
    machine.remove('shop-web-1');
    expect(() => decideStart(machine.view, { ...all, services: ['web'] })).toThrow(
      'no container to start',
    );
    create();
    machine.run((view) => withCopies(view, all, (next) => decideStart(next, all)).changes);
    expect(machine.task('shop-web-1')).toMatchObject({
      projectName: 'shop',
      status: { state: 'running' },
    });
  });

  test('gives way to the original when the tool goes back', () => {
    const { machine } = deployed({ web });
    const [original, create] = [machine.id('shop-web-1'), machine.inspect('shop-web-1')];
    machine.run((view) => decideStop(view, all));
    machine.rename('shop-web-1', 'former');
    create();
    machine.start('shop-web-1');
    machine.remove('shop-web-1');
    machine.rename('former', 'shop-web-1');
    machine.start('shop-web-1');
    expect(machine.task('shop-web-1')).toMatchObject({ containerId: original, projectName: 'shop' });
    expect(allRouted(machine.view)).toMatchObject([{ routes: [{ servers: [{ state: 'serving' }] }] }]);
  });

  test('follows its own restart policy after a reboot', () => {
    const { machine } = deployed({ web });
    machine.replace('shop-web-1', 'remove first', { restart: 'unless-stopped' });
    machine.reboot();
    machine.settle();
    expect(machine.show()).toBe('web-1 running/running');
  });

  test('gets the limits of `update`, and the service keeps its own', () => {
    const { machine } = deployed({ web });
    machine.replace('shop-web-1', 'remove first');
    machine.run((view) => decideContainerUpdate(view, machine.id('shop-web-1'), { cpu_shares: 512 }));
    expect(machine.service('web')?.spec).toEqual(web);
    expect(assignedTask(machine.view, allOf(machine.view, 'task')[0]!).spec?.cpu_shares).toBe(512);
  });
});

test('a service without containers holds no network, and is removed with it or by `down`', () => {
  const down = { ...all, removeVolumes: false, removeOrphans: false, fileServices: null };
  for (const end of [
    (machine: Machine) => decideNetworkRemove(machine.view, allOf(machine.view, 'network')[0]!),
    (machine: Machine) => decideDownWithGuests(machine.view, down),
  ]) {
    const { machine } = deployed({ web: service() });
    machine.remove('shop-web-1');
    machine.run(() => end(machine));
    expect([allOf(machine.view, 'service'), allOf(machine.view, 'network')]).toEqual([[], []]);
  }
});

test('a command only touches the services of its files', () => {
  const { machine } = deployed({ web: service(), debug: service() });
  const [web, tools] = [machine.task('shop-web-1'), { ...all, fileServices: ['debug'] }];
  machine.run((view) => decideRestart(view, { ...tools, withDependents: true }));
  machine.run((view) => decideStop(view, tools));
  expect(machine.task('shop-debug-1')?.status.state).toBe('exited');
  machine.run(
    (view) => decideRemove(view, { ...tools, isStopping: true, removeVolumes: false }).changes,
  );
  expect(allOf(machine.view, 'task')).toEqual([web]);
});
